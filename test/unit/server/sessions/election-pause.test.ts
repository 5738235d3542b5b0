/**
 * A server's clients during a leader change: requests found in the new history, requests that are
 * resent, and requests with an unknown outcome, which close the connection.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { resumedCxid } from '../../../../node/core/request/cxid.ts';
import { OpCode } from '../../../../node/core/request/op-code.ts';
import { CreateMode, type Request } from '../../../../node/core/request/requests.ts';
import type { Txn } from '../../../../node/core/tree/txn.ts';
import { ClientServiceHarness, OPEN, TIMEOUT_MS } from '../../../helpers/clients/client-bench.ts';

const PAUSE_MS = 3000;
const SET: Request = { type: OpCode.setData, path: '/a', data: null, version: -1 };
const SYNC: Request = { type: OpCode.sync, path: '/a' };
const READ: Request = { type: OpCode.exists, path: '/a', watch: false };
const CLOSE: Request = { type: OpCode.closeSession };

test('writes in the new history get replies, and the rest are resent in order', () => {
  const harness = new ClientServiceHarness();
  const testClient = harness.client();
  for (const xid of [1, 2]) testClient.send(xid, SET);
  testClient.send(3, SYNC);
  testClient.send(4, SET);
  testClient.send(5, READ);
  harness.loseLeader();
  harness.commitSetData(testClient, 1, 1);
  assert.deepEqual(testClient.replies(), ['1@3']);
  harness.connectLeader();
  assert.deepEqual(harness.forwarded, ['2:5', 'sync 3', '4:5']);
  harness.commitSetData(testClient, 2, 2);
  harness.clients.syncDone(true);
  harness.commitSetData(testClient, 4, 3);
  assert.deepEqual(testClient.replies(), ['2@4', '3@4', '4@5', '5@5']);
  assert.ok(testClient.isOpen);
});

test('a write in flight during two leader failures is not sent to a third leader', () => {
  const harness = new ClientServiceHarness();
  const [testClient, other, late] = [harness.client(), harness.client(), harness.client()];
  for (const one of [testClient, other]) one.send(1, SET);
  harness.loseLeader();
  harness.connectLeader();
  assert.deepEqual(harness.forwarded, ['1:5', '1:5']);
  harness.commitSetData(other, 1, 1);
  // These two writes are first sent to the second leader.
  other.send(2, SET);
  late.send(1, SET);
  harness.loseLeader();
  harness.connectLeader();
  assert.deepEqual(
    [testClient, other, late].map((it) => it.connection.isUsable),
    [false, true, true],
  );
  assert.deepEqual(harness.forwarded, ['2:5', '1:5']);
  assert.equal(harness.clients.outstanding, 2);
});

test('a write sent earlier through another server does not complete a new request', () => {
  for (const isObserver of [false, true]) {
    const harness = new ClientServiceHarness();
    const previous = harness.resume(harness.client());
    // The write with cxid 1 is proposed but not yet applied here when the client connects. A voter
    // has logged it; an observer has not, but its leader reports the zxid.
    const loggedZxid = harness.replica.tree.lastZxid + 1;
    if (!isObserver) harness.lastLogged = loggedZxid;
    const testClient = harness.resume(previous, isObserver ? loggedZxid : undefined);
    testClient.send(1, SET);
    harness.commitSetData(testClient, resumedCxid(1, 1), 1);
    assert.deepEqual(testClient.replies(), []);
    harness.commitSetData(testClient, resumedCxid(1, 1), 2);
    assert.deepEqual(testClient.replies(), [`1@${(loggedZxid + 1) % 2 ** 32}`]);
  }
});

test('a late proposal from the previous connection completes no request', () => {
  const harness = new ClientServiceHarness();
  const previous = harness.resume(harness.client());
  previous.send(1, SET);
  previous.socket.destroy();
  harness.clock.time.runFor(1);
  const testClient = harness.resume(previous);
  testClient.send(1, SET);
  harness.commitSetData(testClient, resumedCxid(1, 1), 1);
  assert.deepEqual(testClient.replies(), []);
  harness.commitSetData(testClient, resumedCxid(1, 1), 2);
  assert.equal(testClient.replies().length, 1);
});

test('no replies are sent without a leader, and all are sent in order afterwards', () => {
  const harness = new ClientServiceHarness();
  const testClient = harness.client();
  harness.loseLeader();
  testClient.send(1, READ);
  testClient.send(2, SET);
  testClient.send(3, READ);
  assert.deepEqual(testClient.replies(), []);
  harness.connectLeader();
  assert.deepEqual(testClient.replies(), ['1@2']);
  assert.deepEqual(harness.forwarded, ['2:5']);
  harness.commitSetData(testClient, 2, 1);
  assert.deepEqual(testClient.replies(), ['2@3', '3@3']);
});

test('a sync queued before a committed write completes first, without seeing the write', () => {
  const harness = new ClientServiceHarness();
  const testClient = harness.client();
  testClient.send(1, SYNC);
  testClient.send(2, READ);
  testClient.send(3, SET);
  harness.loseLeader();
  harness.commitSetData(testClient, 3, 1);
  assert.deepEqual(testClient.replies(), ['1@2', '2@2', '3@3']);
  harness.connectLeader();
  assert.deepEqual(harness.forwarded, []);
});

test('after reconnecting to the same leader, a sync is awaited before writes are resent', () => {
  const harness = new ClientServiceHarness();
  const testClient = harness.client();
  for (const xid of [1, 2]) testClient.send(xid, SET);
  harness.loseLeader();
  harness.connectLeader(false);
  assert.deepEqual(harness.forwarded, ['sync 0']);
  harness.commitSetData(testClient, 1, 1);
  harness.clients.syncDone(true);
  harness.clock.time.runFor(0);
  assert.deepEqual(harness.forwarded, ['sync 0', '2:5']);
  assert.deepEqual(testClient.replies(), ['1@3']);
});

test('connections close if the leader may still read from the lost link', () => {
  const harness = new ClientServiceHarness();
  const testClient = harness.client();
  testClient.send(1, SET);
  harness.loseLeader();
  harness.connectLeader(false, false);
  assert.deepEqual([testClient.isOpen, harness.forwarded], [false, []]);
  harness.client();
});

test('connections close if a snapshot replaces the tree', () => {
  const harness = new ClientServiceHarness();
  const testClient = harness.client();
  testClient.send(1, SET);
  harness.loseLeader();
  harness.clients.onTreeReplaced();
  harness.connectLeader();
  assert.deepEqual([testClient.isOpen, harness.forwarded], [false, []]);
});

test('writes are not resent for a session that has moved to another server', () => {
  const harness = new ClientServiceHarness();
  const [movedClient, other] = [harness.client(), harness.client()];
  for (const testClient of [movedClient, other]) testClient.send(5, SET);
  harness.loseLeader();
  harness.commitSetData(movedClient, 6, 1);
  harness.connectLeader();
  assert.deepEqual([movedClient.isOpen, other.isOpen], [false, true]);
  assert.deepEqual(harness.forwarded, ['5:5']);
});

test('a committed closeSession gets a reply, a lost one is resent, and expiry disconnects', () => {
  const harness = new ClientServiceHarness();
  const [committed, lost, expired] = [harness.client(), harness.client(), harness.client()];
  for (const testClient of [committed, lost]) testClient.send(1, CLOSE);
  harness.loseLeader();
  const end: Txn = { type: OpCode.closeSession, paths: [] };
  harness.apply(committed.session, 1, end);
  harness.apply(expired.session, 0, end);
  harness.connectLeader();
  assert.deepEqual(committed.replies(), ['1@5']);
  assert.equal(expired.isOpen, false);
  assert.deepEqual(harness.forwarded, ['1:-11']);
  harness.apply(lost.session, 1, end);
  assert.deepEqual(lost.replies(), ['1@7']);
});

test('writes are not resent for a client that has disconnected', () => {
  const harness = new ClientServiceHarness();
  const testClient = harness.client();
  testClient.send(1, SET);
  harness.loseLeader();
  testClient.socket.destroy();
  harness.connectLeader();
  assert.deepEqual(harness.forwarded, []);
  assert.equal(harness.clients.outstanding, 0);
});

test("a disconnected client's closeSession is still sent", () => {
  const harness = new ClientServiceHarness();
  const testClient = harness.client();
  harness.loseLeader();
  for (const [at, request] of [READ, SET, CLOSE].entries()) testClient.send(at + 1, request);
  testClient.socket.emit('end');
  harness.connectLeader();
  assert.deepEqual(harness.forwarded, [`3:${OpCode.closeSession}`]);
});

test('a client that restarts its xids on a new connection gets no mismatched reply', () => {
  const harness = new ClientServiceHarness();
  const first = harness.resume(harness.client());
  first.send(1, SET);
  first.socket.destroy();
  const reconnected = harness.resume(first);
  reconnected.send(1, SET);
  harness.commitSetData(first, resumedCxid(1, 1), 1);
  assert.deepEqual(reconnected.replies(), [], 'that write came from the previous connection');
  harness.commitSetData(first, resumedCxid(1, 1), 2);
  assert.deepEqual(reconnected.replies(), ['1@4']);
  reconnected.send(2, SET);
  reconnected.socket.destroy();
  const third = harness.resume(first);
  third.send(2, SET);
  harness.loseLeader();
  assert.equal(third.isOpen, false, 'the history cannot distinguish the two writes');
});

test('a write that is applied while its connection closes does not hide a later one', () => {
  const harness = new ClientServiceHarness();
  const first = harness.resume(harness.client());
  first.send(1, SET);
  // A real socket reports its close in a later event-loop iteration.
  const finishClose = first.socket.destroy.bind(first.socket);
  Object.assign(first.socket, { destroy: () => undefined });
  const reconnected = harness.resume(first);
  harness.commitSetData(first, resumedCxid(1, 1), 1);
  finishClose();
  reconnected.send(1, SET);
  harness.commitSetData(first, resumedCxid(1, 1), 2);
  assert.deepEqual(reconnected.replies(), ['1@4']);
});

test('a write that is lost while its connection closes does not hide a later one', () => {
  const harness = new ClientServiceHarness();
  const first = harness.resume(harness.client());
  first.send(1, SET);
  harness.loseLeader();
  const finishClose = first.socket.destroy.bind(first.socket);
  Object.assign(first.socket, { destroy: () => undefined });
  first.connection.close('the client has gone');
  harness.connectLeader();
  finishClose();
  const reconnected = harness.resume(first);
  reconnected.send(1, SET);
  harness.commitSetData(first, resumedCxid(1, 1), 1);
  assert.deepEqual(reconnected.replies(), ['1@3']);
});

test('handshakes wait, and their session requests are resent', () => {
  const harness = new ClientServiceHarness();
  const [lost, committed, late] = [harness.connect(), harness.connect(), harness.connect()];
  lost.sendConnectRequest();
  committed.sendConnectRequest();
  harness.loseLeader();
  harness.commitSession();
  committed.readConnectResponse();
  late.sendConnectRequest();
  assert.deepEqual(harness.forwarded, []);
  harness.connectLeader();
  assert.deepEqual(harness.forwarded, ['0:-10', '0:-10']);
  harness.commitSession();
  lost.readConnectResponse();
  assert.ok(late.isOpen);
});

test('the pause times out for all clients, and earlier for one near its session timeout', () => {
  const harness = new ClientServiceHarness();
  const idle = harness.client();
  harness.clock.time.runFor(TIMEOUT_MS / 2 - 1000);
  const fresh = harness.client();
  harness.loseLeader();
  harness.clock.time.runFor(999);
  assert.deepEqual([idle.isOpen, fresh.isOpen], [true, true]);
  harness.clock.time.runFor(1);
  assert.deepEqual([idle.isOpen, fresh.isOpen], [false, true]);
  harness.clock.time.runFor(PAUSE_MS - 1001);
  assert.equal(fresh.isOpen, true);
  harness.clock.time.runFor(1);
  assert.equal(fresh.isOpen, false);
  const late = harness.connect();
  late.sendConnectRequest();
  assert.equal(late.isOpen, false, 'another server may have a leader');
  harness.connectLeader();
  harness.client();
});

test('read-only mode disconnects clients that have a session', () => {
  const harness = new ClientServiceHarness();
  const testClient = harness.client();
  testClient.send(1, SET);
  harness.loseLeader();
  const reader = harness.connect();
  reader.sendConnectRequest(true);
  harness.clients.beginReadOnly();
  assert.equal(testClient.isOpen, false);
  reader.readConnectResponse();
  assert.ok(reader.isOpen);
});

test('a lost upgrade of a local session is resent', () => {
  const harness = new ClientServiceHarness([
    'localSessionsEnabled=true',
    'localSessionsUpgradingEnabled=true',
  ]);
  const testClient = harness.connect();
  testClient.sendConnectRequest();
  testClient.readConnectResponse();
  harness.clock.time.runFor(0);
  const ephemeral: Request = {
    type: OpCode.create,
    path: '/e',
    data: null,
    acl: OPEN,
    flags: CreateMode.ephemeral,
    ttlMs: 0,
  };
  testClient.send(1, ephemeral);
  testClient.send(2, CLOSE);
  assert.deepEqual(harness.forwarded, ['0:-10', '1:1', '2:-11']);
  harness.loseLeader();
  harness.connectLeader();
  assert.deepEqual(harness.forwarded, ['0:-10', '1:1', '2:-11']);
});
