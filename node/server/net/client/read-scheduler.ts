/**
 * Limits the time spent on client frames in one event-loop iteration. A few kilobytes can hold a
 * thousand requests that take a millisecond each, which would delay heartbeats by a second. A
 * request is never interrupted: the scheduler only decides whether the next one may start. Deferred
 * connections continue in a later iteration, in FIFO order.
 */
import type { Timers } from '../../../core/clock.ts';

const ITERATION_BUDGET_MS = 25;

export class ReadScheduler {
  private readonly timers: Timers;
  /** When the first frame of this iteration started, or null. */
  private iterationStartMs: number | null = null;
  private deferred: (() => void)[] = [];
  private isDraining = false;

  constructor(timers: Timers) {
    this.timers = timers;
  }

  /** Checked before each frame: true if the frame must be deferred. */
  get mustDefer(): boolean {
    // Newly received frames must not overtake the connections that are already deferred.
    if (this.deferred.length > 0 && !this.isDraining) return true;
    const nowMs = this.timers.nowMs();
    if (this.iterationStartMs !== null) return nowMs - this.iterationStartMs > ITERATION_BUDGET_MS;
    this.iterationStartMs = nowMs;
    this.timers.afterIteration(() => {
      this.iterationStartMs = null;
    });
    return false;
  }

  /** Runs `action` in a later event-loop iteration. */
  defer(action: () => void): void {
    this.deferred.push(action);
    if (this.deferred.length === 1) this.timers.afterIteration(() => this.drain());
  }

  private drain(): void {
    const { deferred } = this;
    this.deferred = [];
    this.iterationStartMs = null;
    this.isDraining = true;
    while (deferred.length > 0 && !this.mustDefer) deferred.shift()?.();
    this.isDraining = false;
    const isIdle = this.deferred.length === 0;
    this.deferred = [...deferred, ...this.deferred];
    // If an action was queued in the meantime, it has already scheduled the next iteration.
    if (isIdle && deferred.length > 0) this.timers.afterIteration(() => this.drain());
  }
}
