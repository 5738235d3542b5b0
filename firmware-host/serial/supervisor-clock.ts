/**
 * Estimates the supervisor's clock in order to measure message delay: a message may have waited in
 * a buffer while this process was stalled. The message with the lowest delay is the reference. The
 * reference ages, because the supervisor's oscillator drifts.
 */

const UINT32 = 2 ** 32;
/** Maximum relative drift between the two clocks: twice the tolerance of a ceramic resonator. */
const DRIFT = 0.01;

export class SupervisorClock {
  /** The id of the supervisor incarnation that this clock belongs to. */
  readonly boot: number;
  private atMs: number;
  private now: number;

  /** `now` is the timestamp of a message that was read at `atMs`. */
  constructor(boot: number, now: number, atMs: number) {
    this.boot = boot;
    this.now = now;
    this.atMs = atMs;
  }

  /** Estimates the supervisor's time. The estimate can be ahead only by the drift. */
  nowAt(atMs: number): number {
    return later(this.now, Math.floor(atMs - this.atMs));
  }

  /** Returns a message's delay in milliseconds, relative to the reference message. */
  latenessOf(now: number, atMs: number): number {
    return sinceThen(now, this.nowAt(atMs));
  }

  /** Makes a message the new reference if its delay is within the possible drift. */
  observe(now: number, atMs: number): void {
    if (this.latenessOf(now, atMs) > (atMs - this.atMs) * DRIFT) return;
    this.now = now;
    this.atMs = atMs;
  }
}

/** Adds `ms` to a supervisor timestamp, modulo 2³². */
export function later(now: number, ms: number): number {
  return (((now + ms) % UINT32) + UINT32) % UINT32;
}

/** Returns the difference between two supervisor timestamps; negative if the second is earlier. */
export function sinceThen(then: number, now: number): number {
  return (now - then) | 0;
}
