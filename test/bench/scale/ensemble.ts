/** Servers of one kind, each on a virtual board, with the timeouts that users get. */
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import type { Command } from '../../../node/tools/lab/boards/commands.ts';
import { addressOf, wrapInBoardNamespace } from '../../../node/tools/lab/boards/virtual/network.ts';
import { fourLetter, parseSrvr, type ServerReport } from '../../helpers/admin/four-letter.ts';
import { NO_FAULT_STORE_ENV } from '../../helpers/boards/no-fault-store.ts';
import { SHIPPED_TICKS, tickLines } from '../../helpers/servers/timeouts.ts';
import { Program, until } from '../../helpers/system/processes.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';
import { FieldClient } from '../field/client.ts';
import { apacheCommand } from '../field/ensemble.ts';
import { openUplink, type Uplink } from './network.ts';
import type { Figures, Kind } from './plan.ts';

/** Ensembles of the same layout that are measured side by side. */
export interface Trial {
  readonly ensembles: readonly ScaleEnsemble[];
  readonly members: number;
  readonly rounds: number;
  readonly windowMs: number;
  /** `rounds` is for figures that are not measured in every round. */
  record(ensemble: ScaleEnsemble, section: string, figures: Figures, rounds?: number): void;
}

export interface Layout {
  readonly members: number;
  /** They have the lowest ids. */
  readonly voters: number;
  readonly hasStandbys: boolean;
  /** An observer that is no standby. */
  readonly ineligibleSid: number | undefined;
}

const CLIENT_PORT = 2181;
const HEAP_MB = 96;
/** More servers that start at once would starve those that run. It is also the most voters. */
const STARTS_MAX = 5;
const SERVING_TIMEOUT_MS = 120_000;
const POLL_MS = 200;
/** Long enough to outlast the outages of an uplink. */
const SESSION_TIMEOUT_MS = 30_000;
const LOG_CHARS = 2000;

export class ScaleEnsemble {
  readonly kind: Kind;
  readonly sids: readonly number[];
  private readonly layout: Layout;
  private readonly firstBoard: number;
  private readonly dir = tempDir();
  private readonly running = new Map<number, Program>();
  private readonly clients: FieldClient[] = [];
  private readonly uplinks: Uplink[] = [];

  constructor(kind: Kind, layout: Layout, firstBoard: number) {
    this.kind = kind;
    this.layout = layout;
    this.firstBoard = firstBoard;
    this.sids = Array.from({ length: layout.members }, (_, index) => index + 1);
    fs.writeFileSync(this.keyFile, `${randomBytes(32).toString('base64')}\n`, { mode: 0o600 });
    for (const sid of this.sids) this.writeFiles(sid);
  }

  boardsOf(sids: readonly number[]): number[] {
    return sids.map((sid) => this.boardOf(sid));
  }

  /** Of those that run. */
  pidsOf(sids: readonly number[]): number[] {
    return sids.flatMap((sid) => this.running.get(sid)?.pid ?? []);
  }

  /** Starts those of `sids` that do not run, and waits until all that run serve. */
  async start(sids = this.sids): Promise<void> {
    const pending = sids.filter((sid) => !this.running.has(sid));
    while (pending.length > 0) {
      for (const sid of pending.splice(0, STARTS_MAX)) this.running.set(sid, this.launch(sid));
      await this.awaitRoles();
    }
  }

  async kill(sids: readonly number[]): Promise<void> {
    await Promise.all(sids.map((sid) => this.running.get(sid)?.stop()));
    for (const sid of sids) this.running.delete(sid);
  }

  /** Undefined unless the server serves. */
  async report(sid: number): Promise<ServerReport | undefined> {
    return parseSrvr(await fourLetter(CLIENT_PORT, 'srvr', undefined, this.hostOf(sid)));
  }

  /** The ids by mode, such as `leader`. Undefined unless all servers that run serve. */
  async roles(): Promise<Roles | undefined> {
    const sids = [...this.running.keys()];
    const reports = await Promise.all(sids.map((sid) => this.report(sid)));
    const inMode = (mode: string) => sids.filter((_, index) => reports[index]?.mode === mode);
    const leader = inMode('leader');
    if (reports.includes(undefined) || leader.length !== 1) return undefined;
    return { leader, follower: inMode('follower'), observer: inMode('observer') };
  }

  async awaitRoles(): Promise<Roles> {
    try {
      return await until('all servers', SERVING_TIMEOUT_MS, () => this.roles(), POLL_MS);
    } catch (error) {
      for (const [sid, { output }] of this.running) {
        if ((await this.report(sid)) !== undefined) continue;
        const log = output.slice(-LOG_CHARS);
        throw new Error(`server ${sid} of ${this.kind.title} does not serve\n${log}`);
      }
      throw error;
    }
  }

  /** A client that knows only this server, and is at its site. */
  connect(sid: number): FieldClient {
    const client = new FieldClient(`${this.hostOf(sid)}:${CLIENT_PORT}`, SESSION_TIMEOUT_MS);
    this.clients.push(client);
    return client;
  }

  async moveAway(sids: readonly number[], roundTripMs: number): Promise<Uplink> {
    const uplink = await openUplink(this.boardsOf(sids), roundTripMs);
    this.uplinks.push(uplink);
    return uplink;
  }

  async close(): Promise<void> {
    for (const client of this.clients) client.close();
    await this.kill(this.sids);
    for (const uplink of this.uplinks) await uplink.close();
  }

  private get keyFile(): string {
    return path.join(this.dir, 'cluster-key');
  }

  private boardOf(sid: number): number {
    return this.firstBoard + sid - 1;
  }

  private hostOf(sid: number): string {
    return addressOf(this.boardOf(sid));
  }

  private configFile(sid: number): string {
    return path.join(this.dir, `${sid}.cfg`);
  }

  private launch(sid: number): Program {
    const file = this.configFile(sid);
    const { picket } = this.kind;
    // Only npm needs these certificates, and reading them slows down every start.
    const env: Command = ['env', '-u', 'NODE_EXTRA_CA_CERTS'];
    const server = picket ? [...picket, 'server', file] : apacheCommand(file, HEAP_MB);
    const [program, ...args] = wrapInBoardNamespace(this.boardOf(sid), [...env, ...server]);
    return new Program(program, args, { env: NO_FAULT_STORE_ENV });
  }

  private writeFiles(sid: number): void {
    const roleOf = (id: number): string => (id > this.layout.voters ? 'observer' : 'participant');
    const dataDir = path.join(this.dir, `${sid}`);
    fs.mkdirSync(dataDir);
    fs.writeFileSync(path.join(dataDir, 'myid'), `${sid}\n`);
    // With this file, a majority starts without the others.
    if (roleOf(sid) === 'participant') fs.writeFileSync(path.join(dataDir, 'initialize'), '');
    const lines = [
      ...tickLines(SHIPPED_TICKS),
      `dataDir=${dataDir}`,
      `clientPort=${CLIENT_PORT}`,
      `peerType=${roleOf(sid)}`,
      ...(this.kind.picket ? this.picketLines(sid) : ['admin.enableServer=false']),
      ...this.sids.map((id) => `server.${id}=${this.hostOf(id)}:2888:3888:${roleOf(id)}`),
    ];
    fs.writeFileSync(this.configFile(sid), `${lines.join('\n')}\n`);
  }

  private picketLines(sid: number): string[] {
    const { hasStandbys, voters, ineligibleSid } = this.layout;
    const automatic = [
      ...['reconfigEnabled=true', 'db.autocreate=false', `picket.voters=${voters}`],
      `picket.voters.eligible=${sid !== ineligibleSid}`,
    ];
    return [
      'picket.cluster.tls=require',
      `picket.cluster.keyFile=${this.keyFile}`,
      // The load of the shared machine must not move the leader.
      ...['pauses', 'flushes', 'memory'].map((signal) => `picket.fault.${signal}=observe`),
      ...(hasStandbys ? automatic : []),
    ];
  }
}

export type Roles = Readonly<Record<'leader' | 'follower' | 'observer', readonly number[]>>;
