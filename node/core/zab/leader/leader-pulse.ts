/**
 * The leader's pulse: when each learner is pinged, and whether a quorum answers. An Apache learner
 * is pinged twice a tick. A learner that takes part in heartbeats is pinged as often as this peer
 * has promised, and its silence is noticed sooner. One with early heartbeats is pinged in discovery
 * too.
 */
import type { ZabContext } from '../context.ts';
import type { Notification } from '../election/vote.ts';
import { silenceLimitMs } from '../heartbeats.ts';
import type { LearnerHandler } from './learner-handler.ts';

export class LeaderPulse {
  private readonly ctx: ZabContext;
  private nextMs: number;
  /** Until then followers of this successor may still be on their way. */
  private graceEndMs = Number.NEGATIVE_INFINITY;
  private readonly inTouch = new Set<number>();
  /** When the silence of all learners was last excused. */
  private excusedMs = Number.NEGATIVE_INFINITY;
  private readonly electedMs: number;
  /** Voters that have looked for a leader since this peer was elected, and have not connected. */
  private readonly looking = new Set<number>();

  constructor(ctx: ZabContext) {
    this.ctx = ctx;
    this.electedMs = ctx.nowMs;
    this.nextMs = ctx.nowMs + this.slowestMs;
  }

  get deadlineMs(): number {
    return this.nextMs;
  }

  get isDue(): boolean {
    return this.ctx.nowMs >= this.nextMs;
  }

  /** This peer is a successor, which leads before its followers have come: gives them time. */
  awaitFollowers(): void {
    this.graceEndMs = this.ctx.nowMs + this.ctx.config.heartbeatLimitMs;
  }

  /** A learner has come: it may have to be pinged sooner than the next beat. */
  learnerCame(handler: LearnerHandler): void {
    this.looking.delete(handler.sid);
    this.nextMs = Math.min(this.nextMs, this.ctx.nowMs + this.intervalMs(handler));
  }

  /** A peer looks for a leader while this one does not serve yet. */
  noteLooking(sid: number, { electionEpoch }: Notification): void {
    const { config } = this.ctx;
    // An onlooker asks in round 0, and would not take part in an election.
    if (config.heartbeatMs === 0 || electionEpoch === 0) return;
    if (!config.verifier.isParticipant(sid)) return;
    this.looking.add(sid);
    this.checkSoon();
  }

  /**
   * Before this peer serves: whether it waits for silent followers while other voters look for a
   * leader. Those cannot join it, because no quorum confirms it. As long as nobody else is there, a
   * new election would gain nothing, so a follower that stalls on a large snapshot is waited for.
   */
  blocksElection(handlers: Iterable<LearnerHandler>): boolean {
    const { config, heartbeats, nowMs } = this.ctx;
    if (this.looking.size === 0) return false;
    this.checkSoon();
    if (nowMs - this.electedMs <= silenceLimitMs(config, config.heartbeatMs)) return false;
    const expected = new Set([config.sid]);
    for (const sid of config.verifier.participants) {
      if (heartbeats.intervalOf(sid) === 0 && !this.looking.has(sid)) expected.add(sid);
    }
    for (const handler of handlers) {
      if (!handler.hasEarlyHeartbeats || this.isInTouch(handler)) expected.add(handler.sid);
    }
    return !config.verifier.containsQuorum(expected);
  }

  /** Pings each learner whose turn it is; `zxid` goes with the ping. */
  beat(handlers: Iterable<LearnerHandler>, zxid: number): void {
    const { nowMs, config } = this.ctx;
    // This process was held up and has read nothing meanwhile, so the silence of its learners means
    // nothing. What has held it up, such as a large transaction, holds them up as long, a little
    // later.
    if (nowMs - this.nextMs > config.heartbeatLimitMs / 2) this.excusedMs = nowMs;
    this.nextMs = nowMs + this.slowestMs;
    for (const handler of handlers) {
      if (!handler.isForwarding && !handler.hasEarlyHeartbeats) continue;
      if (nowMs >= handler.nextPingMs) {
        handler.nextPingMs = nowMs + this.intervalMs(handler);
        this.ctx.send(handler.link, { type: 'ping', zxid, sessions: [] });
      }
      this.nextMs = Math.min(this.nextMs, handler.nextPingMs);
    }
  }

  /** Why the link to a learner has to be closed, or null. */
  faultOf(handler: LearnerHandler): string | null {
    const { nowMs, syncLimitMs, initLimitMs } = this.ctx;
    const silenceMs = nowMs - handler.lastProgressMs;
    const isSynced = handler.phase === 'synced';
    if (silenceMs > (isSynced ? syncLimitMs : initLimitMs)) {
      return `it was silent for ${Math.round(silenceMs)} ms`;
    }
    if (!isSynced || nowMs < handler.ackDeadlineMs(syncLimitMs)) return null;
    return 'it left a proposal without ACK for syncLimit';
  }

  /** Whether the leader and the learners that were heard lately are a quorum. */
  hasQuorum(handlers: Iterable<LearnerHandler>): boolean {
    const { config } = this.ctx;
    if (this.ctx.nowMs < this.graceEndMs) return true;
    this.inTouch.clear();
    this.inTouch.add(config.sid);
    for (const handler of handlers) {
      if (handler.isCounted && this.isInTouch(handler)) this.inTouch.add(handler.sid);
    }
    return config.verifier.containsQuorum(this.inTouch);
  }

  /** Whether the learner was heard lately, as far as this peer could hear it. */
  isInTouch(handler: LearnerHandler): boolean {
    const sinceMs = Math.max(handler.lastHeardMs, this.excusedMs);
    return this.ctx.nowMs - sinceMs <= this.limitMs(handler);
  }

  private checkSoon(): void {
    this.nextMs = Math.min(this.nextMs, this.ctx.nowMs + this.ctx.config.heartbeatMs);
  }

  private get slowestMs(): number {
    return this.ctx.config.tickTimeMs / 2;
  }

  private intervalMs({ heartbeatMs }: LearnerHandler): number {
    const own = this.ctx.config.heartbeatMs;
    return own === 0 || heartbeatMs === 0 ? this.slowestMs : Math.min(own, this.slowestMs);
  }

  private limitMs({ heartbeatMs }: LearnerHandler): number {
    const { syncLimitMs, config } = this.ctx;
    if (config.heartbeatMs === 0 || heartbeatMs === 0) return syncLimitMs;
    return silenceLimitMs(config, config.heartbeatMs);
  }
}
