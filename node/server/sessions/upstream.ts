/**
 * The destination of client requests that a server cannot serve alone: writes, syncs and session
 * revalidations. The leader handles them locally, and a learner forwards them. Results return
 * through `Downstream`, in transaction order.
 */
import type { Ids } from '../../core/request/requests.ts';
import type { SessionId } from '../../core/session-id.ts';
import type { Zxid } from '../../core/zxid.ts';

export interface Upstream {
  /** The leader does not resolve `INHERITED_ACL`. */
  readonly lacksInheritance?: boolean;
  /**
   * Sends a write; `body` is its request record. It completes when the transaction with this
   * session and cxid is applied locally.
   */
  request(session: SessionId, cxid: number, opCode: number, body: Uint8Array, ids: Ids): void;
  /** Completed by `syncDone`, in the order of the calls. */
  sync(session: SessionId, cxid: number, body: Uint8Array, ids: Ids): void;
  /** Checks whether the session can resume on this server. Completed by `revalidated`. */
  revalidate(session: SessionId, timeoutMs: number): void;
  /** Completed by `renewed`. False if the leader does not support it. See renewals.ts. */
  renew?(session: SessionId, id: number): boolean;
  touch(session: SessionId, timeoutMs: number): void;
  /** Follows the last touch until a quorum has confirmed it. False if it needs no confirmation. */
  confirmTouch?(listener: TouchListener): boolean;
}

export interface TouchListener {
  /** Returns the function to call once the touch is confirmed. */
  onTouchSent(): () => void;
}

export interface Downstream {
  /** `isConfirmed`: after the sync reached the leader, a quorum confirmed that it still leads. */
  syncDone(isConfirmed: boolean): void;
  /** `lastZxid` is the leader's last proposed transaction, if the leader reports it. */
  revalidated(session: SessionId, isValid: boolean, lastZxid?: Zxid): void;
  renewed(session: SessionId, id: number, isConfirmed: boolean): void;
}
