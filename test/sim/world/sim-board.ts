/**
 * One simulated board: its disk, its clock and the real server running on them. It can be started,
 * killed, powered off, frozen and given another disk.
 */

import type { PeerConfig } from '../../../node/common/config/peer-config.ts';
import type { ServerStats } from '../../../node/core/boards/server-stats.ts';
import { InvariantError } from '../../../node/core/invariant.ts';
import type { Prng } from '../../../node/core/prng.ts';
import type { RejoinTimeouts } from '../../../node/server/runtime/board/rejoin-backoff.ts';
import type { PeerHooks, PeerRuntimeOptions } from '../../../node/server/runtime/peer-options.ts';
import { PeerRuntime } from '../../../node/server/runtime/peer-runtime.ts';
import { FakeFaultStore } from '../../helpers/boards/fake-board.ts';
import type { VirtualTime } from '../../helpers/sim/virtual-time.ts';
import { SimCrash, type SimDisk } from '../../helpers/storage/sim-disk.ts';
import { Crystal, SimClock } from './sim-clock.ts';
import { type DriveSettings, SimDrive } from './sim-drive.ts';
import type { SimLog } from './sim-log.ts';
import { SimMachine } from './sim-machine.ts';
import type { SimNetwork } from './sim-network.ts';
import { SimSensors } from './sim-sensors.ts';

export interface BoardOptions {
  readonly sid: number;
  readonly address: string;
  readonly time: VirtualTime;
  readonly network: SimNetwork;
  /** The board's own random stream. */
  readonly prng: Prng;
  readonly config: PeerConfig;
  readonly limits: Pick<PeerRuntimeOptions, 'snapshotLogBytesMin' | 'historyWindow'>;
  readonly drive: DriveSettings;
  readonly clockRate: number;
  /** Without a cluster key, dying gasps are sent only over the TCP links. */
  readonly isWithoutKey?: boolean;
  /** A server that halted for a board fault applies the rejoin backoff at its next start. */
  readonly remembersFaults?: boolean;
  /** The data is on tmpfs. */
  readonly isVolatile?: boolean;
  readonly log: SimLog;
  /** Called when a process has started and recovered. */
  readonly onStarted: (board: SimBoard) => void;
  /** Called when the process has halted, before it exits. */
  readonly onHalted: (board: SimBoard) => void;
  readonly hooks: (board: SimBoard) => Omit<PeerHooks, 'onFourLetterWord' | 'onHalt'>;
}

/** Shared by all simulated ensembles. */
export const CLUSTER_KEY = { first: Buffer.from('the key of a simulated cluster') };

/** Short, so that a board rejoins within a run. */
const REJOIN_BACKOFF: RejoinTimeouts = {
  stableMs: 2000,
  noSensorWaitMs: 10_000,
  waitMaxMs: 120_000,
  relapseWindowMs: 60_000,
};

/** The service manager's restart delay. */
const RESTART_MS = 1000;
/** Delay from halt to exit, which gives a buggy process time to send something. */
const HALT_MS = 20;

export interface HaltRecord {
  readonly exitCode: number;
  readonly reason: string;
}

export class SimBoard {
  readonly sid: number;
  readonly host: SimMachine;
  config: PeerConfig;
  /** The voters in its zoo.cfg; null means those of the plan. */
  voters: readonly number[] | null = null;
  /** Set it before `start`. Servers test the ports only of those that report statistics. */
  stats: ServerStats | null = null;
  drive: SimDrive;
  /** The current SD card is a replacement that was empty when inserted. */
  isCardEmpty = false;
  /** Previous SD cards, as they were when removed. */
  readonly removedDrives: SimDrive[] = [];
  clock: SimClock;
  peer: PeerRuntime | null = null;
  /** Why the last process halted; null if it was stopped externally. */
  lastHalt: HaltRecord | null = null;
  /** All halts, oldest first. */
  readonly halts: HaltRecord[] = [];
  /** Its memory was corrupted at some point. */
  isCorrupted = false;
  /** Its tree is corrupted, and has not yet been replaced by a leader's snapshot. */
  isTreeCorrupted = false;
  readonly sensors: SimSensors;
  /** The record of board faults, which survives a server restart but not a power cut. */
  readonly faults: FakeFaultStore;
  /** Called when the board loses or regains power. */
  onPower: ((isOn: boolean) => void) | null = null;
  private readonly options: BoardOptions;
  private readonly crystal: Crystal;
  /** Its own card, while it runs with a foreign one. */
  private ownDrive: SimDrive | null = null;
  private wallOffsetMs = 0;
  private isStopping = false;
  private restartsAfterStop = false;

  constructor(options: BoardOptions) {
    this.options = options;
    this.sensors = new SimSensors(options.time);
    this.faults = new FakeFaultStore(() => options.time.nowMs / 1000);
    this.sid = options.sid;
    this.config = options.config;
    this.host = new SimMachine(options.time, options.address);
    options.network.add(this.host);
    this.drive = this.newDrive();
    this.crystal = new Crystal(options.time, options.clockRate);
    this.clock = this.newClock();
  }

  get isRunning(): boolean {
    return this.peer !== null;
  }

  /** The election port, which is also the UDP port for dying gasps. */
  get electionPort(): number {
    return this.config.servers.find(({ sid }) => sid === this.sid)?.electionPort ?? 0;
  }

  get isServing(): boolean {
    return this.peer !== null && !this.host.frozen && this.peer.role !== 'looking';
  }

  /** Powers the board on and starts a process, which exits with a reason if recovery fails. */
  start(): void {
    // A process that is stopping is restarted once it has exited.
    this.restartsAfterStop = this.isStopping;
    if (this.peer !== null) return;
    const { config, stats } = this;
    const { network, prng, limits, log } = this.options;
    const hooks = this.options.hooks(this);
    const hadPower = this.host.isOn;
    this.host.isOn = true;
    if (!hadPower) this.onPower?.(true);
    this.host.startProcess();
    this.clock = this.newClock();
    this.lastHalt = null;
    this.sensors.processStarted();
    log.note(this.sid, 'starts');
    const process = this.host.processNumber;
    try {
      this.peer = new PeerRuntime({
        ...limits,
        config,
        disk: diskOfProcess(
          this.drive.disk,
          () => !this.host.isRunning || this.host.processNumber !== process,
        ),
        clock: this.clock,
        network: network.of(this.host),
        ownAddresses: () => [this.host.address],
        newSeed: () => prng.next(),
        ...(this.options.isWithoutKey === true ? {} : { clusterKey: CLUSTER_KEY }),
        ...(stats && { stats: () => stats }),
        board: this.sensors,
        volatileStorage: this.options.isVolatile === true ? 'tmpfs' : undefined,
        ...(this.options.remembersFaults === true
          ? { faults: this.faults, rejoinTimeouts: REJOIN_BACKOFF }
          : {}),
        log: log.of(this.sid),
        fourLetterWords: new Set(['srvr']),
        hooks: {
          ...hooks,
          onTreeReplaced: () => {
            this.isTreeCorrupted = false;
            hooks.onTreeReplaced?.();
          },
          onFourLetterWord: (connection) => connection.respond(this.srvrText),
          onHalt: (exitCode, reason) => {
            this.halt(process, { exitCode, reason });
            this.options.onHalted(this);
          },
        },
      });
    } catch (error) {
      this.endProcess();
      if (error instanceof InvariantError) throw error;
      if (error instanceof SimCrash || !(error instanceof Error)) throw error;
      this.lastHalt = { exitCode: -1, reason: error.message };
      log.note(this.sid, `does not start: ${error.message}`);
      this.scheduleRestart();
      return;
    }
    const { peer } = this;
    this.options.onStarted(this);
    peer.start().catch((error: unknown) => {
      this.host.run(process, () => {
        this.halt(process, { exitCode: -1, reason: String(error) });
      });
    });
  }

  /** Simulates SIGKILL: the page cache and the kernel's side of the connections remain. */
  kill(): void {
    if (this.peer === null) return;
    this.options.log.note(this.sid, 'is killed');
    this.endProcess();
  }

  /** Unflushed data may be lost, and connections are not closed. */
  cutPower(): void {
    this.options.log.note(this.sid, 'loses its power');
    this.peer = null;
    this.isStopping = false;
    this.host.endProcess();
    const hadPower = this.host.isOn;
    this.host.isOn = false;
    if (hadPower) this.onPower?.(false);
    this.options.network.powerLost(this.host);
    this.faults.clear();
    this.drive.powerLost();
    if (hadPower && this.options.isVolatile === true) this.replaceCard(null);
  }

  /** Simulates SIGSTOP or, with `isBusy`, a process that runs but is unresponsive. */
  freeze(isBusy = false): void {
    if (this.peer === null) return;
    this.options.log.note(this.sid, isBusy ? 'is busy' : 'hangs');
    this.host.freeze(isBusy);
  }

  thaw(): void {
    if (!this.host.frozen) return;
    this.options.log.note(this.sid, 'resumes');
    this.host.thaw();
  }

  /** Stops the server gracefully, as SIGTERM does. */
  stop(): void {
    const { peer } = this;
    if (peer === null || this.host.frozen) return;
    this.options.log.note(this.sid, 'is asked to stop');
    const process = this.host.processNumber;
    this.isStopping = true;
    void peer.stop().then(() => {
      if (this.peer !== peer || process !== this.host.processNumber) return;
      this.endProcess();
      if (this.restartsAfterStop) this.start();
    });
  }

  /** The power is failing: the server sends a dying gasp. */
  failStop(): void {
    if (this.peer === null || this.host.frozen) return;
    this.options.log.note(this.sid, 'detects a power failure');
    this.peer.failStop('the power is going (simulated)');
  }

  /** Requests a leadership transfer. */
  transferLeadership(): void {
    if (this.peer === null || this.host.frozen) return;
    this.peer.transferLeadership('asked (simulated)');
  }

  /** Sets the CPU temperature. */
  setTemperature(celsius: number): void {
    this.options.log.note(this.sid, `is at ${celsius} °C`);
    this.sensors.celsius = celsius;
  }

  setLowVoltage(isLow: boolean): void {
    this.options.log.note(this.sid, isLow ? 'has low voltage' : 'has normal voltage');
    this.sensors.isVoltageLow = isLow;
  }

  jumpClock(byMs: number): void {
    this.options.log.note(this.sid, `wall clock jumps by ${byMs} ms`);
    this.wallOffsetMs += byMs;
    this.clock.jump(byMs);
  }

  /** Corrupts a znode's Stat. With `apply` the digest is updated too, as by a transaction. */
  corrupt(how: 'memory' | 'apply'): void {
    const tree = this.peer?.replica.tree;
    const node = tree?.get('/zookeeper');
    if (tree === undefined || node === undefined) return;
    this.options.log.note(this.sid, `has its tree corrupted (${how})`);
    this.isCorrupted = true;
    this.isTreeCorrupted = true;
    node.mtime += 64;
    if (how === 'apply') tree.digest.statChanged(node);
  }

  /** Multiplies the crystal's base rate by `factor`. */
  driftClock(factor: number): void {
    const rate = this.options.clockRate * factor;
    if (rate === this.crystal.rate) return;
    this.options.log.note(this.sid, `clock runs ${factor} times as fast`);
    this.crystal.drift(rate);
  }

  /** Whether the server considers itself entitled to vote. */
  get hasVote(): boolean {
    return this.peer?.peer.history.hasVote === true && !this.hasForeignCard;
  }

  get hasForeignCard(): boolean {
    return this.ownDrive !== null;
  }

  /** Whether its settled ensemble id would survive a power cut. */
  get hasSettledId(): boolean {
    const disk = this.drive.disk.durableView();
    if (!disk.listSync('/data').includes('ensemble')) return false;
    return Buffer.from(disk.peek('/data/ensemble')).includes('state=settled');
  }

  get isWaitingForRepair(): boolean {
    return this.peer?.dataStatus.state === 'waiting';
  }

  /** Lets checkers/acked-durable.ts count the data that a repair is about to set aside. */
  keepCopyOfCard(): void {
    const copy = this.newDrive();
    copy.disk.restore(this.drive.disk);
    this.removedDrives.push(copy);
  }

  /** Undoes the damage, as an operator with a perfect backup would. */
  restoreBackup(): void {
    this.kill();
    this.options.log.note(this.sid, 'is restored from a backup');
    this.drive.disk.undoCorruption();
    this.start();
  }

  /** Creates the file `initialize`. */
  markForBootstrap(): void {
    this.options.log.note(this.sid, 'gets the file initialize');
    this.drive.createEmptyFile('/data', 'initialize');
  }

  /** Swaps in another ensemble's SD card. Leaves the board powered off, as does `returnOwnCard`. */
  insertForeignCard(image: SimDisk): void {
    this.cutPower();
    this.options.log.note(this.sid, 'gets the card of another ensemble');
    this.ownDrive = this.drive;
    this.removedDrives.push(this.drive);
    this.drive = this.newDrive();
    this.drive.disk.restore(image);
  }

  returnOwnCard(): void {
    if (this.ownDrive === null) return;
    this.cutPower();
    this.options.log.note(this.sid, 'gets its own card back');
    this.removedDrives.pop();
    this.drive = this.ownDrive;
    this.ownDrive = null;
  }

  /** Replaces the SD card with an empty one, or with an earlier `image`. */
  replaceCard(image: SimDisk | null): void {
    this.options.log.note(this.sid, `gets ${image === null ? 'an empty' : 'an earlier'} card`);
    this.removedDrives.push(this.drive);
    this.isCardEmpty = image === null;
    this.drive = this.newDrive();
    if (image !== null) this.drive.disk.restore(image);
  }

  /** Returns a stopped board with a copy of this SD card. No checker observes it. */
  copyTo(address: string): SimBoard {
    this.options.log.note(this.sid, `is copied to ${address}`);
    const noHooks = { onStarted: () => undefined, onHalted: () => undefined, hooks: () => ({}) };
    const copy = new SimBoard({ ...this.options, ...noHooks, config: this.config, address });
    copy.drive.disk.restore(this.drive.disk.durableView().clone());
    // Register the copy's disk here, so that checkers/acked-durable.ts counts it for this sid.
    this.removedDrives.push(copy.drive);
    return copy;
  }

  /** As much of the response as the library's probes read. */
  private get srvrText(): string {
    if (this.peer?.peer.isServing !== true || this.peer.peer.isLagging)
      return 'not currently serving requests';
    const mode = this.peer.role === 'leading' ? 'leader' : 'follower';
    const zxid = this.peer.replica.tree.lastZxid.toString(16);
    return `Zookeeper version: 3.9\nZxid: 0x${zxid}\nMode: ${mode}`;
  }

  private halt(process: number, lastHalt: HaltRecord): void {
    if (process !== this.host.processNumber || this.peer === null) return;
    this.lastHalt = lastHalt;
    this.halts.push(lastHalt);
    this.options.log.note(this.sid, `halts with ${lastHalt.exitCode}: ${lastHalt.reason}`);
    // Keep the process alive briefly, so that checkers/silence.ts can catch it sending anything.
    this.host.schedule(HALT_MS, () => {
      if (process === this.host.processNumber) this.endProcess();
    });
    this.scheduleRestart();
  }

  /** Simulates the service manager. */
  private scheduleRestart(): void {
    const { time } = this.options;
    const process = this.host.processNumber;
    time.at(time.nowMs + RESTART_MS, () => {
      if (process === this.host.processNumber && this.host.isOn) this.start();
    });
  }

  private endProcess(): void {
    this.peer = null;
    this.isStopping = false;
    this.host.endProcess();
    this.options.network.processEnded(this.host);
    this.drive.processEnded();
  }

  private newClock(): SimClock {
    return new SimClock(this.host, this.crystal, this.wallOffsetMs);
  }

  private newDrive(): SimDrive {
    const { sid, prng, drive: driveSettings, log } = this.options;
    const drive = new SimDrive(this.host, prng, driveSettings);
    drive.disk.onRenamed = (from, to) => {
      if (to.endsWith('.spare')) log.note(sid, 'purges a segment');
      if (to.includes('/history/')) log.note(sid, 'keeps a snapshot');
      if (from.endsWith('.spare')) log.note(sid, 'recycles a segment');
    };
    return drive;
  }
}

/** The promises of an exited process may still run, but its disk operations must never start. */
function diskOfProcess(disk: SimDisk, hasExited: () => boolean): SimDisk {
  return new Proxy(disk, {
    get: (_, name) => {
      const member: unknown = Reflect.get(disk, name);
      if (typeof member !== 'function') return member;
      return hasExited() && !String(name).endsWith('Sync') ? () => undefined : member.bind(disk);
    },
  });
}
