/**
 * Estimates the supervisor's clock, to measure how late a message is: it may have waited in a
 * buffer while this process was stalled. The fastest messages serve as the reference, but only for
 * a while, because the supervisor's oscillator drifts.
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

  /** Never ahead of the supervisor's clock, except for the drift since the last message. */
  nowAt(atMs: number): number {
    return later(this.now, Math.floor(atMs - this.atMs));
  }

  /** Returns a message's delay in milliseconds, relative to the fastest message. */
  latenessOf(now: number, atMs: number): number {
    return sinceThen(now, this.nowAt(atMs));
  }

  /** Makes a message the new reference if it arrived about as fast as the current one. */
  observe(now: number, atMs: number): void {
    if (this.latenessOf(now, atMs) > (atMs - this.atMs) * DRIFT) return;
    this.now = now;
    this.atMs = atMs;
  }
}

/** Adds to a supervisor timestamp, which wraps around at 2³². */
export function later(now: number, ms: number): number {
  return (((now + ms) % UINT32) + UINT32) % UINT32;
}

/** Milliseconds from `then` to `now`; negative if `now` is earlier. */
export function sinceThen(then: number, now: number): number {
  return (now - then) | 0;
}
