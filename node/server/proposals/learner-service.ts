/**
 * The learner's side of a write: forwards client writes to the leader, and records which sessions
 * have been active since the leader's last ping.
 *
 * The leader does not acknowledge touches. Each report is therefore followed by a request about no
 * session, which every leader refuses. The link is ordered, so the refusal confirms the report. A
 * Picket leader refuses only once a quorum has confirmed that it still leads.
 */

import { encodeRequest } from '../../common/jute/requests.ts';
import { JuteWriter } from '../../common/jute/writer.ts';
import { PendingQueue } from '../../core/pending-queue.ts';
import { OpCode } from '../../core/request/op-code.ts';
import type { Ids } from '../../core/request/requests.ts';
import { NO_SESSION, type SessionId, SessionMap } from '../../core/session-id.ts';
import type { SessionTouch, ZabMessage } from '../../core/zab/messages.ts';
import type { Downstream, TouchListener, Upstream } from '../sessions/upstream.ts';

export class LearnerService implements Upstream {
  lacksInheritance = false;
  private readonly toLeader: (message: ZabMessage) => void;
  private readonly clients: Downstream;
  private readonly leaderConfirmsSyncs: boolean;
  private readonly leaderRenewsSessions: boolean;
  private readonly onTouched: () => void;
  private readonly touched = new SessionMap<number>();
  private readonly listeners = new Set<TouchListener>();
  /** The callbacks of each report that the leader has not confirmed, oldest first. */
  private readonly reports = new PendingQueue<readonly (() => void)[]>();

  constructor(
    toLeader: (message: ZabMessage) => void,
    clients: Downstream,
    leaderConfirmsSyncs: boolean,
    leaderRenewsSessions = false,
    onTouched: () => void = () => undefined,
  ) {
    this.onTouched = onTouched;
    this.toLeader = toLeader;
    this.clients = clients;
    this.leaderConfirmsSyncs = leaderConfirmsSyncs;
    this.leaderRenewsSessions = leaderRenewsSessions;
  }

  request(session: SessionId, cxid: number, opCode: number, body: Uint8Array, ids: Ids): void {
    this.toLeader({ type: 'request', session, cxid, opCode, body, ids });
  }

  sync(session: SessionId, cxid: number, body: Uint8Array, ids: Ids): void {
    this.toLeader({ type: 'request', session, cxid, opCode: OpCode.sync, body, ids });
  }

  revalidate(session: SessionId, timeoutMs: number): void {
    this.toLeader({ type: 'revalidate', session, timeoutMs });
  }

  renew(session: SessionId, id: number): boolean {
    if (this.leaderRenewsSessions) this.toLeader({ type: 'renew', session, id });
    return this.leaderRenewsSessions;
  }

  touch(session: SessionId, timeoutMs: number): void {
    const isFirst = this.touched.size === 0;
    this.touched.set(session, timeoutMs);
    if (isFirst) this.onTouched();
  }

  confirmTouch(listener: TouchListener): boolean {
    this.listeners.add(listener);
    return true;
  }

  fromLeader(message: ZabMessage): void {
    if (message.type === 'sync') return this.clients.syncDone(this.leaderConfirmsSyncs);
    if (message.type !== 'revalidated' && message.type !== 'renewed') return;
    const { session, isValid } = message;
    if (session.isNone) for (const confirm of this.reports.shift() ?? []) confirm();
    else if (message.type === 'renewed') this.clients.renewed(session, message.id, isValid);
    else this.clients.revalidated(session, isValid, message.lastZxid);
  }

  /**
   * Sends a write that is certain to fail, so that the leader proposes a no-op transaction. A
   * server that lost its data may vote again only after a new transaction is committed (see
   * amnesia.ts). Without the no-op, it would wait forever if no client writes.
   */
  requestNoOpTxn(): void {
    const body = new JuteWriter();
    encodeRequest(body, { type: OpCode.delete, path: '/', version: -1 });
    this.request(NO_SESSION, 0, OpCode.delete, body.take(), []);
  }

  /**
   * Returns and clears the active sessions, for the response to the leader's ping. Call it within
   * `PeerRuntime.step`, which sends the request for a confirmation after that response.
   */
  takeTouched(): SessionTouch[] {
    if (this.listeners.size > 0) this.requestConfirmation();
    if (this.touched.size === 0) return [];
    const touches = Array.from(this.touched.entries(), ([session, timeoutMs]) => ({
      session,
      timeoutMs,
    }));
    this.touched.clear();
    return touches;
  }

  private requestConfirmation(): void {
    this.reports.push(Array.from(this.listeners, (it) => it.onTouchSent()));
    this.listeners.clear();
    // A Picket leader refuses a revalidation only after a sync, which waits for the disks.
    if (!this.renew(NO_SESSION, 0)) this.revalidate(NO_SESSION, 0);
  }
}
