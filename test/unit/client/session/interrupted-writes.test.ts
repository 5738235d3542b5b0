/** What the library asks after a lost connection, and what it concludes from each answer. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { PicketError } from '../../../../node/client/library/errors.ts';
import { writeReplay, writeReplayNotice } from '../../../../node/common/jute/replay.ts';
import { writeHeaderReply } from '../../../../node/common/jute/replies.ts';
import { Xid } from '../../../../node/common/jute/xids.ts';
import { ErrorCode } from '../../../../node/core/request/error-code.ts';
import { OpCode } from '../../../../node/core/request/op-code.ts';
import { pathOf, ScriptedServer } from '../../../helpers/clients/scripted-server.ts';

const UNKNOWN = 'ConnectionLoss unknown';

/** A client that has seen the zxid 0x1a. `outcomes` has its settled writes, by path. */
async function start(canReplay = true) {
  const server = new ScriptedServer();
  server.canReplay = canReplay;
  const zk = await server.connect();
  const outcomes: Record<string, string> = {};
  const write = async (...paths: string[]): Promise<void> => {
    for (const path of paths) {
      void zk
        .set(path, '')
        .then(
          () => 'done',
          ({ code, outcome }: PicketError) => `${code} ${outcome}`,
        )
        .then((outcome) => Object.assign(outcomes, { [path]: outcome }));
    }
    await server.advance(0);
  };
  await showZxid(server, 0x1a);
  return { server, write, outcomes };
}

function showZxid(server: ScriptedServer, zxid: number): Promise<void> {
  server.zxid = zxid;
  return server.send((writer) => writeHeaderReply(writer, Xid.ping, zxid, ErrorCode.ok));
}

function answerQuestion(server: ScriptedServer, ...replies: Buffer[]): Promise<void> {
  const { xid, request } = server.take();
  assert.equal(request.type, OpCode.multi);
  return server.send((writer) => writeReplay(writer, xid, server.zxid, replies));
}

const sentPaths = (server: ScriptedServer): string[] => server.received.map(pathOf);

test('the question has the zxid from before the oldest write, also the second time', async () => {
  const { server, write, outcomes } = await start();
  await write('/a');
  await showZxid(server, 0x1b);
  await write('/b');
  for (const zxid of [0x1c, 0x1d]) {
    await showZxid(server, zxid);
    await server.drop();
    assert.deepEqual(sentPaths(server), ['/zookeeper/picket/replay/000000000000001a']);
  }
  await answerQuestion(server);
  assert.deepEqual([sentPaths(server), outcomes], [['/a', '/b'], {}]);
});

test('no xid is used twice, on any connection', async () => {
  const { server, write } = await start();
  const xids: number[] = [];
  const note = () => xids.push(...server.received.map(({ xid }) => xid));
  await write('/a', '/b');
  note();
  await server.drop();
  note();
  await answerQuestion(server);
  note();
  assert.deepEqual(xids, [1, 2, 3, 4, 5]);
});

test("the question precedes a lease's write that has waited for the connection", async () => {
  const server = new ScriptedServer();
  const { session } = await server.open();
  void session.client.setData('/a', '');
  const dropped = server.drop();
  void session.lease.fence();
  await dropped;
  assert.deepEqual(sentPaths(server), ['/zookeeper/picket/replay/0000000000000000', '/']);
});

test('applied writes get their replies, and the others are resent before newer ones', async () => {
  const { server, write, outcomes } = await start();
  await write('/a', '/b', '/c', '/d');
  const replies = [server.replyTo(server.take()), server.replyTo(server.take(), ErrorCode.noNode)];
  await server.drop();
  await write('/e');
  assert.deepEqual([server.received.length, outcomes], [1, {}]);
  await answerQuestion(server, ...replies);
  assert.deepEqual(outcomes, { '/a': 'done', '/b': 'NoNode not-done' });
  assert.deepEqual(sentPaths(server), ['/c', '/d', '/e']);
});

test('a write is not resent if a later one has been applied', async () => {
  const { server, write, outcomes } = await start();
  await write('/a', '/b');
  server.take();
  const reply = server.replyTo(server.take());
  await server.drop();
  await answerQuestion(server, reply);
  assert.deepEqual(outcomes, { '/a': 'ConnectionLoss not-done', '/b': 'done' });
  assert.deepEqual(sentPaths(server), []);
});

test('the outcome stays unknown after an ordinary reply to the question, or an error', async () => {
  for (const err of [ErrorCode.ok, ErrorCode.throttledOp]) {
    const { server, write, outcomes } = await start();
    await write('/a');
    await server.drop();
    await server.answer(server.take(), err);
    assert.deepEqual([sentPaths(server), outcomes], [[], { '/a': UNKNOWN }]);
  }
});

test('the outcome stays unknown if the session has expired', async () => {
  const { server, write, outcomes } = await start();
  await write('/a');
  server.timeoutMs = 0;
  await server.drop();
  assert.deepEqual([sentPaths(server), outcomes], [[], { '/a': UNKNOWN }]);
});

test('the client asks only if both the old and the new server offer it', async () => {
  for (const oldServerOffers of [false, true]) {
    const { server, write, outcomes } = await start(oldServerOffers);
    await write('/a');
    server.canReplay = !oldServerOffers;
    await server.drop();
    assert.deepEqual([sentPaths(server), outcomes], [[], { '/a': UNKNOWN }]);
  }
});

test("a notice replaces the handshake's offer", async () => {
  for (const isOffered of [false, true]) {
    const { server, write, outcomes } = await start(!isOffered);
    await write('/a');
    await server.send((writer) => writeReplayNotice(writer, isOffered));
    server.canReplay = true;
    await server.drop();
    assert.deepEqual(outcomes, isOffered ? {} : { '/a': UNKNOWN });
  }
});
