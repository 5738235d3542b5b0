/**
 * Suspends the candidacy of a server that wins elections but whose quorum port cannot be dialed.
 * Votes travel on another connection, which it may have opened itself, so it would win forever.
 *
 * Each side decides from what it observes, because the other may be ZooKeeper: a learner stops
 * voting for a leader that never responded, and a leader stops being a candidate if no quorum
 * connected. Every suspension expires, since the server may have been repaired, and may be the only
 * one with the complete history. Safety is not affected: discovery still compares histories.
 */
import type { ZabContext } from '../context.ts';

/** A shorter attempt was interrupted before the learners had used up their dials. */
const ATTEMPT_MIN_MS = 300;
/** One failure may be a crash or an outage. A second follows an election that the server won. */
const FAILURES_MIN = 2;
/** One failure of this length suffices, unless an election connection was lost meanwhile. */
const LONG_ATTEMPT_MS = 3000;
/** Within these limits, a suspension lasts twice as long as the failed attempts took. */
const SUSPENSION_MIN_MS = 3000;
const SUSPENSION_MAX_MS = 10_000;

interface Attempt {
  readonly leader: number;
  readonly sinceMs: number;
  /** This peer, and the peers that have sent it a message on a quorum connection. */
  readonly connected: Set<number>;
  hasLostPeer: boolean;
}

interface Failures {
  count: number;
  totalMs: number;
  suspendedUntilMs: number;
}

export class UndialableLeaders {
  private readonly ctx: ZabContext;
  private readonly failures = new Map<number, Failures>();
  /** Null while looking, and once the leader has proved that it can be dialed. */
  private attempt: Attempt | null = null;
  private timeoutVersion = 0;

  constructor(ctx: ZabContext) {
    this.ctx = ctx;
  }

  isSuspended(sid: number): boolean {
    return this.ctx.nowMs < (this.failures.get(sid)?.suspendedUntilMs ?? Number.NEGATIVE_INFINITY);
  }

  /** Whether this peer is dialing a leader that it has already failed to reach. */
  get isRetrying(): boolean {
    const leader = this.attempt?.leader ?? -1;
    return leader !== this.ctx.config.sid && this.failures.has(leader);
  }

  /** When the next suspension ends. */
  get dueMs(): number {
    const endsMs = [...this.failures.values()].map(({ suspendedUntilMs }) => suspendedUntilMs);
    return Math.min(...endsMs.filter((ms) => ms > this.ctx.nowMs));
  }

  /** This peer starts to follow `leader`, or to lead. */
  beginAttempt(leader: number): void {
    this.attempt = { leader, sinceMs: this.ctx.nowMs, connected: new Set(), hasLostPeer: false };
    this.connected(this.ctx.config.sid);
  }

  connected(sid: number): void {
    if (this.attempt === null) return;
    const { leader, connected } = this.attempt;
    const { config } = this.ctx;
    connected.add(sid);
    if (leader === config.sid ? !config.verifier.containsQuorum(connected) : sid !== leader) return;
    this.failures.delete(leader);
    this.attempt = null;
  }

  electionLinkLost(): void {
    if (this.attempt !== null) this.attempt.hasLostPeer = true;
  }

  /** This peer leaves its role. A learner that was still in its dial backoff has not tried. */
  endAttempt(hasTried: boolean, hasServed: boolean): void {
    const { attempt, ctx } = this;
    this.attempt = null;
    // If the timeout has grown, a slow network explains the failures so far.
    if (hasServed || this.timeoutVersion !== ctx.heartbeats.version) this.failures.clear();
    this.timeoutVersion = ctx.heartbeats.version;
    if (attempt === null || !hasTried) return;
    const durationMs = ctx.nowMs - attempt.sinceMs;
    if (durationMs < ATTEMPT_MIN_MS) return;
    const failures = this.failures.get(attempt.leader) ?? {
      count: 0,
      totalMs: 0,
      suspendedUntilMs: Number.NEGATIVE_INFINITY,
    };
    this.failures.set(attempt.leader, failures);
    failures.count += 1;
    failures.totalMs += durationMs;
    const longMs = Math.max(LONG_ATTEMPT_MS, ctx.heartbeats.raised?.timeoutMs ?? 0);
    const isConclusive = durationMs >= longMs && !attempt.hasLostPeer;
    if (failures.count >= FAILURES_MIN || isConclusive) this.suspend(attempt.leader, failures);
  }

  private suspend(sid: number, failures: Failures): void {
    const { ctx } = this;
    const isRepeated = Number.isFinite(failures.suspendedUntilMs);
    const forMs = Math.min(Math.max(2 * failures.totalMs, SUSPENSION_MIN_MS), SUSPENSION_MAX_MS);
    failures.suspendedUntilMs = ctx.nowMs + forMs;
    if (isRepeated || ctx.config.isObserver) return;
    const problem =
      sid === ctx.config.sid
        ? 'this server stops being a candidate: too few servers connected to its quorum port'
        : `not voting for server ${sid}: its quorum port cannot be reached`;
    const remedy = `check the firewall, the server.${sid} lines, and its key or certificate`;
    const caveat = ctx.heartbeats.raised === null ? '' : 'the network is slow, but if this lasts, ';
    ctx.log('warn', `${problem}; ${caveat}${remedy}`);
  }
}
