/** Sessions on an ensemble: handshake, moving between servers, closing, expiry and failover. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import type { ZooKeeperClient } from '../../../node/client/session/zookeeper-client.ts';
import { decodeWatcherEvent } from '../../../node/common/jute/reply-decoder.ts';
import { Xid } from '../../../node/common/jute/xids.ts';
import { ErrorCode } from '../../../node/core/request/error-code.ts';
import { OpCode } from '../../../node/core/request/op-code.ts';
import { CreateMode, type Request } from '../../../node/core/request/requests.ts';
import { SessionId } from '../../../node/core/session-id.ts';
import { sessionPassword } from '../../../node/core/tree/sessions/session-password.ts';
import { WatchEventType } from '../../../node/core/tree/watches/watches.ts';
import { connectClient } from '../../helpers/clients/client-tree.ts';
import { type Credentials, WireClient, type WireReply } from '../../helpers/clients/wire-client.ts';
import { awaitEqualZxids, awaitLeader } from '../../helpers/servers/ensemble.ts';
import { PicketEnsemble, STABLE_LEADER } from '../../helpers/servers/picket.ts';
import { until } from '../../helpers/system/processes.ts';

const WAIT_MS = 20_000;
const TICK_MS = 500;
/** For sessions that must first be used on a busy machine, and then expire. */
const SHORT_TIMEOUT_MS = 2500;
/** The last server is an observer. */
const SIDS = [1, 2, 3, 4];
const OPEN = [{ perms: 31, id: { scheme: 'world', id: 'anyone' } }];
const PING: Request = { type: OpCode.ping };

let ensemble: PicketEnsemble;
let client: ZooKeeperClient;

before(async () => {
  const config = [...STABLE_LEADER, 'maxSessionTimeout=20000'];
  ensemble = await PicketEnsemble.start(4, {
    observers: 1,
    tickTimeMs: TICK_MS,
    config,
  });
  client = await connectClient(ensemble, SIDS, 20_000);
});

after(async () => {
  await client.close();
  await ensemble.stop();
});

function portOf(sid: number): number {
  return ensemble.server(sid).clientPort;
}

/** A connection to server `sid` with a new session. */
async function openSession(sid: number, timeoutMs = 10_000): Promise<[WireClient, Credentials]> {
  const connection = await WireClient.open(portOf(sid));
  const response = await connection.handshake({ timeoutMs });
  assert.ok(response !== null && response.timeoutMs > 0);
  return [
    connection,
    { session: response.session, password: response.password ?? new Uint8Array() },
  ];
}

function buildCreate(path: string, flags: number = CreateMode.ephemeral): Request {
  return { type: OpCode.create, path, data: null, acl: OPEN, flags, ttlMs: 0 };
}

async function assertSucceeds(
  connection: WireClient,
  xid: number,
  request: Request,
): Promise<WireReply> {
  const reply = await connection.call(xid, request);
  assert.ok(reply !== null, 'the connection is open');
  assert.deepEqual([reply.xid, reply.err], [xid, ErrorCode.ok]);
  return reply;
}

/** Waits until the znode is deleted on every server. */
async function awaitDeleted(path: string): Promise<void> {
  for (const sid of SIDS) {
    const reader = await connectClient(ensemble, [sid]);
    await until(`${path} to be deleted`, WAIT_MS, async () => (await reader.exists(path)) === null);
    await reader.close();
  }
}

test('the connect response has a clamped timeout, the session password and readOnly', async () => {
  for (const [requested, granted] of [
    [1, 2 * TICK_MS],
    [5000, 5000],
    [2 ** 31 - 1, 20_000],
    [-5, 2 * TICK_MS],
  ] as const) {
    const connection = await WireClient.open(portOf(2));
    const response = await connection.handshake({ timeoutMs: requested });
    assert.ok(response !== null);
    assert.equal(response.timeoutMs, granted);
    assert.equal(response.hasReadOnly, true);
    assert.equal(response.readOnly, false);
    assert.deepEqual(response.password, Buffer.from(sessionPassword(response.session)));
    assert.equal(response.session.hi >>> 24, 2, 'the session id contains the sid of the server');
    assert.equal(await connection.call(1, { type: OpCode.closeSession }).then((it) => it?.err), 0);
    await connection.awaitClosed();
  }
});

test('a 44-byte connect request without readOnly gets a response without it', async () => {
  const connection = await WireClient.open(portOf(1));
  const response = await connection.handshake({ hasReadOnly: false });
  assert.ok(response !== null && response.timeoutMs > 0);
  assert.equal(response.hasReadOnly, false);
  await assertSucceeds(connection, Xid.ping, PING);
  connection.drop();
});

test('a session resumes on another server with its ephemerals, and setWatches misses nothing', async () => {
  await client.create('/resume', '');
  await client.create('/resume/changed', '');
  await client.create('/resume/calm', '');
  const [first, credentials] = await openSession(1);
  await assertSucceeds(first, 1, buildCreate('/resume/mine'));
  for (const path of ['/resume/changed', '/resume/calm']) {
    await assertSucceeds(first, 2, { type: OpCode.getData, path, watch: true });
  }
  const lastReply = await assertSucceeds(first, 3, {
    type: OpCode.getData,
    path: '/resume',
    watch: false,
  });
  first.drop();
  await client.setData('/resume/changed', 'while nobody was connected');

  // A server that lags behind the client would refuse it.
  await awaitEqualZxids(ensemble);
  const second = await WireClient.open(portOf(2));
  const response = await second.handshake({ ...credentials, lastZxidSeen: lastReply.zxid });
  assert.ok(response !== null);
  assert.ok(response.session.equals(credentials.session), 'the same session');
  assert.deepEqual(response.password, Buffer.from(credentials.password));
  await assertSucceeds(second, 3, { type: OpCode.sync, path: '/' });
  second.send(Xid.setWatches, {
    type: OpCode.setWatches,
    relativeZxid: lastReply.zxid,
    dataWatches: ['/resume/changed', '/resume/calm'],
    existWatches: [],
    childWatches: [],
    persistentWatches: [],
    recursiveWatches: [],
  });
  await assertEvent(second, WatchEventType.dataChanged, '/resume/changed');
  const done = await second.reply();
  assert.deepEqual([done?.xid, done?.err], [Xid.setWatches, ErrorCode.ok]);
  const ephemeralStat = await client.exists('/resume/mine');
  assert.ok(ephemeralStat?.ephemeralOwner.equals(credentials.session));
  await client.setData('/resume/calm', 'now');
  await assertEvent(second, WatchEventType.dataChanged, '/resume/calm');
  await assertSucceeds(second, 4, { type: OpCode.closeSession });
  await awaitDeleted('/resume/mine');
});

async function assertEvent(connection: WireClient, type: number, path: string): Promise<void> {
  const event = await connection.reply();
  assert.equal(event?.xid, Xid.notification);
  const { type: actualType, path: actualPath } = decodeWatcherEvent(event.body);
  assert.deepEqual([actualType, actualPath], [type, path]);
}

test("a write on a session's old connection only closes that connection", async () => {
  for (const [from, to] of [
    [1, 2],
    [2, 3],
    [3, 4],
    [4, 1],
  ] as const) {
    const [old, credentials] = await openSession(from);
    const current = await WireClient.open(portOf(to));
    assert.ok((await current.handshake(credentials))?.timeoutMs);
    await assertSucceeds(current, 10, buildCreate(`/moved-${from}`));
    old.send(1, { type: OpCode.setData, path: `/moved-${from}`, data: null, version: -1 });
    assert.equal(await old.reply(), null, 'the connection closes without a reply');
    await client.sync('/');
    assert.equal((await client.exists(`/moved-${from}`))?.version, 0);
    await assertSucceeds(current, 11, { type: OpCode.closeSession });
  }
});

test('resuming a session on the same server closes its old connection', async () => {
  const [old, credentials] = await openSession(3);
  const current = await WireClient.open(portOf(3));
  assert.ok((await current.handshake(credentials))?.timeoutMs);
  await old.awaitClosed();
  await assertSucceeds(current, 1, buildCreate('/same-peer'));
  await assertSucceeds(current, 2, { type: OpCode.closeSession });
});

test("a session's ephemerals are deleted before the reply to closeSession", async () => {
  for (const sid of SIDS) {
    const [connection] = await openSession(sid);
    const reader = await connectClient(ensemble, [sid]);
    for (let i = 0; i < 20; i += 1)
      await assertSucceeds(connection, i, buildCreate(`/closing-${i}`));
    await reader.sync('/');
    const events: string[] = [];
    await reader.exists('/closing-0', ({ type }) => events.push(type));
    assert.equal(
      (await reader.getChildren('/')).filter((it) => it.startsWith('closing')).length,
      20,
    );
    await assertSucceeds(connection, 21, { type: OpCode.closeSession });
    assert.deepEqual(
      (await reader.getChildren('/')).filter((it) => it.startsWith('closing')),
      [],
    );
    assert.deepEqual(events, ['NodeDeleted']);
    await connection.awaitClosed();
    await reader.close();
  }
});

describe('session expiry', { concurrency: true }, () => {
  for (const sid of SIDS) {
    test(`a dead client of server ${sid} loses its session and its ephemerals`, async () => {
      const [connection, credentials] = await openSession(sid, SHORT_TIMEOUT_MS);
      const startMs = performance.now();
      await assertSucceeds(connection, 1, buildCreate(`/expiring-${sid}`));
      connection.drop();
      await awaitDeleted(`/expiring-${sid}`);
      assert.ok(
        performance.now() - startMs >= SHORT_TIMEOUT_MS - TICK_MS,
        'the session does not expire before its timeout',
      );
      await assertRefused(sid, credentials);
      await assertRefused((sid % 4) + 1, credentials);
    });
  }

  test('a connected but idle client expires; one that pings does not', async () => {
    const [idle] = await openSession(2, SHORT_TIMEOUT_MS);
    const alive = await connectClient(ensemble, [2], SHORT_TIMEOUT_MS);
    await assertSucceeds(idle, 1, buildCreate('/silent'));
    await alive.create('/alive', '', { flags: CreateMode.ephemeral });
    await idle.awaitClosed();
    await awaitDeleted('/silent');
    assert.ok((await client.exists('/alive')) !== null);
    await alive.close();
  });
});

async function assertRefused(sid: number, credentials: Credentials): Promise<void> {
  const connection = await WireClient.open(portOf(sid));
  const response = await connection.handshake(credentials);
  assert.ok(response !== null, 'the server responds');
  assert.equal(response.timeoutMs, 0);
  assert.ok(response.session.isNone);
  assert.deepEqual(response.password, Buffer.alloc(16));
  await connection.awaitClosed();
}

test('a wrong password or an unknown session gets a response with timeout 0', async () => {
  const [connection, credentials] = await openSession(1);
  const { session } = credentials;
  for (const sid of SIDS) {
    await assertRefused(sid, { session, password: new Uint8Array(16) });
    await assertRefused(sid, { session, password: sessionPassword(session).slice(0, 15) });
    const unknownSession = new SessionId(0x01234567, 0x89abcdef);
    await assertRefused(sid, {
      session: unknownSession,
      password: sessionPassword(unknownSession),
    });
  }
  await assertSucceeds(connection, 1, { type: OpCode.closeSession });
});

test('a client that has seen a later zxid than the server is closed without a response', async () => {
  for (const sid of SIDS) {
    const connection = await WireClient.open(portOf(sid));
    assert.equal(await connection.handshake({ lastZxidSeen: 2 ** 45 }), null);
    const [other, credentials] = await openSession(sid);
    const retry = await WireClient.open(portOf(sid));
    assert.equal(await retry.handshake({ ...credentials, lastZxidSeen: 2 ** 45 }), null);
    // The attempt has not affected the session.
    await assertSucceeds(other, 1, { type: OpCode.closeSession });
  }
});

test('a leader change loses no session, ephemeral or watch', async (context) => {
  const clients = await Promise.all(
    SIDS.map((sid) => connectClient(ensemble, [sid, (sid % 4) + 1, ((sid + 1) % 4) + 1], 20_000)),
  );
  context.after(() => Promise.all(clients.map((it) => it.close())));
  const events: string[] = [];
  for (const [i, it] of clients.entries()) {
    await it.create(`/owned-${i}`, '', { flags: CreateMode.ephemeral });
    await it.exists('/signal', ({ type }) => events.push(`${i} ${type}`));
  }
  const ids = clients.map((it) => it.sessionId);
  const leader = await awaitLeader(ensemble);
  await ensemble.kill(leader);
  await awaitLeader(ensemble, leader);
  await ensemble.restart(leader);
  // Retry until the new leader commits the write.
  await until('a write', WAIT_MS, () =>
    client.create('/signal', '').then(
      () => true,
      (error: unknown) => error instanceof Error && error.name === 'NodeExists',
    ),
  );
  await until('every watch to fire', WAIT_MS, () => events.length >= 4);
  assert.deepEqual(events.sort(), [
    '0 NodeCreated',
    '1 NodeCreated',
    '2 NodeCreated',
    '3 NodeCreated',
  ]);
  assert.deepEqual(
    clients.map((it) => it.sessionId),
    ids,
  );
  for (const [i, it] of clients.entries()) {
    const stat = await it.exists(`/owned-${i}`);
    assert.equal(stat?.ephemeralOwner.toBigInt(), ids[i]);
  }
});
