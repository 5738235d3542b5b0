/**
 * The orders that clients can see: inside a session zxids never go back, and its writes take effect
 * in the order in which they were sent; and between clients an answer that came before a write was
 * asked for comes before it in the order, too.
 */
import { formatZxid, type Zxid } from '../../core/zxid.ts';
import type { ClientHistory, Operation, SessionRecord } from '../clients/history.ts';
import { Violation } from './violation.ts';

const RULE = 'client order';

/** `zxids` holds every write that took its turn, whether its client knows of it or not. */
export function checkClientOrder(
  history: ClientHistory,
  zxids: ReadonlyMap<Operation, Zxid>,
): void {
  for (const problem of history.problems) throw new Violation(RULE, problem);
  checkSessions(history);
  checkFifo(history, zxids);
  checkRealTime(history, zxids);
}

function checkSessions({ operations, events }: ClientHistory): void {
  const heard: { session: SessionRecord; order: number; zxid: Zxid }[] = [];
  for (const { session, order, outcome } of operations) {
    if (order !== undefined && 'zxid' in outcome)
      heard.push({ session, order, zxid: outcome.zxid });
  }
  // An event that setWatches makes up belongs to no transaction.
  for (const event of events) if (event.zxid >= 0) heard.push(event);
  heard.sort((a, b) => a.order - b.order);
  const lasts = new Map<SessionRecord, Zxid>();
  for (const { session, zxid } of heard) {
    const last = lasts.get(session) ?? 0;
    if (zxid < last) {
      const both = `${formatZxid(zxid)} after ${formatZxid(last)}`;
      throw new Violation(RULE, `session ${session.id} of ${session.client} is shown ${both}`);
    }
    lasts.set(session, zxid);
  }
}

function checkFifo({ operations }: ClientHistory, zxids: ReadonlyMap<Operation, Zxid>): void {
  const lasts = new Map<SessionRecord, { xid: number; zxid: Zxid }>();
  // In the order in which they were sent.
  for (const operation of operations) {
    const zxid = zxids.get(operation);
    if (zxid === undefined) continue;
    const { session, xid } = operation;
    const last = lasts.get(session);
    if (last !== undefined && zxid < last.zxid) {
      const text = `write ${xid} of ${session.id} is ${formatZxid(zxid)}, before its ${last.xid}`;
      throw new Violation(RULE, text);
    }
    lasts.set(session, { xid, zxid });
  }
}

function checkRealTime(history: ClientHistory, zxids: ReadonlyMap<Operation, Zxid>): void {
  const answers: { readonly doneMs: number; readonly zxid: Zxid }[] = [];
  for (const { outcome, doneMs } of history.operations) {
    if ('zxid' in outcome) answers.push({ doneMs, zxid: outcome.zxid });
  }
  answers.sort((a, b) => a.doneMs - b.doneMs);
  const writes = [...zxids].sort(([a], [b]) => a.invokedMs - b.invokedMs);
  let next = 0;
  let newest: Zxid = 0;
  for (const [operation, zxid] of writes) {
    for (; (answers[next]?.doneMs ?? Infinity) < operation.invokedMs; next += 1) {
      newest = Math.max(newest, answers[next]?.zxid ?? 0);
    }
    if (zxid > newest) continue;
    const text = `${formatZxid(zxid)} was asked for when ${formatZxid(newest)} had been shown`;
    throw new Violation(RULE, `${operation.client} ${operation.xid}: ${text}`);
  }
}
