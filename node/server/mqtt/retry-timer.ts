/** Delays an attempt, twice as long each time that the previous one has not helped. */
import type { Cancel, Timers } from '../../core/clock.ts';

/** A failure this soon after an attempt has the same cause. */
const REPEAT_MS = 60_000;

export class RetryTimer {
  private readonly timers: Timers;
  private readonly delayMinMs: number;
  private readonly delayMaxMs: number;
  private delayMs = 0;
  private attemptedAtMs = Number.NEGATIVE_INFINITY;
  private cancelAttempt: Cancel | undefined;

  constructor(timers: Timers, delayMinMs: number, delayMaxMs: number) {
    this.timers = timers;
    this.delayMinMs = delayMinMs;
    this.delayMaxMs = delayMaxMs;
  }

  get isPending(): boolean {
    return this.cancelAttempt !== undefined;
  }

  /** Does nothing while an attempt is pending. */
  schedule(attempt: () => void): void {
    if (this.isPending) return;
    const { timers } = this;
    const isRepeat = timers.nowMs() - this.attemptedAtMs < REPEAT_MS;
    this.delayMs = isRepeat ? Math.min(2 * this.delayMs, this.delayMaxMs) : this.delayMinMs;
    this.cancelAttempt = timers.after(this.delayMs, () => {
      this.cancelAttempt = undefined;
      this.attemptedAtMs = timers.nowMs();
      attempt();
    });
  }

  cancel(): void {
    this.cancelAttempt?.();
    this.cancelAttempt = undefined;
  }
}
