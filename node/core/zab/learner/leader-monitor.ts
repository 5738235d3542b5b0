/**
 * The learner's failure detector for its leader. With a ZooKeeper leader, the timeout is syncLimit.
 * A Picket leader announces its heartbeat interval, which is shorter than its tickTime, so a hung
 * leader is detected in a fraction of a second. Until this peer serves, the timeout is initLimit,
 * unless the leader also sends heartbeats during discovery and synchronization (early heartbeats).
 *
 * If a check runs late, this process has stalled and may not have read the leader's messages. The
 * timeout then restarts, unless the last message is older than syncLimit.
 */
import type { Zxid } from '../../zxid.ts';
import { DIGESTS_VERSION, type ZabContext } from '../context.ts';
import { heartbeatTimeoutMs } from '../heartbeats.ts';
import type { Trailer, ZabMessage } from '../messages.ts';

export class LeaderMonitor {
  private readonly ctx: ZabContext;
  private readonly leader: number;
  /** Start of the current timeout: the last message, or the last stall of this process. */
  private sinceMs: number;
  private lastReceivedMs: number;
  /** 0 unless the leader has announced heartbeats. */
  private heartbeatMs = 0;
  /** The leader's heartbeat interval before this peer serves, or 0 for none. */
  private earlyHeartbeatMs: number;
  private comparesDigests = false;
  private supportsBoards = false;
  /** The leader supports cumulative ACKs and COMMITs, which also cover all earlier transactions. */
  supportsCumulativeAcks = false;
  confirmsSyncs = false;
  renewsSessions = false;
  private acceptsProgress = false;
  /** True from a leadership transfer until LEADERINFO. The heartbeat timeout applies meanwhile. */
  awaitsSuccessor = false;
  hasTimedOut = false;

  constructor(ctx: ZabContext, leader: number) {
    this.ctx = ctx;
    this.leader = leader;
    this.earlyHeartbeatMs = ctx.heartbeats.intervalOf(leader);
    this.sinceMs = ctx.nowMs;
    this.lastReceivedMs = ctx.nowMs;
  }

  touch(): void {
    this.lastReceivedMs = this.ctx.nowMs;
    this.sinceMs = this.ctx.nowMs;
  }

  /** Reads Picket's extra fields in LEADERINFO. A ZooKeeper leader sends none. */
  applyLeaderInfo(trailer: Trailer): void {
    const { heartbeatMs, earlyHeartbeats, digests, supportsBoardReports } = trailer;
    this.awaitsSuccessor = false;
    this.supportsCumulativeAcks = trailer.supportsCumulativeAcks ?? false;
    this.confirmsSyncs = trailer.confirmsSyncs ?? false;
    this.renewsSessions = trailer.renewsSessions ?? false;
    this.acceptsProgress = trailer.acceptsProgress ?? false;
    this.heartbeatMs = heartbeatMs ?? 0;
    this.earlyHeartbeatMs = earlyHeartbeats === true ? this.heartbeatMs : 0;
    this.comparesDigests = digests === DIGESTS_VERSION;
    this.supportsBoards = supportsBoardReports ?? false;
  }

  /** Whether the leader supports this message. A leader closes the link on an unknown packet. */
  supports({ type }: ZabMessage): boolean {
    if (type === 'digest') return this.comparesDigests;
    if (type === 'renew') return this.renewsSessions;
    if (type === 'progress') return this.acceptsProgress;
    return type !== 'board' || this.supportsBoards;
  }

  /** Whether the leader announced heartbeats. A ZooKeeper leader never does. */
  get hasHeartbeats(): boolean {
    return this.heartbeatMs > 0;
  }

  /** Answers a ping that arrives before this peer has acknowledged NEWLEADER. */
  respondToEarlyPing(link: number, zxid: Zxid): void {
    if (this.earlyHeartbeatMs > 0) this.ctx.send(link, { type: 'ping', zxid, sessions: [] });
  }

  deadlineMs(isServing: boolean): number {
    return this.sinceMs + this.limitMs(isServing) + 1;
  }

  /** The reason to abandon the leader, or null. */
  check(isServing: boolean): string | null {
    const { nowMs, syncLimitMs } = this.ctx;
    const limitMs = this.limitMs(isServing);
    const overdueMs = nowMs - this.sinceMs - limitMs;
    if (overdueMs <= 0) return null;
    const silenceMs = nowMs - this.lastReceivedMs;
    const wasStalled = limitMs < syncLimitMs && overdueMs > limitMs / 4 && silenceMs <= syncLimitMs;
    if (wasStalled) {
      this.sinceMs = nowMs;
      return null;
    }
    this.hasTimedOut = true;
    if (!isServing) this.ctx.heartbeats.recordTimeout(this.leader);
    return `did not respond for ${Math.round(silenceMs)} ms`;
  }

  private limitMs(isServing: boolean): number {
    const { heartbeatMs, awaitsSuccessor } = this;
    if (!isServing && !awaitsSuccessor)
      return this.ctx.heartbeats.joinTimeoutMs(this.leader, this.earlyHeartbeatMs);
    const { config } = this.ctx;
    if (config.heartbeatMs === 0 || (heartbeatMs === 0 && !awaitsSuccessor))
      return this.ctx.syncLimitMs;
    return heartbeatTimeoutMs(config, heartbeatMs);
  }
}
