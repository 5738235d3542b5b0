/**
 * Picket peers as real processes on loopback: `picket server zoo.cfg` for each, in a directory of
 * its own under one temporary directory. Same shape as ApacheEnsemble, so that a scenario validated
 * against the original runs here unchanged. `stop` ends what was started here and removes the
 * directory.
 */

import { type ChildProcess, spawn } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { serverReport } from '../admin/four-letter.ts';
import { FORGETS_FAULTS } from '../boards/forgets-faults.ts';
import { claimPorts, endWithUs, SOURCE_MAPS, until } from '../system/processes.ts';
import { type Ensemble, type EnsembleServer, type ServerLine, serverLines } from './ensemble.ts';

/** The repository root, resolved from the compiled file in dist. */
export const REPO_DIR = path.resolve(import.meta.dirname, '../../../..');

const MAIN = path.join(REPO_DIR, 'dist/node/cli/main.js');
const SERVING_TIMEOUT_MS = 30_000;

/** A `server.N` line's facts. */
export interface Member {
  readonly sid: number;
  readonly quorumPort: number;
  readonly electionPort: number;
  readonly observer?: boolean;
}

export interface PicketOptions {
  /** Sid of the first peer; the others follow. 1 unless given. */
  readonly firstSid?: number;
  /** How many of the peers, the last ones, are observers. */
  readonly observers?: number;
  /** Members run by someone else, each a `server.N` line in every configuration. */
  readonly foreign?: readonly Member[];
  /** Where given, the peers' own members (ports known beforehand to foreign ones). */
  readonly members?: readonly Member[];
  readonly tickTimeMs?: number;
  readonly initLimit?: number;
  readonly syncLimit?: number;
  /** True: the `server.N` lines end in `;host:clientPort`, so that clients can learn of them. */
  readonly clientAddresses?: boolean;
  /** Further lines of zoo.cfg. */
  readonly config?: readonly string[];
  /** Further lines for one peer. */
  readonly configOf?: (sid: number) => readonly string[];
  /** Added to each peer's environment. */
  readonly env?: Readonly<Record<string, string>>;
  /** Arguments of node before the program, in place of SOURCE_MAPS. */
  readonly nodeFlags?: readonly string[];
  /** Where each peer keeps its data, in the order of sids, in place of `data` in its own. */
  readonly dataDirs?: readonly string[];
  /** They have the file `initialize`, so a majority may begin without the others. */
  readonly areVouchedFor?: boolean;
  /** What starts each peer's command, such as `unshare` with its options. */
  readonly within?: (sid: number) => readonly string[];
  /** `ulimit -n` of the peers. */
  readonly openFilesMax?: number;
  /** The program of another build, in place of this one's: for all peers, or for some. */
  readonly main?: string | ReadonlyMap<number, string>;
  /** False: return at once, before the peers serve. */
  readonly wait?: boolean;
}

/** Why Picket cannot run, or undefined. */
export function picketMissing(): string | undefined {
  return fs.existsSync(MAIN) ? undefined : `there is no ${MAIN}: npm run build`;
}

/** Claims quorum and election ports for `count` members, starting at `firstSid`. */
export async function claimMembers(
  count: number,
  firstSid = 1,
  observers = 0,
): Promise<readonly Member[]> {
  const ports = await claimPorts(2 * count);
  return Array.from({ length: count }, (_, i) => ({
    sid: firstSid + i,
    quorumPort: ports[2 * i] ?? 0,
    electionPort: ports[2 * i + 1] ?? 0,
    observer: i >= count - observers,
  }));
}

/** Signals that end no peer. */
const SURVIVED: ReadonlySet<NodeJS.Signals> = new Set(['SIGSTOP', 'SIGCONT', 'SIGUSR2']);

export class PicketEnsemble implements Ensemble {
  readonly servers: readonly EnsembleServer[];
  private readonly dir: string;
  private readonly options: PicketOptions;
  private readonly running = new Map<number, ChildProcess>();
  private readonly exitCodes = new Map<number, number | null>();

  /** Starts `n` peers (one alone and no foreign member: standalone) and waits until each serves. */
  static async start(n: number, options: PicketOptions = {}): Promise<PicketEnsemble> {
    const members =
      options.members ?? (await claimMembers(n, options.firstSid ?? 1, options.observers ?? 0));
    const clientPorts = await claimPorts(n);
    const dir = fs.mkdtempSync(path.join(os.tmpdir(), 'picket-ensemble-'));
    const servers = members.map((member, i) => ({
      ...member,
      observer: member.observer === true,
      clientPort: clientPorts[i] ?? 0,
      dir: path.join(dir, String(member.sid)),
    }));
    const ensemble = new PicketEnsemble(dir, servers, options);
    try {
      for (const server of servers) ensemble.launch(server);
      if (options.wait ?? true) await ensemble.serving();
    } catch (error) {
      await ensemble.stop();
      throw error;
    }
    return ensemble;
  }

  private constructor(dir: string, servers: readonly EnsembleServer[], options: PicketOptions) {
    this.dir = dir;
    this.servers = servers;
    this.options = options;
    for (const server of servers) this.writeFiles(server);
  }

  get clientPorts(): number[] {
    return this.servers.map((server) => server.clientPort);
  }

  get connectString(): string {
    return this.clientPorts.map((port) => `127.0.0.1:${port}`).join(',');
  }

  server(sid: number): EnsembleServer {
    const server = this.servers.find((candidate) => candidate.sid === sid);
    if (server === undefined) throw new Error(`there is no peer ${sid}`);
    return server;
  }

  pid(sid: number): number | undefined {
    return this.running.get(sid)?.pid;
  }

  async kill(sid: number, signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    const child = this.running.get(sid);
    if (child === undefined) return;
    if (SURVIVED.has(signal)) {
      child.kill(signal);
      return;
    }
    const ended = new Promise<void>((resolve) => child.once('exit', () => resolve()));
    child.kill(signal);
    await ended;
  }

  /** Of the process that ran last; null when a signal ended it. */
  exitCode(sid: number): number | null | undefined {
    return this.exitCodes.get(sid);
  }

  async restart(sid: number, wait = true): Promise<void> {
    if (this.running.has(sid)) throw new Error(`peer ${sid} runs already`);
    this.launch(this.server(sid));
    if (wait) await this.serving([sid]);
  }

  async mode(sid: number): Promise<string | undefined> {
    return (await serverReport(this.server(sid).clientPort))?.mode;
  }

  async leader(): Promise<number | undefined> {
    for (const { sid } of this.servers) {
      const mode = await this.mode(sid);
      if (mode === 'leader' || mode === 'standalone') return sid;
    }
    return undefined;
  }

  async serving(sids = this.servers.map((server) => server.sid)): Promise<void> {
    for (const sid of sids) {
      try {
        await until(`peer ${sid} to serve`, SERVING_TIMEOUT_MS, async () => {
          if (!this.running.has(sid)) throw new Error(`peer ${sid} has ended`);
          return await this.mode(sid);
        });
      } catch (error) {
        const message = error instanceof Error ? error.message : String(error);
        throw new Error(`${message}; it wrote:\n${this.log(sid)}`);
      }
    }
  }

  log(sid: number, lines = 40): string {
    const file = path.join(this.server(sid).dir, 'peer.log');
    if (!fs.existsSync(file)) return '';
    return fs.readFileSync(file, 'utf8').trimEnd().split('\n').slice(-lines).join('\n');
  }

  async stop(): Promise<void> {
    await Promise.all([...this.running.keys()].map((sid) => this.kill(sid, 'SIGKILL')));
    fs.rmSync(this.dir, { recursive: true, force: true });
  }

  private writeFiles(server: EnsembleServer): void {
    const data = this.dataDir(server);
    fs.mkdirSync(server.dir, { recursive: true });
    fs.mkdirSync(data, { recursive: true });
    fs.writeFileSync(path.join(data, 'myid'), `${server.sid}\n`);
    if (this.options.areVouchedFor === true) fs.writeFileSync(path.join(data, 'initialize'), '');
    fs.writeFileSync(path.join(server.dir, 'zoo.cfg'), this.zooCfg(server));
  }

  private dataDir(server: EnsembleServer): string {
    return this.options.dataDirs?.[this.servers.indexOf(server)] ?? path.join(server.dir, 'data');
  }

  private zooCfg(server: EnsembleServer): string {
    const members: ServerLine[] = [...this.servers, ...(this.options.foreign ?? [])];
    members.sort((a, b) => a.sid - b.sid);
    const lines = [
      `tickTime=${this.options.tickTimeMs ?? 500}`,
      `initLimit=${this.options.initLimit ?? 20}`,
      `syncLimit=${this.options.syncLimit ?? 10}`,
      `dataDir=${this.dataDir(server)}`,
      `clientPort=${server.clientPort}`,
      'clientPortAddress=127.0.0.1',
      'maxClientCnxns=0',
      'admin.enableServer=false',
      '4lw.commands.whitelist=*',
      ...(server.observer ? ['peerType=observer'] : []),
      ...(this.options.config ?? []),
      ...(this.options.configOf?.(server.sid) ?? []),
    ];
    if (members.length > 1) lines.push(...serverLines(members, this.options.clientAddresses));
    return `${lines.join('\n')}\n`;
  }

  private launch(server: EnsembleServer): void {
    const log = fs.openSync(path.join(server.dir, 'peer.log'), 'a');
    const flags = this.options.nodeFlags ?? SOURCE_MAPS;
    const { main: other = MAIN } = this.options;
    const main = typeof other === 'string' ? other : (other.get(server.sid) ?? MAIN);
    const command = [process.execPath, ...flags, main, 'server', path.join(server.dir, 'zoo.cfg')];
    const within = this.options.within?.(server.sid) ?? [];
    const [program = '', ...args] = [...within, ...this.withinUlimit(command)];
    const child = spawn(program, args, {
      stdio: ['ignore', log, log],
      env: { ...process.env, ...FORGETS_FAULTS, PICKET_LOG_LEVEL: 'info', ...this.options.env },
    });
    fs.closeSync(log);
    endWithUs(child);
    this.running.set(server.sid, child);
    child.once('exit', (code) => {
      this.exitCodes.set(server.sid, code);
      if (this.running.get(server.sid) === child) this.running.delete(server.sid);
    });
  }

  private withinUlimit(command: readonly string[]): readonly string[] {
    const { openFilesMax } = this.options;
    if (openFilesMax === undefined) return command;
    return ['sh', '-c', `ulimit -n ${openFilesMax} && exec "$@"`, 'sh', ...command];
  }
}
