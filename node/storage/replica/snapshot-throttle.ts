/**
 * Rate-limits snapshots, because they delay the journal's flushes, and suspends (holds) them during
 * a shutdown or a copy from the leader. A hold aborts the current snapshot instead of pausing it,
 * because a paused tree walk would accumulate a copy of every znode written meanwhile.
 */
import type { Timers } from '../../core/clock.ts';

/** 4 MiB per second, an estimate of what a cheap SD card sustains alongside the journal. */
const BYTES_PER_MS = 4194;
/** Rate limiting stops while the tree walk holds more znode copies than this, to save memory. */
const BACKLOG_MAX = 2000;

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

  /** Calls `done` when writing may continue, or with an error if snapshots are on hold. */
  next(bytes: number, backlog: number, done: (error: SnapshotHeldError | null) => void): void {
    const delayMs = backlog > BACKLOG_MAX ? 0 : bytes / BYTES_PER_MS;
    const finish = (): void => {
      this.wake = null;
      const [reason] = this.reasons;
      done(reason === undefined ? null : new SnapshotHeldError(reason));
    };
    const cancel = this.timers.after(delayMs, finish);
    this.wake = () => {
      cancel();
      finish();
    };
  }
}
