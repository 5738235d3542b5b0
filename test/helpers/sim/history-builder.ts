/**
 * Builds a synthetic history of requests, responses and commits, to test that a checker rejects it.
 */

import { encodeTxn } from '../../../node/common/jute/txns.ts';
import { JuteWriter } from '../../../node/common/jute/writer.ts';
import type { Request } from '../../../node/core/request/requests.ts';
import { SessionId } from '../../../node/core/session-id.ts';
import type { Txn } from '../../../node/core/tree/txn.ts';
import { makeZxid, type Zxid } from '../../../node/core/zxid.ts';
import type { ReplyBody } from '../../../node/tools/lab/clients/decode-reply.ts';
import {
  ClientHistory,
  type Operation,
  type SessionRecord,
} from '../../../node/tools/lab/clients/history.ts';
import { Agreement } from '../../sim/checkers/agreement.ts';
import type { CheckerContext } from '../../sim/checkers/checker.ts';
import { SimEnsemble } from '../../sim/ensemble.ts';
import { generatePlan, type Plan } from '../../sim/plan.ts';

export const EPOCH = 1;

export function zxidOf(counter: number): Zxid {
  return makeZxid(EPOCH, counter);
}

export class HistoryBuilder {
  readonly scene: CheckerContext;
  readonly agreement: Agreement;
  readonly history = new ClientHistory();
  private readonly xids = new Map<SessionRecord, number>();

  /** The boards exist but are never started. */
  constructor(plan: Partial<Plan> = {}) {
    const fullPlan = { ...generatePlan(1), participants: 3, observers: 0, faults: [], ...plan };
    const ensemble = new SimEnsemble({
      plan: fullPlan,
      linesMax: 0,
      echo: null,
      onStarted: () => undefined,
      onHalted: () => undefined,
      hooks: () => ({}),
    });
    this.scene = { plan: fullPlan, ensemble, history: this.history, clients: [] };
    this.agreement = new Agreement(this.scene);
  }

  session(client: string, number: number): SessionRecord {
    const id = new SessionId(0x01000000, number);
    const session: SessionRecord = { client, id, timeoutMs: 4000, sinceMs: 0, end: null };
    this.history.sessions.push(session);
    return session;
  }

  /** Commits the next transaction, for the session's request `cxid`. */
  commit(session: SessionRecord, cxid: number, txn: Txn): Zxid {
    const zxid = zxidOf(this.agreement.committed.length + 1);
    const header = { session: session.id, cxid, zxid, timeMs: 0 };
    const bytes = Uint8Array.from(encodeTxn(new JuteWriter(), header, txn));
    this.agreement.committed.push({ zxid, txn: bytes });
    return zxid;
  }

  addRequest(session: SessionRecord, request: Request, invokedMs = 0, connection = 1): Operation {
    const xid = (this.xids.get(session) ?? 0) + 1;
    this.xids.set(session, xid);
    const operation: Operation = {
      client: session.client,
      session,
      connection,
      xid,
      request,
      invokedMs,
      seenZxid: 0,
      doneMs: Number.POSITIVE_INFINITY,
      outcome: { type: 'unknown' },
    };
    this.history.operations.push(operation);
    return operation;
  }

  /** Records the response: a result or an error code. */
  addResponse(operation: Operation, zxid: Zxid, result: ReplyBody | number, doneMs = 0): void {
    operation.doneMs = doneMs;
    operation.outcome =
      typeof result === 'number'
        ? { type: 'error', zxid, err: result }
        : { type: 'ok', zxid, result };
    this.history.recordReply(operation);
  }

  addEvent(session: SessionRecord, type: number, path: string, zxid: Zxid, connection = 1): void {
    const order = this.history.nextOrder();
    this.history.events.push({ session, connection, type, path, zxid, atMs: 0, order });
  }
}
