import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../../../node/core/request/error-code.ts';
import { OpCode } from '../../../../node/core/request/op-code.ts';
import { Preparer } from '../../../../node/core/request/prepare.ts';
import { CreateMode, type WriteRequest } from '../../../../node/core/request/requests.ts';
import { NO_SESSION } from '../../../../node/core/session-id.ts';
import { OPEN_ACL_UNSAFE } from '../../../../node/core/tree/acl/acl.ts';
import { DataTree } from '../../../../node/core/tree/data-tree.ts';
import { TTL_MAX_MS } from '../../../../node/core/tree/owner.ts';
import { TransientScan } from '../../../../node/core/tree/transient-nodes.ts';
import { TxnAges } from '../../../../node/core/tree/txn-ages.ts';

const NO_LIMIT = 1000;

class Bench {
  readonly tree = new DataTree();
  private readonly ages = new TxnAges();
  private readonly preparer = new Preparer(this.tree, { skipAcl: false });

  /** Gives the transaction a misleading wall-clock time, which must not affect the age. */
  write(request: WriteRequest, atMs = 0): number {
    const zxid = this.tree.lastZxid + 1;
    const session = NO_SESSION;
    const context = { session, ids: [], zxid, timeMs: 0, sessionError: ErrorCode.ok };
    const txn = this.preparer.prepare(request, context);
    const { err } = this.tree.apply({ session, cxid: 0, zxid, timeMs: -atMs }, txn);
    this.preparer.applied(zxid);
    this.ages.applied(zxid, atMs);
    return err;
  }

  findExpired(nowMs: number, { neverUsedMs = 0, dueMax = NO_LIMIT } = {}): readonly string[] {
    const scan = new TransientScan(this.tree, { neverUsedMs });
    return scan.next((zxid) => this.ages.ageOf(zxid, nowMs), dueMax, NO_LIMIT);
  }
}

function create(path: string, type: 1 | 19 | 21 = 1, ttlMs = 0): WriteRequest {
  const flags = type === 21 ? CreateMode.persistentWithTtl : type === 19 ? CreateMode.container : 0;
  return { type, path, data: null, acl: OPEN_ACL_UNSAFE, flags, ttlMs };
}

const remove = (path: string): WriteRequest => ({ type: OpCode.delete, path, version: -1 });

test('a container expires when its last child is deleted, but not before it had one', () => {
  const bench = new Bench();
  bench.write(create('/c', OpCode.createContainer));
  assert.deepEqual(bench.findExpired(1e9), []);
  bench.write(create('/c/a'));
  assert.deepEqual(bench.findExpired(1e9), []);
  bench.write(remove('/c/a'));
  assert.deepEqual(bench.findExpired(0), ['/c']);
});

test('an unused container expires after neverUsedMs, if that is set', () => {
  const bench = new Bench();
  bench.write(create('/c', OpCode.createContainer), 1000);
  bench.write({ type: OpCode.setData, path: '/c', data: null, version: -1 }, 1400);
  assert.deepEqual(bench.findExpired(1500, { neverUsedMs: 500 }), []);
  assert.deepEqual(bench.findExpired(1501, { neverUsedMs: 500 }), ['/c']);
});

test('a TTL znode expires when it is unmodified for its TTL and has no children', () => {
  const bench = new Bench();
  bench.write(create('/t', OpCode.createTtl, 100), 1000);
  assert.deepEqual(bench.findExpired(1100), []);
  assert.deepEqual(bench.findExpired(1101), ['/t']);
  bench.write({ type: OpCode.setData, path: '/t', data: null, version: -1 }, 1200);
  assert.deepEqual(bench.findExpired(1300), []);
  bench.write(create('/t/child'), 1200);
  assert.deepEqual(bench.findExpired(9999), []);
});

test('the maximum TTL is honored', () => {
  const bench = new Bench();
  bench.write(create('/t', OpCode.createTtl, TTL_MAX_MS), 7);
  assert.deepEqual(bench.findExpired(7 + TTL_MAX_MS), []);
  assert.deepEqual(bench.findExpired(8 + TTL_MAX_MS), ['/t']);
});

test('a scan returns at most the requested number of paths', () => {
  const bench = new Bench();
  for (let i = 0; i < 5; i += 1) bench.write(create(`/t${i}`, OpCode.createTtl, 1));
  assert.deepEqual(bench.findExpired(100, { dueMax: 2 }), ['/t0', '/t1']);
});

test('a scan resumes where it stopped despite creates and deletes, then restarts', () => {
  const bench = new Bench();
  for (let i = 0; i < 5; i += 1) bench.write(create(`/t${i}`, OpCode.createTtl, 1));
  const scan = new TransientScan(bench.tree, { neverUsedMs: 0 });
  const next = (dueMax = NO_LIMIT): readonly string[] => scan.next(() => 100, dueMax, 2);
  assert.deepEqual(next(), ['/t0', '/t1']);
  bench.write(remove('/t0'));
  bench.write(remove('/t2'));
  bench.write(create('/t5', OpCode.createTtl, 1));
  assert.deepEqual(next(1), ['/t3']);
  assert.deepEqual(next(), ['/t4', '/t5']);
  assert.deepEqual(next(), [], 'the scan reached the end');
  assert.deepEqual(next(), ['/t1', '/t3']);
});

test('deleteContainer is rejected if a child was added or the znode was replaced', () => {
  const bench = new Bench();
  const { tree } = bench;
  const deleteContainer = (path: string): WriteRequest => ({ type: OpCode.deleteContainer, path });
  bench.write(create('/c', OpCode.createContainer));
  bench.write(create('/c/a'));
  assert.equal(bench.write(deleteContainer('/c')), ErrorCode.notEmpty);
  bench.write(create('/plain'));
  assert.equal(bench.write(deleteContainer('/plain')), ErrorCode.badVersion);
  assert.equal(bench.write(deleteContainer('/none')), ErrorCode.noNode);
  bench.write(remove('/c/a'));
  assert.equal(bench.write(deleteContainer('/c')), ErrorCode.ok);
  assert.equal(tree.get('/c'), undefined);
  assert.deepEqual([...tree.transientNodes()], []);
});
