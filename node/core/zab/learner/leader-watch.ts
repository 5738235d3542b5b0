/**
 * How long a learner waits for a silent leader. An Apache leader may be silent for syncLimit. A
 * Picket leader states the interval of its heartbeats, which is shorter than its tickTime, so that
 * a leader that hangs is found out in a fraction of a second. With early heartbeats that holds from
 * the election on; otherwise initLimit applies until this peer serves.
 *
 * A process that was held up itself cannot judge its leader: a check that comes late gives the
 * leader its time again, up to syncLimit in all.
 */
import type { Zxid } from '../../zxid.ts';
import { DIGESTS_VERSION, type ZabContext } from '../context.ts';
import { silenceLimitMs } from '../heartbeats.ts';
import type { Trailer, ZabMessage } from '../messages.ts';

export class LeaderWatch {
  private readonly ctx: ZabContext;
  private readonly leader: number;
  /** When the leader was last heard, or its silence last excused. */
  private sinceMs: number;
  private lastHeardMs: number;
  /** 0 while the leader has promised no heartbeats. */
  private heartbeatMs = 0;
  /** The interval of the leader's heartbeats before this peer serves; 0: there are none. */
  private earlyMs: number;
  private comparesDigests = false;
  private hearsOfBoards = false;
  /** For this leader an ACK or a COMMIT stands for all transactions before it, too. */
  isCumulative = false;
  /** The leader is a successor that expects this peer: its LEADERINFO must come soon. */
  isDue = false;
  /** The leader was given up because it said nothing. */
  foundSilent = false;

  constructor(ctx: ZabContext, leader: number) {
    this.ctx = ctx;
    this.leader = leader;
    this.earlyMs = ctx.heartbeats.intervalOf(leader);
    this.sinceMs = ctx.nowMs;
    this.lastHeardMs = ctx.nowMs;
  }

  heard(): void {
    this.lastHeardMs = this.ctx.nowMs;
    this.sinceMs = this.ctx.nowMs;
  }

  /** Takes in the fields behind LEADERINFO; an Apache leader has none. */
  introduced(trailer: Trailer): void {
    const { heartbeatMs, earlyHeartbeats, digests, isCumulative, hearsOfBoards } = trailer;
    this.isDue = false;
    this.isCumulative = isCumulative ?? false;
    this.heartbeatMs = heartbeatMs ?? 0;
    this.earlyMs = earlyHeartbeats === true ? this.heartbeatMs : 0;
    this.comparesDigests = digests === DIGESTS_VERSION;
    this.hearsOfBoards = hearsOfBoards ?? false;
  }

  /** A leader ends the link on a packet that it does not know. */
  understands({ type }: ZabMessage): boolean {
    if (type === 'digest') return this.comparesDigests;
    return type !== 'board' || this.hearsOfBoards;
  }

  /** Whether the leader has promised heartbeats; an Apache leader never does. */
  get hasPromised(): boolean {
    return this.heartbeatMs > 0;
  }

  /** Answers a ping that comes before this peer has acknowledged NEWLEADER. */
  answerEarly(link: number, zxid: Zxid): void {
    if (this.earlyMs > 0) this.ctx.send(link, { type: 'ping', zxid, sessions: [] });
  }

  deadlineMs(isServing: boolean): number {
    return this.sinceMs + this.limitMs(isServing) + 1;
  }

  /** Why the leader is given up, or null. */
  check(isServing: boolean): string | null {
    const { nowMs, syncLimitMs } = this.ctx;
    const limitMs = this.limitMs(isServing);
    const overdueMs = nowMs - this.sinceMs - limitMs;
    if (overdueMs <= 0) return null;
    const silenceMs = nowMs - this.lastHeardMs;
    const wasAway = limitMs < syncLimitMs && overdueMs > limitMs / 4 && silenceMs <= syncLimitMs;
    if (wasAway) {
      this.sinceMs = nowMs;
      return null;
    }
    this.foundSilent = true;
    if (!isServing) this.ctx.heartbeats.timedOut(this.leader);
    return `was silent for ${Math.round(silenceMs)} ms`;
  }

  private limitMs(isServing: boolean): number {
    const { heartbeatMs, isDue } = this;
    if (!isServing && !isDue) return this.ctx.heartbeats.joinLimitMs(this.leader, this.earlyMs);
    const { config } = this.ctx;
    if (config.heartbeatMs === 0 || (heartbeatMs === 0 && !isDue)) return this.ctx.syncLimitMs;
    return silenceLimitMs(config, heartbeatMs);
  }
}
