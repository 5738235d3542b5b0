/**
 * Tells a pause of a relaxed observer's uplink (../observers.ts) from the silent death of its
 * connections, as after the restart of a NAT router. While the leader is silent, the observer
 * probes it on new connections. If one is answered and the link stays silent, the link is dead.
 *
 * The other voters are probed too, because the leader may have failed with the router, and the
 * next one cannot announce itself on a dead election connection.
 */
import { SESSION_TIMING } from '../../session-timing.ts';
import type { ZabContext } from '../context.ts';

const PROBE_INTERVAL_MS = 1000;
/** The time that a session must have left for this peer to rejoin and report its touch. */
const REJOIN_MS = 1000;

export class DeadLinkCheck {
  private readonly ctx: ZabContext;
  private readonly leader: number;
  private silentSinceMs = 0;
  private rounds = 0;
  private nextRoundMs = Number.NEGATIVE_INFINITY;
  /** When the connections count as dead; Infinity until a probe is answered. */
  private deadAtMs = Number.POSITIVE_INFINITY;
  private hasLeaderAnswered = false;
  private hasVoterAnswered = false;

  constructor(ctx: ZabContext, leader: number) {
    this.ctx = ctx;
    this.leader = leader;
  }

  /** Call whenever the leader is heard on the link. */
  reset(): void {
    this.silentSinceMs = this.ctx.nowMs;
    this.rounds = 0;
    this.deadAtMs = Number.POSITIVE_INFINITY;
    this.hasLeaderAnswered = false;
    this.hasVoterAnswered = false;
  }

  /** A probe harms nothing, so it does not wait for a raised heartbeat timeout. */
  deadlineMs(pingIntervalMs: number): number {
    if (this.hasLeaderAnswered) return this.deadAtMs;
    const overdueAtMs = this.silentSinceMs + pingIntervalMs + this.ctx.config.heartbeatLimitMs;
    return Math.min(this.deadAtMs, Math.max(overdueAtMs, this.nextRoundMs));
  }

  /** Returns true if the link to the leader is dead. */
  tick(pingIntervalMs: number): boolean {
    const { ctx, leader } = this;
    if (ctx.nowMs < this.deadlineMs(pingIntervalMs)) return false;
    if (ctx.nowMs >= this.deadAtMs) {
      this.deadAtMs = Number.POSITIVE_INFINITY;
      ctx.put({ type: 'reconnectToVoters' });
      return this.hasLeaderAnswered;
    }
    ctx.put({ type: 'probeServer', sid: leader });
    const others = [...ctx.config.verifier.participants].filter((sid) => sid !== leader);
    const other = others[(ctx.config.sid + this.rounds) % others.length];
    if (this.rounds > 0 && !this.hasVoterAnswered && other !== undefined)
      ctx.put({ type: 'probeServer', sid: other });
    this.rounds += 1;
    this.nextRoundMs = ctx.nowMs + PROBE_INTERVAL_MS;
    return false;
  }

  /**
   * After an outage, TCP may take as long again to retransmit on a connection that has survived.
   * Rejoining delays reads, so this peer waits for that, unless a session would expire meanwhile.
   */
  answered(sid: number, shortestSessionMs: number): void {
    const { nowMs, config } = this.ctx;
    const isLeader = sid === this.leader;
    if (this.rounds === 0 || this.hasLeaderAnswered || (this.hasVoterAnswered && !isLeader)) return;
    this.hasVoterAnswered = true;
    this.hasLeaderAnswered = isLeader;
    const waitMs = this.rounds > 1 ? nowMs - this.silentSinceMs : config.heartbeatLimitMs / 2;
    const expiryMs = this.silentSinceMs + shortestSessionMs * (1 - SESSION_TIMING.client.ping);
    // A leader that was stalled may answer the probe just before it sends its next ping.
    const earliestMs = nowMs + config.heartbeatMs;
    this.deadAtMs = Math.max(earliestMs, Math.min(nowMs + waitMs, expiryMs - REJOIN_MS));
  }
}
