/**
 * Checks watch delivery. A read registers a one-shot watch on its connection at the zxid of its
 * response. The committed changes determine the expected events. The client must receive exactly
 * those events that it has permission to read, in zxid order. Each must arrive before any response
 * that reflects its change. Events may be lost only when the connection closes (see
 * `restored-watches.ts`).
 */
import { OpCode } from '../../../core/request/op-code.ts';
import type { AclList } from '../../../core/tree/acl/acl.ts';
import { formatZxid, type Zxid } from '../../../core/zxid.ts';
import type { ClientHistory, Operation, ReceivedEvent } from '../clients/history.ts';
import { ANONYMOUS, type ClientIdentity } from '../clients/identity.ts';
import { AclBit, isAllowed } from './access-model.ts';
import type { ResponseChecker } from './responses.ts';
import { EventType, type ExpectedEvent, type RestoredWatches } from './restored-watches.ts';
import { Violation } from './violation.ts';
import { parentOf, type TreeChange } from './znode-model.ts';

const RULE = 'watches';

type ReplayResults = Pick<ResponseChecker, 'changes' | 'restored'>;

interface ConnectionLog {
  readonly client: string;
  readonly replies: Operation[];
  readonly events: ReceivedEvent[];
}

export function checkWatches(history: ClientHistory, results: ReplayResults): void {
  const logs = new Map<string, ConnectionLog>();
  const getLog = (client: string, connection: number): ConnectionLog => {
    const key = `${client} ${connection}`;
    const log = logs.get(key) ?? { client, replies: [], events: [] };
    logs.set(key, log);
    return log;
  };
  for (const operation of history.operations) {
    if (operation.order === undefined) continue;
    getLog(operation.client, operation.connection).replies.push(operation);
  }
  for (const event of history.events) {
    getLog(event.session.client, event.connection).events.push(event);
  }
  for (const log of logs.values()) checkConnection(log, results);
}

function checkConnection(log: ConnectionLog, results: ReplayResults): void {
  const { client, replies } = log;
  const expected = computeExpectedEvents(replies, results);
  // Ignore the events of a setWatches that got no response: the zxid where it applied is unknown.
  const hasSetWatchesReply = replies.some(({ request }) => request.type === OpCode.setWatches);
  const events = hasSetWatchesReply ? log.events : log.events.filter(({ zxid }) => zxid !== -1);
  for (const [index, event] of events.entries()) {
    const { type, path, zxid } = event;
    // Events of the same transaction may arrive in any order.
    let matchIndex = index;
    while (matchIndex < expected.length && !isSameEvent(expected[matchIndex], event))
      matchIndex += 1;
    if (matchIndex === expected.length) fail(client, event, 'was not expected');
    const skipped = expected[index];
    if (skipped === undefined) continue;
    if (skipped.zxid !== zxid) fail(client, skipped, `was skipped before ${formatZxid(zxid)}`);
    expected.splice(matchIndex, 1);
    expected.splice(index, 0, { type, path, zxid });
  }
  // Each event must arrive before any response that reflects its change.
  let delivered = 0;
  for (const { outcome, order = 0 } of replies) {
    if (!('zxid' in outcome)) continue;
    while ((events[delivered]?.order ?? Infinity) < order) delivered += 1;
    const next = expected[delivered];
    if (next !== undefined && next.zxid <= outcome.zxid) {
      fail(client, next, `was not delivered before a response at ${formatZxid(outcome.zxid)}`);
    }
  }
}

function isSameEvent(a: ExpectedEvent | undefined, b: ReceivedEvent): boolean {
  return a?.zxid === b.zxid && a.type === b.type && a.path === b.path;
}

function computeExpectedEvents(
  replies: readonly Operation[],
  { changes, restored }: ReplayResults,
): ExpectedEvent[] {
  const identity = replies[0]?.session.identity ?? ANONYMOUS;
  const data = new Set<string>();
  const child = new Set<string>();
  const expected: ExpectedEvent[] = [];
  let next = -1;
  const advanceTo = (zxid: Zxid): void => {
    for (; (changes[next]?.zxid ?? Infinity) <= zxid; next += 1) {
      const change = changes[next];
      if (change !== undefined && data.size + child.size > 0)
        fireWatches(change, data, child, identity, expected);
    }
  };
  for (const reply of replies) {
    const restoredWatches = restored.get(reply);
    if (restoredWatches !== undefined && 'zxid' in reply.outcome) {
      next = findFirstAfter(changes, reply.outcome.zxid);
      applyRestoredWatches(restoredWatches, data, child, expected);
    }
    const watchSet = selectWatchSet(reply, data, child);
    if (watchSet === null || !('zxid' in reply.outcome) || !('path' in reply.request)) continue;
    if (next === -1) next = findFirstAfter(changes, reply.outcome.zxid);
    advanceTo(reply.outcome.zxid);
    watchSet.add(reply.request.path);
  }
  if (next !== -1) advanceTo(Number.MAX_SAFE_INTEGER);
  return expected;
}

function findFirstAfter(changes: readonly TreeChange[], zxid: Zxid): number {
  let low = 0;
  let high = changes.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((changes[middle]?.zxid ?? 0) <= zxid) low = middle + 1;
    else high = middle;
  }
  return low;
}

function applyRestoredWatches(
  restoredWatches: RestoredWatches,
  data: Set<string>,
  child: Set<string>,
  expected: ExpectedEvent[],
): void {
  expected.push(...restoredWatches.events);
  for (const path of restoredWatches.data) data.add(path);
  for (const path of restoredWatches.child) child.add(path);
}

function fireWatches(
  change: TreeChange,
  data: Set<string>,
  child: Set<string>,
  identity: ClientIdentity,
  expected: ExpectedEvent[],
): void {
  const { type, path, zxid, acl, parentAcl } = change;
  const expectEvent = (event: number, eventPath: string, checkedAcl: AclList | undefined): void => {
    if (checkedAcl === undefined || isAllowed(checkedAcl, AclBit.read, identity)) {
      expected.push({ type: event, path: eventPath, zxid });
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
  const parentPath = parentOf(path);
  if (child.delete(parentPath)) expectEvent(EventType.children, parentPath, parentAcl);
}

/** The set in which this read registered a watch; null if it registered none. */
function selectWatchSet(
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

function fail(client: string, { type, path, zxid }: ExpectedEvent, text: string): never {
  const [name = type] = Object.entries(EventType).find(([, code]) => code === type) ?? [];
  throw new Violation(RULE, `${client}: event "${name}" on ${path} at ${formatZxid(zxid)} ${text}`);
}
