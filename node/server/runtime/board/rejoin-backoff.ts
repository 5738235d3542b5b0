/**
 * Rejoin backoff. A server that restarts after halting for a board fault waits, without voting,
 * until the board has recovered, so that a flapping power supply does not cause an election storm.
 * It waits only while the others have a leader, and for at most an hour, so that the boards can
 * still form a quorum if all have the same fault, as in a hot room. A standby can be promoted only
 * while there is a leader, so it returns earlier: when the leader is short of voters.
 *
 * A current critical reading (`BoardState.critical`) overrides these rules. The server then waits
 * even if no fault is recorded, for example after a reboot.
 */

import { type Site, settingRemedy } from '../../../common/config/remedies.ts';
import { type FaultRules, mayHalt } from '../../../common/signals/fault-rules.ts';
import {
  type BoardState,
  type Finding,
  READING_EXPIRES_MS,
  type SignalName,
} from '../../../common/signals/signal.ts';
import type { Clock } from '../../../core/clock.ts';
import type { Log } from '../../../core/log-sink.ts';
import type { Fault, FaultCause, FaultStore } from './fault-store.ts';

export interface RejoinTimeouts {
  /** How long the cause must have been absent. Doubles after each relapse. */
  readonly stableMs: number;
  /** How long to wait if no sensor can tell whether the cause has cleared. */
  readonly noSensorWaitMs: number;
  /** The maximum wait after the fault. The server then rejoins even without a recovery. */
  readonly waitMaxMs: number;
  /** A fault after this much time in the ensemble is a new fault, not a relapse. */
  readonly relapseWindowMs: number;
}

export const REJOIN_TIMEOUTS: RejoinTimeouts = {
  stableMs: 60_000,
  noSensorWaitMs: 600_000,
  waitMaxMs: 3_600_000,
  relapseWindowMs: 3_600_000,
};

const REMINDER_INTERVAL_MS = 600_000;
/** How long a starting server waits for the host agent's first report on the power supply. */
const HOST_AGENT_WAIT_MS = 5000;
/** Sensors are polled, so the estimated time of rejoining jitters by up to this much. */
const JITTER_MS = 3000;
const WAIT_PREFIX = 'waiting for the board to recover';

/** Returns the number of consecutive halts, including this one. */
export function consecutiveHalts(
  last: Fault | null,
  uptimeSeconds: number,
  { relapseWindowMs }: RejoinTimeouts,
): number {
  if (last === null) return 1;
  const { returnedAtSeconds, times } = last;
  const isRelapse = (uptimeSeconds - (returnedAtSeconds ?? uptimeSeconds)) * 1000 < relapseWindowMs;
  return isRelapse ? times + 1 : 1;
}

/** How to make a server ignore a stuck sensor. */
export function overrideHint(site: Site, cause: FaultCause): string {
  return settingRemedy(site, `picket.fault.${cause}=degrade`, 'on its board').toString();
}

export interface RecordedHalt {
  readonly fault: Fault;
  readonly store: FaultStore;
}

/** The last halt; null if the server has rejoined since, or zoo.cfg no longer allows that halt. */
export function pendingHalt(store: FaultStore | undefined, rules: FaultRules): RecordedHalt | null {
  const fault = store?.read() ?? null;
  if (store === undefined || fault === null || fault.returnedAtSeconds !== null) return null;
  const { cause } = fault;
  if (cause === 'power' || cause === 'card' || mayHalt(rules, cause)) return { fault, store };
  store.clear();
  return null;
}

/** Why a server stays out of the ensemble. Times are monotonic. */
export interface RejoinWait {
  readonly reason: string;
  readonly signal: SignalName | null;
  readonly sinceMs: number;
  /** When it rejoins if the readings stay the same; null if they prevent rejoining. */
  readonly rejoinsAtMs: number | null;
}

export interface RejoinBackoffOptions {
  readonly site: Site;
  /** Null if no board fault halted the server. It then waits only until no reading is critical. */
  readonly halt: RecordedHalt | null;
  readonly timeouts: RejoinTimeouts;
  readonly clock: Clock;
  readonly log: Log;
  /** Whether the other servers have a leader; null if not known yet. */
  readonly othersHaveLeader: () => boolean | null;
  /** Whether this server is a standby that the leader could use. */
  readonly isStandbyNeeded?: (isBoardHealthy: boolean) => boolean;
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
  private hasFreshReading = false;
  private remindAtMs = 0;
  private hasRejoined = false;

  constructor(options: RejoinBackoffOptions) {
    this.options = options;
    this.startedAtMs = options.clock.nowMs();
    if (options.halt !== null)
      this.setWait(
        `${WAIT_PREFIX}: ${describePastFault(options.halt.fault)}`,
        signalOf(options.halt.fault.cause),
        null,
      );
  }

  handlePoll(state: BoardState | null): void {
    if (this.hasRejoined) return;
    const { halt, clock, timeouts, othersHaveLeader, isStandbyNeeded } = this.options;
    const critical = state?.critical ?? this.recordedCritical(state);
    if (critical !== undefined) {
      this.stableSinceMs = null;
      const override = overrideHint(this.options.site, critical.signal);
      const reason = `${WAIT_PREFIX}: ${critical.reason}. If the sensor is wrong, ${override}`;
      this.setWait(reason, critical.signal, null);
      return this.logReminder();
    }
    if (
      state?.isHostReportPending === true &&
      clock.nowMs() - this.startedAtMs < HOST_AGENT_WAIT_MS
    )
      return;
    if (halt === null) return this.rejoin('no reading is critical', this.wait === null);
    if (halt.store.read() === null) return this.rejoin('its fault was cleared', true);
    const { reason, signal, recoveredInMs } = this.estimateRecovery(halt.fault, state);
    if (recoveredInMs <= 0) return this.rejoin('the board has recovered', true);
    if (othersHaveLeader() === false)
      return this.rejoin('the other servers cannot elect a leader without this one', false);
    if (isStandbyNeeded?.(Number.isFinite(recoveredInMs)) === true)
      return this.rejoin('the leader is short of voters, and needs a standby', false);
    const remainingMs = timeouts.waitMaxMs - this.sinceHaltMs;
    if (remainingMs <= 0) return this.rejoin('the maximum wait has elapsed', false);
    this.setWait(reason, signal, clock.nowMs() + Math.min(recoveredInMs, remainingMs));
    if (othersHaveLeader() === true) this.logReminder();
  }

  /** The reading that halted the server, until a new one replaces it or it expires. */
  private recordedCritical(
    state: BoardState | null,
  ): Pick<Finding, 'signal' | 'reason'> | undefined {
    const { halt } = this.options;
    if (halt?.fault.isCritical !== true || this.sinceHaltMs >= READING_EXPIRES_MS) return undefined;
    const { cause, reason } = halt.fault;
    const signal = cause === 'heat' ? 'heat' : 'battery';
    this.hasFreshReading ||=
      state?.readings.get(cause === 'heat' ? 'heat' : 'mains')?.state === 'known' &&
      state.readings.get(signal)?.state !== 'unknown';
    return this.hasFreshReading ? undefined : { signal, reason };
  }

  /** Returns the reason for waiting, and the time until the board counts as healthy. */
  private estimateRecovery(
    fault: Fault,
    state: BoardState | null,
  ): Pick<RejoinWait, 'reason' | 'signal'> & { recoveredInMs: number } {
    const { clock, timeouts } = this.options;
    const signal = signalOf(fault.cause);
    const reading = signal === null ? undefined : state?.readings.get(signal);
    if (state === null || reading?.state !== 'known') {
      return {
        reason: `${WAIT_PREFIX}: ${describePastFault(fault)}`,
        signal,
        recoveredInMs: timeouts.noSensorWaitMs - this.sinceHaltMs,
      };
    }
    // Do not rejoin if another signal would halt the server again.
    const findings = state.findings.filter((it) => it.signal === signal || it.action === 'halt');
    const isMains = signal === 'mains';
    const isLost = isMains && reading.value <= 0;
    const isStable = isMains ? !isLost : findings.length === 0;
    const nowMs = clock.nowMs();
    this.stableSinceMs = isStable ? (this.stableSinceMs ?? nowMs) : null;
    const ongoing = isLost
      ? { signal, reason: 'mains power is lost' }
      : findings.find((it) => it.endsInMs === undefined);
    if (ongoing !== undefined) {
      const reason = `${WAIT_PREFIX}: ${ongoing.reason}`;
      return { reason, signal: ongoing.signal, recoveredInMs: Infinity };
    }
    const stableMs = Math.min(timeouts.waitMaxMs, timeouts.stableMs * 2 ** (fault.times - 1));
    const endsInMs = Math.max(0, ...findings.map((it) => it.endsInMs ?? 0));
    const recovered = isMains ? 'mains power is back' : `the signal "${signal}" has recovered`;
    return {
      reason: `${recovered}; waiting to see whether it is stable`,
      signal,
      recoveredInMs:
        this.stableSinceMs === null
          ? endsInMs + stableMs
          : Math.max(this.stableSinceMs + stableMs - nowMs, endsInMs),
    };
  }

  private setWait(reason: string, signal: SignalName | null, atMs: number | null): void {
    const previousMs = this.wait?.rejoinsAtMs ?? null;
    const isSame = previousMs !== null && atMs !== null && Math.abs(atMs - previousMs) < JITTER_MS;
    const sinceMs = this.wait?.sinceMs ?? this.options.clock.nowMs() - this.sinceHaltMs;
    this.wait = { reason, signal, sinceMs, rejoinsAtMs: isSame ? previousMs : atMs };
  }

  private logReminder(): void {
    const { clock, log, halt } = this.options;
    if (clock.nowMs() < this.remindAtMs) return;
    this.remindAtMs = clock.nowMs() + REMINDER_INTERVAL_MS;
    log.warn(`this server is not joining the ensemble yet: ${this.wait?.reason}`, {
      stopsInARow: halt?.fault.times ?? 0,
    });
  }

  /** The time since the server halted. */
  private get sinceHaltMs(): number {
    const { halt } = this.options;
    return halt === null ? 0 : (halt.store.uptimeSeconds() - halt.fault.atSeconds) * 1000;
  }

  private rejoin(reason: string, hasRecovered: boolean): void {
    const { halt, log, onRejoin } = this.options;
    this.hasRejoined = true;
    if (halt !== null && halt.store.read() !== null) {
      halt.store.write({ ...halt.fault, returnedAtSeconds: halt.store.uptimeSeconds() });
    }
    if (this.wait !== null) log.info(`this server is rejoining the ensemble: ${reason}`);
    onRejoin(hasRecovered);
  }
}

/** Returns the signal that shows whether the cause has cleared, or null if there is none. */
export function signalOf(cause: FaultCause): SignalName | null {
  if (cause === 'card') return null;
  return cause === 'power' || cause === 'battery' ? 'mains' : cause;
}

/** Describes a cause that no sensor currently reports. */
function describePastFault({ cause, reason }: Fault): string {
  if (cause === 'power') return 'SIGPWR halted the server, and no sensor reports mains power';
  if (cause === 'battery') return 'the UPS was nearly empty, and no sensor reports mains power';
  return `there is no current reading; when the server halted, ${reason}`;
}
