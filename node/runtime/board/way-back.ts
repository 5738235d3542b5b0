/**
 * A peer that has stopped because its board was failing, and is started again: it waits without a
 * vote until the board is well, so that a supply that flaps causes no storm of elections. It waits
 * only while the others have a leader without it, and never longer than an hour: three boards in a
 * hot room must find a majority again.
 *
 * A current critical reading takes precedence over all of that, and also holds back a server that
 * has no recorded fault, for example after a reboot.
 */
import {
  type BoardState,
  type Finding,
  READING_EXPIRES_MS,
  type SignalName,
} from '../../../firmware-host/signals/signal.ts';
import type { Clock } from '../../core/clock.ts';
import type { Log } from '../../core/log-sink.ts';
import type { Fault, FaultCause, FaultMemory } from './fault-memory.ts';

export interface WayBackTimes {
  /** How long the cause must have been gone; twice as long after each relapse. */
  readonly calmMs: number;
  /** How long to wait where nobody can tell whether the cause is gone. */
  readonly blindMs: number;
  /** From the fault on; then the peer takes part, whatever its board says. */
  readonly waitMaxMs: number;
  /** A fault after so much time among the others is a new one and no relapse. */
  readonly soundMs: number;
}

export const WAY_BACK: WayBackTimes = {
  calmMs: 60_000,
  blindMs: 600_000,
  waitMaxMs: 3_600_000,
  soundMs: 3_600_000,
};

const REMIND_MS = 600_000;
/** How long a server that starts waits for the host agent's first report on the power supply. */
const HOST_WAIT_MS = 5000;
/** Sensors are polled, so the estimated time of rejoining jitters by up to this much. */
const JITTER_MS = 3000;
const WAITS = 'it waits until its board is well again';

/** How often in a row a peer had to stop, this stop included. */
export function timesOf(last: Fault | null, upSeconds: number, { soundMs }: WayBackTimes): number {
  if (last === null) return 1;
  const { returnedAtSeconds, times } = last;
  const isRelapse = (upSeconds - (returnedAtSeconds ?? upSeconds)) * 1000 < soundMs;
  return isRelapse ? times + 1 : 1;
}

/** How to make a server ignore a stuck sensor. */
export function overrideText(cause: FaultCause): string {
  return `set picket.fault.${cause}=degrade in zoo.cfg and restart the server`;
}

export interface Stop {
  readonly fault: Fault;
  readonly memory: FaultMemory;
}

/** Why a server stays out of the ensemble. Times are monotonic. */
export interface Wait {
  readonly reason: string;
  readonly sinceMs: number;
  /** When it rejoins if the readings stay as they are; null: not while they do. */
  readonly rejoinsAtMs: number | null;
}

export interface WayBackOptions {
  /** Null: the server did not stop for its board, and waits only for readings. */
  readonly stop: Stop | null;
  readonly times: WayBackTimes;
  readonly clock: Clock;
  readonly log: Log;
  /** Null: not known yet. */
  readonly othersLead: () => boolean | null;
  /** `isWell`: the board is well again; otherwise the peer is needed, or has waited long enough. */
  readonly onReturn: (isWell: boolean) => void;
}

export class WayBack {
  /** Null while nothing is known to be wrong. */
  wait: Wait | null = null;
  private readonly options: WayBackOptions;
  private readonly startedAtMs: number;
  private calmSinceMs: number | null = null;
  /** The sensor that stopped the server has answered since the restart. */
  private isReread = false;
  private remindAtMs = 0;
  private hasReturned = false;

  constructor(options: WayBackOptions) {
    this.options = options;
    this.startedAtMs = options.clock.nowMs();
    if (options.stop !== null) this.waitFor(`${WAITS}: ${pastText(options.stop.fault)}`, null);
  }

  /** The board has been looked at: goes back if it is time. */
  looked(state: BoardState | null): void {
    if (this.hasReturned) return;
    const { stop, clock, times, othersLead } = this.options;
    const critical = state?.critical ?? this.recordedCritical(state);
    if (critical !== undefined) {
      this.calmSinceMs = null;
      const override = overrideText(critical.signal);
      this.waitFor(`${WAITS}: ${critical.reason}. If the sensor is wrong, ${override}`, null);
      return this.remind();
    }
    if (state?.awaitsHost === true && clock.nowMs() - this.startedAtMs < HOST_WAIT_MS) return;
    if (stop === null) return this.return('no reading is critical', this.wait === null);
    if (stop.memory.read() === null) return this.return('its fault was cleared', true);
    const { reason, wellInMs } = this.outlook(stop.fault, state);
    if (wellInMs <= 0) return this.return('the board is well again', true);
    if (othersLead() === false) return this.return('the others have no leader without it', false);
    const leftMs = times.waitMaxMs - this.agoMs;
    if (leftMs <= 0) return this.return('it has waited long enough', false);
    this.waitFor(reason, clock.nowMs() + Math.min(wellInMs, leftMs));
    if (othersLead() === true) this.remind();
  }

  /** The reading that stopped the server, until a new one replaces it or it expires. */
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

  /** How the board is now, and how long it takes until it counts as healthy. */
  private outlook(fault: Fault, state: BoardState | null): { reason: string; wellInMs: number } {
    const { clock, times } = this.options;
    const signal = signalOf(fault.cause);
    const reading = signal === null ? undefined : state?.readings.get(signal);
    if (state === null || reading?.state !== 'known') {
      return { reason: `${WAITS}: ${pastText(fault)}`, wellInMs: times.blindMs - this.agoMs };
    }
    // A peer that would have to stop for another signal need not come back first.
    const findings = state.findings.filter((it) => it.signal === signal || it.action === 'halt');
    const isMains = signal === 'mains';
    const isLost = isMains && reading.value <= 0;
    const isCalm = isMains ? !isLost : findings.length === 0;
    const nowMs = clock.nowMs();
    this.calmSinceMs = isCalm ? (this.calmSinceMs ?? nowMs) : null;
    const bad = isLost ? 'the mains are lost' : findings.find(isOngoing)?.reason;
    if (bad !== undefined) return { reason: `${WAITS}: ${bad}`, wellInMs: Infinity };
    const calmMs = Math.min(times.waitMaxMs, times.calmMs * 2 ** (fault.times - 1));
    const endsInMs = Math.max(0, ...findings.map((it) => it.endsInMs ?? 0));
    const recovered = isMains ? 'the mains are back' : `the signal "${signal}" is good again`;
    return {
      reason: `${recovered}, and it waits to see whether that lasts`,
      wellInMs:
        this.calmSinceMs === null
          ? endsInMs + calmMs
          : Math.max(this.calmSinceMs + calmMs - nowMs, endsInMs),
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
    log.warn(`this peer does not take part yet: ${this.wait?.reason}`, {
      stopsInARow: stop?.fault.times ?? 0,
    });
  }

  /** Since the peer had to stop. */
  private get agoMs(): number {
    const { stop } = this.options;
    return stop === null ? 0 : (stop.memory.upSeconds() - stop.fault.atSeconds) * 1000;
  }

  private return(why: string, isWell: boolean): void {
    const { stop, log, onReturn } = this.options;
    this.hasReturned = true;
    if (stop !== null && stop.memory.read() !== null) {
      stop.memory.write({ ...stop.fault, returnedAtSeconds: stop.memory.upSeconds() });
    }
    if (this.wait !== null) log.info(`this peer takes part again: ${why}`);
    onReturn(isWell);
  }
}

/** The signal that shows whether the cause is gone; null if there is none. */
function signalOf(cause: FaultCause): SignalName | null {
  if (cause === 'card') return null;
  return cause === 'power' || cause === 'battery' ? 'mains' : cause;
}

function isOngoing({ endsInMs }: Finding): boolean {
  return endsInMs === undefined;
}

/** For a cause that no sensor reports at present. */
function pastText({ cause, reason }: Fault): string {
  if (cause === 'power') return 'SIGPWR stopped it, and no sensor reports the mains';
  if (cause === 'battery') return 'the UPS was nearly empty, and no sensor reports the mains';
  return `there is no current reading; when it stopped, ${reason}`;
}
