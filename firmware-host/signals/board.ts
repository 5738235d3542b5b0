/**
 * Discovers a board's sensors once, polls their kernel files and applies the fault policy. It must
 * never stall the server: a hung sensor is skipped, so that the journal keeps its I/O threads.
 */
import type { Timers } from '../../node/core/clock.ts';
import { type BoardModel, readBoardModel } from './board-model.ts';
import { FaultPolicy } from './fault-policy.ts';
import type { FaultRules } from './fault-rules.ts';
import { findBlockDevice } from './flash-device.ts';
import { type BoardState, type Reading, SIGNALS, type SignalName } from './signal.ts';
import { findBattery } from './sources/battery.ts';
import { createClockSource } from './sources/clock.ts';
import { findFileSystem } from './sources/file-system.ts';
import { findHeat } from './sources/heat.ts';
import { HOST_SIGNALS, type HostReadings } from './sources/host-readings.ts';
import { findInputVoltage } from './sources/input-voltage.ts';
import { findLatencySource, type MaxLatencyReader } from './sources/latency.ts';
import { findLink } from './sources/link.ts';
import { findMains } from './sources/mains.ts';
import { findMemory } from './sources/memory.ts';
import { findPoe } from './sources/poe.ts';
import { type SignalSource, type SourceLookup, unknown } from './sources/source.ts';
import { findThrottling } from './sources/throttling.ts';
import type { RunProgram } from './sources/vcgencmd.ts';
import { findVoltage } from './sources/voltage.ts';
import { findWear } from './sources/wear.ts';

export interface BoardSensorsOptions {
  readonly rules: FaultRules;
  readonly timers: Timers;
  /** The directory that contains `sys` and `proc`. */
  readonly root?: string;
  /** The device number of the journal's file system; null without a journal. */
  readonly device: number | null;
  /** Milliseconds since 1970. */
  readonly wallMs?: () => number;
  readonly longestPauseMs?: MaxLatencyReader;
  readonly longestFlushMs?: MaxLatencyReader;
  /** Runs a sensor program such as `vcgencmd`. Omitted in a server, which runs no programs. */
  readonly run?: RunProgram;
  /** For a server: the readings from its host agent. */
  readonly host?: HostReadings;
}

/** The kernel reports undervoltage for only two seconds, so a longer interval would miss events. */
export const SENSOR_POLL_MS = 1000;
/** A sensor that takes longer is reported as unknown. */
const TIMEOUT_MS = 1000;
/** Node.js has four threads for file I/O, and the journal needs some of them. */
const HUNG_SENSORS_MAX = 2;

const TIMED_OUT: Reading = unknown('the sensor timed out');
const NOT_READ_YET: Reading = unknown('not read yet');
const SKIPPED: Reading = unknown('not read: other sensors are hung');

export class BoardSensors {
  readonly model: BoardModel;
  /** The kernel's name for the journal's disk, such as `mmcblk0`; null if unknown. */
  readonly diskName: string | null;
  readonly policy: FaultPolicy;
  private readonly timers: Timers;
  private readonly sensors: Sensor[] = [];
  private readonly host: HostReadings | undefined;
  /** The readings of this board's own sensors. */
  private readonly readings = new Map<SignalName, Reading>();
  /** The host agent's readings that the policy has already evaluated. */
  private readonly evaluated = new WeakSet<Reading>();
  private polledAtMs = Number.NEGATIVE_INFINITY;

  static async open(options: BoardSensorsOptions): Promise<BoardSensors> {
    const { root = '/', timers, device, wallMs = Date.now, run, host } = options;
    const model = await readBoardModel(root);
    const disk = device === null ? null : findBlockDevice(root, device);
    const heat = await findHeat(root);
    const sources: Record<SignalName, SourceLookup> = {
      heat,
      voltage: await findVoltage(root, model),
      inputVoltage: findInputVoltage(model, run),
      throttling: findThrottling(model, run),
      battery: await findBattery(root),
      mains: await findMains(root),
      poe: await findPoe(root),
      fileSystem: await findFileSystem(root, disk, wallMs),
      wear: await findWear(disk),
      clock: createClockSource(timers, wallMs),
      link: await findLink(root),
      memory: await findMemory(root),
      pauses: findLatencySource(options.longestPauseMs),
      flushes: findLatencySource(options.longestFlushMs),
    };
    const criticalCelsius = 'criticalCelsius' in heat ? heat.criticalCelsius : null;
    const policy = new FaultPolicy({ model, rules: options.rules, criticalCelsius });
    return new BoardSensors(timers, { model, diskName: disk?.name ?? null, policy }, sources, host);
  }

  private constructor(
    timers: Timers,
    board: Pick<BoardSensors, 'model' | 'diskName' | 'policy'>,
    sources: Readonly<Record<SignalName, SourceLookup>>,
    host: HostReadings | undefined,
  ) {
    this.timers = timers;
    this.host = host;
    this.model = board.model;
    this.diskName = board.diskName;
    this.policy = board.policy;
    for (const signal of SIGNALS) {
      const source = sources[signal];
      if ('read' in source) this.sensors.push(new Sensor(signal, source, timers));
      this.readings.set(signal, 'read' in source ? NOT_READ_YET : source);
    }
  }

  /** The signals for which this board has a source. */
  get monitoredSignals(): ReadonlySet<SignalName> {
    return new Set(this.sensors.map(({ signal }) => signal));
  }

  /**
   * Reads the sensors that are due, one at a time, so that at most one thread is busy. Call every
   * `SENSOR_POLL_MS`, but only after the previous call has resolved.
   */
  async poll(): Promise<BoardState> {
    const newReadings = new Map<SignalName, Reading>();
    for (const sensor of this.sensors) {
      if (!sensor.isDue) continue;
      const reading = this.mayRead(sensor) ? await sensor.read() : SKIPPED;
      newReadings.set(sensor.signal, reading);
      this.readings.set(sensor.signal, reading);
    }
    const readings = this.mergeHostReadings(newReadings);
    const nowMs = this.timers.nowMs();
    this.polledAtMs = nowMs;
    const findings = this.policy.evaluate(nowMs, newReadings, this.host?.alarm);
    const isHostReportPending = this.host?.isPending === true;
    return {
      readings,
      findings,
      critical: this.policy.findCriticalFault(nowMs),
      isHostReportPending,
    };
  }

  /** True if all readings are fresh, the host agent has reported, and no reading is critical. */
  get isClear(): boolean {
    const nowMs = this.timers.nowMs();
    if (nowMs - this.polledAtMs > SENSOR_POLL_MS || this.host?.isPending === true) return false;
    return this.host?.alarm === undefined && this.policy.findCriticalFault(nowMs) === undefined;
  }

  /** See `FaultPolicy.resume`. */
  resume(signal: SignalName, reason: string): void {
    this.policy.resume(signal, reason, this.timers.nowMs());
  }

  /** Returns all readings. Values from the host agent fill in where no local value is known. */
  private mergeHostReadings(newReadings: Map<SignalName, Reading>): Map<SignalName, Reading> {
    const readings = new Map(this.readings);
    for (const signal of HOST_SIGNALS) {
      const localState = readings.get(signal)?.state;
      const reported = this.host?.current(signal);
      if (reported === undefined || localState === 'known') continue;
      if (localState === 'unknown' && reported.state === 'unsupported') continue;
      readings.set(signal, reported);
      // Evaluate each reported value only once, or one bad reading would count at every poll.
      if (reported.state === 'known' && this.evaluated.has(reported)) newReadings.delete(signal);
      else newReadings.set(signal, reported);
      this.evaluated.add(reported);
    }
    return readings;
  }

  private mayRead(sensor: Sensor): boolean {
    const hung = this.sensors.filter(({ isPending }) => isPending).length;
    return hung < HUNG_SENSORS_MAX || sensor.isPending || sensor.source.isInProcess === true;
  }
}

class Sensor {
  readonly signal: SignalName;
  readonly source: SignalSource;
  isPending = false;
  private readonly timers: Timers;
  private readAtMs = Number.NEGATIVE_INFINITY;

  constructor(signal: SignalName, source: SignalSource, timers: Timers) {
    this.signal = signal;
    this.source = source;
    this.timers = timers;
  }

  /** Due half a poll interval early, so that timer jitter cannot delay a read by a whole poll. */
  get isDue(): boolean {
    const elapsedMs = this.timers.nowMs() - this.readAtMs;
    return elapsedMs >= this.source.intervalMs - SENSOR_POLL_MS / 2;
  }

  /** A hung sensor is not read again until the outstanding read completes. */
  read(): Promise<Reading> {
    if (this.isPending) return Promise.resolve(TIMED_OUT);
    this.readAtMs = this.timers.nowMs();
    if (this.source.isInProcess === true) return this.source.read();
    this.isPending = true;
    return new Promise((resolve) => {
      const cancel = this.timers.after(TIMEOUT_MS, () => resolve(TIMED_OUT));
      const settle = (reading: Reading): void => {
        this.isPending = false;
        cancel();
        resolve(reading);
      };
      this.source.read().then(settle, () => settle(unknown()));
    });
  }
}
