/**
 * The learner's side of a write: forwards client writes to the leader, and records which sessions
 * have been active since the leader's last ping.
 */
import { OpCode } from '../core/request/op-code.ts';
import type { Ids } from '../core/request/requests.ts';
import { NO_SESSION, type SessionId, SessionMap } from '../core/session-id.ts';
import type { SessionTouch, ZabMessage } from '../core/zab/messages.ts';
import { encodeRequest } from '../jute/requests.ts';
import { JuteWriter } from '../jute/writer.ts';
import type { Downstream, Upstream } from '../sessions/upstream.ts';

export class LearnerService implements Upstream {
  leaderPings = 0;
  private readonly toLeader: (message: ZabMessage) => void;
  private readonly clients: Downstream;
  private readonly leaderConfirmsSyncs: boolean;
  private readonly leaderRenewsSessions: boolean;
  private readonly touched = new SessionMap<number>();

  constructor(
    toLeader: (message: ZabMessage) => void,
    clients: Downstream,
    leaderConfirmsSyncs: boolean,
    leaderRenewsSessions = false,
  ) {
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
    this.touched.set(session, timeoutMs);
  }

  fromLeader(message: ZabMessage): void {
    if (message.type === 'sync') this.clients.syncDone(this.leaderConfirmsSyncs);
    else if (message.type === 'revalidated') {
      this.clients.revalidated(message.session, message.isValid, message.lastZxid);
    } else if (message.type === 'renewed') {
      this.clients.renewed(message.session, message.id, message.isValid);
    }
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

  /** Returns and clears the active sessions, for the response to the leader's ping. */
  takeTouched(): SessionTouch[] {
    this.leaderPings += 1;
    const touches = Array.from(this.touched.entries(), ([session, timeoutMs]) => ({
      session,
      timeoutMs,
    }));
    this.touched.clear();
    return touches;
  }
}
