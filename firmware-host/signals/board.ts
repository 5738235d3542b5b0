/**
 * Entry of the room `signals`, what a board says of itself. Files of the kernel come in; readings,
 * and what follows from them, go out. The sources are found once, then every look reads what is due
 * and judges it.
 *
 * Must never hold up the peer: a sensor that hangs is left alone, and the journal keeps its
 * threads.
 */
import type { Timers } from '../../node/core/clock.ts';
import { type BoardModel, readBoardModel } from './board-model.ts';
import { FaultPolicy } from './fault-policy.ts';
import type { FaultRules } from './fault-rules.ts';
import { blockDeviceOf } from './flash-device.ts';
import { type BoardState, type Reading, SIGNALS, type SignalName } from './signal.ts';
import { findBattery } from './sources/battery.ts';
import { clockSource } from './sources/clock.ts';
import { findFileSystem } from './sources/file-system.ts';
import { findHeat } from './sources/heat.ts';
import { HOST_READS, type HostReadings } from './sources/host-readings.ts';
import { findInputVoltage } from './sources/input-voltage.ts';
import { findLink } from './sources/link.ts';
import { findMains } from './sources/mains.ts';
import { findMemory } from './sources/memory.ts';
import { findPeerTime, type LongestMs } from './sources/peer-time.ts';
import { findPoe } from './sources/poe.ts';
import { type Found, type Source, unknown } from './sources/source.ts';
import { findThrottling } from './sources/throttling.ts';
import type { RunProgram } from './sources/vcgencmd.ts';
import { findVoltage } from './sources/voltage.ts';
import { findWear } from './sources/wear.ts';

export interface BoardOptions {
  readonly rules: FaultRules;
  readonly timers: Timers;
  /** Where `sys` and `proc` stand. */
  readonly root?: string;
  /** The number of the device that the journal's file system is on; null: there is no journal. */
  readonly device: number | null;
  /** Milliseconds since 1970. */
  readonly wallMs?: () => number;
  /** How long the peer could not run. */
  readonly longestPauseMs?: LongestMs;
  /** How long the journal waited for its medium. */
  readonly longestFlushMs?: LongestMs;
  /** For a process that may start programs, which a peer may not. */
  readonly run?: RunProgram;
  /** For a peer: what its host tells it. */
  readonly host?: HostReadings;
}

/** The kernel shows low voltage for two seconds, so looking less often than this misses some. */
export const LOOK_EVERY_MS = 1000;
/** What takes longer to answer is unknown. */
const PATIENCE_MS = 1000;
/** Node has four threads for files, and the journal needs some. */
const HUNG_MAX = 2;

const HANGS: Reading = unknown('the sensor does not answer in time');
const NOT_YET: Reading = unknown('not read yet');
const SPARED: Reading = unknown('not read: other sensors hang');

export class Board {
  readonly model: BoardModel;
  /** What the journal is on, as the kernel calls it: `mmcblk0`; null where nothing is known. */
  readonly medium: string | null;
  readonly policy: FaultPolicy;
  private readonly timers: Timers;
  private readonly sensors: Sensor[] = [];
  private readonly host: HostReadings | undefined;
  /** From this board's own sensors. */
  private readonly readings = new Map<SignalName, Reading>();
  /** The host agent's readings that the policy has already counted. */
  private readonly counted = new WeakSet<Reading>();
  private lookedAtMs = Number.NEGATIVE_INFINITY;

  static async open(options: BoardOptions): Promise<Board> {
    const { root = '/', timers, device, wallMs = Date.now, run, host } = options;
    const model = await readBoardModel(root);
    const medium = device === null ? null : blockDeviceOf(root, device);
    const heat = await findHeat(root);
    const found: Record<SignalName, Found> = {
      heat,
      voltage: await findVoltage(root, model),
      inputVoltage: findInputVoltage(model, run),
      throttling: findThrottling(model, run),
      battery: await findBattery(root),
      mains: await findMains(root),
      poe: await findPoe(root),
      fileSystem: await findFileSystem(root, medium, wallMs),
      wear: await findWear(medium),
      clock: clockSource(timers, wallMs),
      link: await findLink(root),
      memory: await findMemory(root),
      pauses: findPeerTime(options.longestPauseMs),
      flushes: findPeerTime(options.longestFlushMs),
    };
    const criticalCelsius = 'criticalCelsius' in heat ? heat.criticalCelsius : null;
    const policy = new FaultPolicy({ model, rules: options.rules, criticalCelsius });
    return new Board(timers, { model, medium: medium?.name ?? null, policy }, found, host);
  }

  private constructor(
    timers: Timers,
    facts: Pick<Board, 'model' | 'medium' | 'policy'>,
    found: Readonly<Record<SignalName, Found>>,
    host: HostReadings | undefined,
  ) {
    this.timers = timers;
    this.host = host;
    this.model = facts.model;
    this.medium = facts.medium;
    this.policy = facts.policy;
    for (const signal of SIGNALS) {
      const source = found[signal];
      if ('read' in source) this.sensors.push(new Sensor(signal, source, timers));
      this.readings.set(signal, 'read' in source ? NOT_YET : source);
    }
  }

  /** The signals for which this board has a source. */
  get watched(): ReadonlySet<SignalName> {
    return new Set(this.sensors.map(({ signal }) => signal));
  }

  /**
   * Reads what is due, one after the other, so that no more than one thread is busy with it. To be
   * called every `LOOK_EVERY_MS`, and again only after it has answered.
   */
  async look(): Promise<BoardState> {
    const fresh = new Map<SignalName, Reading>();
    for (const sensor of this.sensors) {
      if (!sensor.isDue) continue;
      const reading = this.mayAsk(sensor) ? await sensor.ask() : SPARED;
      fresh.set(sensor.signal, reading);
      this.readings.set(sensor.signal, reading);
    }
    const readings = this.withHost(fresh);
    const nowMs = this.timers.nowMs();
    this.lookedAtMs = nowMs;
    const findings = this.policy.judge(nowMs, fresh, this.host?.alarm);
    const awaitsHost = this.host?.isAwaited === true;
    return { readings, findings, critical: this.policy.critical(nowMs), awaitsHost };
  }

  /** The sensors have just been read, no reading is critical, and none is outstanding. */
  get isClear(): boolean {
    const nowMs = this.timers.nowMs();
    if (nowMs - this.lookedAtMs > LOOK_EVERY_MS || this.host?.isAwaited === true) return false;
    return this.host?.alarm === undefined && this.policy.critical(nowMs) === undefined;
  }

  /** See `FaultPolicy.resume`. */
  resume(signal: SignalName, reason: string): void {
    this.policy.resume(signal, reason, this.timers.nowMs());
  }

  /** Returns all readings, with the host agent's where this board's own are not known. */
  private withHost(fresh: Map<SignalName, Reading>): Map<SignalName, Reading> {
    const readings = new Map(this.readings);
    for (const signal of HOST_READS) {
      const own = readings.get(signal)?.state;
      const told = this.host?.current(signal);
      if (told === undefined || own === 'known') continue;
      if (own === 'unknown' && told.state === 'unsupported') continue;
      readings.set(signal, told);
      // Otherwise one bad reading would count again at every poll.
      if (told.state === 'known' && this.counted.has(told)) fresh.delete(signal);
      else fresh.set(signal, told);
      this.counted.add(told);
    }
    return readings;
  }

  private mayAsk(sensor: Sensor): boolean {
    const hung = this.sensors.filter(({ isAsked }) => isAsked).length;
    return hung < HUNG_MAX || sensor.isAsked || sensor.source.needsNoFile === true;
  }
}

class Sensor {
  readonly signal: SignalName;
  readonly source: Source;
  /** It still owes an answer. */
  isAsked = false;
  private readonly timers: Timers;
  private askedAtMs = Number.NEGATIVE_INFINITY;

  constructor(signal: SignalName, source: Source, timers: Timers) {
    this.signal = signal;
    this.source = source;
    this.timers = timers;
  }

  /** Looks come a little early or late: better half a look too soon than a whole one too late. */
  get isDue(): boolean {
    const elapsedMs = this.timers.nowMs() - this.askedAtMs;
    return elapsedMs >= this.source.everyMs - LOOK_EVERY_MS / 2;
  }

  /** A sensor that hangs is not asked again before it has answered. */
  ask(): Promise<Reading> {
    if (this.isAsked) return Promise.resolve(HANGS);
    this.askedAtMs = this.timers.nowMs();
    if (this.source.needsNoFile === true) return this.source.read();
    this.isAsked = true;
    return new Promise((resolve) => {
      const cancel = this.timers.after(PATIENCE_MS, () => resolve(HANGS));
      const answer = (reading: Reading): void => {
        this.isAsked = false;
        cancel();
        resolve(reading);
      };
      this.source.read().then(answer, () => answer(unknown()));
    });
  }
}
