/**
 * The interface of a test ensemble, and the base class for ensembles of local processes.
 * ApacheEnsemble, PicketEnsemble and MixedEnsemble all implement the interface, so the same
 * scenario runs on ZooKeeper, on Picket and on both. Servers are identified by sid.
 */
import type { ChildProcess } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { sendFourLetterWord } from '../../../node/client/session/four-letter-word.ts';
import { parseSrvr } from '../../../node/client/session/srvr-response.ts';
import type { Dial } from '../../../node/client/session/transport.ts';
import { errorMessage } from '../../../node/core/system-error.ts';
import { serverReport } from '../admin/four-letter.ts';
import { until } from '../system/processes.ts';
import { tickLines } from './timeouts.ts';

export interface EnsembleServer {
  readonly sid: number;
  readonly observer: boolean;
  readonly clientPort: number;
  readonly quorumPort: number;
  readonly electionPort: number;
  /** Contains zoo.cfg, data/ and the logs. */
  readonly dir: string;
}

export interface Ensemble {
  readonly servers: readonly EnsembleServer[];
  /** `127.0.0.1:port,...` in sid order. */
  readonly connectString: string;
  server(sid: number): EnsembleServer;
  pid(sid: number): number | undefined;
  /** Sends a signal and waits for the exit, unless the signal is not fatal. */
  kill(sid: number, signal?: NodeJS.Signals): Promise<void>;
  /** Restarts a stopped server with its data and ports; by default waits until it serves. */
  restart(sid: number, wait?: boolean): Promise<void>;
  /** leader, follower, observer or standalone; undefined while it is not serving. */
  mode(sid: number): Promise<string | undefined>;
  leader(): Promise<number | undefined>;
  /** Resolves when each of `sids` (default: all) serves. */
  awaitServing(sids?: number[]): Promise<void>;
  /** The last lines of a server's log. */
  log(sid: number, lines?: number): string;
  stop(): Promise<void>;
}

/** The fields of a `server.N` line. */
export interface ServerLine {
  readonly sid: number;
  readonly quorumPort: number;
  readonly electionPort: number;
  readonly observer?: boolean;
  readonly clientPort?: number;
}

/** The `server.N` lines of zoo.cfg. */
export function serverLines(members: readonly ServerLine[], clientAddresses = false): string[] {
  return members.map(({ sid, quorumPort, electionPort, observer, clientPort }) => {
    const role = observer === true ? ':observer' : '';
    const client = clientAddresses && clientPort !== undefined ? `;127.0.0.1:${clientPort}` : '';
    return `server.${sid}=127.0.0.1:${quorumPort}:${electionPort}${role}${client}`;
  });
}

export interface ProcessEnsembleOptions {
  /** Number of observers; they have the highest sids. */
  readonly observers?: number;
  /** Members that another helper runs; each gets a `server.N` line in every zoo.cfg. */
  readonly foreign?: readonly ServerLine[];
  readonly tickTimeMs?: number;
  readonly initLimit?: number;
  readonly syncLimit?: number;
  /** Appends `;host:clientPort` to the `server.N` lines, so that clients can discover servers. */
  readonly clientAddresses?: boolean;
  /** Makes `clientPort` the secureClientPort, and the only one. The helper connects with this. */
  readonly secureDial?: Dial;
  /** Extra zoo.cfg lines. */
  readonly config?: readonly string[];
  /** Data directories in sid order; the default is `data` in each server's directory. */
  readonly dataDirs?: readonly string[];
  /** The port at which the other servers reach a member's quorum port, such as a proxy's. */
  readonly quorumPortOf?: (member: ServerLine) => number;
  /** A command prefix for each server, such as `unshare` with its options. */
  readonly commandPrefix?: (sid: number) => readonly string[];
  /** If false, `start` returns before the servers are serving. */
  readonly wait?: boolean;
}

const SECURE_QUERY_TIMEOUT_MS = 10_000;
const NON_FATAL_SIGNALS: ReadonlySet<NodeJS.Signals> = new Set(['SIGSTOP', 'SIGCONT', 'SIGUSR2']);

/** Server processes on loopback, each in a subdirectory of one temporary directory. */
export abstract class ProcessEnsemble<Options extends ProcessEnsembleOptions> implements Ensemble {
  readonly servers: readonly EnsembleServer[];
  protected readonly options: Options;
  protected readonly running = new Map<number, ChildProcess>();
  protected abstract readonly servingTimeoutMs: number;
  /** File names in a server's directory. */
  protected abstract readonly logFiles: readonly string[];
  private readonly dir: string;
  private readonly exitCodes = new Map<number, number | null>();

  protected constructor(dir: string, servers: readonly EnsembleServer[], options: Options) {
    this.dir = dir;
    this.servers = servers;
    this.options = options;
  }

  get clientPorts(): number[] {
    return this.servers.map((server) => server.clientPort);
  }

  get connectString(): string {
    return this.clientPorts.map((port) => `127.0.0.1:${port}`).join(',');
  }

  server(sid: number): EnsembleServer {
    const server = this.servers.find((candidate) => candidate.sid === sid);
    if (server === undefined) throw new Error(`there is no server ${sid}`);
    return server;
  }

  pid(sid: number): number | undefined {
    return this.running.get(sid)?.pid;
  }

  async kill(sid: number, signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    const child = this.running.get(sid);
    if (child === undefined) return;
    if (NON_FATAL_SIGNALS.has(signal)) {
      child.kill(signal);
      return;
    }
    const exited = new Promise<void>((resolve) => child.once('exit', () => resolve()));
    child.kill(signal);
    await exited;
  }

  /** The exit code of the last process; null if a signal terminated it. */
  exitCode(sid: number): number | null | undefined {
    return this.exitCodes.get(sid);
  }

  async restart(sid: number, wait = true): Promise<void> {
    if (this.running.has(sid)) throw new Error(`server ${sid} is already running`);
    this.launch(this.server(sid));
    if (wait) await this.awaitServing([sid]);
  }

  async mode(sid: number): Promise<string | undefined> {
    const { clientPort: port } = this.server(sid);
    const { secureDial: dial } = this.options;
    if (dial === undefined) return (await serverReport(port))?.mode;
    const request = { host: '127.0.0.1', port, dial, timeoutMs: SECURE_QUERY_TIMEOUT_MS };
    return parseSrvr(await sendFourLetterWord('srvr', request)).mode;
  }

  async leader(): Promise<number | undefined> {
    for (const { sid } of this.servers) {
      const mode = await this.mode(sid);
      if (mode === 'leader' || mode === 'standalone') return sid;
    }
    return undefined;
  }

  async awaitServing(sids = this.servers.map((server) => server.sid)): Promise<void> {
    for (const sid of sids) {
      try {
        await until(`server ${sid} to serve`, this.servingTimeoutMs, async () => {
          if (!this.running.has(sid)) throw new Error(`server ${sid} has exited`);
          return await this.mode(sid);
        });
      } catch (error) {
        throw new Error(`${errorMessage(error)}; its log:\n${this.log(sid)}`);
      }
    }
  }

  log(sid: number, lines = 40): string {
    const { dir } = this.server(sid);
    return this.logFiles
      .map((name) => path.join(dir, name))
      .filter((file) => fs.existsSync(file))
      .flatMap((file) => fs.readFileSync(file, 'utf8').trimEnd().split('\n').slice(-lines))
      .join('\n');
  }

  /** Kills every server and removes the directory. */
  async stop(): Promise<void> {
    await Promise.all([...this.running.keys()].map((sid) => this.kill(sid, 'SIGKILL')));
    fs.rmSync(this.dir, { recursive: true, force: true });
  }

  /** Writes the files that only this kind of server needs; returns its extra zoo.cfg lines. */
  protected abstract prepareServer(server: EnsembleServer, dataDir: string): readonly string[];

  protected abstract spawnServer(server: EnsembleServer): ChildProcess;

  /** Configures and starts all servers; cleans up if that fails. */
  protected async startAll(): Promise<this> {
    try {
      for (const server of this.servers) this.writeFiles(server);
      for (const server of this.servers) this.launch(server);
      if (this.options.wait ?? true) await this.awaitServing();
    } catch (error) {
      await this.stop();
      throw error;
    }
    return this;
  }

  private writeFiles(server: EnsembleServer): void {
    const { options, servers } = this;
    const dataDir = options.dataDirs?.[servers.indexOf(server)] ?? path.join(server.dir, 'data');
    fs.mkdirSync(server.dir, { recursive: true });
    fs.mkdirSync(dataDir, { recursive: true });
    fs.writeFileSync(path.join(dataDir, 'myid'), `${server.sid}\n`);
    const { foreign = [], quorumPortOf = (member) => member.quorumPort } = options;
    const members = [...servers, ...foreign]
      .map((member) =>
        member === server ? member : { ...member, quorumPort: quorumPortOf(member) },
      )
      .sort((a, b) => a.sid - b.sid);
    const portKey = options.secureDial === undefined ? 'clientPort' : 'secureClientPort';
    const lines = [
      ...tickLines(options),
      `dataDir=${dataDir}`,
      `${portKey}=${server.clientPort}`,
      `${portKey}Address=127.0.0.1`,
      'maxClientCnxns=0',
      'admin.enableServer=false',
      '4lw.commands.whitelist=*',
      ...(server.observer ? ['peerType=observer'] : []),
      ...(options.config ?? []),
      ...this.prepareServer(server, dataDir),
      ...(members.length > 1 ? serverLines(members, options.clientAddresses) : []),
    ];
    fs.writeFileSync(path.join(server.dir, 'zoo.cfg'), `${lines.join('\n')}\n`);
  }

  private launch(server: EnsembleServer): void {
    const child = this.spawnServer(server);
    this.running.set(server.sid, child);
    child.once('exit', (code) => {
      this.exitCodes.set(server.sid, code);
      if (this.running.get(server.sid) === child) this.running.delete(server.sid);
    });
  }
}

const LEADER_TIMEOUT_MS = 30_000;
const CATCH_UP_TIMEOUT_MS = 30_000;

export function hostPort(server: EnsembleServer): string {
  return `127.0.0.1:${server.clientPort}`;
}

/** The connect string of some servers, in the order given. */
export function connectStringOf(ensemble: Ensemble, sids: readonly number[]): string {
  return sids.map((sid) => hostPort(ensemble.server(sid))).join(',');
}

/** Waits until some server leads, other than `except`. */
export function awaitLeader(ensemble: Ensemble, except?: number): Promise<number> {
  return until('a leader', LEADER_TIMEOUT_MS, async () => {
    const leader = await ensemble.leader();
    return leader === except ? undefined : leader;
  });
}

/** Waits until all `sids` (default: every server) serve and report the same zxid. */
export async function awaitEqualZxids(ensemble: Ensemble, sids?: readonly number[]): Promise<void> {
  const targetSids = sids ?? ensemble.servers.map((server) => server.sid);
  await until(
    `servers ${targetSids.join(', ')} to reach one zxid`,
    CATCH_UP_TIMEOUT_MS,
    async () => {
      const reports = await Promise.all(
        targetSids.map((sid) => serverReport(ensemble.server(sid).clientPort)),
      );
      return reports.every((report) => report !== undefined && report.zxid === reports[0]?.zxid);
    },
  );
}

/** The tails of all logs, for a failure message. */
export function logsOf(ensemble: Ensemble, lines = 60): string {
  return ensemble.servers
    .map((server) => `--- server ${server.sid}:\n${ensemble.log(server.sid, lines)}`)
    .join('\n');
}
