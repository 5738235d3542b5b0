/**
 * Rejoin backoff. A server that restarts after halting for a board fault waits, without voting,
 * until the board has recovered, so that a flapping power supply does not cause an election storm.
 * It waits only while the others have a leader, and for at most an hour: three boards in a hot room
 * must still be able to form a quorum.
 *
 * A current critical reading overrides these rules. It also delays a server without a recorded
 * fault, for example after a reboot.
 */
import { type FaultRules, mayHalt } from '../../../firmware-host/signals/fault-rules.ts';
import {
  type BoardState,
  type Finding,
  READING_EXPIRES_MS,
  type SignalName,
} from '../../../firmware-host/signals/signal.ts';
import type { Clock } from '../../core/clock.ts';
import type { Log } from '../../core/log-sink.ts';
import type { Fault, FaultCause, FaultMemory } from './fault-memory.ts';

export interface RejoinTimes {
  /** How long the cause must have been absent. Doubles after each relapse. */
  readonly stableMs: number;
  /** How long to wait if no sensor can tell whether the cause has cleared. */
  readonly noSensorWaitMs: number;
  /** The maximum wait after the fault. The server then rejoins even without a recovery. */
  readonly waitMaxMs: number;
  /** A fault after this much time in the ensemble is a new fault, not a relapse. */
  readonly relapseWindowMs: number;
}

export const REJOIN_TIMES: RejoinTimes = {
  stableMs: 60_000,
  noSensorWaitMs: 600_000,
  waitMaxMs: 3_600_000,
  relapseWindowMs: 3_600_000,
};

const REMIND_MS = 600_000;
/** How long a starting server waits for the host agent's first report on the power supply. */
const HOST_WAIT_MS = 5000;
/** Sensors are polled, so the estimated time of rejoining jitters by up to this much. */
const JITTER_MS = 3000;
const WAITS = 'waiting for the board to recover';

/** Returns the number of consecutive halts, including this one. */
export function consecutiveHalts(
  last: Fault | null,
  upSeconds: number,
  { relapseWindowMs }: RejoinTimes,
): number {
  if (last === null) return 1;
  const { returnedAtSeconds, times } = last;
  const isRelapse = (upSeconds - (returnedAtSeconds ?? upSeconds)) * 1000 < relapseWindowMs;
  return isRelapse ? times + 1 : 1;
}

/** How to make a server ignore a stuck sensor. */
export function overrideText(cause: FaultCause): string {
  return `set picket.fault.${cause}=degrade in zoo.cfg and restart the server`;
}

export interface RecordedHalt {
  readonly fault: Fault;
  readonly memory: FaultMemory;
}

/** The halt from which the server has not rejoined, unless its signal is now overridden. */
export function pendingHalt(
  memory: FaultMemory | undefined,
  rules: FaultRules,
): RecordedHalt | null {
  const fault = memory?.read() ?? null;
  if (memory === undefined || fault === null || fault.returnedAtSeconds !== null) return null;
  const { cause } = fault;
  if (cause === 'power' || cause === 'card' || mayHalt(rules, cause)) return { fault, memory };
  memory.clear();
  return null;
}

/** Why a server stays out of the ensemble. Times are monotonic. */
export interface RejoinWait {
  readonly reason: string;
  readonly sinceMs: number;
  /** When it rejoins if the readings stay the same; null if it cannot with these readings. */
  readonly rejoinsAtMs: number | null;
}

export interface RejoinBackoffOptions {
  /** Null if the server did not halt for a board fault and waits only for readings. */
  readonly stop: RecordedHalt | null;
  readonly times: RejoinTimes;
  readonly clock: Clock;
  readonly log: Log;
  /** Whether the other servers have a leader; null if not known yet. */
  readonly othersLead: () => boolean | null;
  /**
   * `hasRecovered` is false if the server rejoins because it is needed or the wait has timed out.
   */
  readonly onRejoin: (hasRecovered: boolean) => void;
}

export class RejoinBackoff {
  /** Null while no fault is known. */
  wait: RejoinWait | null = null;
  private readonly options: RejoinBackoffOptions;
  private readonly startedAtMs: number;
  private stableSinceMs: number | null = null;
  /** The sensor that halted the server has responded since the restart. */
  private isReread = false;
  private remindAtMs = 0;
  private hasRejoined = false;

  constructor(options: RejoinBackoffOptions) {
    this.options = options;
    this.startedAtMs = options.clock.nowMs();
    if (options.stop !== null) this.waitFor(`${WAITS}: ${pastText(options.stop.fault)}`, null);
  }

  handlePoll(state: BoardState | null): void {
    if (this.hasRejoined) return;
    const { stop, clock, times, othersLead } = this.options;
    const critical = state?.critical ?? this.recordedCritical(state);
    if (critical !== undefined) {
      this.stableSinceMs = null;
      const override = overrideText(critical.signal);
      this.waitFor(`${WAITS}: ${critical.reason}. If the sensor is wrong, ${override}`, null);
      return this.remind();
    }
    if (state?.awaitsHost === true && clock.nowMs() - this.startedAtMs < HOST_WAIT_MS) return;
    if (stop === null) return this.rejoin('no reading is critical', this.wait === null);
    if (stop.memory.read() === null) return this.rejoin('its fault was cleared', true);
    const { reason, recoveredInMs } = this.outlook(stop.fault, state);
    if (recoveredInMs <= 0) return this.rejoin('the board has recovered', true);
    if (othersLead() === false)
      return this.rejoin('the other servers have no leader without it', false);
    const leftMs = times.waitMaxMs - this.agoMs;
    if (leftMs <= 0) return this.rejoin('the maximum wait has elapsed', false);
    this.waitFor(reason, clock.nowMs() + Math.min(recoveredInMs, leftMs));
    if (othersLead() === true) this.remind();
  }

  /** The reading that halted the server, until a new one replaces it or it expires. */
  private recordedCritical(
    state: BoardState | null,
  ): Pick<Finding, 'signal' | 'reason'> | undefined {
    const { stop } = this.options;
    if (stop?.fault.isCritical !== true || this.agoMs >= READING_EXPIRES_MS) return undefined;
    const { cause, reason } = stop.fault;
    const signal = cause === 'heat' ? 'heat' : 'battery';
    this.isReread ||=
      state?.readings.get(cause === 'heat' ? 'heat' : 'mains')?.state === 'known' &&
      state.readings.get(signal)?.state !== 'unknown';
    return this.isReread ? undefined : { signal, reason };
  }

  /** Returns the board's current state, and the time until it counts as healthy. */
  private outlook(
    fault: Fault,
    state: BoardState | null,
  ): { reason: string; recoveredInMs: number } {
    const { clock, times } = this.options;
    const signal = signalOf(fault.cause);
    const reading = signal === null ? undefined : state?.readings.get(signal);
    if (state === null || reading?.state !== 'known') {
      return {
        reason: `${WAITS}: ${pastText(fault)}`,
        recoveredInMs: times.noSensorWaitMs - this.agoMs,
      };
    }
    // Do not rejoin if another signal would halt the server again.
    const findings = state.findings.filter((it) => it.signal === signal || it.action === 'halt');
    const isMains = signal === 'mains';
    const isLost = isMains && reading.value <= 0;
    const isStable = isMains ? !isLost : findings.length === 0;
    const nowMs = clock.nowMs();
    this.stableSinceMs = isStable ? (this.stableSinceMs ?? nowMs) : null;
    const ongoing = findings.find((it) => it.endsInMs === undefined);
    const bad = isLost ? 'mains power is lost' : ongoing?.reason;
    if (bad !== undefined) return { reason: `${WAITS}: ${bad}`, recoveredInMs: Infinity };
    const stableMs = Math.min(times.waitMaxMs, times.stableMs * 2 ** (fault.times - 1));
    const endsInMs = Math.max(0, ...findings.map((it) => it.endsInMs ?? 0));
    const recovered = isMains ? 'mains power is back' : `the signal "${signal}" has recovered`;
    return {
      reason: `${recovered}; waiting to see whether it is stable`,
      recoveredInMs:
        this.stableSinceMs === null
          ? endsInMs + stableMs
          : Math.max(this.stableSinceMs + stableMs - nowMs, endsInMs),
    };
  }

  private waitFor(reason: string, atMs: number | null): void {
    const before = this.wait?.rejoinsAtMs ?? null;
    const isSame = before !== null && atMs !== null && Math.abs(atMs - before) < JITTER_MS;
    const sinceMs = this.wait?.sinceMs ?? this.options.clock.nowMs() - this.agoMs;
    this.wait = { reason, sinceMs, rejoinsAtMs: isSame ? before : atMs };
  }

  private remind(): void {
    const { clock, log, stop } = this.options;
    if (clock.nowMs() < this.remindAtMs) return;
    this.remindAtMs = clock.nowMs() + REMIND_MS;
    log.warn(`this server is not joining the ensemble yet: ${this.wait?.reason}`, {
      stopsInARow: stop?.fault.times ?? 0,
    });
  }

  /** The time since the server halted. */
  private get agoMs(): number {
    const { stop } = this.options;
    return stop === null ? 0 : (stop.memory.upSeconds() - stop.fault.atSeconds) * 1000;
  }

  private rejoin(why: string, hasRecovered: boolean): void {
    const { stop, log, onRejoin } = this.options;
    this.hasRejoined = true;
    if (stop !== null && stop.memory.read() !== null) {
      stop.memory.write({ ...stop.fault, returnedAtSeconds: stop.memory.upSeconds() });
    }
    if (this.wait !== null) log.info(`this server is rejoining the ensemble: ${why}`);
    onRejoin(hasRecovered);
  }
}

/** Returns the signal that shows whether the cause has cleared, or null if there is none. */
function signalOf(cause: FaultCause): SignalName | null {
  if (cause === 'card') return null;
  return cause === 'power' || cause === 'battery' ? 'mains' : cause;
}

/** Describes a cause that no sensor currently reports. */
function pastText({ cause, reason }: Fault): string {
  if (cause === 'power') return 'SIGPWR halted the server, and no sensor reports mains power';
  if (cause === 'battery') return 'the UPS was nearly empty, and no sensor reports mains power';
  return `there is no current reading; when the server halted, ${reason}`;
}
