/** Time that a test advances by hand. */
import type { Cancel, Clock, Timers } from '../../../node/core/clock.ts';

/** Timers that fire only when the test calls `advance`. */
export class ManualTimers implements Timers {
  private now = 0;
  private readonly pending = new Set<{ atMs: number; action: () => void }>();

  get pendingCount(): number {
    return this.pending.size;
  }

  nowMs(): number {
    return this.now;
  }

  after(delayMs: number, action: () => void): Cancel {
    const timer = { atMs: this.now + delayMs, action };
    this.pending.add(timer);
    return () => this.pending.delete(timer);
  }

  afterIteration(action: () => void): void {
    setImmediate(action);
  }

  advance(byMs: number): void {
    this.now += byMs;
    for (const timer of [...this.pending].sort((a, b) => a.atMs - b.atMs)) {
      if (timer.atMs <= this.now && this.pending.delete(timer)) timer.action();
    }
  }
}

export class ManualClock extends ManualTimers implements Clock {
  monotonicMs(): number {
    return this.nowMs();
  }

  wallMs(): number {
    return this.nowMs();
  }
}
