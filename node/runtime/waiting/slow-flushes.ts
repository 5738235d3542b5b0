/** Logs slow and hung journal flushes, which block all writes. */
import type { Cancel, Timers } from '../../core/clock.ts';
import type { Log } from '../../core/log-sink.ts';

const WARNING_EVERY_MS = 60_000;
const HANGS_MS = 10_000;
const REMEDY = 'check the disk and other processes that write to it';

export class SlowFlushes {
  /** Flushes that took longer than the threshold, for the AdminServer's `server_stats`. */
  count = 0;
  private readonly thresholdMs: number;
  private readonly timers: Timers;
  private readonly log: Log;
  private warned = { atMs: Number.NEGATIVE_INFINITY, flushMs: 0 };
  private hidden = 0;
  private isHanging = false;
  private cancel: Cancel = () => undefined;

  constructor(thresholdMs: number, timers: Timers, log: Log) {
    this.thresholdMs = thresholdMs;
    this.timers = timers;
    this.log = log;
  }

  /** Warns once a minute, or sooner when a flush takes twice as long as the last one logged. */
  flushed(flushMs: number): void {
    this.isHanging = false;
    if (flushMs <= this.thresholdMs) return;
    this.count += 1;
    const atMs = this.timers.nowMs();
    if (atMs - this.warned.atMs < WARNING_EVERY_MS && flushMs < 2 * this.warned.flushMs) {
      this.hidden += 1;
      return;
    }
    const took = `a journal flush took ${Math.round(flushMs)} ms`;
    const limit = `fsync.warningthresholdms is ${this.thresholdMs}`;
    this.log.warn(`${took} (${limit}): ${REMEDY}`, { hidden: this.hidden });
    this.warned = { atMs, flushMs };
    this.hidden = 0;
  }

  /** `waitedMs` returns the duration of the flush in progress. */
  watch(waitedMs: () => number): void {
    this.cancel = this.timers.after(HANGS_MS / 2, () => this.watch(waitedMs));
    const soFarMs = waitedMs();
    if (this.isHanging || soFarMs < Math.max(HANGS_MS, this.thresholdMs)) return;
    this.isHanging = true;
    const seconds = Math.round(soFarMs / 1000);
    this.log.warn(`a journal flush has not completed after ${seconds} s: ${REMEDY}`);
  }

  stop(): void {
    this.cancel();
  }
}
