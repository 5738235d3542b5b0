/**
 * The pause before another attempt at something that may keep failing for months. It grows with the
 * duration of the failure, so it prolongs an outage by at most a quarter.
 */

/** For a round of connection attempts, because a client without a session can do nothing. */
export const CONNECT_DELAY_MS_MAX = 60_000;
const DELAY_MS_MIN = 1_000;
const DELAY_MS_MAX = 300_000;

export class RetryDelay {
  private readonly maxMs: number;
  private failingSinceMs: number | undefined;

  constructor(maxMs = DELAY_MS_MAX) {
    this.maxMs = maxMs;
  }

  /** Call after each failure. `nowMs` is monotonic. */
  nextMs(nowMs: number): number {
    this.failingSinceMs ??= nowMs;
    const delayMs = Math.ceil((nowMs - this.failingSinceMs) / 4);
    return Math.min(Math.max(delayMs, DELAY_MS_MIN), this.maxMs);
  }

  /** Call after a success. */
  reset(): void {
    this.failingSinceMs = undefined;
  }
}
