/**
 * Discovers a board's sensors, polls their kernel files and applies the fault policy. It must never
 * stall the server: a hung sensor is skipped, so that the journal keeps its I/O threads.
 */
import type { Timers } from '../../core/clock.ts';
import { type BoardModel, readBoardModel } from './board-model.ts';
import { FaultPolicy } from './fault-policy.ts';
import type { FaultRules } from './fault-rules.ts';
import { findBlockDevice } from './flash-device.ts';
import type { Trips } from './heat-limits.ts';
import { type Lookup, Sensor } from './sensor.ts';
import {
  type BoardState,
  type LostSignal,
  READING_EXPIRES_MS,
  type Reading,
  SIGNALS,
  type SignalName,
} from './signal.ts';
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
import { type SourceLookup, unknown, unsupported } from './sources/source.ts';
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
  /** Brings `host` up to date before each poll. */
  readonly refreshHost?: (model: BoardModel) => Promise<void>;
}

/** The kernel reports undervoltage for only two seconds, so a longer interval would miss events. */
export const SENSOR_POLL_MS = 1000;
/** A fault ends after this long without a reading, or a lost sensor would hold it for ever. */
const BLIND_FAULT_MS = 60_000;
/** Node.js has four threads for file I/O, and the journal needs some of them. */
const HUNG_SENSORS_MAX = 2;

const NOT_READ_YET: Reading = unknown('not read yet');
const SKIPPED: Reading = unknown('not read: other sensors are hung');
const FROM_HOST_AGENT = unsupported('the host agent reports it');

export class BoardSensors {
  readonly model: BoardModel;
  /** The kernel's name for the journal's disk, such as `mmcblk0`; null if unknown. */
  readonly diskName: string | null;
  readonly policy: FaultPolicy;
  private readonly timers: Timers;
  private readonly sensors: readonly Sensor[];
  private readonly host: HostReadings | undefined;
  private readonly refreshHost: BoardSensorsOptions['refreshHost'];
  /** The readings of this board's own sensors. */
  private readonly readings = new Map<SignalName, Reading>();
  /** The host agent's readings that the policy has already evaluated. */
  private readonly evaluated = new WeakSet<Reading>();
  /** Since when each signal has had no value. */
  private readonly blindSinceMs = new Map<SignalName, number>();
  /** The signals that have had a value, or have halted the server. */
  private readonly expected = new Set<SignalName>();
  private polledAtMs = Number.NEGATIVE_INFINITY;

  static async open(options: BoardSensorsOptions): Promise<BoardSensors> {
    const { root = '/', rules, timers, device, wallMs = Date.now, run, host } = options;
    const model = await readBoardModel(root);
    const disk = device === null ? null : findBlockDevice(root, device);
    const configuredSupplies = host?.expected ?? [];
    const policy = new FaultPolicy({ model, rules, trips: {}, configuredSupplies });
    const onTrips = (trips: Trips): void => policy.setTrips(trips);
    // An unlisted board's kernel may invent a battery, which must not hide the configured UPS.
    const findSupply = (signal: 'battery' | 'mains', find: typeof findMains): Lookup =>
      !model.isKnown && configuredSupplies.includes(signal)
        ? () => FROM_HOST_AGENT
        : () => find(root);
    let fileSystem: SourceLookup | undefined;
    const lookups: Record<SignalName, Lookup> = {
      heat: async () => {
        const heat = await findHeat(root, { includesPc: rules.mode === 'act', onTrips });
        // Once there are trips, only a reading changes them, so that the two always match.
        if ('read' in heat && policy.options.trips.critical === undefined) onTrips(heat.trips);
        return heat;
      },
      voltage: () => findVoltage(root, model),
      inputVoltage: () => findInputVoltage(model, run),
      throttling: () => findThrottling(model, run),
      battery: findSupply('battery', findBattery),
      mains: findSupply('mains', findMains),
      poe: () => findPoe(root),
      // Keep this source, because it knows which errors predate the boot.
      fileSystem: async () => {
        if (fileSystem === undefined || !('read' in fileSystem))
          fileSystem = await findFileSystem(root, disk, wallMs);
        return fileSystem;
      },
      wear: () => findWear(disk),
      clock: () => createClockSource(timers, wallMs),
      link: () => findLink(root),
      memory: () => findMemory(root),
      pauses: () => findLatencySource(options.longestPauseMs),
      flushes: () => findLatencySource(options.longestFlushMs),
    };
    const sensors: Sensor[] = [];
    for (const signal of SIGNALS)
      sensors.push(new Sensor(signal, await lookups[signal](), lookups[signal], timers));
    return new BoardSensors(options, { model, diskName: disk?.name ?? null, policy }, sensors);
  }

  private constructor(
    { timers, host, refreshHost }: BoardSensorsOptions,
    board: Pick<BoardSensors, 'model' | 'diskName' | 'policy'>,
    sensors: readonly Sensor[],
  ) {
    this.timers = timers;
    this.host = host;
    this.refreshHost = refreshHost;
    this.model = board.model;
    this.diskName = board.diskName;
    this.policy = board.policy;
    this.sensors = sensors;
    for (const { signal, source } of sensors)
      this.readings.set(signal, 'read' in source ? NOT_READ_YET : source);
  }

  /** The signals for which this board has a source. */
  get monitoredSignals(): ReadonlySet<SignalName> {
    return new Set(this.sensors.filter((it) => 'read' in it.source).map(({ signal }) => signal));
  }

  /**
   * Reads the sensors that are due, one at a time, so that at most one thread is busy. Call every
   * `SENSOR_POLL_MS`, but only after the previous call has resolved.
   */
  async poll(): Promise<BoardState> {
    const newReadings = new Map<SignalName, Reading>();
    for (const sensor of this.sensors) {
      // Half an interval early, so that timer jitter cannot delay a read by a whole poll.
      if (this.timers.nowMs() < sensor.dueAtMs - SENSOR_POLL_MS / 2) continue;
      const mayRead = this.mayRead(sensor);
      if (!mayRead && !('read' in sensor.source)) continue;
      const reading = mayRead ? await sensor.read() : SKIPPED;
      newReadings.set(sensor.signal, reading);
      this.readings.set(sensor.signal, reading);
    }
    await this.refreshHost?.(this.model);
    const readings = this.mergeHostReadings(newReadings);
    const nowMs = this.timers.nowMs();
    this.polledAtMs = nowMs;
    const lost = this.trackLosses(nowMs, readings);
    const findings = this.policy.evaluate(nowMs, newReadings, this.host?.alarm);
    const isHostReportPending = this.host?.isPending === true;
    return {
      readings,
      findings,
      lost,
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
    this.expected.add(signal);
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

  private trackLosses(nowMs: number, readings: ReadonlyMap<SignalName, Reading>): LostSignal[] {
    const lost: LostSignal[] = [];
    for (const [signal, reading] of readings) {
      if (reading.state === 'known') {
        this.expected.add(signal);
        this.blindSinceMs.delete(signal);
      } else if (reading.state === 'unknown' || this.expected.has(signal)) {
        const sinceMs = this.blindSinceMs.get(signal) ?? nowMs;
        this.blindSinceMs.set(signal, sinceMs);
        if (nowMs - sinceMs >= BLIND_FAULT_MS) this.policy.forget(signal);
        const isUsed = this.policy.rows.some((row) => row.signal === signal);
        if (isUsed && nowMs - sinceMs >= READING_EXPIRES_MS)
          lost.push({ signal, why: reading.why });
      } else this.blindSinceMs.delete(signal);
    }
    return lost;
  }

  private mayRead(sensor: Sensor): boolean {
    const hung = this.sensors.filter(({ isPending }) => isPending).length;
    return hung < HUNG_SENSORS_MAX || sensor.isPending || sensor.isInProcess;
  }
}
