/**
 * A server's clients during a leader change: requests found in the new history, requests that are
 * resent, and requests with an unknown outcome, which close the connection.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OpCode } from '../../../node/core/request/op-code.ts';
import { CreateMode, type Request } from '../../../node/core/request/requests.ts';
import type { Txn } from '../../../node/core/tree/txn.ts';
import { ClientBench, OPEN, TIMEOUT_MS } from '../../helpers/clients/client-bench.ts';

const PAUSE_MS = 3000;
const SET: Request = { type: OpCode.setData, path: '/a', data: null, version: -1 };
const SYNC: Request = { type: OpCode.sync, path: '/a' };
const READ: Request = { type: OpCode.exists, path: '/a', watch: false };
const CLOSE: Request = { type: OpCode.closeSession };

test('writes in the new history get replies, and the rest are resent in order', () => {
  const bench = new ClientBench();
  const caller = bench.caller();
  for (const xid of [1, 2]) caller.send(xid, SET);
  caller.send(3, SYNC);
  caller.send(4, SET);
  caller.send(5, READ);
  bench.lose();
  bench.found(caller, 1, 1);
  assert.deepEqual(caller.replies(), ['1@3']);
  bench.gain();
  assert.deepEqual(bench.forwarded, ['2:5', 'sync 3', '4:5']);
  bench.found(caller, 2, 2);
  bench.clients.syncDone();
  bench.found(caller, 4, 3);
  assert.deepEqual(caller.replies(), ['2@4', '3@4', '4@5', '5@5']);
  assert.ok(caller.isOpen);
});

test('a write in flight during two leader failures is not sent to a third leader', () => {
  const bench = new ClientBench();
  const [caller, other, late] = [bench.caller(), bench.caller(), bench.caller()];
  for (const one of [caller, other]) one.send(1, SET);
  bench.lose();
  bench.gain();
  assert.deepEqual(bench.forwarded, ['1:5', '1:5']);
  bench.found(other, 1, 1);
  // These two writes are first sent to the second leader.
  other.send(2, SET);
  late.send(1, SET);
  bench.lose();
  bench.gain();
  assert.deepEqual([caller.isOpen, other.isOpen, late.isOpen], [false, true, true]);
  assert.deepEqual(bench.forwarded, ['2:5', '1:5']);
  assert.equal(bench.clients.outstanding, 2);
});

test('a write from an earlier connection through another server completes no request', () => {
  for (const isObserver of [false, true]) {
    const bench = new ClientBench();
    const before = bench.caller();
    // The write with cxid 1 is proposed but not yet applied here when the client connects. A voter
    // has logged it; an observer has not, but its leader reports the zxid.
    const known = bench.replica.tree.lastZxid + 1;
    if (!isObserver) bench.lastLogged = known;
    const caller = bench.resume(before, isObserver ? known : undefined);
    caller.send(1, SET);
    bench.found(caller, 1, 1);
    assert.deepEqual(caller.replies(), []);
    bench.found(caller, 1, 2);
    assert.deepEqual(caller.replies(), [`1@${(known + 1) % 2 ** 32}`]);
  }
});

test('a late proposal from the previous connection completes no request', () => {
  const bench = new ClientBench();
  const before = bench.caller();
  before.send(1, SET);
  before.socket.destroy();
  bench.clock.time.runFor(1);
  const caller = bench.resume(before);
  caller.send(1, SET);
  bench.found(caller, 1, 1);
  assert.deepEqual(caller.replies(), []);
  bench.found(caller, 1, 2);
  assert.equal(caller.replies().length, 1);
});

test('no replies are sent without a leader, and all are sent in order afterwards', () => {
  const bench = new ClientBench();
  const caller = bench.caller();
  bench.lose();
  caller.send(1, READ);
  caller.send(2, SET);
  caller.send(3, READ);
  assert.deepEqual(caller.replies(), []);
  bench.gain();
  assert.deepEqual(caller.replies(), ['1@2']);
  assert.deepEqual(bench.forwarded, ['2:5']);
  bench.found(caller, 2, 1);
  assert.deepEqual(caller.replies(), ['2@3', '3@3']);
});

test('a sync before a committed write completes, with the state before the write', () => {
  const bench = new ClientBench();
  const caller = bench.caller();
  caller.send(1, SYNC);
  caller.send(2, READ);
  caller.send(3, SET);
  bench.lose();
  bench.found(caller, 3, 1);
  assert.deepEqual(caller.replies(), ['1@2', '2@2', '3@3']);
  bench.gain();
  assert.deepEqual(bench.forwarded, []);
});

test('in the same epoch a sync is sent first, because proposals may still be in flight', () => {
  const bench = new ClientBench();
  const caller = bench.caller();
  for (const xid of [1, 2]) caller.send(xid, SET);
  bench.lose();
  bench.gain(false);
  assert.deepEqual(bench.forwarded, ['sync 0']);
  bench.found(caller, 1, 1);
  bench.clients.syncDone();
  bench.clock.time.runFor(0);
  assert.deepEqual(bench.forwarded, ['sync 0', '2:5']);
  assert.deepEqual(caller.replies(), ['1@3']);
});

test('connections close if the leader may still read from the lost link', () => {
  const bench = new ClientBench();
  const caller = bench.caller();
  caller.send(1, SET);
  bench.lose();
  bench.gain(false, false);
  assert.deepEqual([caller.isOpen, bench.forwarded], [false, []]);
  bench.caller();
});

test('connections close if a snapshot replaces the tree', () => {
  const bench = new ClientBench();
  const caller = bench.caller();
  caller.send(1, SET);
  bench.lose();
  bench.clients.treeReplaced();
  bench.gain();
  assert.deepEqual([caller.isOpen, bench.forwarded], [false, []]);
});

test('writes are not resent for a session that has moved to another server', () => {
  const bench = new ClientBench();
  const [mover, other] = [bench.caller(), bench.caller()];
  for (const caller of [mover, other]) caller.send(5, SET);
  bench.lose();
  bench.found(mover, 6, 1);
  bench.gain();
  assert.deepEqual([mover.isOpen, other.isOpen], [false, true]);
  assert.deepEqual(bench.forwarded, ['5:5']);
});

test('a closeSession is found in the history, resent, or caused by expiry', () => {
  const bench = new ClientBench();
  const [found, lost, expired] = [bench.caller(), bench.caller(), bench.caller()];
  for (const caller of [found, lost]) caller.send(1, CLOSE);
  bench.lose();
  const end: Txn = { type: OpCode.closeSession, paths: [] };
  bench.apply(found.session, 1, end);
  bench.apply(expired.session, 0, end);
  bench.gain();
  assert.deepEqual(found.replies(), ['1@5']);
  assert.equal(expired.isOpen, false);
  assert.deepEqual(bench.forwarded, ['1:-11']);
  bench.apply(lost.session, 1, end);
  assert.deepEqual(lost.replies(), ['1@7']);
});

test('writes are not resent for a client that has disconnected', () => {
  const bench = new ClientBench();
  const caller = bench.caller();
  caller.send(1, SET);
  bench.lose();
  caller.socket.destroy();
  bench.gain();
  assert.deepEqual(bench.forwarded, []);
  assert.equal(bench.clients.outstanding, 0);
});

test("a disconnected client's closeSession is still sent", () => {
  const bench = new ClientBench();
  const caller = bench.caller();
  bench.lose();
  for (const [at, request] of [READ, SET, CLOSE].entries()) caller.send(at + 1, request);
  caller.socket.emit('end');
  bench.gain();
  assert.deepEqual(bench.forwarded, [`3:${OpCode.closeSession}`]);
});

test('a client that restarts its xids on a new connection gets no mismatched reply', () => {
  const bench = new ClientBench();
  const first = bench.caller();
  first.send(1, SET);
  first.socket.destroy();
  const again = bench.resume(first);
  again.send(1, SET);
  bench.found(first, 1, 1);
  assert.deepEqual(again.replies(), [], 'that write came from the previous connection');
  bench.found(first, 1, 2);
  assert.deepEqual(again.replies(), ['1@4']);
  again.send(2, SET);
  again.socket.destroy();
  const third = bench.resume(first);
  third.send(2, SET);
  bench.lose();
  assert.equal(third.isOpen, false, 'the history cannot distinguish the two writes');
});

test('handshakes wait, and their session requests are resent', () => {
  const bench = new ClientBench();
  const [lost, found, late] = [bench.connect(), bench.connect(), bench.connect()];
  lost.hello();
  found.hello();
  bench.lose();
  bench.sessionMade();
  found.readConnectResponse();
  late.hello();
  assert.deepEqual(bench.forwarded, []);
  bench.gain();
  assert.deepEqual(bench.forwarded, ['0:-10', '0:-10']);
  bench.sessionMade();
  lost.readConnectResponse();
  assert.ok(late.isOpen);
});

test('the pause times out for all clients, and earlier for one near its session timeout', () => {
  const bench = new ClientBench();
  const idle = bench.caller();
  bench.clock.time.runFor(TIMEOUT_MS / 2 - 1000);
  const fresh = bench.caller();
  bench.lose();
  bench.clock.time.runFor(999);
  assert.deepEqual([idle.isOpen, fresh.isOpen], [true, true]);
  bench.clock.time.runFor(1);
  assert.deepEqual([idle.isOpen, fresh.isOpen], [false, true]);
  bench.clock.time.runFor(PAUSE_MS - 1001);
  assert.equal(fresh.isOpen, true);
  bench.clock.time.runFor(1);
  assert.equal(fresh.isOpen, false);
  const late = bench.connect();
  late.hello();
  assert.equal(late.isOpen, false, 'another server may have a leader');
  bench.gain();
  bench.caller();
});

test('read-only mode disconnects clients that have a session', () => {
  const bench = new ClientBench();
  const caller = bench.caller();
  caller.send(1, SET);
  bench.lose();
  const reader = bench.connect();
  reader.hello(true);
  bench.clients.beginReadOnly();
  assert.equal(caller.isOpen, false);
  reader.readConnectResponse();
  assert.ok(reader.isOpen);
});

test('a lost upgrade of a local session is resent', () => {
  const bench = new ClientBench([
    'localSessionsEnabled=true',
    'localSessionsUpgradingEnabled=true',
  ]);
  const caller = bench.connect();
  caller.hello();
  caller.readConnectResponse();
  bench.clock.time.runFor(0);
  const ephemeral: Request = {
    type: OpCode.create,
    path: '/e',
    data: null,
    acl: OPEN,
    flags: CreateMode.ephemeral,
    ttlMs: 0,
  };
  caller.send(1, ephemeral);
  caller.send(2, CLOSE);
  assert.deepEqual(bench.forwarded, ['0:-10', '1:1', '2:-11']);
  bench.lose();
  bench.gain();
  assert.deepEqual(bench.forwarded, ['0:-10', '1:1', '2:-11']);
});
