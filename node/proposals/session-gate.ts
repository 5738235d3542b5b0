/**
 * The leader's answer to "may this session write here, and may it own an ephemeral". The tracker
 * knows the global sessions. With local sessions on, a session that it does not know may be local
 * to the server that forwards the write, as in ZooKeeper (LeaderSessionTracker), unless it was
 * global and has ended: its last writes may still be on their way, and must not take effect.
 */
import { LIMITS } from '../core/limits.ts';
import { PendingQueue } from '../core/pending-queue.ts';
import { ErrorCode } from '../core/request/error-code.ts';
import { type SessionId, SessionMap } from '../core/session-id.ts';
import type { SessionTracker } from '../core/tree/sessions/session-tracker.ts';
import type { LocalSessions } from '../sessions/local-sessions.ts';

export interface SessionVerdict {
  /** ok, sessionExpired or sessionMoved. */
  readonly sessionError: ErrorCode;
  /** The same for what only a global session may do. */
  readonly ephemeralError: ErrorCode;
}

const EXPIRED = verdict(ErrorCode.sessionExpired, ErrorCode.sessionExpired);
const LOCAL = verdict(ErrorCode.ok, ErrorCode.sessionExpired);
/** For requests of the leader itself. */
export const UNCHECKED = verdict(ErrorCode.ok, ErrorCode.ok);

export class SessionGate {
  private readonly tracker: SessionTracker;
  private readonly sid: number;
  /** This peer's own local sessions; null while they are off. */
  private readonly local: LocalSessions | null;
  private readonly ended = new SessionMap<true>();
  private readonly endedInOrder = new PendingQueue<SessionId>();

  constructor(tracker: SessionTracker, sid: number, local: LocalSessions | null) {
    this.tracker = tracker;
    this.sid = sid;
    this.local = local;
  }

  /** `owner` is the sid of the server through which the write came. */
  check(session: SessionId, owner: number): SessionVerdict {
    if (this.tracker.has(session)) {
      const code = this.tracker.check(session, owner);
      return verdict(code, code);
    }
    if (this.local === null || this.ended.has(session)) return EXPIRED;
    const isOwn = owner === this.sid;
    // The leader knows its own local sessions, whose ids begin with its sid.
    if (isOwn || session.hi >>> 24 === (this.sid & 0xff)) {
      return isOwn && this.local.has(session) ? LOCAL : EXPIRED;
    }
    return LOCAL;
  }

  /** The transaction that closes a global session has been applied. */
  noteEnded(session: SessionId): void {
    if (this.local === null || this.ended.has(session)) return;
    this.ended.set(session, true);
    this.endedInOrder.push(session);
    if (this.endedInOrder.length <= LIMITS.endedSessionsMax) return;
    const oldest = this.endedInOrder.shift();
    if (oldest !== undefined) this.ended.delete(oldest);
  }
}

function verdict(sessionError: ErrorCode, ephemeralError: ErrorCode): SessionVerdict {
  return { sessionError, ephemeralError };
}
