/**
 * Time-sliced reads: other clients are served in between, each read shows the tree as of its zxid,
 * and a session's replies and events stay in order.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { JuteReader } from '../../../../node/common/jute/reader.ts';
import { decodeReplyHeader, type ReplyHeader } from '../../../../node/common/jute/reply-decoder.ts';
import { encodeRequestFrame } from '../../../../node/common/jute/requests.ts';
import { JuteWriter } from '../../../../node/common/jute/writer.ts';
import { Xid } from '../../../../node/common/jute/xids.ts';
import { LIMITS } from '../../../../node/core/limits.ts';
import { OpCode } from '../../../../node/core/request/op-code.ts';
import type { MultiReadOp } from '../../../../node/core/request/requests.ts';
import { NO_SESSION, type SessionId } from '../../../../node/core/session-id.ts';
import {
  ClientServiceHarness,
  OPEN,
  type TestClient,
} from '../../../helpers/clients/client-bench.ts';

/** More names than two event-loop iterations can write. */
const MANY = LIMITS.iterationUnitsMax * 2 + 10;
const EXISTS_A = { type: OpCode.exists, path: '/a', watch: false } as const;

interface Reply extends ReplyHeader {
  readonly body: JuteReader;
}

function create(harness: ClientServiceHarness, path: string, owner: SessionId = NO_SESSION): void {
  const ephemeral = owner !== NO_SESSION;
  const more = { data: null, acl: OPEN, ephemeral, parentCversion: -1 };
  harness.apply(owner, -1, { type: OpCode.create, path, ...more });
}

function remove(harness: ClientServiceHarness, path: string): void {
  harness.apply(NO_SESSION, 0, { type: OpCode.delete, path });
}

function withChildren(count: number, harness = new ClientServiceHarness()): ClientServiceHarness {
  create(harness, '/list');
  for (let i = 0; i < count; i += 1) create(harness, `/list/${i}`);
  return harness;
}

/** The frame of a request that deletes /a. */
function encodeDelete(xid: number): Buffer {
  const writer = new JuteWriter();
  encodeRequestFrame(writer, xid, { type: OpCode.delete, path: '/a', version: -1 });
  return writer.take().subarray(4);
}

function readFrames(testClient: TestClient): Reply[] {
  testClient.connection.flush();
  const out: Reply[] = [];
  for (
    let frame = testClient.socket.parser.next();
    frame !== null;
    frame = testClient.socket.parser.next()
  ) {
    const body = new JuteReader(Buffer.from(frame));
    out.push({ ...decodeReplyHeader(body), body });
  }
  return out;
}

/** Runs one event-loop iteration. */
function runIteration({ clock }: ClientServiceHarness): void {
  let isDone = false;
  clock.afterIteration(() => {
    isDone = true;
  });
  while (!isDone) clock.time.runNext(clock.nowMs());
}

/** Runs iterations until `testClient` has replies, and returns their count and the replies. */
function awaitReplies(
  harness: ClientServiceHarness,
  testClient: TestClient,
): { iterations: number; replies: Reply[] } {
  for (let iterations = 0; ; iterations += 1) {
    const replies = readFrames(testClient);
    if (replies.length > 0) return { iterations, replies };
    assert.ok(iterations < 100, 'the reply arrives');
    runIteration(harness);
  }
}

function readStrings(reader: JuteReader): string[] {
  return Array.from({ length: reader.int() }, () => reader.string());
}

test('a long list takes several iterations, during which other clients are served', () => {
  const harness = withChildren(MANY);
  const [lister, other] = [harness.client(), harness.client()];
  lister.send(1, { type: OpCode.getChildren, path: '/list', watch: false });
  other.send(1, EXISTS_A);
  assert.equal(readFrames(other).length, 1);
  const { iterations, replies } = awaitReplies(harness, lister);
  assert.ok(iterations >= 3, `the list took ${iterations} iterations`);
  assert.equal(
    new Set(readStrings(replies[0]?.body ?? new JuteReader(Buffer.alloc(0)))).size,
    MANY,
  );
});

test('a long list shows the state at its zxid, and later events follow the reply', () => {
  const harness = withChildren(MANY);
  const testClient = harness.client();
  // Free some rows of the tree's znode table for later creates to reuse.
  for (const path of ['/b', '/c']) create(harness, path);
  for (const path of ['/b', '/c']) remove(harness, path);
  const { lastZxid } = harness.replica.tree;
  testClient.send(1, { type: OpCode.getChildren2, path: '/list', watch: true });
  runIteration(harness);
  create(harness, '/list/new');
  create(harness, '/list/gone');
  remove(harness, '/list/gone');
  // Delete a child that is already encoded, the last one, and the next one, whose row is reused.
  for (const i of [0, MANY - 1, LIMITS.iterationUnitsMax]) remove(harness, `/list/${i}`);
  create(harness, '/elsewhere');
  create(harness, '/list/0');
  const { replies } = awaitReplies(harness, testClient);
  const [list, event] = replies;
  assert.deepEqual([list?.xid, list?.zxid], [1, lastZxid]);
  const names = readStrings(list?.body ?? new JuteReader(Buffer.alloc(0)));
  const expected = Array.from({ length: MANY }, (_, i) => String(i));
  assert.deepEqual(names.sort(), expected.sort());
  assert.deepEqual([event?.xid, event?.zxid], [Xid.notification, lastZxid + 1]);
  assert.equal(replies.length, 2);
});

test('concurrent reads of the same children get the same list', () => {
  const harness = withChildren(MANY);
  const callers = [harness.client(), harness.client()] as const;
  for (const testClient of callers) {
    testClient.send(1, { type: OpCode.getChildren, path: '/list', watch: false });
  }
  const lists = callers.map((testClient) => awaitReplies(harness, testClient).replies[0]);
  const [first, second] = lists.map((list) => list && readStrings(list.body));
  assert.equal(first?.length, MANY);
  assert.deepEqual(second, first);
});

test('a long list pauses its session, and a later write does not overtake it', () => {
  const harness = withChildren(MANY);
  const testClient = harness.client();
  const before = harness.replica.tree.lastZxid;
  testClient.send(1, { type: OpCode.getChildren, path: '/list', watch: false });
  assert.deepEqual(testClient.replies(), []);
  assert.equal(testClient.connection.isReading, false);
  // Simulate a request that was queued before the list started.
  harness.clients.sessionOf(testClient.connection)?.handleFrame(encodeDelete(2));
  assert.deepEqual(testClient.replies(), [`1@${before % 2 ** 32}`]);
  harness.apply(testClient.session, 2, { type: OpCode.delete, path: '/a' });
  assert.deepEqual(testClient.replies(), [`2@${(before + 1) % 2 ** 32}`]);
});

test("a disconnected client's last write is forwarded, although its list is unfinished", () => {
  const harness = withChildren(MANY);
  const testClient = harness.client();
  testClient.send(1, { type: OpCode.getChildren, path: '/list', watch: false });
  runIteration(harness);
  const session = harness.clients.sessionOf(testClient.connection);
  testClient.connection.close('disconnected');
  session?.handleFrame(encodeDelete(2));
  assert.deepEqual(harness.forwarded, [`2:${OpCode.delete}`]);
  runIteration(harness);
  assert.equal(harness.clients.slices.length, 0);
});

test('a multiRead with thousands of operations sees one state', () => {
  const harness = withChildren(10);
  const testClient = harness.client();
  const ops: MultiReadOp[] = Array.from({ length: 5000 }, (_, i) => ({
    type: OpCode.getChildren,
    path: i % 2 === 0 ? '/list' : '/gone',
    watch: false,
  }));
  testClient.send(1, { type: OpCode.multiRead, ops });
  runIteration(harness);
  assert.deepEqual(testClient.replies(), []);
  remove(harness, '/list/3');
  const { body } = awaitReplies(harness, testClient).replies[0] ?? {};
  assert.ok(body !== undefined);
  for (let i = 0; i < ops.length; i += 1) {
    body.int();
    body.boolean();
    const err = body.int();
    if (err === 0) assert.equal(readStrings(body).length, 10);
    else body.int();
  }
  assert.equal(body.int(), -1);
});

test('getEphemerals sees one state and returns only paths with the prefix', () => {
  const harness = new ClientServiceHarness();
  // The creates count as writes of an earlier connection, and so do not fence this one.
  harness.lastLogged = Number.MAX_SAFE_INTEGER;
  const testClient = harness.client();
  const count = LIMITS.iterationUnitsMax / 2;
  for (let i = 0; i < count; i += 1) create(harness, `/e${i}`, testClient.session);
  testClient.send(1, { type: OpCode.getEphemerals, prefix: '/e1' });
  runIteration(harness);
  remove(harness, '/e1');
  remove(harness, `/e${count - 1}`);
  remove(harness, '/e1999');
  create(harness, '/e1-later', testClient.session);
  const { iterations, replies } = awaitReplies(harness, testClient);
  assert.ok(iterations > 0);
  const expected = Array.from({ length: count }, (_, i) => `/e${i}`).filter((path) =>
    path.startsWith('/e1'),
  );
  const paths = readStrings(replies[0]?.body ?? new JuteReader(Buffer.alloc(0)));
  assert.deepEqual(paths.sort(), expected.sort());
});

test('setWatches with thousands of paths sets or fires every watch', () => {
  const harness = new ClientServiceHarness();
  const testClient = harness.client();
  const paths = Array.from({ length: 5000 }, (_, i) => `/w${i}`);
  const none: string[] = [];
  testClient.send(Xid.setWatches, {
    type: OpCode.setWatches,
    relativeZxid: harness.replica.tree.lastZxid,
    dataWatches: none,
    existWatches: paths,
    childWatches: ['/a'],
    persistentWatches: none,
    recursiveWatches: none,
  });
  runIteration(harness);
  create(harness, '/w0');
  create(harness, '/w4999');
  const all: Reply[] = [];
  while (all.length < 3) all.push(...awaitReplies(harness, testClient).replies);
  // /w4999 existed when its slice ran, so it fired before the reply; /w0 fired after it.
  assert.deepEqual(
    all.map(({ xid }) => xid),
    [Xid.notification, Xid.setWatches, Xid.notification],
  );
  assert.equal(harness.replica.watches.count, 5000 + 1 - 2);
});
