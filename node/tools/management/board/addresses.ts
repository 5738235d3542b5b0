/** Chooses this board's address, and checks that boards can find and reach each other. */
import { once } from 'node:events';
import net from 'node:net';
import os from 'node:os';
import { findInHostsFile } from '../../../common/names/hosts-file.ts';
import { isMdnsName } from '../../../common/names/mdns.ts';
import { isTunnel, listReachableAddresses } from '../../../common/names/own-addresses.ts';
import { lookUp } from '../../../common/names/resolver.ts';
import { within } from '../../../common/names/waiting.ts';
import { errorCode } from '../../../core/system-error.ts';
import { isAnyAddress, isLoopbackHost } from '../../../core/zab/membership/client-address.ts';
import {
  isHost,
  parseServerLine,
  type ServerSpec,
} from '../../../core/zab/membership/server-line.ts';
import { probePort } from '../../../server/ensemble/probe-port.ts';
import { findOwnRename } from '../../../server/main/renamed-boards.ts';
import { isLoopback, systemResolver } from '../../../server/net/names.ts';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import { CommandError } from '../command/command-error.ts';
import { warn } from '../command/report.ts';

/** A board that is off must not delay an invitation. */
const PEER_LOOKUP_MS = 1000;

const NO_IPV4 = '.local names need IPv4, and this board has only IPv6';

export const RENAME_REMEDY =
  'rename this board with sudo hostnamectl set-hostname NAME and in /etc/hosts, and reboot ' +
  '(if the old name returns, flash the card with a new one), or use --address';

/** This board does not have the address, but DHCP may still assign it. */
export class MissingAddressError extends CommandError {}

/** This board's server line, as an observer without an id. `option` is the value of --address. */
export async function chooseAddress(option: string | undefined): Promise<ServerSpec> {
  const given = (option ?? `${os.hostname().split('.')[0]}.local`).toLowerCase();
  const text = net.isIPv6(given) ? `[${given}]` : given;
  const parsed = parseServerLine(0, `${text}${/:\d+$/.test(text) ? '' : ':2888:3888'}:observer`);
  const server = typeof parsed === 'string' || parsed.addresses > 1 ? undefined : parsed.server;
  if (server === undefined || !isHost(server.host) || isAnyAddress(server.host)) {
    const form = "this board's name or IP address, optionally with two ports, as in HOST:2888:3888";
    throw new CommandError(`--address: ${given} is invalid; give ${form}`);
  }
  const { host } = server;
  await refuseMdnsWithoutIpv4(host);
  const foreign = await findForeignAddress(host).catch(async (error: unknown) => {
    throw await explainUnresolved(server, error);
  });
  if (foreign === host)
    throw new MissingAddressError(`--address: this board does not have ${host}; see ip address`);
  if (foreign !== null)
    throw new MissingAddressError(
      `${host} is another machine, ${foreign}; ${RENAME_REMEDY}`,
      ExitCode.conflict,
    );
  if (net.isIP(host) !== 0 && !isLoopbackHost(host))
    warn(`the other boards lose this one if ${host} changes; reserve it in your DHCP server`);
  return server;
}

/** This board may still resolve its own name, to loopback or to a network of containers. */
async function refuseMdnsWithoutIpv4(host: string): Promise<void> {
  const own = listAddressesIfOnlyIpv6();
  if (!isMdnsName(host) || own.length === 0) return;
  // DNS or /etc/hosts may have the name.
  const found = await systemResolver.lookUp(host).catch(() => []);
  if (found.some((it) => net.isIPv6(it) && !isLoopback(it) && !/^fe80:/i.test(it))) return;
  throw new CommandError(
    `the other boards cannot resolve ${host}, because ${NO_IPV4}`,
    ExitCode.unreachable,
    `Use --address with a DNS name or a permanent address; this board has ${own.join(', ')}`,
  );
}

/** Empty if the board has IPv4. Multicast DNS does not cross a tunnel, so that does not count. */
function listAddressesIfOnlyIpv6(): string[] {
  const addresses = listReachableAddresses().flatMap((it) => (isTunnel(it) ? [] : it.address));
  return addresses.every((it) => net.isIPv6(it)) ? addresses : [];
}

async function explainUnresolved(server: ServerSpec, error: unknown): Promise<unknown> {
  const rename = await findOwnRename(server);
  const [own] = listReachableAddresses();
  if (rename !== null) {
    const problem = `${server.host} does not resolve, because this board is named ${rename.name}`;
    const remedy = `Run sudo systemctl restart avahi-daemon, or use --address ${rename.name}`;
    return new CommandError(problem, ExitCode.unreachable, remedy);
  }
  if (own === undefined || !(error instanceof CommandError)) return error;
  return new CommandError(`${error.message}; this board has ${own.address}`, error.exitCode);
}

/** Null if `host` is this machine. */
export async function findForeignAddress(host: string): Promise<string | null> {
  const addresses = await resolve(host);
  const areOwn = await Promise.all(addresses.map(systemResolver.isOwn));
  return areOwn.includes(true) ? null : addresses.join(', ');
}

export function resolve(host: string): Promise<readonly string[]> {
  return systemResolver.lookUp(host).catch(() => {
    if (isMdnsName(host) && listAddressesIfOnlyIpv6().length > 0)
      throw new CommandError(
        `${host} does not resolve on ${os.hostname()}, because ${NO_IPV4}`,
        ExitCode.unreachable,
        'Turn on IPv4, or set up all boards with --address and a DNS name or an IPv6 address',
      );
    const remedy = host.endsWith('.local')
      ? 'install avahi-daemon and libnss-mdns on all boards, and put them on one network'
      : 'add it to DNS or /etc/hosts';
    throw new CommandError(
      `${host} does not resolve on ${os.hostname()}; ${remedy}, or use IP addresses with --address`,
      ExitCode.unreachable,
    );
  });
}

export async function requireOpenPorts(
  { host, quorumPort, electionPort }: ServerSpec,
  ...others: number[]
): Promise<void> {
  await resolve(host);
  const ports = [quorumPort, electionPort, ...others];
  const states = await Promise.all(ports.map((port) => probePort({ host, port })));
  const blocked = ports.filter((_, index) => states[index] !== 'open').join(' and ');
  if (blocked === '') return;
  const problem = `${os.hostname()} cannot connect to TCP port ${blocked} of ${host}`;
  throw new CommandError(`${problem}; allow that in the firewall`, ExitCode.unreachable);
}

/** Listens on the ports of a stopped server during `work`, so that another board can test them. */
export async function whileListening<T>(server: ServerSpec, work: () => Promise<T>): Promise<T> {
  const { host, quorumPort, electionPort, clientPort } = server;
  const listeners: net.Server[] = [];
  try {
    for (const port of [quorumPort, electionPort, clientPort ?? []].flat()) {
      const listener = net.createServer((socket) => socket.destroy());
      listeners.push(listener);
      await once(listener.listen(port, listenHostOf(host)), 'listening').catch((error: unknown) => {
        const option = port === clientPort ? 'clientPort in zoo.cfg' : '--address HOST:PORT:PORT';
        const remedy = `stop the program that uses it, or choose another with ${option}`;
        throw new CommandError(`cannot listen on port ${port} (${errorCode(error)}); ${remedy}`);
      });
    }
    return await work();
  } finally {
    for (const listener of listeners) listener.close();
  }
}

/** Empty for all addresses. An ensemble on loopback opens nothing to the network. */
export function listenHostOf(host: string): string {
  return isLoopbackHost(host) ? host : '';
}

/**
 * The addresses for an invitation, the best first. They are IP addresses, so that a board that
 * cannot resolve names still gets a precise error.
 */
export async function listInvitationAddresses(
  host: string,
  otherHosts: readonly string[],
): Promise<string[]> {
  if (isLoopbackHost(host) || net.isIP(host) !== 0) return [host];
  const [resolved, pinned, peers] = await Promise.all([
    resolve(host),
    findInHostsFile(host),
    Promise.all(otherHosts.map((it) => within(PEER_LOOKUP_MS, lookUp(it)).catch(() => []))),
  ]);
  const own = listReachableAddresses(peers.flatMap((it) => it ?? []));
  // Multicast DNS has an address for each interface, and a local lookup returns any of them.
  const chosen = isMdnsName(host) && pinned.length === 0 ? [] : resolved;
  const named = own.filter(({ address }) => chosen.includes(address));
  const best = (named.length > 0 ? named : own).filter(
    ({ name }, index, all) => all.findIndex((it) => it.name === name) === index,
  );
  return best.length > 0 ? best.map(({ address }) => address) : [host];
}

export function isSameAddress(a: ServerSpec, b: ServerSpec): boolean {
  const hasSamePorts = a.quorumPort === b.quorumPort && a.electionPort === b.electionPort;
  return hasSamePorts && a.host.toLowerCase() === b.host.toLowerCase();
}

export function withClientAddress(server: ServerSpec, port: number, host = '0.0.0.0'): ServerSpec {
  return port === 0 ? server : { ...server, clientHost: host, clientPort: port };
}
