/**
 * Decides when a leader with a stalled journal resigns: only if the others can commit without it.
 * Otherwise the election would wait for the same disks, and stop the reads and sessions too.
 */
import type { ZabContext } from '../context.ts';
import type { LeaderHeartbeat } from './leader-heartbeat.ts';
import type { LearnerHandler } from './learner-handler.ts';

export class JournalStall {
  private readonly ctx: ZabContext;
  private readonly heartbeat: LeaderHeartbeat;
  /** When the followers were last seen unable to commit by themselves. */
  private neededAtMs = Number.NEGATIVE_INFINITY;

  constructor(ctx: ZabContext, heartbeat: LeaderHeartbeat) {
    this.ctx = ctx;
    this.heartbeat = heartbeat;
  }

  /** Disks that stall together recover at about the same time, so this one gets as long again. */
  get resignAtMs(): number {
    const { stalledAtMs, flushPendingSinceMs, syncLimitMs } = this.ctx;
    if (flushPendingSinceMs === null) return stalledAtMs;
    const graceMs = Math.min(this.neededAtMs - flushPendingSinceMs, syncLimitMs);
    return Math.max(stalledAtMs, this.neededAtMs + graceMs);
  }

  /** The reason to resign, or null. */
  check(handlers: Iterable<LearnerHandler>): string | null {
    const { nowMs, flushPendingSinceMs, config } = this.ctx;
    if (flushPendingSinceMs === null) return null;
    const ready = [...handlers]
      .filter((it) => it.isCounted && this.heartbeat.isResponsive(it))
      .filter((it) => it.ackWaitMs(nowMs) < config.stallLimitMs / 2);
    if (!config.verifier.containsQuorum(new Set(ready.map(({ sid }) => sid))))
      this.neededAtMs = nowMs;
    if (nowMs < this.resignAtMs) return null;
    return `the journal has been stalled for ${Math.round(nowMs - flushPendingSinceMs)} ms`;
  }
}
