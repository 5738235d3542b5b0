/**
 * Limits the time spent on client frames in one event-loop iteration. A few kilobytes can hold a
 * thousand requests of a millisecond each, during which the server would send no heartbeats. A
 * request is never interrupted: the scheduler only decides whether the next one may start. Deferred
 * connections continue in a later iteration, in FIFO order.
 */
import type { Timers } from '../../core/clock.ts';

const ITERATION_BUDGET_MS = 25;

export class ReadScheduler {
  private readonly timers: Timers;
  /** When the first frame of this iteration started, or null. */
  private sinceMs: number | null = null;
  private waiting: (() => void)[] = [];
  private isServing = false;

  constructor(timers: Timers) {
    this.timers = timers;
  }

  /** Checked before each frame: true if the frame must be deferred. */
  get mustDefer(): boolean {
    // A new connection must not overtake the queued ones.
    if (this.waiting.length > 0 && !this.isServing) return true;
    const nowMs = this.timers.nowMs();
    if (this.sinceMs !== null) return nowMs - this.sinceMs > ITERATION_BUDGET_MS;
    this.sinceMs = nowMs;
    this.timers.afterIteration(() => {
      this.sinceMs = null;
    });
    return false;
  }

  /** Runs `action` in a later event-loop iteration. */
  defer(action: () => void): void {
    this.waiting.push(action);
    if (this.waiting.length === 1) this.timers.afterIteration(() => this.serve());
  }

  private serve(): void {
    const { waiting } = this;
    this.waiting = [];
    this.sinceMs = null;
    this.isServing = true;
    while (waiting.length > 0 && !this.mustDefer) waiting.shift()?.();
    this.isServing = false;
    const isIdle = this.waiting.length === 0;
    this.waiting = [...waiting, ...this.waiting];
    // If an action was queued in the meantime, it has already scheduled the next iteration.
    if (isIdle && waiting.length > 0) this.timers.afterIteration(() => this.serve());
  }
}
