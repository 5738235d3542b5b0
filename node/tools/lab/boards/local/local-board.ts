/** One local board: its files and its server process. */
import type { ChildProcess } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { pathToFileURL } from 'node:url';
import type { NetAddress } from '../../../../server/net/sockets.ts';
import { BOOTSTRAP_MARKER, MY_ID_FILE_NAME } from '../../../../storage/log/layout.ts';
import {
  type Board,
  type BoardSpec,
  type BoardsOptions,
  type Domains,
  hasAutomaticVoters,
  initialMembersOf,
} from '../boards.ts';
import type { GuardedRun } from '../cleanup/guarded-run.ts';
import { type Command, PICKET_MAIN, programFile } from '../commands.ts';
import type { Program, ServerChange } from '../faults.ts';
import {
  type BoardCondition,
  type ElectionPorts,
  machineMs,
  type PreloadSetup,
  SETUP_ENV,
  type VoteMessage,
} from '../preload/messages.ts';
import { type CardSpeed, publishCardSpeed } from '../speed/card-speed.ts';
import { apacheCommand } from './apache-server.ts';
import { type BoardFiles, boardFiles } from './board-files.ts';
import type { Hardware } from './hardware.ts';
import { LogFollower } from './log-follower.ts';
import { makeSensors } from './sensors.ts';
import { ServerService } from './server-service.ts';
import { renderZooCfg } from './zoo-cfg.ts';

const MACHINE_CLOCK_OFFSET_MS = -performance.now() + machineMs();

export interface LocalEnvironment {
  readonly options: BoardsOptions;
  readonly run: GuardedRun;
  readonly hardware: Hardware;
  /** The main module of the `--other` version of Picket. */
  readonly otherMain: string | undefined;
  /** The super user's `name:password`, used only to reconfigure a layout with spare boards. */
  readonly login: string;
}

export class LocalBoard implements Board {
  readonly sid: number;
  readonly name: string;
  readonly isObserver: boolean;
  readonly client: NetAddress;
  readonly ports: ReadonlyMap<string, NetAddress>;
  readonly domains: Domains;
  readonly files: BoardFiles;
  /** The path as seen from this process. */
  readonly dataDir: string;
  readonly server: ServerService;
  readonly log: LogFollower;
  /** Set from the repair of a heat fault until the next heat or read-only disk fault. */
  hasCooled = false;
  private readonly localEnv: LocalEnvironment;
  private spec: BoardSpec;
  private condition: BoardCondition = { clockAheadMs: 0, isReadOnly: false };

  constructor(sid: number, spec: BoardSpec, localEnv: LocalEnvironment) {
    const { run, hardware, options } = localEnv;
    const ports = new Map(
      [...hardware.clientPorts(sid)].map(([key, { connectAddress }]) => [key, connectAddress]),
    );
    const client = ports.get('clientPort');
    if (client === undefined) throw new Error(`board ${sid} has no client port`);
    ports.delete('clientPort');
    this.sid = sid;
    this.name = `board ${sid}`;
    this.isObserver = spec.isObserver === true;
    this.client = client;
    this.ports = ports;
    this.domains = spec.domains ?? {};
    this.files = boardFiles(run.dir, sid);
    this.dataDir = hardware.localPath(this.files.dataDir);
    this.log = new LogFollower(this.files.log);
    this.localEnv = localEnv;
    this.spec = spec;
    this.server = new ServerService({
      launch: () => this.launch(),
      rebootMs: options.rebootMs,
      onExit: (how, isRequested) => {
        options.onEvent?.({ type: 'ended', atMs: performance.now(), sid, how, isRequested });
      },
    });
  }

  get program(): Program {
    return this.spec.program ?? 'this';
  }

  async install(): Promise<void> {
    makeSensors(this.files.sensors);
    fs.writeFileSync(this.files.log, '');
    fs.mkdirSync(this.dataDir, { recursive: true });
    fs.writeFileSync(path.join(this.dataDir, MY_ID_FILE_NAME), `${this.sid}\n`);
    if (hasAutomaticVoters(this.localEnv.options.layout) && !this.spec.isSpare)
      fs.writeFileSync(path.join(this.dataDir, BOOTSTRAP_MARKER), '');
    await this.localEnv.hardware.cards?.flush(this.sid);
  }

  /** Takes effect at the next start. */
  change(change: ServerChange): void {
    this.spec = { ...this.spec, ...change };
  }

  setCardSpeed(speed: CardSpeed | undefined): void {
    const { imageSpeed, preloadSpeed } = this.files;
    publishCardSpeed(this.localEnv.hardware.cards?.areTimed ? imageSpeed : preloadSpeed, speed);
  }

  setCondition(condition: BoardCondition): void {
    this.condition = condition;
    this.server.sendCondition(condition);
  }

  /** Clears `/run` as a reboot would, which removes the server's record of earlier halts. */
  clearRunDir(): void {
    const runtimeDir = this.localEnv.hardware.localPath(this.files.runtimeDir);
    if (!fs.existsSync(runtimeDir)) return;
    for (const name of fs.readdirSync(runtimeDir))
      fs.rmSync(path.join(runtimeDir, name), { force: true });
  }

  private get servers(): readonly number[] {
    const members = this.spec.servers ?? initialMembersOf(this.localEnv.options.layout);
    return members.includes(this.sid) ? members : [...members, this.sid];
  }

  private launch(): ChildProcess {
    const { sid, files, program, servers } = this;
    const { run, hardware, options, login } = this.localEnv;
    const { layout, onVote, onEvent } = options;
    // Clear /run again: the server may have recorded a halt after the heat fault was repaired.
    if (this.hasCooled) this.clearRunDir();
    fs.writeFileSync(files.config, renderZooCfg({ sid, servers, layout, files, hardware, login }));
    const log = fs.openSync(files.log, 'a');
    const channel = program === 'apache' ? 'ignore' : 'ipc';
    const command = hardware.wrapCommand(sid, this.command());
    const child = run.spawn(command, ['ignore', log, log, channel], this.environment());
    fs.closeSync(log);
    child.on('message', ({ machineMs: receivedMs, from, notification }: VoteMessage) => {
      onVote?.({ atMs: receivedMs - MACHINE_CLOCK_OFFSET_MS, from, to: sid, notification });
    });
    onEvent?.({ type: 'started', atMs: performance.now(), sid, program });
    return child;
  }

  private command(): Command {
    if (this.program === 'apache')
      return (this.localEnv.options.apacheCommand ?? apacheCommand)(this.files.config);
    const main = this.program === 'other' ? this.localEnv.otherMain : PICKET_MAIN;
    if (main === undefined) throw new Error(`board ${this.sid} has no other version to run`);
    const preload = pathToFileURL(programFile('preload')).href;
    return [process.execPath, '--import', preload, main, 'server', this.files.config];
  }

  private environment(): NodeJS.ProcessEnv {
    const { dataDir, sensors, preloadSpeed: speedFile, runtimeDir } = this.files;
    const election = this.localEnv.options.onVote === undefined ? null : this.electionPorts();
    const relays = this.localEnv.hardware.hiddenRelays?.(this.sid) ?? {};
    const { condition } = this;
    const { memoryBytes } = this.localEnv.options.layout;
    const setup: PreloadSetup = {
      dataDir,
      sensors,
      speedFile,
      memoryBytes,
      condition,
      relays,
      election,
    };
    return {
      PICKET_LOG: 'json',
      PICKET_LOG_LEVEL: 'info',
      // If the lab runs as a systemd service, its servers must not notify systemd in its name.
      NOTIFY_SOCKET: undefined,
      RUNTIME_DIRECTORY: runtimeDir,
      [SETUP_ENV]: JSON.stringify(setup),
    };
  }

  private electionPorts(): ElectionPorts {
    const { hardware } = this.localEnv;
    const sids = this.servers.map((other) => {
      const { host, electionPort } = hardware.peerAddress(this.sid, other);
      return [`${host}:${electionPort}`, other];
    });
    const ownPort = hardware.peerAddress(this.sid, this.sid).electionPort;
    return { ownPort, sids: Object.fromEntries(sids) };
  }
}
