/** Logs slow and hung journal flushes, which block all writes. */
import type { Cancel, Timers } from '../../../core/clock.ts';
import type { Log } from '../../../core/log-sink.ts';

const WARNING_INTERVAL_MS = 60_000;
const HUNG_THRESHOLD_MS = 10_000;
const REMEDY = 'check the disk and other processes that write to it';

export class SlowFlushMonitor {
  /** Flushes that took longer than the threshold, for the AdminServer's `server_stats`. */
  count = 0;
  private readonly thresholdMs: number;
  private readonly timers: Timers;
  private readonly log: Log;
  private lastWarning = { atMs: Number.NEGATIVE_INFINITY, flushMs: 0 };
  private suppressedCount = 0;
  private isHung = false;
  private cancel: Cancel = () => undefined;

  constructor(thresholdMs: number, timers: Timers, log: Log) {
    this.thresholdMs = thresholdMs;
    this.timers = timers;
    this.log = log;
  }

  /** Warns once a minute, or sooner when a flush takes twice as long as the last one logged. */
  recordFlush(flushMs: number): void {
    this.isHung = false;
    if (flushMs <= this.thresholdMs) return;
    this.count += 1;
    const atMs = this.timers.nowMs();
    if (
      atMs - this.lastWarning.atMs < WARNING_INTERVAL_MS &&
      flushMs < 2 * this.lastWarning.flushMs
    ) {
      this.suppressedCount += 1;
      return;
    }
    const summary = `a journal flush took ${Math.round(flushMs)} ms`;
    const limit = `fsync.warningthresholdms is ${this.thresholdMs}`;
    this.log.warn(`${summary} (${limit}): ${REMEDY}`, { hidden: this.suppressedCount });
    this.lastWarning = { atMs, flushMs };
    this.suppressedCount = 0;
  }

  /** `getPendingMs` returns the duration of the flush in progress. */
  startMonitoring(getPendingMs: () => number): void {
    this.cancel = this.timers.after(
      HUNG_THRESHOLD_MS / 2,
      () => this.startMonitoring(getPendingMs),
      'coarse',
    );
    const elapsedMs = getPendingMs();
    if (this.isHung || elapsedMs < Math.max(HUNG_THRESHOLD_MS, this.thresholdMs)) return;
    this.isHung = true;
    const seconds = Math.round(elapsedMs / 1000);
    this.log.warn(`a journal flush has not completed after ${seconds} s: ${REMEDY}`);
  }

  stop(): void {
    this.cancel();
  }
}
