/** The client library's session handling, against a scripted fake server. */
import assert from 'node:assert/strict';
import { afterEach, beforeEach, test as nodeTest } from 'node:test';
import { ZooKeeperError } from '../../../../node/client/session/client-error.ts';
import type { ZooKeeperClientOptions } from '../../../../node/client/session/client-options.ts';
import type { WatchEvent } from '../../../../node/client/session/watch-registry.ts';
import { ZooKeeperClient } from '../../../../node/client/session/zookeeper-client.ts';
import type { SessionEvent } from '../../../../node/client/session/zookeeper-session.ts';
import { writeGetChildrenReply, writePathReply } from '../../../../node/common/jute/replies.ts';
import { Xid } from '../../../../node/common/jute/xids.ts';
import { OpCode } from '../../../../node/core/request/op-code.ts';
import { NO_SESSION, SessionId } from '../../../../node/core/session-id.ts';
import { type FakeConnection, FakeZooKeeper } from '../../../helpers/clients/fake-zookeeper.ts';
import { childNames } from '../../../helpers/net/jute.ts';
import { claimPorts } from '../../../helpers/net/ports.ts';

/** Adds a timeout, so that a promise that never settles fails its test instead of hanging. */
function test(name: string, body: () => Promise<void>): void {
  nodeTest(name, { timeout: 30_000 }, body);
}

const SESSION = new SessionId(0x01000000, 7);

let server: FakeZooKeeper;
let clients: ZooKeeperClient[];
let states: SessionEvent[];
let onState: (state: SessionEvent) => void;

beforeEach(async () => {
  server = await FakeZooKeeper.start();
  clients = [];
  states = [];
  onState = () => undefined;
});
afterEach(async () => {
  const closing = clients.map((client) => client.close());
  await server.stop();
  await Promise.all(closing);
});

function open(options: Partial<ZooKeeperClientOptions> = {}): ZooKeeperClient {
  const client = new ZooKeeperClient({
    connectString: server.address,
    sessionTimeoutMs: 10_000,
    onState: (state) => {
      states.push(state);
      onState(state);
    },
    shuffle: (hosts) => hosts,
    ...options,
  });
  clients.push(client);
  return client;
}

async function connectClient(
  options: Partial<ZooKeeperClientOptions> = {},
): Promise<{ client: ZooKeeperClient; connection: FakeConnection }> {
  const client = open(options);
  const connecting = client.connect();
  const connection = await server.connection();
  await connection.awaitConnectRequest();
  connection.accept(10_000);
  await connecting;
  return { client, connection };
}

/** Cuts the connection and resolves when the client has noticed. */
async function dropConnection(connection: FakeConnection): Promise<void> {
  const disconnected = new Promise<void>((resolve) => {
    onState = (state) => state === 'Disconnected' && resolve();
  });
  connection.drop();
  await disconnected;
}

function assertRejectsWith(promise: Promise<unknown>, name: string): Promise<void> {
  return assert.rejects(promise, (error) => error instanceof ZooKeeperError && error.name === name);
}

test('a new client requests a session and exposes the negotiated values', async () => {
  const client = open({ sessionTimeoutMs: 7_000, canBeReadOnly: true });
  const connecting = client.connect();
  const connection = await server.connection();
  const request = await connection.awaitConnectRequest();
  assert.deepEqual(
    { ...request, password: [...(request.password ?? [])] },
    {
      protocolVersion: 0,
      lastZxidSeen: 0,
      timeoutMs: 7_000,
      session: NO_SESSION,
      password: new Array(16).fill(0),
      readOnly: true,
      hasReadOnly: true,
    },
  );
  assert.equal(client.state, 'CONNECTING');
  connection.accept(9_000, SESSION, true);
  await connecting;
  assert.equal(client.state, 'CONNECTEDREADONLY');
  assert.equal(client.sessionId, SESSION.toBigInt());
  assert.equal(client.sessionTimeoutMs, 9_000);
  assert.equal(client.server, server.address);
  assert.deepEqual(states, ['ConnectedReadOnly']);
});

test('requests are sent without waiting for replies, which are matched in order', async () => {
  const { client, connection } = await connectClient();
  const results = [client.delete('/a'), client.sync('/b'), client.getChildren('/c')];
  const types: number[] = [];
  for (let xid = 1; xid <= 3; xid += 1) {
    const received = await connection.next();
    assert.equal(received.xid, xid);
    types.push(received.request.type);
  }
  assert.deepEqual(types, [OpCode.delete, OpCode.sync, OpCode.getChildren]);
  connection.reply(1);
  connection.send((writer) => writePathReply(writer, 2, 5, '/b'));
  connection.send((writer) => writeGetChildrenReply(writer, 3, 5, childNames('x')));
  assert.deepEqual(await Promise.all(results), [undefined, '/b', ['x']]);
});

test('a lost connection rejects in-flight requests, and the session reconnects', async () => {
  const { client, connection } = await connectClient();
  const lost = client.delete('/a');
  const { xid } = await connection.next();
  connection.reply(xid, 0, 0x500000003);
  await lost;
  const inFlight = client.delete('/b');
  await connection.next();
  connection.drop();
  await assertRejectsWith(inFlight, 'ConnectionLoss');
  assert.equal(client.state, 'CONNECTING');
  const queuedRequest = client.delete('/c');
  const second = await server.connection();
  const request = await second.awaitConnectRequest();
  assert.ok(request.session.equals(SESSION));
  assert.deepEqual([...(request.password ?? [])], new Array(16).fill(9));
  assert.equal(request.lastZxidSeen, 0x500000003);
  second.accept(10_000);
  const received = await second.next();
  assert.equal('path' in received.request && received.request.path, '/c');
  second.reply(received.xid);
  await queuedRequest;
  assert.deepEqual(states, ['SyncConnected', 'Disconnected', 'SyncConnected']);
});

test('a reconnect sends the credentials, then the watches, then the requests', async () => {
  const { client, connection } = await connectClient({
    connectString: `${server.address}/app`,
  });
  const authenticated = client.addAuth('digest', 'u:p');
  await connection.next();
  connection.reply(Xid.auth);
  await authenticated;
  const children = client.getChildren('/kids', () => undefined);
  const { xid } = await connection.next();
  connection.send((writer) => writeGetChildrenReply(writer, xid, 9, childNames()));
  await children;
  const missing = client.exists('/gone', true);
  connection.reply((await connection.next()).xid, -101, 9);
  assert.equal(await missing, null);
  await dropConnection(connection);
  const queuedRequest = client.delete('/x');
  const second = await server.connection();
  await second.awaitConnectRequest();
  second.accept(10_000);
  const [auth, watches, request] = [await second.next(), await second.next(), await second.next()];
  assert.equal(auth.xid, Xid.auth);
  assert.equal(auth.request.type, OpCode.auth);
  assert.deepEqual(watches, {
    xid: Xid.setWatches,
    request: {
      type: OpCode.setWatches,
      relativeZxid: 9,
      dataWatches: [],
      existWatches: ['/app/gone'],
      childWatches: ['/app/kids'],
      persistentWatches: [],
      recursiveWatches: [],
    },
  });
  assert.equal('path' in request.request && request.request.path, '/app/x');
  second.reply(Xid.auth);
  second.reply(Xid.setWatches);
  second.reply(request.xid);
  await queuedRequest;
});

test('a watch fires once, before the next reply, with the path relative to the chroot', async () => {
  const { client, connection } = await connectClient({ connectString: `${server.address}/app` });
  const order: unknown[] = [];
  const listing = client.getChildren('/', (event) => order.push(event));
  const { xid, request } = await connection.next();
  assert.equal('path' in request && request.path, '/app');
  connection.send((writer) => writeGetChildrenReply(writer, xid, 1, childNames()));
  await listing;
  const next = client.sync('/').then((path) => order.push(path));
  const sync = await connection.next();
  connection.event(4, '/app');
  connection.event(4, '/app');
  connection.send((writer) => writePathReply(writer, sync.xid, 2, '/app'));
  await next;
  const expected: WatchEvent = { type: 'NodeChildrenChanged', path: '/' };
  assert.deepEqual(order, [expected, '/']);
});

test('restores watches as of the last reply, since a transaction can fire several', async () => {
  const { client, connection } = await connectClient();
  const fired = new Promise((resolve) => {
    for (const path of ['/a', '/b']) void client.getChildren(path, (event) => resolve(event.path));
  });
  for (const { xid } of [await connection.next(), await connection.next()]) {
    connection.send((writer) => writeGetChildrenReply(writer, xid, 5, childNames()));
  }
  connection.event(4, '/a', 6);
  assert.equal(await fired, '/a');
  await dropConnection(connection);
  const second = await server.connection();
  assert.equal((await second.awaitConnectRequest()).lastZxidSeen, 6);
  second.accept(10_000);
  const { request } = await second.next();
  assert.ok(request.type === OpCode.setWatches);
  assert.deepEqual([request.relativeZxid, request.childWatches], [5, ['/b']]);
});

test('an expired session rejects all requests and closes the client', async () => {
  const { client, connection } = await connectClient();
  await dropConnection(connection);
  const waiting = client.delete('/a');
  const second = await server.connection();
  await second.awaitConnectRequest();
  second.expire();
  await assertRejectsWith(waiting, 'SessionExpired');
  await assertRejectsWith(client.delete('/b'), 'SessionExpired');
  await assertRejectsWith(client.connect(), 'SessionExpired');
  assert.equal(client.state, 'CLOSED');
  await client.close();
  assert.deepEqual(states, ['SyncConnected', 'Disconnected', 'Expired']);
});

test('failed authentication closes the session', async () => {
  const { client, connection } = await connectClient();
  const auth = client.addAuth('digest', 'u:p');
  const inFlight = client.delete('/a');
  await connection.next();
  connection.reply(Xid.auth, -115);
  await assertRejectsWith(auth, 'AuthFailed');
  await assertRejectsWith(inFlight, 'AuthFailed');
  await assertRejectsWith(client.delete('/b'), 'AuthFailed');
  assert.equal(client.state, 'AUTH_FAILED');
  assert.deepEqual(states, ['SyncConnected', 'AuthFailed']);
});

for (const [what, sendReply] of [
  ['with another xid', (c: FakeConnection, xid: number) => c.reply(xid + 1)],
  ['without a request', (c: FakeConnection) => c.reply(77)],
  [
    'that is cut short',
    (c: FakeConnection, xid: number) =>
      c.send((writer) => writer.int(20).int(xid).long(1).int(0).int(9)),
  ],
  ['of a negative length', (c: FakeConnection) => c.send((writer) => writer.int(-5))],
] as const) {
  test(`a reply ${what} closes the connection and rejects in-flight requests`, async () => {
    const { client, connection } = await connectClient();
    // The reply to a delete is only a header, so only its xid can be wrong.
    const result = what === 'that is cut short' ? client.sync('/') : client.delete('/a');
    sendReply(connection, (await connection.next()).xid);
    await assertRejectsWith(result, 'ConnectionLoss');
    await connection.awaitClosed();
    await (await server.connection()).awaitConnectRequest();
  });
}

test('an idle client pings, and leaves a server that does not respond', async () => {
  const client = open();
  const connecting = client.connect();
  const connection = await server.connection();
  await connection.awaitConnectRequest();
  connection.accept(3000);
  await connecting;
  const ping = await connection.next();
  assert.deepEqual(ping, { xid: Xid.ping, request: { type: OpCode.ping } });
  connection.reply(Xid.ping);
  // With no further responses, the client reconnects with the same session.
  const second = await server.connection();
  assert.ok((await second.awaitConnectRequest()).session.equals(SESSION));
});

test('close() ends the session on the server, after earlier requests', async () => {
  const { client, connection } = await connectClient();
  const before = client.delete('/a');
  const closing = client.close();
  await assertRejectsWith(client.delete('/b'), 'SessionExpired');
  const first = await connection.next();
  const second = await connection.next();
  assert.equal(second.request.type, OpCode.closeSession);
  connection.reply(first.xid);
  connection.reply(second.xid);
  await Promise.all([before, closing, client.close()]);
  await connection.awaitClosed();
  assert.equal(client.state, 'CLOSED');
  assert.deepEqual(states, ['SyncConnected', 'Closed']);
});

test('close settles if the server does not respond, and rejects in-flight requests', async () => {
  const client = open();
  const connecting = client.connect();
  const connection = await server.connection();
  await connection.awaitConnectRequest();
  connection.accept(200);
  await connecting;
  const inFlight = client.delete('/a');
  await Promise.all([assertRejectsWith(inFlight, 'ConnectionLoss'), client.close()]);
  assert.equal(client.state, 'CLOSED');
});

test('close settles before and during the first connection', async () => {
  const idle = open();
  await idle.close();
  const dialing = open();
  const connecting = dialing.connect();
  await server.connection();
  await Promise.all([dialing.close(), assertRejectsWith(connecting, 'SessionExpired')]);
});

test('without any server, requests and connect give up after a session timeout', async () => {
  const [port] = await claimPorts(1);
  const failures: string[] = [];
  const client = open({
    connectString: `127.0.0.1:${port}`,
    sessionTimeoutMs: 60,
    onConnectFailure: (at, reason) => failures.push(`${at} ${reason.message}`),
  });
  await Promise.all([
    assertRejectsWith(client.connect(), 'ConnectionLoss'),
    assertRejectsWith(client.delete('/a'), 'ConnectionLoss'),
  ]);
  assert.equal(client.state, 'CONNECTING');
  assert.match(failures[0] ?? '', new RegExp(`^127.0.0.1:${port} .*ECONNREFUSED`));
});

test('the next server in the list is tried immediately', async () => {
  const [port] = await claimPorts(1);
  const client = open({ connectString: `127.0.0.1:${port},${server.address}` });
  const connecting = client.connect();
  const connection = await server.connection();
  await connection.awaitConnectRequest();
  connection.accept(10_000);
  await connecting;
});

test('the only server is retried if it accepts a connection but does not respond', async () => {
  const client = open();
  const connecting = client.connect();
  const connection = await server.connection();
  await connection.awaitConnectRequest();
  connection.accept(3_000);
  await connecting;
  await dropConnection(connection);
  const request = client.exists('/a');
  await (await server.connection()).awaitClosed();
  const next = await server.connection();
  await next.awaitConnectRequest();
  next.accept(3_000);
  const { xid } = await next.next();
  next.reply(xid, -101);
  assert.equal(await request, null);
});

test('paths are validated before they are sent, also with a chroot and in a multi', async () => {
  const { client, connection } = await connectClient({ connectString: `${server.address}/app` });
  await assertRejectsWith(client.getData('bad'), 'BadArguments');
  await assertRejectsWith(client.create('/a/', null), 'BadArguments');
  const ops = [{ type: OpCode.delete, path: 'lication', version: -1 }] as const;
  await assertRejectsWith(client.multi(ops), 'BadArguments');
  const created = client.create('/q/', 'x', { flags: 2 });
  const { xid, request } = await connection.next();
  assert.equal('path' in request && request.path, '/app/q/');
  connection.send((writer) => writePathReply(writer, xid, 1, '/app/q/0000000000'));
  assert.equal(await created, '/q/0000000000');
});

test('requests beyond the limit are rejected immediately', async () => {
  const { client } = await connectClient();
  const flood = Array.from({ length: 10_000 }, () => client.delete('/a').catch(() => undefined));
  await assertRejectsWith(client.delete('/b'), 'ThrottledOp');
  await Promise.all([client.close(), server.stop(), ...flood]);
});
