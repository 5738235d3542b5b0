/**
 * Rate-limits snapshots, because they delay the journal's flushes, and suspends (holds) them during
 * a shutdown or a copy from the leader. A hold aborts the current snapshot instead of pausing it,
 * because a paused tree walk would accumulate a copy of every znode written meanwhile.
 */
import type { Timers } from '../../core/clock.ts';

/** 4 MiB per second, an estimate of what a cheap SD card sustains alongside the journal. */
const BYTES_PER_MS = 4194;
/** Pauses are split into steps of 16 ms, because the disk can fill up during a long one. */
const PAUSE_BYTES_MAX = 64 * 1024;

export class SnapshotHeldError extends Error {}

export class SnapshotThrottle {
  private readonly timers: Timers;
  private readonly reasons = new Set<string>();
  /** Ends the current pause early. */
  private wake: (() => void) | null = null;

  constructor(timers: Timers) {
    this.timers = timers;
  }

  get isHeld(): boolean {
    return this.reasons.size > 0;
  }

  hold(reason: string): void {
    this.reasons.add(reason);
    this.wake?.();
  }

  release(reason: string): void {
    this.reasons.delete(reason);
  }

  /**
   * Calls `done` when writing may continue, or with an error if snapshots are on hold. The pause
   * ends early once `isUrgent` returns true.
   */
  next(
    bytes: number,
    isUrgent: () => boolean,
    done: (error: SnapshotHeldError | null) => void,
  ): void {
    const pauseBytes = isUrgent() ? 0 : Math.min(bytes, PAUSE_BYTES_MAX);
    const finish = (): void => {
      this.wake = null;
      const [reason] = this.reasons;
      if (reason !== undefined) done(new SnapshotHeldError(reason));
      else if (pauseBytes === 0 || pauseBytes === bytes) done(null);
      else this.next(bytes - pauseBytes, isUrgent, done);
    };
    const cancel = this.timers.after(pauseBytes / BYTES_PER_MS, finish);
    this.wake = () => {
      cancel();
      finish();
    };
  }
}
