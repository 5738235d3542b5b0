/**
 * The leader's session table: when each session expires and which server owns it. Expiry times are
 * rounded up to whole steps, so sessions expire in batches and a touch is cheap. A new leader
 * starts with an empty tracker and gives every session its full timeout.
 */

import { invariant } from '../../invariant.ts';
import { ErrorCode } from '../../request/error-code.ts';
import { type SessionId, SessionMap } from '../../session-id.ts';
import { SESSION_TIMING } from '../../session-timing.ts';

/** How long a late client counts as being on a slow link. */
const SLOW_MS = 600_000;

interface TrackedSession {
  readonly id: SessionId;
  readonly timeoutMs: number;
  /** The key of the session's bucket. */
  deadlineMs: number;
  touchedAtMs: number;
  slowUntilMs: number;
  /** An expired session cannot be touched, but may write until its closeSession is proposed. */
  isExpired: boolean;
  isClosing: boolean;
  owner: number | null;
  /** The leader's requests up to this number arrived before the session's last handshake. */
  resumedAfter: number;
}

/** Whether a session may write through a given server. */
export type SessionCheck =
  | typeof ErrorCode.ok
  | typeof ErrorCode.sessionExpired
  | typeof ErrorCode.sessionMoved;

export class SessionTracker {
  /** Added to the timeout that a touch grants. */
  graceMs = 0;
  private readonly slowGraceMs: number;
  private readonly stepMs: number;
  private readonly tracked = new SessionMap<TrackedSession>();
  private readonly buckets = new Map<number, Set<TrackedSession>>();

  /** `slowGraceMs` replaces `graceMs` for a session whose client has recently been late. */
  constructor(stepMs: number, slowGraceMs = 0) {
    this.slowGraceMs = slowGraceMs;
    invariant(stepMs > 0, 'the step is positive', { stepMs });
    this.stepMs = stepMs;
  }

  get size(): number {
    return this.tracked.size;
  }

  has(id: SessionId): boolean {
    return this.tracked.has(id);
  }

  /** Starts tracking a session with its full timeout, or touches it if it is already tracked. */
  track(id: SessionId, timeoutMs: number, nowMs: number): void {
    if (this.tracked.has(id)) {
      this.touch(id, timeoutMs, nowMs);
      return;
    }
    const session: TrackedSession = {
      id,
      timeoutMs,
      deadlineMs: 0,
      touchedAtMs: nowMs,
      slowUntilMs: 0,
      isExpired: false,
      isClosing: false,
      owner: null,
      resumedAfter: 0,
    };
    this.tracked.set(id, session);
    this.schedule(session, this.deadlineOf(nowMs + timeoutMs));
  }

  /**
   * Restarts the session's timeout, using its negotiated timeout if `timeoutMs` is null. Returns
   * false if the session is unknown, expired or closing. The deadline never moves earlier: the
   * client may not know yet that another server has granted it a shorter timeout.
   */
  touch(id: SessionId, timeoutMs: number | null, nowMs: number, isHandshake = false): boolean {
    const session = this.tracked.get(id);
    if (session === undefined || session.isExpired || session.isClosing) return false;
    const grantedMs = timeoutMs ?? session.timeoutMs;
    const { client, leader } = SESSION_TIMING;
    // Before a handshake, the client may have waited for a dead server.
    const lateMs = grantedMs * (isHandshake ? client.readTimeout : leader.lateTouch);
    if (nowMs - session.touchedAtMs > lateMs) session.slowUntilMs = nowMs + SLOW_MS;
    session.touchedAtMs = nowMs;
    const graceMs = nowMs < session.slowUntilMs ? this.slowGraceMs : this.graceMs;
    const deadlineMs = this.deadlineOf(nowMs + grantedMs + graceMs);
    if (deadlineMs <= session.deadlineMs) return true;
    this.unschedule(session);
    this.schedule(session, deadlineMs);
    return true;
  }

  /** Whether the session has expired, but its closeSession is not in flight yet. */
  awaitsClose(id: SessionId): boolean {
    const session = this.tracked.get(id);
    return session?.isExpired === true && !session.isClosing;
  }

  /**
   * Extends the sessions after a pause in which the leader received no pings. One that was touched
   * since then has lost no time.
   */
  postpone(pausedMs: number, nowMs: number): void {
    const buckets = Array.from(this.buckets);
    this.buckets.clear();
    for (const [deadlineMs, sessions] of buckets) {
      for (const session of sessions)
        this.schedule(session, deadlineMs + Math.min(pausedMs, nowMs - session.touchedAtMs));
    }
  }

  /** Marks that a closeSession is in flight. The session can do nothing more. */
  setClosing(id: SessionId): void {
    const session = this.tracked.get(id);
    if (session === undefined) return;
    session.isClosing = true;
    this.unschedule(session);
  }

  remove(id: SessionId): void {
    const session = this.tracked.get(id);
    if (session === undefined) return;
    this.unschedule(session);
    this.tracked.delete(id);
  }

  /** Returns each newly expired session once. Sorted by deadline and id, to be deterministic. */
  takeExpired(nowMs: number): readonly SessionId[] {
    const due = Array.from(this.buckets.keys()).filter((deadlineMs) => deadlineMs <= nowMs);
    const expiredIds: SessionId[] = [];
    for (const deadlineMs of due.sort((a, b) => a - b)) {
      const sessions = Array.from(this.buckets.get(deadlineMs) ?? []);
      for (const session of sessions.sort((a, b) => compareIds(a.id, b.id))) {
        session.isExpired = true;
        this.unschedule(session);
        expiredIds.push(session.id);
      }
    }
    return expiredIds;
  }

  /** The expiry buckets, earliest first. For reports. */
  get expiryBuckets(): ReadonlyArray<{
    readonly deadlineMs: number;
    readonly ids: readonly SessionId[];
  }> {
    return Array.from(this.buckets, ([deadlineMs, sessions]) => ({
      deadlineMs,
      ids: Array.from(sessions, (session) => session.id),
    })).sort((a, b) => a.deadlineMs - b.deadlineMs);
  }

  /** The time of the next expiry, or null if nothing can expire. */
  nextDeadlineMs(): number | null {
    let next: number | null = null;
    for (const deadlineMs of this.buckets.keys()) {
      if (next === null || deadlineMs < next) next = deadlineMs;
    }
    return next;
  }

  /** Whether the session may write through server `owner`. Assigns `owner` if it has none. */
  check(id: SessionId, owner: number, requestNumber = Number.POSITIVE_INFINITY): SessionCheck {
    const session = this.tracked.get(id);
    if (session === undefined || session.isClosing) return ErrorCode.sessionExpired;
    if (requestNumber <= session.resumedAfter) return ErrorCode.sessionMoved;
    session.owner ??= owner;
    return session.owner === owner ? ErrorCode.ok : ErrorCode.sessionMoved;
  }

  /** The server that the session last connected to or wrote through; null if there is none yet. */
  ownerOf(id: SessionId): number | null {
    return this.tracked.get(id)?.owner ?? null;
  }

  /** Moves the session to server `owner`. False if it is unknown, expired or closing. */
  setOwner(id: SessionId, owner: number, lastRequestNumber = 0): boolean {
    const session = this.tracked.get(id);
    if (session === undefined || session.isExpired || session.isClosing) return false;
    session.owner = owner;
    session.resumedAfter = lastRequestNumber;
    return true;
  }

  /** Call when leadership ends. */
  clear(): void {
    this.tracked.clear();
    this.buckets.clear();
  }

  private deadlineOf(expiryMs: number): number {
    return (Math.floor(expiryMs / this.stepMs) + 1) * this.stepMs;
  }

  private schedule(session: TrackedSession, deadlineMs: number): void {
    session.deadlineMs = deadlineMs;
    let bucket = this.buckets.get(deadlineMs);
    if (bucket === undefined) {
      bucket = new Set();
      this.buckets.set(deadlineMs, bucket);
    }
    bucket.add(session);
  }

  private unschedule(session: TrackedSession): void {
    const bucket = this.buckets.get(session.deadlineMs);
    if (bucket === undefined) return;
    bucket.delete(session);
    if (bucket.size === 0) this.buckets.delete(session.deadlineMs);
  }
}

function compareIds(a: SessionId, b: SessionId): number {
  return a.hi >>> 0 === b.hi >>> 0 ? (a.lo >>> 0) - (b.lo >>> 0) : (a.hi >>> 0) - (b.hi >>> 0);
}
