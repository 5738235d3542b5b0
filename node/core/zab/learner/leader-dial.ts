/**
 * How a learner reaches its leader: dial, try again a little later, give up. A leader that has just
 * been elected may not listen yet, so one refused dial proves nothing. A dial that gets no answer
 * at all counts as the leader's silence.
 */
import type { ZabContext } from '../context.ts';

const RETRY_MS = 100;
const DIALS_MAX = 5;

export class LeaderDial {
  private readonly ctx: ZabContext;
  private readonly leader: number;
  private attempt = 0;
  private dials = 0;
  private retryAtMs = Number.POSITIVE_INFINITY;
  private giveUpAtMs: number;
  private answerDueMs = Number.POSITIVE_INFINITY;

  constructor(ctx: ZabContext, leader: number) {
    this.ctx = ctx;
    this.leader = leader;
    this.giveUpAtMs = this.limitMs;
  }

  /** `attempt` is the one whose answer is awaited. */
  isAwaited(attempt: number): boolean {
    return (
      attempt === this.attempt && this.dials > 0 && this.retryAtMs === Number.POSITIVE_INFINITY
    );
  }

  get hasDialled(): boolean {
    return this.attempt !== 0;
  }

  get deadlineMs(): number {
    return Math.min(this.retryAtMs, this.giveUpAtMs, this.answerDueMs);
  }

  private get limitMs(): number {
    const { connectLimitTicks, tickTimeMs } = this.ctx.config;
    return this.ctx.nowMs + connectLimitTicks * tickTimeMs;
  }

  /** The first dial, after `delayMs`. */
  begin(delayMs: number): void {
    if (delayMs === 0) this.dial();
    else this.retryAtMs = this.ctx.nowMs + delayMs;
  }

  private dial(): void {
    this.attempt = this.ctx.nextAttempt();
    this.dials += 1;
    this.retryAtMs = Number.POSITIVE_INFINITY;
    const { heartbeats, nowMs } = this.ctx;
    const intervalMs = heartbeats.intervalOf(this.leader);
    if (intervalMs > 0) this.answerDueMs = nowMs + heartbeats.joinLimitMs(this.leader, intervalMs);
    this.ctx.put({ type: 'dial', sid: this.leader, attempt: this.attempt });
  }

  /** Returns why there will be no other attempt, or null. */
  retry(reason: string): string | null {
    this.answerDueMs = Number.POSITIVE_INFINITY;
    if (this.dials >= DIALS_MAX) return `leader ${this.leader} could not be reached: ${reason}`;
    this.retryAtMs = this.ctx.nowMs + RETRY_MS;
    return null;
  }

  /** A link was up and was given up: the time limit begins anew, the number of dials does not. */
  restart(reason: string): string | null {
    this.giveUpAtMs = this.limitMs;
    return this.retry(reason);
  }

  tick(): string | null {
    const { nowMs } = this.ctx;
    if (nowMs >= this.giveUpAtMs) return 'the leader could not be reached in time';
    if (nowMs >= this.answerDueMs) {
      this.ctx.heartbeats.timedOut(this.leader);
      return `leader ${this.leader} does not answer on its quorum port`;
    }
    if (nowMs >= this.retryAtMs) this.dial();
    return null;
  }
}
