/**
 * Checks watch delivery. A read registers a one-shot watch on its connection at the zxid of its
 * response. The committed changes determine the expected events. The client must receive exactly
 * those, in zxid order, each before any response that reflects the change, unless it lacks read
 * permission. Events may be lost only when the connection closes (see `restored.ts`).
 */
import { OpCode } from '../../core/request/op-code.ts';
import type { AclList } from '../../core/tree/acl/acl.ts';
import { formatZxid, type Zxid } from '../../core/zxid.ts';
import type { ClientHistory, Operation, SeenEvent } from '../clients/history.ts';
import { ANONYMOUS, type ClientIdentity } from '../clients/identity.ts';
import { AclBit, isAllowed } from './access-model.ts';
import type { ResponseChecker } from './responses.ts';
import { type Due, EventType, type Restored } from './restored.ts';
import { Violation } from './violation.ts';
import { type Change, parentOf } from './znode-model.ts';

const RULE = 'watches';

type Outcomes = Pick<ResponseChecker, 'changes' | 'restored'>;

interface ConnectionLog {
  readonly client: string;
  readonly replies: Operation[];
  readonly events: SeenEvent[];
}

export function checkWatches(history: ClientHistory, results: Outcomes): void {
  const logs = new Map<string, ConnectionLog>();
  const logOf = (client: string, connection: number): ConnectionLog => {
    const key = `${client} ${connection}`;
    const log = logs.get(key) ?? { client, replies: [], events: [] };
    logs.set(key, log);
    return log;
  };
  for (const operation of history.operations) {
    if (operation.order === undefined) continue;
    logOf(operation.client, operation.connection).replies.push(operation);
  }
  for (const event of history.events) {
    logOf(event.session.client, event.connection).events.push(event);
  }
  for (const log of logs.values()) checkConnection(log, results);
}

function checkConnection({ client, replies, events: all }: ConnectionLog, results: Outcomes): void {
  const due = dueOf(replies, results);
  // setWatches is sent first. Without its response, the zxid at which it applied is unknown.
  const isAnswered = replies.some(({ request }) => request.type === OpCode.setWatches);
  const events = isAnswered ? all : all.filter(({ zxid }) => zxid !== -1);
  for (const [index, event] of events.entries()) {
    const { type, path, zxid } = event;
    // Events of the same transaction may arrive in any order.
    let found = index;
    while (found < due.length && !isSame(due[found], event)) found += 1;
    if (found === due.length) fail(client, event, 'was not expected');
    const skipped = due[index];
    if (skipped === undefined) continue;
    if (skipped.zxid !== zxid) fail(client, skipped, `was skipped before ${formatZxid(zxid)}`);
    due.splice(found, 1);
    due.splice(index, 0, { type, path, zxid });
  }
  // Each event must arrive before any response that reflects its change.
  let delivered = 0;
  for (const { outcome, order = 0 } of replies) {
    if (!('zxid' in outcome)) continue;
    while ((events[delivered]?.order ?? Infinity) < order) delivered += 1;
    const next = due[delivered];
    if (next !== undefined && next.zxid <= outcome.zxid) {
      fail(client, next, `was not delivered before a response at ${formatZxid(outcome.zxid)}`);
    }
  }
}

function isSame(due: Due | undefined, { type, path, zxid }: SeenEvent): boolean {
  return due?.zxid === zxid && due.type === type && due.path === path;
}

/** The events expected on a connection, in order. */
function dueOf(replies: readonly Operation[], { changes, restored }: Outcomes): Due[] {
  const identity = replies[0]?.session.identity ?? ANONYMOUS;
  const data = new Set<string>();
  const child = new Set<string>();
  const due: Due[] = [];
  let next = -1;
  const runTo = (zxid: Zxid): void => {
    for (; (changes[next]?.zxid ?? Infinity) <= zxid; next += 1) {
      const change = changes[next];
      if (change !== undefined && data.size + child.size > 0)
        fire(change, data, child, identity, due);
    }
  };
  for (const reply of replies) {
    const again = restored.get(reply);
    if (again !== undefined && 'zxid' in reply.outcome) {
      next = firstAfter(changes, reply.outcome.zxid);
      setAgain(again, data, child, due);
    }
    const set = setOf(reply, data, child);
    if (set === null || !('zxid' in reply.outcome) || !('path' in reply.request)) continue;
    if (next === -1) next = firstAfter(changes, reply.outcome.zxid);
    runTo(reply.outcome.zxid);
    set.add(reply.request.path);
  }
  if (next !== -1) runTo(Number.MAX_SAFE_INTEGER);
  return due;
}

function firstAfter(changes: readonly Change[], zxid: Zxid): number {
  let low = 0;
  let high = changes.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((changes[middle]?.zxid ?? 0) <= zxid) low = middle + 1;
    else high = middle;
  }
  return low;
}

function setAgain(again: Restored, data: Set<string>, child: Set<string>, due: Due[]): void {
  due.push(...again.events);
  for (const path of again.data) data.add(path);
  for (const path of again.child) child.add(path);
}

function fire(
  change: Change,
  data: Set<string>,
  child: Set<string>,
  identity: ClientIdentity,
  due: Due[],
): void {
  const { type, path, zxid, acl, parentAcl } = change;
  const expectEvent = (event: number, about: string, guard: AclList | undefined): void => {
    if (guard === undefined || isAllowed(guard, AclBit.read, identity)) {
      due.push({ type: event, path: about, zxid });
    }
  };
  if (type === 'changed') {
    if (data.delete(path)) expectEvent(EventType.changed, path, acl);
    return;
  }
  if (type === 'created') {
    if (data.delete(path)) expectEvent(EventType.created, path, acl);
  } else {
    const hadData = data.delete(path);
    // A client with both a data watch and a child watch gets one deletion event.
    if (child.delete(path) || hadData) expectEvent(EventType.deleted, path, acl);
  }
  const above = parentOf(path);
  if (child.delete(above)) expectEvent(EventType.children, above, parentAcl);
}

/** The set in which this read registered a watch; null if it registered none. */
function setOf(
  { request, outcome }: Operation,
  data: Set<string>,
  child: Set<string>,
): Set<string> | null {
  switch (request.type) {
    case OpCode.exists:
      return request.watch ? data : null;
    case OpCode.getData:
      return request.watch && outcome.type === 'ok' ? data : null;
    case OpCode.getChildren:
    case OpCode.getChildren2:
      return request.watch && outcome.type === 'ok' ? child : null;
    default:
      return null;
  }
}

function fail(client: string, { type, path, zxid }: Due, text: string): never {
  const [name = type] = Object.entries(EventType).find(([, code]) => code === type) ?? [];
  throw new Violation(RULE, `${client}: event "${name}" on ${path} at ${formatZxid(zxid)} ${text}`);
}
