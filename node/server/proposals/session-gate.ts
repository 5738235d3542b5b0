/**
 * Decides on the leader whether a session may write and whether it may own ephemerals. The tracker
 * holds the global sessions. With local sessions enabled, an unknown session may be local to the
 * forwarding server, as in ZooKeeper (LeaderSessionTracker). The exception is a closed global
 * session: its last writes may still be in flight and must not take effect.
 */
import { LIMITS } from '../../core/limits.ts';
import { PendingQueue } from '../../core/pending-queue.ts';
import { ErrorCode } from '../../core/request/error-code.ts';
import { type SessionId, SessionMap } from '../../core/session-id.ts';
import type { SessionTracker } from '../../core/tree/sessions/session-tracker.ts';
import type { LocalSessions } from '../sessions/local-sessions.ts';

export interface SessionVerdict {
  /** ok, sessionExpired or sessionMoved. */
  readonly sessionError: ErrorCode;
  /** Like `sessionError`, for operations that require a global session. */
  readonly ephemeralError: ErrorCode;
}

const EXPIRED = createVerdict(ErrorCode.sessionExpired, ErrorCode.sessionExpired);
const LOCAL = createVerdict(ErrorCode.ok, ErrorCode.sessionExpired);
/** Allows everything, for requests that skip the session check, such as the leader's own. */
export const UNCHECKED = createVerdict(ErrorCode.ok, ErrorCode.ok);

export class SessionGate {
  private readonly tracker: SessionTracker;
  private readonly sid: number;
  private readonly local: LocalSessions | null;
  private readonly closedSessions = new SessionMap<true>();
  private readonly closeOrder = new PendingQueue<SessionId>();

  constructor(tracker: SessionTracker, sid: number, local: LocalSessions | null) {
    this.tracker = tracker;
    this.sid = sid;
    this.local = local;
  }

  /** `owner` is the sid of the server that received the write. */
  check(session: SessionId, owner: number, requestNumber?: number): SessionVerdict {
    if (this.tracker.has(session)) {
      const code = this.tracker.check(session, owner, requestNumber);
      return createVerdict(code, code);
    }
    if (this.local === null || this.closedSessions.has(session)) return EXPIRED;
    const isOwn = owner === this.sid;
    // A local session of the leader can be checked here. Its id begins with the leader's sid.
    if (isOwn || session.hi >>> 24 === (this.sid & 0xff)) {
      return isOwn && this.local.has(session) ? LOCAL : EXPIRED;
    }
    return LOCAL;
  }

  /** Records that the closeSession of a global session was applied. */
  recordClosed(session: SessionId): void {
    if (this.local === null || this.closedSessions.has(session)) return;
    this.closedSessions.set(session, true);
    this.closeOrder.push(session);
    if (this.closeOrder.length <= LIMITS.closedSessionsMax) return;
    const oldest = this.closeOrder.shift();
    if (oldest !== undefined) this.closedSessions.delete(oldest);
  }
}

function createVerdict(sessionError: ErrorCode, ephemeralError: ErrorCode): SessionVerdict {
  return { sessionError, ephemeralError };
}
