/**
 * One board of a simulated ensemble: its disk, its clock, and the product's own peer running on
 * them. It can be started, killed, deprived of power, frozen, and given another disk.
 */

import type { PeerConfig } from '../../../node/config/peer-config.ts';
import type { Prng } from '../../../node/core/prng.ts';
import type { WayBackTimes } from '../../../node/runtime/board/way-back.ts';
import type { PeerHooks, PeerRuntimeOptions } from '../../../node/runtime/peer-options.ts';
import { PeerRuntime } from '../../../node/runtime/peer-runtime.ts';
import { SetFaults } from '../../helpers/boards/set-board.ts';
import type { VirtualTime } from '../../helpers/sim/virtual-time.ts';
import { SimCrash, type SimDisk } from '../../helpers/storage/sim-disk.ts';
import { SimHost } from './host.ts';
import { Crystal, SimClock } from './sim-clock.ts';
import type { SimLog } from './sim-log.ts';
import { type MediumTemper, SimMedium } from './sim-medium.ts';
import type { SimNetwork } from './sim-network.ts';
import { SimSensors } from './sim-sensors.ts';

export interface BoardOptions {
  readonly sid: number;
  readonly address: string;
  readonly time: VirtualTime;
  readonly network: SimNetwork;
  /** The board's own randomness: a draw here moves nothing elsewhere. */
  readonly prng: Prng;
  readonly config: PeerConfig;
  readonly limits: Pick<PeerRuntimeOptions, 'snapshotLogBytesMin' | 'historyWindow'>;
  readonly medium: MediumTemper;
  readonly clockRate: number;
  /** Its last words go over the links alone. */
  readonly isWithoutKey?: boolean;
  /** A peer that had to stop waits at its next start. */
  readonly remembersFaults?: boolean;
  readonly log: SimLog;
  /** A process runs; what it recovered can be looked at. */
  readonly onStarted: (board: SimBoard) => void;
  /** The process has said that it halts, and is about to end. */
  readonly onHalted: (board: SimBoard) => void;
  readonly hooks: (board: SimBoard) => Omit<PeerHooks, 'onFourLetterWord' | 'onHalt'>;
}

/** Of every simulated ensemble. */
export const CLUSTER_KEY = Buffer.from('the key of a simulated cluster');

/** Short, so that a board comes back within a run. */
const WAY_BACK: WayBackTimes = {
  calmMs: 2000,
  blindMs: 10_000,
  waitMaxMs: 120_000,
  soundMs: 60_000,
};

/** What a service manager waits before it starts a process again. */
const RESTART_MS = 1000;
/** From the word that a process halts to its end: time enough to say what it must not. */
const HALT_MS = 20;

export interface Halted {
  readonly exitCode: number;
  readonly reason: string;
}

export class SimBoard {
  readonly sid: number;
  readonly host: SimHost;
  config: PeerConfig;
  /** The voters in its zoo.cfg; null: as the plan says. */
  voters: readonly number[] | null = null;
  medium: SimMedium;
  /** The present card was empty when it was put in, after another one. */
  isCardEmpty = false;
  /** Cards that it had before, as they were when they were taken out. */
  readonly lostMedia: SimMedium[] = [];
  clock: SimClock;
  peer: PeerRuntime | null = null;
  /** Why the last process ended by itself; null when it was ended from outside. */
  halted: Halted | null = null;
  /** Every such end, oldest first. */
  readonly halts: Halted[] = [];
  /** Its memory has lied. */
  isCorrupted = false;
  /** It has lied, and no leader's tree has taken the place of its own since. */
  isTreeFalse = false;
  /** What the board says of itself. */
  readonly sensors: SimSensors;
  /** Lost with the power. */
  readonly faults: SetFaults;
  /** The board has lost its power, or has it back. */
  onPower: ((isOn: boolean) => void) | null = null;
  private readonly options: BoardOptions;
  private readonly crystal: Crystal;
  /** Its own card, while it runs with a foreign one. */
  private ownMedium: SimMedium | null = null;
  private wallOffsetMs = 0;
  private isStopping = false;
  private startsAgain = false;

  constructor(options: BoardOptions) {
    this.options = options;
    this.sensors = new SimSensors(options.time);
    this.faults = new SetFaults(() => options.time.nowMs / 1000);
    this.sid = options.sid;
    this.config = options.config;
    this.host = new SimHost(options.time, options.address);
    options.network.add(this.host);
    this.medium = this.newMedium();
    this.crystal = new Crystal(options.time, options.clockRate);
    this.clock = this.newClock();
  }

  get isRunning(): boolean {
    return this.peer !== null;
  }

  /** Where it hears last words. */
  get electionPort(): number {
    return this.config.servers.find(({ sid }) => sid === this.sid)?.electionPort ?? 0;
  }

  get isServing(): boolean {
    return this.peer !== null && !this.host.frozen && this.peer.role !== 'looking';
  }

  /** Power, if it was off, and a process. A process that cannot recover ends with its reason. */
  start(): void {
    // A process that is on its way out is started again when it has gone.
    this.startsAgain = this.isStopping;
    if (this.peer !== null) return;
    const { config } = this;
    const { network, prng, limits, log } = this.options;
    const hooks = this.options.hooks(this);
    const hadPower = this.host.isOn;
    this.host.isOn = true;
    if (!hadPower) this.onPower?.(true);
    this.host.startProcess();
    this.clock = this.newClock();
    this.halted = null;
    this.sensors.processStarted();
    log.note(this.sid, 'starts');
    const process = this.host.processNumber;
    try {
      this.peer = new PeerRuntime({
        ...limits,
        config,
        disk: this.medium.disk,
        clock: this.clock,
        network: network.of(this.host),
        newSeed: () => prng.next(),
        ...(this.options.isWithoutKey === true ? {} : { clusterKey: CLUSTER_KEY }),
        board: this.sensors,
        ...(this.options.remembersFaults === true
          ? { faults: this.faults, wayBack: WAY_BACK }
          : {}),
        log: log.of(this.sid),
        fourLetterWords: new Set<string>(),
        hooks: {
          ...hooks,
          onTreeReplaced: () => {
            this.isTreeFalse = false;
            hooks.onTreeReplaced?.();
          },
          onFourLetterWord: () => undefined,
          onHalt: (exitCode, reason) => {
            this.halt(process, { exitCode, reason });
            this.options.onHalted(this);
          },
        },
      });
    } catch (error) {
      this.endProcess();
      if (error instanceof SimCrash || !(error instanceof Error)) throw error;
      this.halted = { exitCode: -1, reason: error.message };
      log.note(this.sid, `does not start: ${error.message}`);
      this.restartSoon();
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

  /** SIGKILL: the page cache and the kernel's side of the connections remain. */
  kill(): void {
    if (this.peer === null) return;
    this.options.log.note(this.sid, 'is killed');
    this.endProcess();
  }

  /** What was not flushed may be gone, and nobody hears a word. */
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
    this.medium.powerLost();
  }

  /** Stopped by a signal, or busy: then the process runs, and does nothing that others see. */
  freeze(isBusy = false): void {
    if (this.peer === null) return;
    this.options.log.note(this.sid, isBusy ? 'is busy' : 'hangs');
    this.host.freeze(isBusy);
  }

  thaw(): void {
    if (!this.host.frozen) return;
    this.options.log.note(this.sid, 'goes on');
    this.host.thaw();
  }

  /** SIGTERM. */
  stop(): void {
    const { peer } = this;
    if (peer === null || this.host.frozen) return;
    this.options.log.note(this.sid, 'is asked to stop');
    const process = this.host.processNumber;
    this.isStopping = true;
    void peer.stop().then(() => {
      if (this.peer !== peer || process !== this.host.processNumber) return;
      this.endProcess();
      if (this.startsAgain) this.start();
    });
  }

  /** The power is going: the peer says so with its last breath. */
  failStop(): void {
    if (this.peer === null || this.host.frozen) return;
    this.options.log.note(this.sid, 'feels its power going');
    this.peer.failStop('the power is going (simulated)');
  }

  /** Asked to let another lead. */
  handOver(): void {
    if (this.peer === null || this.host.frozen) return;
    this.peer.handOver('asked (simulated)');
  }

  /** From now on the processor has this temperature. */
  heat(celsius: number): void {
    this.options.log.note(this.sid, `is at ${celsius} °C`);
    this.sensors.celsius = celsius;
  }

  sag(isLow: boolean): void {
    this.options.log.note(this.sid, isLow ? 'is short of voltage' : 'has its voltage back');
    this.sensors.isVoltageLow = isLow;
  }

  jumpClock(byMs: number): void {
    this.options.log.note(this.sid, `has its date set ${byMs} ms on`);
    this.wallOffsetMs += byMs;
    this.clock.jump(byMs);
  }

  /** A bit of a znode's Stat flips; with `apply`, as if a transaction had said so. */
  corrupt(how: 'memory' | 'apply'): void {
    const tree = this.peer?.replica.tree;
    const node = tree?.get('/zookeeper');
    if (tree === undefined || node === undefined) return;
    this.options.log.note(this.sid, `has its tree corrupted (${how})`);
    this.isCorrupted = true;
    this.isTreeFalse = true;
    node.mtime += 64;
    if (how === 'apply') tree.digest.statChanged(node);
  }

  /** The crystal runs `factor` times as fast as it should; 1 is the rate that it has by itself. */
  driftClock(factor: number): void {
    const rate = this.options.clockRate * factor;
    if (rate === this.crystal.rate) return;
    this.options.log.note(this.sid, `has a clock that runs ${factor} times as fast`);
    this.crystal.drift(rate);
  }

  /** Whether a quorum may count on it, as far as it knows itself. */
  get hasVote(): boolean {
    return this.peer?.peer.history.hasVote === true && !this.hasForeignCard;
  }

  get hasForeignCard(): boolean {
    return this.ownMedium !== null;
  }

  /** Whether its settled ensemble id would survive a power cut. */
  get hasSettledId(): boolean {
    const disk = this.medium.disk.durable();
    if (!disk.listSync('/data').includes('ensemble')) return false;
    return Buffer.from(disk.peek('/data/ensemble')).includes('state=settled');
  }

  /** The board is without power afterwards, as after `returnOwnCard`. */
  insertForeignCard(image: SimDisk): void {
    this.cutPower();
    this.options.log.note(this.sid, 'gets the card of another ensemble');
    this.ownMedium = this.medium;
    this.lostMedia.push(this.medium);
    this.medium = this.newMedium();
    this.medium.disk.restore(image);
  }

  returnOwnCard(): void {
    if (this.ownMedium === null) return;
    this.cutPower();
    this.options.log.note(this.sid, 'gets its own card back');
    this.lostMedia.pop();
    this.medium = this.ownMedium;
    this.ownMedium = null;
  }

  /** Another card: everything is forgotten, or all that has come since `image` was taken. */
  changeCard(image: SimDisk | null): void {
    this.options.log.note(this.sid, `gets ${image === null ? 'an empty' : 'an earlier'} card`);
    this.lostMedia.push(this.medium);
    this.isCardEmpty = image === null;
    this.medium = this.newMedium();
    if (image !== null) this.medium.disk.restore(image);
  }

  /** Another board with a copy of this card, which no checker watches. It is not started yet. */
  copyTo(address: string): SimBoard {
    this.options.log.note(this.sid, `is copied to ${address}`);
    const unwatched = { onStarted: () => undefined, onHalted: () => undefined, hooks: () => ({}) };
    const copy = new SimBoard({ ...this.options, ...unwatched, config: this.config, address });
    copy.medium.disk.restore(this.medium.disk.durable().clone());
    // What the copy acknowledges counts for this id.
    this.lostMedia.push(copy.medium);
    return copy;
  }

  private halt(process: number, halted: Halted): void {
    if (process !== this.host.processNumber || this.peer === null) return;
    this.halted = halted;
    this.halts.push(halted);
    this.options.log.note(this.sid, `halts with ${halted.exitCode}: ${halted.reason}`);
    // What the process says after it has halted is a fault of its own: see the silence checker.
    this.host.later(HALT_MS, () => {
      if (process === this.host.processNumber) this.endProcess();
    });
    this.restartSoon();
  }

  /** As a service manager does. */
  private restartSoon(): void {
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
    this.medium.processEnded();
  }

  private newClock(): SimClock {
    return new SimClock(this.host, this.crystal, this.wallOffsetMs);
  }

  private newMedium(): SimMedium {
    const { sid, prng, medium: temper, log } = this.options;
    const medium = new SimMedium(this.host, prng, temper);
    medium.disk.onRenamed = (from, to) => {
      if (to.endsWith('.spare')) log.note(sid, 'needs a segment no longer');
      if (from.endsWith('.spare')) log.note(sid, 'writes into a segment of before');
    };
    return medium;
  }
}
