/**
 * Tracks how long a session is certain to stay alive, and warns its lock holders before it could
 * expire. Being connected proves nothing: a server that is cut off from the leader still answers
 * pings, and a deposed ZooKeeper leader still answers `sync`. Only a request that reached a quorum
 * proves that the session is alive, so the lease runs from the time that request was sent.
 */

import type { Cancel } from '../../core/clock.ts';
import { ErrorCode } from '../../core/request/error-code.ts';
import { OpCode } from '../../core/request/op-code.ts';
import { SESSION_TIMING } from '../../core/session-timing.ts';
import { hasCode, MultiError } from '../session/client-error.ts';
import type { Environment } from '../session/environment.ts';
import type { ZooKeeperClient } from '../session/zookeeper-client.ts';

const TIMING = SESSION_TIMING.library;
/** The link is slow if the last two renewals each took `TIMING.slowLink`, and at least this. */
const SLOW_MS = 100;

export class Lease {
  /** When any request of the session was last answered. */
  repliedAtMs = 0;
  private readonly client: ZooKeeperClient;
  private readonly env: Environment;
  private readonly holders = new Set<() => void>();
  private confirmedAtMs = Number.NEGATIVE_INFINITY;
  private expiredAtMs = Number.NEGATIVE_INFINITY;
  private suspendedMs: number;
  /** When a suspension of the machine was last noticed. Earlier send times are unreliable. */
  private wokeAtMs = Number.NEGATIVE_INFINITY;
  private probing: Promise<void> | undefined;
  private isRenewing = false;
  /** The durations of the last two renewals that needed no write. */
  private renewalsMs: number[] = [];
  private cancelTimer: Cancel | undefined;

  constructor(client: ZooKeeperClient) {
    this.client = client;
    this.env = client.env;
    this.suspendedMs = this.env.suspendedMs();
  }

  get remainingMs(): number {
    this.deductSuspension();
    return this.confirmedAtMs + this.client.sessionTimeoutMs * TIMING.lease - this.env.nowMs();
  }

  /** Whether enough of the lease is left to start work. */
  get isFresh(): boolean {
    return this.remainingMs > this.client.sessionTimeoutMs * TIMING.freshLease;
  }

  /** When the holders must have stopped, if any that remain are told of their loss now. */
  get graceEndMs(): number {
    const toldAtMs = this.holders.size > 0 ? this.env.nowMs() : this.expiredAtMs;
    return toldAtMs + this.client.sessionTimeoutMs * TIMING.holderGrace;
  }

  /** Renews the lease until the returned function is called. Calls `onExpired` if it runs out. */
  hold(onExpired: () => void): () => void {
    this.holders.add(onExpired);
    this.maintain();
    return () => {
      this.holders.delete(onExpired);
      if (this.holders.size === 0) this.cancelTimer?.();
    };
  }

  /** Records that a write, which was sent at this time, has been committed. */
  confirmWrite(sentAtMs: number): void {
    if (!this.followsPause(sentAtMs)) this.confirm(sentAtMs);
  }

  expireIfDue(): void {
    if (this.remainingMs > 0) return;
    if (this.holders.size > 0) this.expiredAtMs = this.env.nowMs();
    for (const onExpired of this.holders) onExpired();
  }

  /** Confirms the session with a quorum. Concurrent callers share the request. */
  probe(): Promise<void> {
    this.probing ??= this.sendProbe(false).finally(() => {
      this.probing = undefined;
    });
    return this.probing;
  }

  /**
   * Commits a write that changes nothing. Afterwards, the server has applied every earlier write of
   * the session that will ever take effect. A `sync` is not enough: it leaves nothing in the log,
   * so the next leader would accept a request that is still in transit on an abandoned connection.
   */
  async fence(): Promise<void> {
    const writtenAtMs = this.env.nowMs();
    try {
      await this.client.multi([{ type: OpCode.check, path: '/', version: -1 }]);
    } catch (error) {
      // A failed check is committed too.
      const isCheckFailure = hasCode(error, ErrorCode.noAuth) || hasCode(error, ErrorCode.noNode);
      if (!(isCheckFailure && error instanceof MultiError)) throw error;
    }
    this.confirmWrite(writtenAtMs);
  }

  private confirm(sentAtMs: number): void {
    if (this.holders.size > 0) this.expireIfDue();
    if (sentAtMs >= this.wokeAtMs) this.confirmedAtMs = Math.max(this.confirmedAtMs, sentAtMs);
  }

  /** The monotonic clock stops while the machine is suspended, but the session's timeout runs on. */
  private deductSuspension(): void {
    const suspendedMs = this.env.suspendedMs();
    if (suspendedMs === this.suspendedMs) return;
    this.confirmedAtMs -= suspendedMs - this.suspendedMs;
    this.suspendedMs = suspendedMs;
    this.wokeAtMs = this.env.nowMs();
  }

  /**
   * The leader renews a session only when the follower next reports its activity, not on a write.
   * Right after a pause of this process, the session can therefore expire although a write has just
   * succeeded.
   */
  private followsPause(sentAtMs: number): boolean {
    const resumedAtMs = Math.max(this.client.resumedAtMs, this.wokeAtMs);
    return sentAtMs - resumedAtMs < this.client.sessionTimeoutMs * TIMING.afterPause;
  }

  private get isLinkSlow(): boolean {
    const slowMs = Math.max(SLOW_MS, this.client.sessionTimeoutMs * TIMING.slowLink);
    return this.renewalsMs.length > 0 && Math.min(...this.renewalsMs) >= slowMs;
  }

  /** Unlike `probe`, this does not wait for earlier writes, and so works while the disks stall. */
  private async renew(): Promise<void> {
    this.isRenewing = true;
    try {
      await this.sendProbe(true);
      this.repliedAtMs = this.env.nowMs();
    } catch (error) {
      // Retry at once only after a connection loss. Other errors would recur: wait for the timer.
      if (!hasCode(error, ErrorCode.connectionLoss)) return;
    } finally {
      this.isRenewing = false;
    }
    this.maintain();
  }

  private async sendProbe(isRenewal: boolean): Promise<void> {
    const syncedAtMs = this.env.nowMs();
    if (await this.client.syncWithQuorum(isRenewal)) {
      if (isRenewal)
        this.renewalsMs = [...this.renewalsMs.slice(-1), this.env.nowMs() - syncedAtMs];
      return this.confirm(syncedAtMs);
    }
    this.renewalsMs = [];
    // After a pause, a write does not prove that the session is renewed, but a reconnect renews it.
    if (this.followsPause(this.env.nowMs())) {
      this.client.reconnect();
      this.wokeAtMs = Number.NEGATIVE_INFINITY;
    }
    await this.fence();
  }

  private maintain(): void {
    this.cancelTimer?.();
    this.expireIfDue();
    if (this.holders.size === 0) return;
    const { isLinkSlow } = this;
    const intervalMs = (this.client.sessionTimeoutMs * TIMING.renewal) / (isLinkSlow ? 2 : 1);
    const nowMs = this.env.nowMs();
    const ageMs = nowMs - this.confirmedAtMs;
    // Early failover stays with a server that is alive but cut off from the leader, or that has an
    // unanswered write. The connection would then time out only after the lease has run out.
    const isServerSilent = ageMs >= 2 * intervalMs && nowMs - this.repliedAtMs >= intervalMs;
    // On a slow link, a late reply is more likely to arrive in time than one on a new connection,
    // which needs twice the round trips.
    if (this.isRenewing && isServerSilent && !isLinkSlow) {
      this.repliedAtMs = nowMs;
      this.client.leaveServer(intervalMs / 4);
    }
    if (ageMs >= intervalMs && !this.isRenewing) void this.renew();
    const delayMs = Math.ceil(intervalMs - (ageMs % intervalMs));
    this.cancelTimer = this.env.after(delayMs, () => this.maintain());
  }
}
