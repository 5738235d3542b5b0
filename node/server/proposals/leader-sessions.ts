/**
 * The leader's authority over global sessions: it tracks, renews and expires them. It lasts as long
 * as the leadership, and begins by granting every session a full timeout.
 *
 * It must never expire a session before reading pending input, or renew one whose end is decided.
 */
import { type Cancel, type Clock, COARSE_STEP_MS, type Pauses } from '../../core/clock.ts';
import type { Log } from '../../core/log-sink.ts';
import { OpCode } from '../../core/request/op-code.ts';
import type { WriteRequest } from '../../core/request/requests.ts';
import { type SessionId, SessionMap } from '../../core/session-id.ts';
import { SessionTracker } from '../../core/tree/sessions/session-tracker.ts';
import type { Replica } from '../../storage/replica/replica.ts';
import {
  buildSessionSets,
  type LocalSessions,
  type SessionSet,
} from '../sessions/local-sessions.ts';
import { SessionGate, type SessionVerdict, UNCHECKED } from './session-gate.ts';

export interface LeaderSessionsOptions {
  readonly sid: number;
  readonly tickTimeMs: number;
  /** How far delays between the servers have raised the heartbeat timeout. */
  readonly heartbeatRiseMs: () => number;
  readonly replica: Replica;
  /** This server's local sessions; null if they are disabled. */
  readonly localSessions: LocalSessions | null;
  readonly clock: Clock;
  readonly pauses: Pauses;
  readonly log: Log;
}

const EXPIRY_STEP_TICKS = 1 / 40;
/** What a session gets beyond its timeout, for a delayed ping: usually, and on slow links. */
const GRACE_TICKS = 3 / 8;
const SLOW_GRACE_TICKS = 3 / 2;
const GRACE_MS_MAX = 750;
/** Maximum number of expired sessions listed in one log line. */
const EXPIRED_LOGGED_MAX = 10;

export class LeaderSessions {
  private readonly options: LeaderSessionsOptions;
  /** Must propose a closeSession for each. */
  private readonly onExpired: (sessions: readonly SessionId[]) => void;
  private readonly tracker: SessionTracker;
  private readonly gate: SessionGate;
  /** What waits for the commit of a session's closeSession. */
  private readonly closeWaiters = new SessionMap<(() => void)[]>();
  private cancelExpiry: Cancel | null = null;
  private isStopped = false;
  /** The pauses for which sessions have been extended. */
  private pausedMs: number;

  constructor(options: LeaderSessionsOptions, onExpired: LeaderSessions['onExpired']) {
    this.options = options;
    this.onExpired = onExpired;
    const stepMs = Math.ceil(options.tickTimeMs * EXPIRY_STEP_TICKS);
    this.tracker = new SessionTracker(stepMs, options.tickTimeMs * SLOW_GRACE_TICKS);
    // The election has already delayed every expiry, so the usual grace starts at the first check.
    this.setGrace(0);
    this.gate = new SessionGate(this.tracker, options.sid, options.localSessions);
    const nowMs = this.nowMs();
    for (const [id, timeoutMs] of options.replica.tree.sessions.entries()) {
      this.tracker.track(id, timeoutMs, nowMs);
    }
    this.pausedMs = this.totalPausedMs();
    this.scheduleExpiry();
  }

  /** For `dump`: the sessions that expire together, and when, in milliseconds since 1970. */
  get sets(): readonly SessionSet[] {
    return buildSessionSets(this.tracker, this.options.clock);
  }

  has(session: SessionId): boolean {
    return this.tracker.has(session);
  }

  ownerOf(session: SessionId): number | null {
    return this.tracker.ownerOf(session);
  }

  /** Whether the session has expired, but its closeSession is not in flight yet. */
  awaitsClose(session: SessionId): boolean {
    return this.tracker.awaitsClose(session);
  }

  stop(): void {
    this.isStopped = true;
    this.cancelExpiry?.();
  }

  /** Restarts the timeout, by default the stored one. False if the session is unknown or ending. */
  touch(session: SessionId, timeoutMs: number | null = null): boolean {
    return this.tracker.touch(session, timeoutMs, this.nowMs());
  }

  /** A renewal overtakes all proposals, so it also needs the session's creation to be applied. */
  renew(session: SessionId): boolean {
    return this.options.replica.tree.sessions.has(session) && this.touch(session);
  }

  /** Moves the session to server `sid`, and rejects its writes up to `lastRequestNumber`. */
  resume(session: SessionId, timeoutMs: number, sid: number, lastRequestNumber: number): boolean {
    if (!this.tracker.touch(session, timeoutMs, this.nowMs(), true)) return false;
    return this.tracker.setOwner(session, sid, lastRequestNumber);
  }

  /** Whether the session may make this write through server `owner`. */
  admit(
    session: SessionId,
    request: WriteRequest,
    owner: number,
    requestNumber: number,
  ): SessionVerdict {
    switch (request.type) {
      case OpCode.createSession:
        this.tracker.track(session, request.timeoutMs, this.nowMs());
        this.tracker.setOwner(session, owner);
        return UNCHECKED;
      case OpCode.closeSession:
        // No check: this is the session's last request, and on expiry the leader itself issues it.
        return UNCHECKED;
      default:
        return this.gate.check(session, owner, requestNumber);
    }
  }

  /** Calls back once the end of a session that has expired or is closing is committed. */
  afterClose(session: SessionId, action: () => void): void {
    const waiters = this.closeWaiters.get(session);
    if (waiters === undefined) this.closeWaiters.set(session, [action]);
    else waiters.push(action);
  }

  closeProposed(session: SessionId): void {
    this.tracker.setClosing(session);
  }

  closeApplied(session: SessionId): void {
    this.tracker.remove(session);
    this.gate.recordClosed(session);
    const waiters = this.closeWaiters.get(session) ?? [];
    this.closeWaiters.delete(session);
    for (const action of waiters) action();
  }

  private scheduleExpiry(): void {
    const { clock, tickTimeMs } = this.options;
    const intervalMs = Math.floor(tickTimeMs / 2);
    const dueMs = (this.tracker.nextDeadlineMs() ?? Number.POSITIVE_INFINITY) - this.nowMs();
    const delayMs = Math.max(1, Math.min(intervalMs, dueMs));
    // Read any pings that arrived during a process pause before expiring sessions.
    const expire = (): void => clock.afterIteration(() => this.expire());
    const isNear = dueMs < intervalMs + COARSE_STEP_MS;
    this.cancelExpiry = clock.after(delayMs, expire, isNear ? undefined : 'coarse');
  }

  private expire(): void {
    if (this.isStopped) return;
    // Extend sessions after a process pause. Learners report session activity only in reply to a
    // ping, and this leader sent no pings during the pause.
    const pausedMs = this.totalPausedMs();
    if (pausedMs > this.pausedMs) this.tracker.postpone(pausedMs - this.pausedMs, this.nowMs());
    this.pausedMs = pausedMs;
    this.setGrace(Math.min(this.options.tickTimeMs * GRACE_TICKS, GRACE_MS_MAX));
    const expired = this.tracker.takeExpired(this.nowMs());
    this.logExpired(expired);
    this.options.replica.metrics.counters.stale_sessions_expired += expired.length;
    this.onExpired(expired);
    if (!this.isStopped) this.scheduleExpiry();
  }

  private totalPausedMs(): number {
    const { pauses, tickTimeMs, clock } = this.options;
    return Math.floor(pauses.totalMs(Math.min(tickTimeMs, COARSE_STEP_MS), clock.monotonicMs()));
  }

  private setGrace(usualMs: number): void {
    const { tickTimeMs, heartbeatRiseMs } = this.options;
    this.tracker.graceMs = Math.min(usualMs + 2 * heartbeatRiseMs(), tickTimeMs * SLOW_GRACE_TICKS);
  }

  /** Logs one summary line, because many sessions can expire after a network failure. */
  private logExpired(expired: readonly SessionId[]): void {
    const { log } = this.options;
    for (const session of expired) log.debug(`session ${session} has expired`);
    if (expired.length === 1) log.info(`session ${expired[0]} has expired`);
    else if (expired.length > 1) {
      const listedIds = expired.slice(0, EXPIRED_LOGGED_MAX).join(', ');
      const suffix = expired.length > EXPIRED_LOGGED_MAX ? ' and others' : '';
      log.info(`${expired.length} sessions have expired: ${listedIds}${suffix}`);
    }
  }

  private nowMs(): number {
    return Math.floor(this.options.clock.monotonicMs());
  }
}
