/**
 * Decides when a leader with a stalled journal resigns: only if the others can commit without it.
 * Otherwise the election would wait for the same disks, and stop the reads and sessions too.
 *
 * Their disks may have stalled since their last ACK, so they must show a new one. Waiting for the
 * next write costs nothing, because the followers commit it by themselves.
 */
import { PendingQueue } from '../../pending-queue.ts';
import type { Zxid } from '../../zxid.ts';
import type { ZabContext } from '../context.ts';
import type { LeaderHeartbeat } from './leader-heartbeat.ts';
import type { LearnerHandler } from './learner-handler.ts';

/** From this backlog on, the smallest proposal window may be full, so that no write follows. */
const BACKLOG_BYTES = 256 * 1024;

export class JournalStall {
  /** The batches that the journal lacks. */
  private readonly backlog = new PendingQueue<{ readonly zxid: Zxid; readonly bytes: number }>();
  private backlogBytes = 0;
  private readonly ctx: ZabContext;
  private readonly heartbeat: LeaderHeartbeat;
  /** When the followers were last seen unable to commit by themselves. */
  private neededAtMs = Number.NEGATIVE_INFINITY;

  constructor(ctx: ZabContext, heartbeat: LeaderHeartbeat) {
    this.ctx = ctx;
    this.heartbeat = heartbeat;
  }

  proposed(zxid: Zxid, bytes: number): void {
    this.backlog.push({ zxid, bytes });
    this.backlogBytes += bytes;
  }

  durable(zxid: Zxid): void {
    const { backlog } = this;
    for (; backlog.head !== undefined && backlog.head.zxid <= zxid; backlog.shift())
      this.backlogBytes -= backlog.head.bytes;
  }

  /** The reason to resign, or null. */
  check(handlers: Iterable<LearnerHandler>): string | null {
    const { nowMs, flushPendingSinceMs, stalledAtMs, syncLimitMs, config } = this.ctx;
    if (flushPendingSinceMs === null) return null;
    const ready = [...handlers]
      .filter((it) => it.isCounted && this.heartbeat.isResponsive(it))
      .filter((it) => it.ackWaitMs(nowMs) < config.stallLimitMs / 2);
    if (!this.isQuorum(ready)) this.neededAtMs = nowMs;
    // Disks that stall together recover at about the same time, so this one gets as long again.
    const graceMs = Math.min(this.neededAtMs - flushPendingSinceMs, syncLimitMs);
    const dueMs = Math.max(stalledAtMs, this.neededAtMs + graceMs);
    const mayBeFull = this.backlogBytes >= BACKLOG_BYTES;
    const proven = ready.filter(
      (it) => it.ackedAtMs >= dueMs || (mayBeFull && it.ackWaitMs(nowMs) === 0),
    );
    if (nowMs < dueMs || !this.isQuorum(proven)) return null;
    return `the journal has been stalled for ${Math.round(nowMs - flushPendingSinceMs)} ms`;
  }

  private isQuorum(followers: readonly LearnerHandler[]): boolean {
    return this.ctx.config.verifier.containsQuorum(new Set(followers.map(({ sid }) => sid)));
  }
}
