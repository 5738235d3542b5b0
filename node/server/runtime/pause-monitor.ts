/**
 * Measures the pauses of this process, like ZooKeeper's JvmPauseMonitor. A pause lasts from when a
 * timer is due until the process runs it. The silence of others in that time proves nothing.
 */
import { type Cancel, nearestCoarseStepMs, type Pauses, type Timers } from '../../core/clock.ts';

/** Same as in ZooKeeper. A shorter interval would wake the CPU more often. */
const SLEEP_MS = 500;

export class PauseMonitor implements Pauses {
  private readonly timers: Timers;
  private readonly sums: { readonly minMs: number; totalMs: number }[] = [];
  private wakeAtMs = Number.POSITIVE_INFINITY;
  private countedUntilMs = 0;
  private cancel: Cancel | null = null;

  constructor(timers: Timers) {
    this.timers = timers;
  }

  /** Reports how late each of its own timers fires, until `stop`. */
  start(onWake: (pauseMs: number) => void): void {
    const wake = (): void => {
      onWake(this.measure(this.wakeAtMs));
      this.start(onWake);
    };
    this.cancel = this.timers.after(SLEEP_MS, wake, 'coarse');
    // Read the clock after setting the timer. Coarse timers round their start (see clock.ts), and
    // an earlier reading could round down while the timer rounds up, which would look like a pause.
    this.wakeAtMs = nearestCoarseStepMs(this.timers.nowMs()) + SLEEP_MS;
  }

  stop(): void {
    this.cancel?.();
    this.wakeAtMs = Number.POSITIVE_INFINITY;
  }

  /** Records that work which was due at `dueMs` runs now, and returns how late it is. */
  measure(dueMs: number, nowMs = this.timers.nowMs()): number {
    const startMs = Math.min(dueMs, this.wakeAtMs);
    if (nowMs <= startMs) return 0;
    const uncountedMs = Math.max(0, nowMs - Math.max(startMs, this.countedUntilMs));
    this.countedUntilMs = nowMs;
    for (const sum of this.sums) if (nowMs - startMs > sum.minMs) sum.totalMs += uncountedMs;
    return Math.max(0, nowMs - dueMs);
  }

  totalMs(minMs: number, nowMs: number): number {
    // Input may be handled before the overdue timers.
    this.measure(nowMs, nowMs);
    for (const sum of this.sums) if (sum.minMs === minMs) return sum.totalMs;
    this.sums.push({ minMs, totalMs: 0 });
    return 0;
  }
}
