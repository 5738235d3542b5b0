/**
 * The learner's failure detector for its leader. With a ZooKeeper leader, the timeout is syncLimit.
 * A Picket leader announces its heartbeat interval, which is shorter than its tickTime, so a hung
 * leader is detected in a fraction of a second. Until this peer serves, the timeout is initLimit,
 * unless the leader also sends heartbeats during discovery and synchronization (early heartbeats).
 * A relaxed observer (../observers.ts) waits for syncLimit, unless dead-link-check.ts finds that
 * only its connection has failed.
 *
 * If a check runs late, this process has stalled and may not have read the leader's messages. The
 * timeout then restarts, unless the last message is older than syncLimit.
 */
import type { Zxid } from '../../zxid.ts';
import { DIGESTS_VERSION, type ZabContext } from '../context.ts';
import type { Trailer, ZabMessage } from '../messages.ts';
import { DeadLinkCheck } from './dead-link-check.ts';

/** A join may pause for this share of the time that it has taken, which a retry would lose. */
const JOIN_PATIENCE = 1 / 4;

export class LeaderMonitor {
  private readonly ctx: ZabContext;
  private readonly leader: number;
  readonly deadLink: DeadLinkCheck;
  /** Start of the current timeout: the last message, or the last stall of this process. */
  private sinceMs: number;
  private lastReceivedMs: number;
  /** 0 unless the leader has announced heartbeats. */
  private heartbeatMs = 0;
  /** The leader's heartbeat interval before this peer serves, or 0 for none. */
  private earlyHeartbeatMs: number;
  /** The leader's ping interval while this peer is a relaxed observer; otherwise 0. */
  relaxedMs = 0;
  /** A touch waits for the next response to a ping. */
  hasTouches = false;
  private comparesDigests = false;
  private supportsBoards = false;
  /** The leader supports cumulative ACKs and COMMITs, which also cover all earlier transactions. */
  supportsCumulativeAcks = false;
  confirmsSyncs = false;
  renewsSessions = false;
  inheritsAcls = false;
  canReplay = false;
  private acceptsProgress = false;
  /** True from a leadership transfer until LEADERINFO. The heartbeat timeout applies meanwhile. */
  awaitsSuccessor = false;
  hasTimedOut = false;
  servingSinceMs = Number.POSITIVE_INFINITY;
  /** This peer is not reading, so the leader's silence means nothing. */
  isPaused = false;
  /** Another voter has begun to look for a leader since this one was last heard. */
  isInDoubt = false;
  private boot: string | null = null;
  private informedAtMs = Number.POSITIVE_INFINITY;
  /** The `Heartbeats.version` that the leader has been told; Infinity if it does not adapt. */
  private timeoutVersion = Number.POSITIVE_INFINITY;
  private pingAnsweredAtMs = 0;

  constructor(ctx: ZabContext, leader: number) {
    this.ctx = ctx;
    this.leader = leader;
    this.deadLink = new DeadLinkCheck(ctx, leader);
    this.earlyHeartbeatMs = ctx.heartbeats.intervalOf(leader);
    this.sinceMs = ctx.nowMs;
    this.lastReceivedMs = ctx.nowMs;
  }

  touch(): void {
    const { leader, lastReceivedMs, servingSinceMs, intervalMs } = this;
    if (!this.isPaused)
      this.ctx.heartbeats.recordGap(leader, lastReceivedMs, servingSinceMs, intervalMs);
    this.isInDoubt = false;
    this.deadLink.reset();
    this.lastReceivedMs = this.ctx.nowMs;
    this.sinceMs = this.ctx.nowMs;
  }

  /** Reads Picket's extra fields in LEADERINFO. A ZooKeeper leader sends none. */
  applyLeaderInfo(trailer: Trailer): void {
    const { heartbeatMs, earlyHeartbeats, digests, supportsBoardReports } = trailer;
    this.awaitsSuccessor = false;
    this.boot = trailer.boot ?? null;
    this.informedAtMs = this.ctx.nowMs;
    this.pingAnsweredAtMs = this.ctx.nowMs;
    if (trailer.sharesTimeout === true) this.timeoutVersion = 0;
    this.supportsCumulativeAcks = trailer.supportsCumulativeAcks ?? false;
    this.confirmsSyncs = trailer.confirmsSyncs ?? false;
    this.renewsSessions = trailer.renewsSessions ?? false;
    this.inheritsAcls = trailer.inheritsAcls ?? false;
    this.canReplay = trailer.replaysResults ?? false;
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

  /** False while a voter is looking for a leader, because its election may need this peer. */
  get isRelaxed(): boolean {
    return this.relaxedMs > 0 && !this.isInDoubt;
  }

  /** When a relaxed observer must doubt what its leader last reported; otherwise Infinity. */
  get staleAtMs(): number {
    if (!this.awaitsRelaxedPing) return Number.POSITIVE_INFINITY;
    return this.lastReceivedMs + this.relaxedMs + this.ctx.heartbeats.timeoutMs();
  }

  /** `hasJoined`: this peer has acknowledged NEWLEADER. */
  answerPing(link: number, zxid: Zxid, hasJoined: boolean): void {
    const { ctx } = this;
    this.pingAnsweredAtMs = ctx.nowMs;
    this.hasTouches = false;
    if (hasJoined) ctx.put({ type: 'answerPing', link, zxid });
    else if (this.earlyHeartbeatMs > 0) ctx.send(link, { type: 'ping', zxid, sessions: [] });
    if (!hasJoined || this.timeoutVersion >= ctx.heartbeats.version) return;
    const { version, raised: timeout } = ctx.heartbeats;
    this.timeoutVersion = version;
    if (timeout !== null) ctx.send(link, { type: 'timeout', timeout });
  }

  get silenceMs(): number {
    return this.ctx.nowMs - this.lastReceivedMs;
  }

  /** The time since LEADERINFO; negative before it. */
  get joiningMs(): number {
    return this.lastReceivedMs - this.informedAtMs;
  }

  /**
   * When to respond without a ping. Pings wait behind other data, on a slow link or while this peer
   * is not reading, and the leader must still hear from it and from its sessions. A touch does not
   * wait for a slow ping either, because a short session could then not outlast a failover.
   */
  get unaskedResponseAtMs(): number {
    if (!this.acceptsProgress || !this.hasHeartbeats) return Number.POSITIVE_INFINITY;
    return this.pingAnsweredAtMs + 1.5 * (this.hasTouches ? this.heartbeatMs : this.intervalMs);
  }

  /** Whether the response may be due although nothing arrives. */
  get respondsByTimer(): boolean {
    return this.isPaused || (this.hasTouches && this.relaxedMs > this.heartbeatMs);
  }

  deadlineMs(isServing: boolean): number {
    let dueMs = this.sinceMs + this.limitMs(isServing) + 1;
    if (this.awaitsRelaxedPing) dueMs = Math.min(dueMs, this.deadLink.deadlineMs(this.relaxedMs));
    return this.respondsByTimer ? Math.min(dueMs, this.unaskedResponseAtMs) : dueMs;
  }

  /** The reason to abandon the leader, or null. */
  check(isServing: boolean): string | null {
    const { nowMs, pausedMs, syncLimitMs } = this.ctx;
    if (this.awaitsRelaxedPing && this.deadLink.tick(this.relaxedMs))
      return `answers a new connection, but not this one for ${Math.round(this.silenceMs)} ms`;
    const limitMs = this.limitMs(isServing);
    if (nowMs - this.sinceMs <= limitMs) return null;
    const silenceMs = nowMs - this.lastReceivedMs;
    const wasStalled = limitMs < syncLimitMs && pausedMs > limitMs / 4 && silenceMs <= syncLimitMs;
    if (wasStalled) {
      this.sinceMs = nowMs;
      return null;
    }
    this.hasTimedOut = true;
    this.ctx.heartbeats.suspect(this.leader, this.boot, this.lastReceivedMs);
    if (!isServing) this.ctx.heartbeats.recordTimeout(this.leader);
    return `did not respond for ${Math.round(silenceMs)} ms`;
  }

  private get awaitsRelaxedPing(): boolean {
    return this.relaxedMs > 0 && !this.isPaused;
  }

  private get intervalMs(): number {
    return this.relaxedMs || this.heartbeatMs;
  }

  private limitMs(isServing: boolean): number {
    const { heartbeatMs, awaitsSuccessor } = this;
    const { config, heartbeats, syncLimitMs, initLimitMs } = this.ctx;
    if (this.isPaused) return isServing ? syncLimitMs : initLimitMs;
    if (!isServing && !awaitsSuccessor) {
      const patienceMs = this.isInDoubt ? 0 : Math.min(JOIN_PATIENCE * this.joiningMs, syncLimitMs);
      return Math.max(patienceMs, heartbeats.joinTimeoutMs(this.leader, this.earlyHeartbeatMs));
    }
    if (config.heartbeatMs === 0 || (heartbeatMs === 0 && !awaitsSuccessor)) return syncLimitMs;
    return this.isRelaxed ? syncLimitMs : heartbeats.timeoutMs(this.intervalMs);
  }
}
