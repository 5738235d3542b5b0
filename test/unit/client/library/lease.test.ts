/** What extends a holder's lease, and from when. A lease lasts 6 s, and is renewed after 2 s. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ZooKeeperClient } from '../../../../node/client/session/zookeeper-client.ts';
import { writePathReply } from '../../../../node/common/jute/replies.ts';
import { Xid } from '../../../../node/common/jute/xids.ts';
import { ErrorCode } from '../../../../node/core/request/error-code.ts';
import { OpCode } from '../../../../node/core/request/op-code.ts';
import { SYNC_CONFIRMED_PATH, SYNC_PROBE_PATH } from '../../../../node/core/request/sync-probe.ts';
import { ADDRESS, ScriptedServer } from '../../../helpers/clients/scripted-server.ts';

async function startHolder(createMs = 0) {
  const server = new ScriptedServer();
  const zk = await server.connect();
  const locking = zk.lock('/lock');
  await server.advance(createMs);
  await server.answer(server.take());
  return { server, lock: await locking };
}

function answerProbe(server: ScriptedServer, path = SYNC_CONFIRMED_PATH): Promise<void> {
  const { xid, request } = server.take();
  assert.deepEqual(request, { type: OpCode.sync, path: SYNC_PROBE_PATH });
  return server.send((writer) => writePathReply(writer, xid, server.zxid, path));
}

test('the lease runs from when the create or the renewal was sent', async () => {
  const { server, lock } = await startHolder(500);
  assert.equal(lock.remainingMs, 5500);
  await server.advance(2500);
  await answerProbe(server);
  assert.equal(lock.remainingMs, 5000);
});

test('after an unconfirmed renewal, only a committed write extends the lease', async () => {
  for (const err of [ErrorCode.ok, ErrorCode.throttledOp]) {
    const { server, lock } = await startHolder();
    await server.advance(2000);
    await answerProbe(server, SYNC_PROBE_PATH);
    assert.equal(lock.remainingMs, 4000);
    await server.advance(500);
    await server.answer(server.take(), err);
    assert.equal(lock.remainingMs, err === ErrorCode.ok ? 5500 : 3500);
  }
});

for (const [cause, pauseMs, createMs] of [
  ['a slow create', 0, 4000],
  ['a create that follows a pause', 5000, 0],
] as const) {
  test(`after ${cause}, the lock is granted only with a confirmed probe`, async () => {
    const server = new ScriptedServer();
    const zk = await server.connect();
    server.pauseClient(pauseMs);
    const locking = zk.lock('/lock');
    await server.advance(createMs);
    await server.answer(server.take());
    assert.equal(await Promise.race([locking, 'waiting']), 'waiting');
    await answerProbe(server);
    assert.equal((await locking).remainingMs, 6000);
  });
}

test('the signal aborts at the end of the lease', async () => {
  const { server, lock } = await startHolder();
  const { signal } = lock;
  await server.advance(2700);
  await answerProbe(server);
  await server.advance(5299);
  assert.equal(signal.aborted, false);
  await server.advance(1);
  assert.equal(signal.aborted, true);
});

test('a paused holder finds its lock lost before any timer has fired', async () => {
  const { server, lock } = await startHolder();
  server.pauseClient(6000);
  assert.equal(lock.isHeld, false);
});

test('a confirmation does not revive a lease that has run out', async () => {
  const { server, lock } = await startHolder();
  await server.advance(2000);
  server.pauseClient(4500);
  await answerProbe(server);
  assert.equal(lock.isHeld, false);
});

test('a renewal from before a suspension does not count', async () => {
  const { server, lock } = await startHolder();
  await server.advance(2100);
  server.sleptMs += 1000;
  await answerProbe(server);
  assert.equal(lock.remainingMs, 2900);
});

test('the lease is half of the shortest timeout that the session has had', async () => {
  const { server, lock } = await startHolder();
  for (const timeoutMs of [8000, 12_000]) {
    server.timeoutMs = timeoutMs;
    await server.drop();
    assert.equal(lock.remainingMs, 4000 - server.nowMs());
  }
});

test('a renewal that is lost with its connection is sent again', async () => {
  const { server } = await startHolder();
  await server.advance(2000);
  await server.drop();
  assert.equal(server.take().xid, Xid.renewal);
});

async function startClient() {
  const server = new ScriptedServer();
  const client = new ZooKeeperClient({ connectString: ADDRESS, dial: server.dial, env: server });
  await Promise.all([client.connect(), server.advance(0)]);
  return { server, client };
}

test('only one renewal is in flight, and its reply may overtake others', async () => {
  const { server, client } = await startClient();
  void client.setData('/a', '');
  const [first] = [client.syncWithQuorum(true), client.syncWithQuorum(true)];
  assert.deepEqual(
    server.received.map(({ xid }) => xid),
    [1, Xid.renewal, 2],
  );
  server.take();
  await answerProbe(server);
  assert.equal(await first, true);
});

test('a client keeps pinging while its requests wait', async () => {
  const { server, client } = await startClient();
  void client.setData('/a', '');
  await server.advance(server.timeoutMs);
  assert.ok(server.pingCount >= 3, `${server.pingCount} pings`);
});
