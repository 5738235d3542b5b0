import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../../node/core/request/error-code.ts';
import { OpCode } from '../../../node/core/request/op-code.ts';
import { CreateMode, type Request } from '../../../node/core/request/requests.ts';
import { NO_SESSION } from '../../../node/core/session-id.ts';
import { OPEN_ACL_UNSAFE } from '../../../node/core/tree/acl/acl.ts';
import type { Stat } from '../../../node/core/tree/stat.ts';
import type { Txn } from '../../../node/core/tree/txn.ts';
import type { Operation } from '../../../node/tools/lab/clients/history.ts';
import { HistoryBuilder, zxidOf } from '../../helpers/sim/history-builder.ts';
import { Results } from '../../sim/checkers/results.ts';

const DATA = Buffer.from('1');
const acl = OPEN_ACL_UNSAFE;

function createRequest(path: string, flags: number = CreateMode.persistent): Request {
  return { type: OpCode.create2, path, data: DATA, acl, flags, ttlMs: 0 };
}

function createTxn(path: string, ephemeral = false, parentCversion = 1): Txn {
  return { type: OpCode.create2, path, data: DATA, acl, ephemeral, parentCversion };
}

const SET: Request = { type: OpCode.setData, path: '/a', data: DATA, version: -1 };

function setDataTxn(version: number): Txn {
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
class Fixture {
  readonly builder = new HistoryBuilder();
  readonly one = this.builder.session('c1', 1);
  readonly two = this.builder.session('c2', 2);
  readonly first: Operation;

  constructor() {
    this.builder.commit(this.one, 0, { type: OpCode.createSession, timeoutMs: 4000 });
    this.builder.commit(this.two, 0, { type: OpCode.createSession, timeoutMs: 4000 });
    this.first = this.builder.addRequest(this.one, createRequest('/a'), 1);
    this.builder.commit(this.one, this.first.xid, createTxn('/a'));
    this.builder.addResponse(this.first, zxidOf(3), { path: '/a', stat: stat(3) }, 2);
  }

  check(): void {
    new Results(this.builder.scene, this.builder.agreement).finish();
  }
}

test('accepts responses that match the zxid order', () => {
  const fixture = new Fixture();
  const { builder, one, two } = fixture;
  const set = builder.addRequest(two, SET, 3);
  builder.commit(two, set.xid, setDataTxn(1));
  const changed = { version: 1, mzxid: zxidOf(4) };
  builder.addResponse(set, zxidOf(4), { stat: stat(3, changed) }, 4);
  // A stale read from a lagging server.
  const read = builder.addRequest(one, { type: OpCode.getData, path: '/a', watch: false }, 5);
  builder.addResponse(read, zxidOf(3), { data: DATA, stat: stat(3) }, 6);
  const list = builder.addRequest(two, { type: OpCode.getChildren2, path: '/', watch: false }, 7);
  builder.addResponse(list, zxidOf(4), { children: ['zookeeper', 'a'] }, 8);
  const missingRead = builder.addRequest(two, { type: OpCode.exists, path: '/b', watch: false }, 7);
  builder.addResponse(missingRead, zxidOf(4), ErrorCode.noNode, 8);
  fixture.check();
});

test('after a full disk, accepts SystemError only for a write that adds data', () => {
  const check = (data: Buffer): void => {
    const { builder, two } = new Fixture();
    const set = builder.addRequest(two, { type: OpCode.setData, path: '/a', data, version: -1 }, 3);
    builder.commit(two, set.xid, { type: OpCode.error, err: ErrorCode.systemError });
    builder.addResponse(set, zxidOf(4), ErrorCode.systemError, 4);
    const faults = [{ kind: 'full', target: 1, atMs: 0, forMs: 1 }] as const;
    const scene = { ...builder.scene, plan: { ...builder.scene.plan, faults } };
    new Results(scene, builder.agreement).finish();
  };
  check(Buffer.from('12'));
  assert.throws(() => check(DATA), /is systemError/i);
});

test('detects a write whose result contradicts the order', () => {
  const fixture = new Fixture();
  fixture.builder.addResponse(
    fixture.first,
    zxidOf(3),
    { path: '/a', stat: stat(3, { version: 1 }) },
    2,
  );
  assert.throws(() => fixture.check(), /has version 1, not 0/);

  const other = new Fixture();
  const { builder, two } = other;
  const duplicateCreate = builder.addRequest(two, createRequest('/a'), 3);
  builder.commit(two, duplicateCreate.xid, createTxn('/a'));
  assert.throws(() => other.check(), /is Ok at .*, not NodeExists/);
});

test('detects a read that does not match the tree at its zxid', () => {
  const early = new Fixture();
  const read = early.builder.addRequest(
    early.two,
    { type: OpCode.getData, path: '/a', watch: false },
    3,
  );
  early.builder.addResponse(read, zxidOf(2), { data: DATA, stat: stat(3) }, 4);
  assert.throws(() => early.check(), /found a znode that does not exist/);

  const late = new Fixture();
  const exists = late.builder.addRequest(
    late.two,
    { type: OpCode.exists, path: '/a', watch: false },
    3,
  );
  late.builder.addResponse(exists, zxidOf(3), ErrorCode.noNode, 4);
  assert.throws(() => late.check(), /failed for an existing znode/);

  const other = new Fixture();
  const data = other.builder.addRequest(
    other.two,
    { type: OpCode.getData, path: '/a', watch: false },
    3,
  );
  other.builder.addResponse(data, zxidOf(3), { data: Buffer.from('2'), stat: stat(3) }, 4);
  assert.throws(() => other.check(), /has data 2, not 1/);

  const list = new Fixture();
  const children = list.builder.addRequest(list.two, {
    type: OpCode.getChildren2,
    path: '/',
    watch: false,
  });
  list.builder.addResponse(children, zxidOf(3), { children: ['zookeeper'] }, 4);
  assert.throws(() => list.check(), /lists zookeeper, not zookeeper,a/);

  const uncommitted = new Fixture();
  const sync = uncommitted.builder.addRequest(uncommitted.two, { type: OpCode.sync, path: '/' }, 3);
  uncommitted.builder.addResponse(sync, zxidOf(9), {}, 4);
  assert.throws(() => uncommitted.check(), /not among the committed transactions/);
});

test('detects a transaction that no client requested', () => {
  const fixture = new Fixture();
  fixture.builder.commit(fixture.two, 7, setDataTxn(1));
  assert.throws(() => fixture.check(), /no client requested/);
});

test('detects a write after its session was closed', () => {
  const fixture = new Fixture();
  const { builder, two } = fixture;
  builder.commit(two, 0, { type: OpCode.closeSession, paths: [] });
  const set = builder.addRequest(two, SET, 3);
  builder.commit(two, set.xid, setDataTxn(1));
  assert.throws(() => fixture.check(), /after its session ended/);
});

test('a multi is all or nothing', () => {
  const fixture = new Fixture();
  const { builder, two } = fixture;
  const ops = [
    { type: OpCode.setData, path: '/a', data: DATA, version: -1 },
    { type: OpCode.check, path: '/a', version: 0 },
  ] as const;
  const multi = builder.addRequest(two, { type: OpCode.multi, ops }, 3);
  const error = (err: number) => ({ type: OpCode.error, err }) as const;
  const txns = [error(0), error(ErrorCode.badVersion)];
  builder.commit(two, multi.xid, { type: OpCode.multi, txns });
  const failed = { type: -1, path: null, stat: null, results: null };
  const results = [
    { ...failed, err: 0 },
    { ...failed, err: ErrorCode.badVersion },
  ];
  builder.addResponse(multi, zxidOf(4), { results }, 4);
  const read = builder.addRequest(two, { type: OpCode.exists, path: '/a', watch: false }, 5);
  builder.addResponse(read, zxidOf(4), { stat: stat(3) }, 6);
  fixture.check();
  builder.addResponse(read, zxidOf(4), { stat: stat(3, { version: 1 }) }, 6);
  assert.throws(() => fixture.check(), /has version 1, not 0/);
});

test('detects a session that sees an older tree', () => {
  const fixture = new Fixture();
  const read = fixture.builder.addRequest(
    fixture.one,
    { type: OpCode.exists, path: '/a', watch: false },
    3,
  );
  fixture.builder.addResponse(read, zxidOf(2), ErrorCode.noNode, 4);
  assert.throws(() => fixture.check(), /saw 0x100000002 after 0x100000003/);
});

test('detects reordered writes of a session', () => {
  const fixture = new Fixture();
  const { builder, two } = fixture;
  const [first, second] = [builder.addRequest(two, SET, 3), builder.addRequest(two, SET, 3)];
  builder.commit(two, second.xid, setDataTxn(1));
  builder.commit(two, first.xid, setDataTxn(2));
  assert.throws(() => fixture.check(), /write 2 of .* before its earlier write 1/);
});

test('detects a write ordered before one that completed earlier', () => {
  const fixture = new Fixture();
  const { builder, one, two } = fixture;
  const [late, early] = [builder.addRequest(two, SET, 9), builder.addRequest(one, SET, 3)];
  builder.commit(two, late.xid, setDataTxn(1));
  builder.commit(one, early.xid, setDataTxn(2));
  builder.addResponse(early, zxidOf(5), { stat: stat(3, { version: 2, mzxid: zxidOf(5) }) }, 4);
  assert.throws(() => fixture.check(), /was requested after a client had seen 0x100000005/);
});

test('detects a write that the ACL forbids', () => {
  const fixture = new Fixture();
  const { builder, one, two } = fixture;
  const list = [{ perms: 1, id: { scheme: 'world', id: 'anyone' } }];
  const setAcl = builder.addRequest(
    one,
    { type: OpCode.setAcl, path: '/a', acl: list, version: -1 },
    3,
  );
  builder.commit(one, setAcl.xid, { type: OpCode.setAcl, path: '/a', acl: list, aversion: 1 });
  const set = builder.addRequest(two, SET, 3);
  builder.commit(two, set.xid, setDataTxn(1));
  assert.throws(() => fixture.check(), /is Ok at .*, not NoAuth/);
});
