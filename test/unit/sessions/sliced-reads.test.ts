/**
 * Time-sliced reads: other clients are served in between, each read shows the tree as of its zxid,
 * and a session's replies and events stay in order.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LIMITS } from '../../../node/core/limits.ts';
import { OpCode } from '../../../node/core/request/op-code.ts';
import type { MultiReadOp } from '../../../node/core/request/requests.ts';
import { NO_SESSION, type SessionId } from '../../../node/core/session-id.ts';
import { JuteReader } from '../../../node/jute/reader.ts';
import { decodeReplyHeader, type ReplyHeader } from '../../../node/jute/reply-decoder.ts';
import { encodeRequestFrame } from '../../../node/jute/requests.ts';
import { JuteWriter } from '../../../node/jute/writer.ts';
import { Xid } from '../../../node/jute/xids.ts';
import { type Caller, ClientBench, OPEN } from '../../helpers/clients/client-bench.ts';

/** More names than two event-loop iterations can write. */
const MANY = LIMITS.iterationUnitsMax * 2 + 10;
const EXISTS_A = { type: OpCode.exists, path: '/a', watch: false } as const;

interface Reply extends ReplyHeader {
  readonly body: JuteReader;
}

function create(bench: ClientBench, path: string, owner: SessionId = NO_SESSION): void {
  const ephemeral = owner !== NO_SESSION;
  const more = { data: null, acl: OPEN, ephemeral, parentCversion: -1 };
  bench.apply(owner, -1, { type: OpCode.create, path, ...more });
}

function remove(bench: ClientBench, path: string): void {
  bench.apply(NO_SESSION, 0, { type: OpCode.delete, path });
}

function withChildren(count: number, bench = new ClientBench()): ClientBench {
  create(bench, '/list');
  for (let i = 0; i < count; i += 1) create(bench, `/list/${i}`);
  return bench;
}

/** The frame of a request that deletes /a. */
function deletion(xid: number): Buffer {
  const writer = new JuteWriter();
  encodeRequestFrame(writer, xid, { type: OpCode.delete, path: '/a', version: -1 });
  return writer.take().subarray(4);
}

function frames(caller: Caller): Reply[] {
  caller.connection.flush();
  const out: Reply[] = [];
  for (let at = caller.socket.parser.next(); at !== null; at = caller.socket.parser.next()) {
    const body = new JuteReader(Buffer.from(at));
    out.push({ ...decodeReplyHeader(body), body });
  }
  return out;
}

/** Runs one event-loop iteration. */
function turn({ clock }: ClientBench): void {
  let isOver = false;
  clock.afterIteration(() => {
    isOver = true;
  });
  while (!isOver) clock.time.runNext(clock.nowMs());
}

/** Runs iterations until `caller` has replies, and returns their count and the replies. */
function awaitReplies(bench: ClientBench, caller: Caller): { turns: number; replies: Reply[] } {
  for (let turns = 0; ; turns += 1) {
    const replies = frames(caller);
    if (replies.length > 0) return { turns, replies };
    assert.ok(turns < 100, 'the reply arrives');
    turn(bench);
  }
}

function strings(reader: JuteReader): string[] {
  return Array.from({ length: reader.int() }, () => reader.string());
}

test('a long list takes several iterations, during which other clients are served', () => {
  const bench = withChildren(MANY);
  const [lister, other] = [bench.caller(), bench.caller()];
  lister.send(1, { type: OpCode.getChildren, path: '/list', watch: false });
  other.send(1, EXISTS_A);
  assert.equal(frames(other).length, 1);
  const { turns, replies } = awaitReplies(bench, lister);
  assert.ok(turns >= 3, `the list took ${turns} iterations`);
  assert.equal(new Set(strings(replies[0]?.body ?? new JuteReader(Buffer.alloc(0)))).size, MANY);
});

test('a long list shows the state at its zxid, and later events follow the reply', () => {
  const bench = withChildren(MANY);
  const caller = bench.caller();
  // Free some rows for later creates to reuse.
  for (const path of ['/b', '/c']) create(bench, path);
  for (const path of ['/b', '/c']) remove(bench, path);
  const { lastZxid } = bench.replica.tree;
  caller.send(1, { type: OpCode.getChildren2, path: '/list', watch: true });
  turn(bench);
  create(bench, '/list/new');
  create(bench, '/list/gone');
  remove(bench, '/list/gone');
  // Delete a child that is already encoded, the last one, and the next one, whose row is reused.
  for (const i of [0, MANY - 1, LIMITS.iterationUnitsMax]) remove(bench, `/list/${i}`);
  create(bench, '/elsewhere');
  create(bench, '/list/0');
  const { replies } = awaitReplies(bench, caller);
  const [list, event] = replies;
  assert.deepEqual([list?.xid, list?.zxid], [1, lastZxid]);
  const names = strings(list?.body ?? new JuteReader(Buffer.alloc(0)));
  const expected = Array.from({ length: MANY }, (_, i) => String(i));
  assert.deepEqual(names.sort(), expected.sort());
  assert.deepEqual([event?.xid, event?.zxid], [Xid.notification, lastZxid + 1]);
  assert.equal(replies.length, 2);
});

test('concurrent reads of the same children get the same list', () => {
  const bench = withChildren(MANY);
  const callers = [bench.caller(), bench.caller()] as const;
  for (const caller of callers) {
    caller.send(1, { type: OpCode.getChildren, path: '/list', watch: false });
  }
  const lists = callers.map((caller) => awaitReplies(bench, caller).replies[0]);
  const [first, second] = lists.map((list) => list && strings(list.body));
  assert.equal(first?.length, MANY);
  assert.deepEqual(second, first);
});

test('a long list pauses its session, and a later write does not overtake it', () => {
  const bench = withChildren(MANY);
  const caller = bench.caller();
  const before = bench.replica.tree.lastZxid;
  caller.send(1, { type: OpCode.getChildren, path: '/list', watch: false });
  assert.deepEqual(caller.replies(), []);
  assert.equal(caller.connection.isReading, false);
  // Simulate a request that was queued before the list started.
  bench.clients.sessionOf(caller.connection)?.frame(deletion(2));
  assert.deepEqual(caller.replies(), [`1@${before % 2 ** 32}`]);
  bench.apply(caller.session, 2, { type: OpCode.delete, path: '/a' });
  assert.deepEqual(caller.replies(), [`2@${(before + 1) % 2 ** 32}`]);
});

test("a disconnected client's last write is forwarded, although its list is unfinished", () => {
  const bench = withChildren(MANY);
  const caller = bench.caller();
  caller.send(1, { type: OpCode.getChildren, path: '/list', watch: false });
  turn(bench);
  const session = bench.clients.sessionOf(caller.connection);
  caller.connection.close('disconnected');
  session?.frame(deletion(2));
  assert.deepEqual(bench.forwarded, [`2:${OpCode.delete}`]);
  turn(bench);
  assert.equal(bench.clients.slices.length, 0);
});

test('a multiRead with thousands of operations sees one state', () => {
  const bench = withChildren(10);
  const caller = bench.caller();
  const ops: MultiReadOp[] = Array.from({ length: 5000 }, (_, i) => ({
    type: OpCode.getChildren,
    path: i % 2 === 0 ? '/list' : '/gone',
    watch: false,
  }));
  caller.send(1, { type: OpCode.multiRead, ops });
  turn(bench);
  assert.deepEqual(caller.replies(), []);
  remove(bench, '/list/3');
  const { body } = awaitReplies(bench, caller).replies[0] ?? {};
  assert.ok(body !== undefined);
  for (let i = 0; i < ops.length; i += 1) {
    body.int();
    body.boolean();
    const err = body.int();
    if (err === 0) assert.equal(strings(body).length, 10);
    else body.int();
  }
  assert.equal(body.int(), -1);
});

test('getEphemerals sees one state and returns only paths with the prefix', () => {
  const bench = new ClientBench();
  const caller = bench.caller();
  const count = LIMITS.iterationUnitsMax / 2;
  for (let i = 0; i < count; i += 1) create(bench, `/e${i}`, caller.session);
  caller.send(1, { type: OpCode.getEphemerals, prefix: '/e1' });
  turn(bench);
  remove(bench, '/e1');
  remove(bench, `/e${count - 1}`);
  remove(bench, '/e1999');
  create(bench, '/e1-later', caller.session);
  const { turns, replies } = awaitReplies(bench, caller);
  assert.ok(turns > 0);
  const expected = Array.from({ length: count }, (_, i) => `/e${i}`).filter((path) =>
    path.startsWith('/e1'),
  );
  const paths = strings(replies[0]?.body ?? new JuteReader(Buffer.alloc(0)));
  assert.deepEqual(paths.sort(), expected.sort());
});

test('setWatches with thousands of paths sets or fires every watch', () => {
  const bench = new ClientBench();
  const caller = bench.caller();
  const paths = Array.from({ length: 5000 }, (_, i) => `/w${i}`);
  const none: string[] = [];
  caller.send(Xid.setWatches, {
    type: OpCode.setWatches,
    relativeZxid: bench.replica.tree.lastZxid,
    dataWatches: none,
    existWatches: paths,
    childWatches: ['/a'],
    persistentWatches: none,
    recursiveWatches: none,
  });
  turn(bench);
  create(bench, '/w0');
  create(bench, '/w4999');
  const all: Reply[] = [];
  while (all.length < 3) all.push(...awaitReplies(bench, caller).replies);
  // One had already been created when its slice ran; the other fired after the reply.
  assert.deepEqual(
    all.map(({ xid }) => xid),
    [Xid.notification, Xid.setWatches, Xid.notification],
  );
  assert.equal(bench.replica.watches.count, 5000 + 1 - 2);
});
