/**
 * Connects a learner to its leader, with retries. A newly elected leader may not be listening yet,
 * so one refused connection proves nothing. If a dial gets no response in time, the learner gives
 * up and doubles the timeout for its next attempt to join that leader.
 */
import type { ZabContext } from '../context.ts';

const RETRY_MS = 100;
const DIALS_MAX = 5;
/**
 * Assumed for a leader without heartbeats, which gives the first dial 4 s. Such a leader may be
 * silent for initLimit, but accepts connections at once.
 */
const ASSUMED_HEARTBEAT_MS = 1000;

export class LeaderDial {
  private readonly ctx: ZabContext;
  private readonly leader: number;
  private attempt = 0;
  private dials = 0;
  /** Infinity unless a dial is in progress. */
  private dialedAtMs = Number.POSITIVE_INFINITY;
  private retryAtMs = Number.POSITIVE_INFINITY;
  private giveUpAtMs: number;

  constructor(ctx: ZabContext, leader: number) {
    this.ctx = ctx;
    this.leader = leader;
    this.giveUpAtMs = this.connectDeadlineMs;
  }

  /** Whether `attempt` is the dial in progress. */
  isCurrentAttempt(attempt: number): boolean {
    return (
      attempt === this.attempt && this.dials > 0 && this.retryAtMs === Number.POSITIVE_INFINITY
    );
  }

  get hasDialed(): boolean {
    return this.attempt !== 0;
  }

  /** Whether the first dial is further away than any wait but that of `SnapshotBackoff`. */
  get isPostponed(): boolean {
    return !this.hasDialed && this.retryAtMs - this.ctx.nowMs > 2 * this.ctx.config.tickTimeMs;
  }

  get deadlineMs(): number {
    return Math.min(this.retryAtMs, this.giveUpAtMs, this.responseDeadlineMs);
  }

  private get responseDeadlineMs(): number {
    const { heartbeats } = this.ctx;
    const intervalMs = heartbeats.intervalOf(this.leader) || ASSUMED_HEARTBEAT_MS;
    return this.dialedAtMs + heartbeats.joinTimeoutMs(this.leader, intervalMs);
  }

  private get connectDeadlineMs(): number {
    const { connectLimitTicks, tickTimeMs } = this.ctx.config;
    return this.ctx.nowMs + connectLimitTicks * tickTimeMs;
  }

  begin(delayMs: number): void {
    if (delayMs === 0) this.dial();
    else this.retryAtMs = this.ctx.nowMs + delayMs;
  }

  private dial(): void {
    this.attempt = this.ctx.nextAttempt();
    this.dials += 1;
    this.retryAtMs = Number.POSITIVE_INFINITY;
    this.dialedAtMs = this.ctx.nowMs;
    this.ctx.put({ type: 'dial', sid: this.leader, attempt: this.attempt });
  }

  /** Schedules a retry. Returns the reason for giving up, or null. */
  retry(reason: string): string | null {
    this.dialedAtMs = Number.POSITIVE_INFINITY;
    if (this.dials >= DIALS_MAX) return `leader ${this.leader} could not be reached: ${reason}`;
    this.retryAtMs = this.ctx.nowMs + RETRY_MS;
    return null;
  }

  /** Retries after an established link was closed. Resets the timeout but not the dial count. */
  restart(reason: string): string | null {
    this.giveUpAtMs = this.connectDeadlineMs;
    return this.retry(reason);
  }

  tick(): string | null {
    const { nowMs } = this.ctx;
    if (nowMs >= this.giveUpAtMs && !this.hasDialed) return 'the wait before rejoining goes on';
    if (nowMs >= this.giveUpAtMs) return 'the leader could not be reached in time';
    if (nowMs >= this.responseDeadlineMs) {
      this.ctx.heartbeats.recordTimeout(this.leader);
      this.ctx.heartbeats.suspectDial(this.attempt, this.leader, this.dialedAtMs);
      return `leader ${this.leader} does not respond on its quorum port`;
    }
    if (nowMs >= this.retryAtMs) this.dial();
    return null;
  }
}

const BACKOFF_MIN_MS = 100;

/**
 * Exponential backoff before redialing a leader that this peer just failed to follow. Votes are
 * answered immediately, so the next election finds the same leader right away. Without a backoff
 * the two peers would retry in a busy loop.
 */
export class DialBackoff {
  private readonly maxMs: number;
  private leader = -1;
  /** Consecutive failures to follow `leader`. */
  private failures = 0;

  constructor(maxMs: number) {
    this.maxMs = maxMs;
  }

  /** Call on leaving `leader`. `hasFailed` means that synchronization never completed. */
  recordLeave(leader: number, hasFailed: boolean): void {
    if (leader !== this.leader) this.failures = 0;
    this.leader = leader;
    this.failures = hasFailed ? this.failures + 1 : 0;
  }

  backoffMs(leader: number): number {
    if (leader !== this.leader || this.failures === 0) return 0;
    return Math.min(BACKOFF_MIN_MS * 2 ** (this.failures - 1), this.maxMs);
  }
}

const SNAPSHOT_BACKOFF_MAX_MS = 300_000;

/**
 * A learner that keeps failing to join after it has begun to store the leader's snapshot, as with a
 * card that is too slow for a ZooKeeper leader's initLimit, would write to that card without pause.
 */
export class SnapshotBackoff {
  private readonly ctx: ZabContext;
  private leader = -1;
  private failures = 0;
  private untilMs = Number.NEGATIVE_INFINITY;

  constructor(ctx: ZabContext) {
    this.ctx = ctx;
  }

  recordLeave(leader: number, hasServed: boolean, hasWrittenSnapshot: boolean): void {
    if (hasServed || leader !== this.leader) this.failures = 0;
    this.leader = leader;
    if (hasServed || !hasWrittenSnapshot) return;
    this.failures += 1;
    const { nowMs, config } = this.ctx;
    const waitMs = config.tickTimeMs * (2 ** (this.failures - 1) - 1);
    this.untilMs = nowMs + Math.min(waitMs, SNAPSHOT_BACKOFF_MAX_MS);
  }

  backoffMs(leader: number): number {
    if (leader !== this.leader || this.failures === 0) return 0;
    return Math.max(0, this.untilMs - this.ctx.nowMs);
  }
}
