/**
 * Boards that boot before their network is up. Each is a network namespace with its own /etc/hosts,
 * on an isolated bridge. The namespaces are anonymous, so they disappear with their processes.
 */
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { assertNoPoweroff } from '../boards/no-poweroff.ts';
import { MAIN } from '../commands/run-picket.ts';
import { ServerHome } from '../servers/server-home.ts';
import { SHIPPED_TICKS, TICKS, tickLines } from '../servers/timeouts.ts';
import { Program, until } from '../system/processes.ts';

export const AVAHI = '/usr/sbin/avahi-daemon';
/** In ticks, because a server tests whether it can dial another only every 16 ticks. */
const OUTPUT_TIMEOUT_MS = 80 * TICKS.tickTimeMs;
/** Each poll starts a process. */
const OUTPUT_POLL_MS = 750;

/** Why network namespaces are unavailable, or undefined. */
export function namespacesSkipReason(): string | undefined {
  const { status } = spawnSync('unshare', ['-nm', 'ip', 'link', 'add', 'br0', 'type', 'bridge']);
  return status === 0 ? undefined : 'needs root, iproute2 and network namespaces';
}

export class LateBoard {
  readonly home = new ServerHome();
  private readonly holder: Program;
  private readonly programs: Program[] = [];

  /** The first board hosts the bridge. */
  static async create(first?: LateBoard): Promise<LateBoard> {
    const board = new LateBoard();
    await board.holder.waitFor(/ready/);
    const { pid } = board.holder;
    if (first === undefined) await board.sh('ip link add switch up type bridge');
    await (first ?? board).sh(`ip link add v${pid} type veth peer name eth0 netns ${pid}
      ip link set v${pid} master switch up`);
    return board;
  }

  private constructor() {
    this.setHosts([]);
    fs.mkdirSync(this.home.dataDir);
    const setUp = `cd "$0"; echo 'hosts: files' >nsswitch.conf
      for file in hosts nsswitch.conf; do mount --bind $file /etc/$file; done
      ip link set lo up; echo 1 >/proc/sys/net/ipv4/conf/all/arp_ignore; echo ready; exec cat`;
    this.holder = new Program('unshare', ['-nm', 'sh', '-ec', setUp, this.home.dir]);
  }

  /** Replaces the lines of /etc/hosts that follow those for localhost. */
  setHosts(lines: readonly string[]): void {
    const all = ['::1 localhost', '127.0.0.1 localhost', ...lines];
    fs.writeFileSync(path.join(this.home.dir, 'hosts'), `${all.join('\n')}\n`);
  }

  /** Replaces the board's addresses with those of `hostLines` for this number. */
  async assignAddresses(number: number): Promise<void> {
    await this.sh(`ip address flush eth0 scope global; ip link set eth0 up
      ip address add 10.99.0.${number}/24 dev eth0
      ip address add fd99::${number}/64 dev eth0 nodad`);
  }

  /** Adds an interface on the bridge `bridge` of the first board. */
  async addInterface(name: string, cidr: string, first: LateBoard, bridge: string): Promise<void> {
    const { pid } = this.holder;
    await first.sh(`ip link add ${name}${pid} type veth peer name ${name} netns ${pid}
      ip link set ${name}${pid} master ${bridge} up`);
    await this.sh(`ip address add ${cidr} dev ${name}; ip link set ${name} up`);
  }

  /** Publishes `NAME.local` on these interfaces, and resolves such names as Debian does. */
  async startAvahi(name: string, interfaces: readonly string[]): Promise<void> {
    const file = path.join(this.home.dir, 'avahi.conf');
    const lines = [`host-name=${name}`, 'enable-dbus=no', `allow-interfaces=${interfaces}`];
    fs.writeFileSync(file, ['[server]', ...lines, ''].join('\n'));
    fs.writeFileSync(path.join(this.home.dir, 'nsswitch.conf'), 'hosts: files mdns4_minimal\n');
    await this.sh('mount -t tmpfs tmpfs /run');
    const avahi = this.start([AVAHI, '--no-drop-root', '--no-chroot', '--no-rlimits', '-f', file]);
    await avahi.waitFor(/Server startup complete/);
  }

  configure(sid: number, lines: readonly string[]): void {
    const { dataDir, configFile } = this.home;
    const common = [...tickLines({ syncLimit: SHIPPED_TICKS.syncLimit }), 'clientPort=2181'];
    fs.writeFileSync(configFile, [`dataDir=${dataDir}`, ...common, ...lines, ''].join('\n'));
    fs.writeFileSync(path.join(dataDir, 'myid'), `${sid}\n`);
  }

  start(command: readonly string[], env: Record<string, string> = {}): Program {
    const nsenterArgs = ['-t', String(this.holder.pid), '-n', '-m', ...command];
    const program = new Program('nsenter', nsenterArgs, { env: { RESOLV_MULTI: 'on', ...env } });
    this.programs.push(program);
    return program;
  }

  picket(args: readonly string[], env: Record<string, string> = {}): Program {
    if (args[0] === 'host') assertNoPoweroff(this.home.configFile);
    return this.start([process.execPath, MAIN, ...args], env);
  }

  /** The output of a command on one line, whatever its exit code. */
  async output(args: readonly string[]): Promise<string> {
    const command = ['sh', '-c', '"$@" 2>&1 || true', 'sh', process.execPath, MAIN, ...args];
    return (await this.start(command).awaitSuccess()).replace(/\s+/g, ' ');
  }

  /** Repeats a command until its output matches. */
  async awaitOutput(args: readonly string[], pattern: RegExp): Promise<string> {
    let output = '';
    const matches = async (): Promise<boolean> => {
      output = await this.output(args);
      return pattern.test(output);
    };
    await until(`${pattern}`, OUTPUT_TIMEOUT_MS, matches, OUTPUT_POLL_MS).catch((error: Error) => {
      throw new Error(`${error.message}; last output: ${output}`);
    });
    return output;
  }

  sh(script: string): Promise<string> {
    return this.start(['bash', '-ec', script]).awaitSuccess();
  }

  /** The response to a four-letter word, or '' if the port is closed. */
  sendFourLetterWord(word: string, host = '127.0.0.1'): Promise<string> {
    return this.sh(`exec 3<>/dev/tcp/${host}/2181; printf ${word} >&3; cat <&3`).catch(() => '');
  }

  async remove(): Promise<void> {
    // SIGTERM lets a host agent stop its server, which is in a separate process group.
    await Promise.all(this.programs.map((program) => program.stop('SIGTERM')));
    await this.holder.stop();
    this.home.remove();
  }
}

/** IPv6 comes first, so that a naive lookup returns it. */
export function hostLines(name: string, number: number): string[] {
  return [`fd99::${number} ${name}`, `10.99.0.${number} ${name}`];
}
