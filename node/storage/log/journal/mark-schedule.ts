/**
 * Decides when the journal's end is marked (end-mark.ts): soon after the writes pause, and at least
 * once per interval while they continue. A token bucket limits the wear from frequent pauses. No
 * timer runs while every write is marked.
 */
import type { Cancel, Timers } from '../../../core/clock.ts';

/** A mark and its seal cost up to 32 KiB on ext4 with metadata, so 1,500 a day cost 49 MB. */
export const MARK_INTERVAL_MS = 60_000;
/** On Btrfs they cost 376 KiB, so 125 a day cost 48 MB. */
export const COPY_ON_WRITE_MARK_INTERVAL_MS = 720_000;
/** The bucket holds the marks of this period. */
const BURST_MS = 3_600_000;
const TICK_MS = 1000;
const IDLE_TICKS = 2;

export interface MarkScheduleOptions {
  readonly timers: Timers;
  readonly intervalMs: number;
  /** Calls `done` once the mark is durable. */
  readonly mark: (done: () => void) => void;
  /** Called after a mark that no write has followed. */
  readonly seal: () => void;
}

export class MarkSchedule {
  private readonly options: MarkScheduleOptions;
  /** The time of the oldest write that no mark covers. */
  private unmarkedSinceMs: number | null = null;
  /** Ticks since the last write. */
  private ticks = 0;
  /** The time at which the bucket is full again. */
  private fullAtMs = Number.NEGATIVE_INFINITY;
  private cancelTick: Cancel | null = null;
  private isMarking = false;
  private isStopped = false;

  constructor(options: MarkScheduleOptions) {
    this.options = options;
  }

  /** A batch with records has become durable. */
  onWritten(): void {
    this.ticks = 0;
    if (this.unmarkedSinceMs !== null || this.isStopped) return;
    this.unmarkedSinceMs = this.options.timers.nowMs();
    this.scheduleTick();
  }

  stop(): void {
    this.isStopped = true;
    this.cancelTick?.();
  }

  private scheduleTick(): void {
    this.cancelTick = this.options.timers.after(TICK_MS, () => this.tick(), 'coarse');
  }

  private tick(): void {
    const { timers, intervalMs, mark, seal } = this.options;
    const nowMs = timers.nowMs();
    this.ticks += 1;
    const isDue = this.ticks > IDLE_TICKS || nowMs - (this.unmarkedSinceMs ?? nowMs) >= intervalMs;
    const fullAtMs = Math.max(this.fullAtMs, nowMs) + intervalMs;
    if (!isDue || this.isMarking || fullAtMs - nowMs > BURST_MS) return this.scheduleTick();
    this.fullAtMs = fullAtMs;
    this.unmarkedSinceMs = null;
    this.isMarking = true;
    // The seal comes second: power loss during its write may garble the blocks before it.
    mark(() => {
      this.isMarking = false;
      if (this.unmarkedSinceMs === null && !this.isStopped) seal();
    });
  }
}
