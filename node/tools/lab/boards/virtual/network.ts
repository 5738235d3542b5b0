/**
 * Commands for the network of virtual boards. Each board has a network namespace with a veth link
 * to a bridge, to which the clients are attached too. Everything is nested in anonymous, isolated
 * namespaces that disappear with their last process.
 */
import process from 'node:process';
import { type Command, shellCommand } from '../commands.ts';
import type { Cut } from '../local/wiring.ts';

export const CLIENTS_ADDRESS = '10.77.0.2';
/** TUNSETIFF with IFF_TAP and IFF_NO_PI. Raising `$^F` keeps the descriptors open across exec. */
const OPEN_TAPS =
  '$^F = 255; my @taps = map { my $request = pack("Z16 S x22", $_, 0x1002); ' +
  'open(my $tap, "+<", "/dev/net/tun") or die $!; ioctl($tap, 0x400454ca, $request) or die $!; ' +
  '$tap } splice(@ARGV, 0, 2); exec(@ARGV, map { fileno $_ } @taps) or die $!;';

export function addressOf(sid: number): string {
  return `10.77.0.${10 + sid}`;
}

/** The path of a board's namespace, valid inside the lab network. */
export function namespaceFile(sid: number): string {
  return `/run/netns/b${sid}`;
}

/** Creates the lab network and runs `command` in it. The commands below need that network. */
export function wrapInNewNetwork(boards: number, command: Command): Command {
  const lines = [
    // `ip netns` stores the names of the boards' namespaces in /run.
    'mount -n -t tmpfs tmpfs /run',
    'ip link set lo up',
    'ip link add name boards address 02:00:00:00:00:02 up type bridge forward_delay 0 stp_state 0',
    `ip address add ${CLIENTS_ADDRESS}/24 dev boards`,
    ...Array.from({ length: boards }, (_, index) => boardSetupLines(index + 1)).flat(),
    'exec "$@"',
  ];
  const user = process.getuid?.() === 0 ? [] : ['--user', '--map-root-user'];
  return ['unshare', ...user, '--mount', '--net', ...shellCommand(lines, ...command)];
}

/** Runs `command` in the network of the process `pid`, from outside. */
export function wrapInNetwork(pid: number, command: Command): Command {
  return ['nsenter', `--target=${pid}`, '--mount', '--net', ...command];
}

export function wrapInBoardNamespace(sid: number, command: Command): Command {
  return ['nsenter', `--net=${namespaceFile(sid)}`, ...command];
}

/** With the link down, the other servers receive nothing, not even a connection reset. */
export function setCable(sid: number, isConnected: boolean): Command {
  return ['ip', 'link', 'set', `v${sid}`, isConnected ? 'up' : 'down'];
}

/** Atomically replaces the rules that drop packets between boards (one cut per direction). */
export function setCuts(cuts: readonly Cut[]): Command {
  const rules = [
    'add table bridge lab',
    'add chain bridge lab cuts { type filter hook forward priority 0; }',
    'flush chain bridge lab cuts',
    ...cuts.map(([from, to]) => {
      return `add rule bridge lab cuts ip saddr ${addressOf(from)} ip daddr ${addressOf(to)} drop`;
    }),
  ];
  return ['nft', rules.join('; ')];
}

/** Limits both directions of a board's link, or removes an existing limit. */
export function setBandwidth(sid: number, bytesPerSecond: number | undefined): Command {
  const change = (device: string): string => {
    if (bytesPerSecond === undefined) return `tc qdisc delete dev ${device} root`;
    const limit = `rate ${Math.round(8 * bytesPerSecond)}bit burst 32k latency 50ms`;
    return `tc qdisc replace dev ${device} root tbf ${limit}`;
  };
  return shellCommand([change(`v${sid}`), `nsenter --net=${namespaceFile(sid)} ${change('eth0')}`]);
}

/** Selects Linux's usual congestion control if available, since others treat delay differently. */
export function preferCubic(sid: number): Command {
  const line = 'ip route replace 10.77.0.0/24 dev eth0 congctl cubic || true';
  return wrapInBoardNamespace(sid, shellCommand([line]));
}

/** Creates two tap devices for a board, and appends their descriptors to `command`. */
export function wrapWithTaps(sid: number, command: Command): Command {
  return ['perl', '-e', OPEN_TAPS, `near${sid}`, `far${sid}`, ...command];
}

/** Inserts the taps between a board and the bridge. Its connections stay open. */
export function insertTaps(sid: number): Command {
  return shellCommand([
    `ip link add name air${sid} up type bridge forward_delay 0 stp_state 0`,
    `ip link set near${sid} master air${sid} up`,
    `ip link set far${sid} master boards up`,
    `ip link set v${sid} master air${sid}`,
  ]);
}

function boardSetupLines(sid: number): string[] {
  const ipCommand = `nsenter --net=${namespaceFile(sid)} ip`;
  return [
    `ip netns add b${sid}`,
    `ip link add v${sid} master boards up type veth peer name eth0 netns b${sid}`,
    `${ipCommand} link set lo up`,
    `${ipCommand} address add ${addressOf(sid)}/24 dev eth0`,
    `${ipCommand} link set eth0 up`,
  ];
}
