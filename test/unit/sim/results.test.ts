import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../../node/core/request/error-code.ts';
import { OpCode } from '../../../node/core/request/op-code.ts';
import { CreateMode, type Request } from '../../../node/core/request/requests.ts';
import { NO_SESSION } from '../../../node/core/session-id.ts';
import { OPEN_ACL_UNSAFE } from '../../../node/core/tree/acl/acl.ts';
import type { Stat } from '../../../node/core/tree/stat.ts';
import type { Txn } from '../../../node/core/tree/txn.ts';
import type { Operation } from '../../../node/lab/clients/history.ts';
import { HistoryBuilder, zxidOf } from '../../helpers/sim/history-builder.ts';
import { Results } from '../../sim/checkers/results.ts';

const DATA = Buffer.from('1');
const acl = OPEN_ACL_UNSAFE;

function createOf(path: string, flags: number = CreateMode.persistent): Request {
  return { type: OpCode.create2, path, data: DATA, acl, flags, ttlMs: 0 };
}

function created(path: string, ephemeral = false, parentCversion = 1): Txn {
  return { type: OpCode.create2, path, data: DATA, acl, ephemeral, parentCversion };
}

const SET: Request = { type: OpCode.setData, path: '/a', data: DATA, version: -1 };

function setTo(version: number): Txn {
  return { type: OpCode.setData, path: '/a', data: DATA, version };
}

/** The Stat of a one-byte leaf created by transaction `counter`. */
function stat(counter: number, changed: Partial<Stat> = {}): Stat {
  const zxid = zxidOf(counter);
  return {
    czxid: zxid,
    mzxid: zxid,
    pzxid: zxid,
    ctime: 0,
    mtime: 0,
    version: 0,
    cversion: 0,
    aversion: 0,
    ephemeralOwner: NO_SESSION,
    dataLength: 1,
    numChildren: 0,
    ...changed,
  };
}

/** Two clients with sessions; transaction 3 created /a. */
class Bench {
  readonly builder = new HistoryBuilder();
  readonly one = this.builder.session('c1', 1);
  readonly two = this.builder.session('c2', 2);
  readonly first: Operation;

  constructor() {
    this.builder.commit(this.one, 0, { type: OpCode.createSession, timeoutMs: 4000 });
    this.builder.commit(this.two, 0, { type: OpCode.createSession, timeoutMs: 4000 });
    this.first = this.builder.ask(this.one, createOf('/a'), 1);
    this.builder.commit(this.one, this.first.xid, created('/a'));
    this.builder.answer(this.first, zxidOf(3), { path: '/a', stat: stat(3) }, 2);
  }

  check(): void {
    new Results(this.builder.scene, this.builder.agreement).finished();
  }
}

test('accepts responses that match the zxid order', () => {
  const bench = new Bench();
  const { builder, one, two } = bench;
  const set = builder.ask(two, SET, 3);
  builder.commit(two, set.xid, setTo(1));
  const changed = { version: 1, mzxid: zxidOf(4) };
  builder.answer(set, zxidOf(4), { stat: stat(3, changed) }, 4);
  // A stale read from a lagging server.
  const read = builder.ask(one, { type: OpCode.getData, path: '/a', watch: false }, 5);
  builder.answer(read, zxidOf(3), { data: DATA, stat: stat(3) }, 6);
  const list = builder.ask(two, { type: OpCode.getChildren2, path: '/', watch: false }, 7);
  builder.answer(list, zxidOf(4), { children: ['zookeeper', 'a'] }, 8);
  const gone = builder.ask(two, { type: OpCode.exists, path: '/b', watch: false }, 7);
  builder.answer(gone, zxidOf(4), ErrorCode.noNode, 8);
  bench.check();
});

test('detects a write whose result contradicts the order', () => {
  const bench = new Bench();
  bench.builder.answer(bench.first, zxidOf(3), { path: '/a', stat: stat(3, { version: 1 }) }, 2);
  assert.throws(() => bench.check(), /has version 1, not 0/);

  const other = new Bench();
  const { builder, two } = other;
  const again = builder.ask(two, createOf('/a'), 3);
  builder.commit(two, again.xid, created('/a'));
  assert.throws(() => other.check(), /is Ok at .*, not NodeExists/);
});

test('detects a read that does not match the tree at its zxid', () => {
  const early = new Bench();
  const read = early.builder.ask(early.two, { type: OpCode.getData, path: '/a', watch: false }, 3);
  early.builder.answer(read, zxidOf(2), { data: DATA, stat: stat(3) }, 4);
  assert.throws(() => early.check(), /found a znode that does not exist/);

  const late = new Bench();
  const exists = late.builder.ask(late.two, { type: OpCode.exists, path: '/a', watch: false }, 3);
  late.builder.answer(exists, zxidOf(3), ErrorCode.noNode, 4);
  assert.throws(() => late.check(), /failed for an existing znode/);

  const other = new Bench();
  const data = other.builder.ask(other.two, { type: OpCode.getData, path: '/a', watch: false }, 3);
  other.builder.answer(data, zxidOf(3), { data: Buffer.from('2'), stat: stat(3) }, 4);
  assert.throws(() => other.check(), /has data 2, not 1/);

  const list = new Bench();
  const children = list.builder.ask(list.two, {
    type: OpCode.getChildren2,
    path: '/',
    watch: false,
  });
  list.builder.answer(children, zxidOf(3), { children: ['zookeeper'] }, 4);
  assert.throws(() => list.check(), /lists zookeeper, not zookeeper,a/);

  const nowhere = new Bench();
  const sync = nowhere.builder.ask(nowhere.two, { type: OpCode.sync, path: '/' }, 3);
  nowhere.builder.answer(sync, zxidOf(9), {}, 4);
  assert.throws(() => nowhere.check(), /not among the committed transactions/);
});

test('detects a transaction that no client requested', () => {
  const bench = new Bench();
  bench.builder.commit(bench.two, 7, setTo(1));
  assert.throws(() => bench.check(), /no client requested/);
});

test('detects a write after its session was closed', () => {
  const bench = new Bench();
  const { builder, two } = bench;
  builder.commit(two, 0, { type: OpCode.closeSession, paths: [] });
  const set = builder.ask(two, SET, 3);
  builder.commit(two, set.xid, setTo(1));
  assert.throws(() => bench.check(), /after its session ended/);
});

test('a multi is all or nothing', () => {
  const bench = new Bench();
  const { builder, two } = bench;
  const ops = [
    { type: OpCode.setData, path: '/a', data: DATA, version: -1 },
    { type: OpCode.check, path: '/a', version: 0 },
  ] as const;
  const multi = builder.ask(two, { type: OpCode.multi, ops }, 3);
  const error = (err: number) => ({ type: OpCode.error, err }) as const;
  const txns = [error(0), error(ErrorCode.badVersion)];
  builder.commit(two, multi.xid, { type: OpCode.multi, txns });
  const failed = { type: -1, path: null, stat: null, results: null };
  const results = [
    { ...failed, err: 0 },
    { ...failed, err: ErrorCode.badVersion },
  ];
  builder.answer(multi, zxidOf(4), { results }, 4);
  const read = builder.ask(two, { type: OpCode.exists, path: '/a', watch: false }, 5);
  builder.answer(read, zxidOf(4), { stat: stat(3) }, 6);
  bench.check();
  builder.answer(read, zxidOf(4), { stat: stat(3, { version: 1 }) }, 6);
  assert.throws(() => bench.check(), /has version 1, not 0/);
});

test('detects a session that sees an older tree', () => {
  const bench = new Bench();
  const read = bench.builder.ask(bench.one, { type: OpCode.exists, path: '/a', watch: false }, 3);
  bench.builder.answer(read, zxidOf(2), ErrorCode.noNode, 4);
  assert.throws(() => bench.check(), /saw 0x100000002 after 0x100000003/);
});

test('detects reordered writes of a session', () => {
  const bench = new Bench();
  const { builder, two } = bench;
  const [first, second] = [builder.ask(two, SET, 3), builder.ask(two, SET, 3)];
  builder.commit(two, second.xid, setTo(1));
  builder.commit(two, first.xid, setTo(2));
  assert.throws(() => bench.check(), /write 2 of .* before its earlier write 1/);
});

test('detects a write ordered before one that completed earlier', () => {
  const bench = new Bench();
  const { builder, one, two } = bench;
  const [late, early] = [builder.ask(two, SET, 9), builder.ask(one, SET, 3)];
  builder.commit(two, late.xid, setTo(1));
  builder.commit(one, early.xid, setTo(2));
  builder.answer(early, zxidOf(5), { stat: stat(3, { version: 2, mzxid: zxidOf(5) }) }, 4);
  assert.throws(() => bench.check(), /was requested after a client had seen 0x100000005/);
});

test('detects a write that the ACL forbids', () => {
  const bench = new Bench();
  const { builder, one, two } = bench;
  const list = [{ perms: 1, id: { scheme: 'world', id: 'anyone' } }];
  const guard = builder.ask(one, { type: OpCode.setAcl, path: '/a', acl: list, version: -1 }, 3);
  builder.commit(one, guard.xid, { type: OpCode.setAcl, path: '/a', acl: list, aversion: 1 });
  const set = builder.ask(two, SET, 3);
  builder.commit(two, set.xid, setTo(1));
  assert.throws(() => bench.check(), /is Ok at .*, not NoAuth/);
});
