/**
 * Estimates the supervisor's clock in order to measure message delay: a message may have waited in
 * a buffer while this process was stalled. The message with the lowest delay is the reference.
 * Newer messages replace it over time, because the supervisor's oscillator drifts.
 */

const UINT32 = 2 ** 32;
/** Maximum relative drift between the two clocks: twice the tolerance of a ceramic resonator. */
const DRIFT_MAX = 0.01;

export class SupervisorClock {
  /** The id of the supervisor incarnation that this clock belongs to. */
  readonly boot: number;
  private referenceLocalMs: number;
  private referenceTimestamp: number;

  /** `timestamp` is the timestamp of a message that was read at `localMs`. */
  constructor(boot: number, timestamp: number, localMs: number) {
    this.boot = boot;
    this.referenceTimestamp = timestamp;
    this.referenceLocalMs = localMs;
  }

  /** Estimates the supervisor's time. Apart from clock drift, the result is a lower bound. */
  estimateAt(localMs: number): number {
    return addMs(this.referenceTimestamp, Math.floor(localMs - this.referenceLocalMs));
  }

  /** Returns a message's delay in milliseconds, relative to the reference message. */
  delayOf(timestamp: number, localMs: number): number {
    return diffMs(timestamp, this.estimateAt(localMs));
  }

  /** Makes a message the new reference unless its delay exceeds what drift can explain. */
  observe(timestamp: number, localMs: number): void {
    if (this.delayOf(timestamp, localMs) > (localMs - this.referenceLocalMs) * DRIFT_MAX) return;
    this.referenceTimestamp = timestamp;
    this.referenceLocalMs = localMs;
  }
}

/** Adds `ms` to a supervisor timestamp, modulo 2³². */
export function addMs(timestamp: number, ms: number): number {
  return (((timestamp + ms) % UINT32) + UINT32) % UINT32;
}

/** Returns the difference between two supervisor timestamps; negative if the second is earlier. */
export function diffMs(start: number, timestamp: number): number {
  return (timestamp - start) | 0;
}
