import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../../../node/core/request/error-code.ts';
import { OpCode } from '../../../../node/core/request/op-code.ts';
import { Preparer } from '../../../../node/core/request/prepare.ts';
import type { WriteRequest } from '../../../../node/core/request/requests.ts';
import { NO_SESSION } from '../../../../node/core/session-id.ts';
import { OPEN_ACL_UNSAFE } from '../../../../node/core/tree/acl/acl.ts';
import { DataTree } from '../../../../node/core/tree/data-tree.ts';
import { parseQuota } from '../../../../node/core/tree/quota.ts';
import { cpuTimeMs } from '../../../helpers/system/cpu-time.ts';
import { cloneTree } from '../../../helpers/tree/tree-driver.ts';

class Server {
  readonly tree = new DataTree();
  private readonly preparer: Preparer;

  constructor(enforcesQuota = true) {
    this.preparer = new Preparer(this.tree, { skipAcl: false, enforcesQuota });
  }

  write(request: WriteRequest): number {
    const zxid = this.tree.lastZxid + 1;
    const header = { session: NO_SESSION, cxid: 0, zxid, timeMs: 0 };
    const context = { ...header, ids: [], sessionError: ErrorCode.ok };
    const { err } = this.tree.apply(header, this.preparer.prepare(request, context));
    this.preparer.applied(zxid);
    return err;
  }

  create(path: string, text = ''): number {
    const data = Buffer.from(text);
    const acl = OPEN_ACL_UNSAFE;
    return this.write({ type: OpCode.create, path, data, acl, flags: 0, ttlMs: 0 });
  }

  set(path: string, text: string): number {
    return this.write({ type: OpCode.setData, path, data: Buffer.from(text), version: -1 });
  }

  delete(path: string): number {
    return this.write({ type: OpCode.delete, path, version: -1 });
  }

  /** Sets a quota like zkCli's setquota. */
  quota(path: string, limits: string): void {
    let parent = '/zookeeper/quota';
    for (const name of path.slice(1).split('/')) {
      parent += `/${name}`;
      this.create(parent);
    }
    assert.equal(this.create(`${parent}/zookeeper_limits`, limits), 0);
    assert.equal(this.create(`${parent}/zookeeper_stats`, 'count=0,bytes=0'), 0);
  }

  stats(path: string): string {
    const node = this.tree.get(`/zookeeper/quota${path}/zookeeper_stats`);
    return Buffer.from(node?.data ?? []).toString();
  }
}

test("limits are parsed in zkCli's format, including its stray equals sign", () => {
  const text = 'count=3,bytes=-1=;byteHardLimit=9;countHardLimit=4';
  assert.deepEqual(parseQuota(Buffer.from(text)), {
    count: 3,
    bytes: -1,
    byteHardLimit: 9,
    countHardLimit: 4,
  });
  const unlimited = { count: -1, bytes: -1, byteHardLimit: -1, countHardLimit: -1 };
  assert.deepEqual(parseQuota(null), unlimited);
  assert.deepEqual(parseQuota(Buffer.from('count=x,,;=,\xff')), unlimited);
});

test('stats cover the znode and its descendants, and track every change', () => {
  const server = new Server();
  server.create('/a', '12');
  server.create('/a/b', '345');
  server.quota('/a', 'count=10,bytes=100');
  assert.equal(server.stats('/a'), 'count=2,bytes=5');
  server.create('/a/b/c', '6');
  server.set('/a/b', '');
  assert.equal(server.stats('/a'), 'count=3,bytes=3');
  server.delete('/a/b/c');
  server.create('/ab', 'not below /a');
  assert.equal(server.stats('/a'), 'count=2,bytes=2');
  assert.equal(server.tree.get('/zookeeper/quota/a/zookeeper_stats')?.version, 0);
});

test('a hard limit rejects writes and a soft limit does not', () => {
  const server = new Server();
  server.create('/soft');
  server.quota('/soft', 'count=1,bytes=1');
  assert.equal(server.create('/soft/a', 'more than one'), ErrorCode.ok);
  server.create('/hard');
  server.quota('/hard', 'count=-1,bytes=-1=;byteHardLimit=4;countHardLimit=2');
  assert.equal(server.create('/hard/a', '12345'), ErrorCode.quotaExceeded);
  assert.equal(server.create('/hard/a', '1234'), ErrorCode.ok);
  assert.equal(server.create('/hard/b'), ErrorCode.quotaExceeded);
  assert.equal(server.set('/hard/a', '12345'), ErrorCode.quotaExceeded);
  assert.equal(server.set('/hard/a', '4321'), ErrorCode.ok);
  server.delete('/hard/a');
  assert.equal(server.create('/hard/b', '12'), ErrorCode.ok);
});

test('without the limits znode, or with enforceQuota=false, nothing is refused', () => {
  const unenforced = new Server(false);
  unenforced.create('/a');
  unenforced.quota('/a', 'count=-1,bytes=-1=;byteHardLimit=-1;countHardLimit=1');
  assert.equal(unenforced.create('/a/b'), ErrorCode.ok);
  const server = new Server();
  server.create('/a');
  server.quota('/a', 'count=-1,bytes=-1=;byteHardLimit=-1;countHardLimit=1');
  assert.equal(server.create('/a/b'), ErrorCode.quotaExceeded);
  server.delete('/zookeeper/quota/a/zookeeper_limits');
  assert.equal(server.create('/a/b'), ErrorCode.ok);
});

test('nothing is rejected until the stats znode exists', () => {
  const server = new Server();
  server.create('/a');
  server.quota('/a', 'count=-1,bytes=-1=;byteHardLimit=0;countHardLimit=0');
  server.delete('/zookeeper/quota/a/zookeeper_stats');
  assert.equal(server.create('/a/b', '1'), ErrorCode.ok);
});

test('a loaded tree finds its quotas and recounts their usage', () => {
  const server = new Server();
  server.create('/a');
  server.quota('/a', 'count=-1,bytes=-1=;byteHardLimit=-1;countHardLimit=2');
  server.create('/a/b');
  const tree = cloneTree(server.tree);
  assert.equal(tree.quotas.check('/a/c', 0, 1), 'hardExceeded');
  const stats = tree.get('/zookeeper/quota/a/zookeeper_stats');
  assert.equal(Buffer.from(stats?.data ?? []).toString(), 'count=2,bytes=0');
});

test('a quota can be set and loaded on a znode with 150,000 children', () => {
  const server = new Server();
  server.create('/w');
  for (let i = 0; i < 150_000; i += 1) server.create(`/w/${i}`);
  server.quota('/w', 'count=1000000,bytes=-1');
  assert.equal(server.stats('/w'), 'count=150001,bytes=0');
  assert.equal(cloneTree(server.tree).get('/w')?.numChildren, 150_000);
});

test('an unrelated quota does not make writes to a deep path quadratic', () => {
  const path = '/a'.repeat(3000);
  const server = new Server();
  for (let at = 2; at <= path.length; at += 2) server.create(path.slice(0, at));
  const measureSetDataMs = (): number => {
    const startedMs = cpuTimeMs();
    for (let i = 0; i < 500; i += 1) assert.equal(server.set(path, `${i}`), 0);
    return cpuTimeMs() - startedMs;
  };
  measureSetDataMs();
  const baselineMs = measureSetDataMs();
  server.quota('/osgi', 'count=10,bytes=-1');
  const quotaMs = measureSetDataMs();
  assert.ok(quotaMs < 5 * baselineMs + 200, `${quotaMs} ms instead of ${baselineMs} ms`);
});

test('a megabyte of limits is parsed only once', () => {
  const server = new Server();
  server.create('/a');
  server.quota('/a', `count=99999999,bytes=-1;${','.repeat(1_000_000)}`);
  const startedMs = cpuTimeMs();
  for (let i = 0; i < 300; i += 1) assert.equal(server.create(`/a/${i}`), 0);
  assert.ok(cpuTimeMs() - startedMs < 3_000);
});

test('recreating a quota does not scan its subtree', () => {
  const server = new Server();
  server.create('/w');
  for (let i = 0; i < 20_000; i += 1) server.create(`/w/${i}`, 'x');
  server.quota('/w', 'count=-1,bytes=-1');
  const stats = '/zookeeper/quota/w/zookeeper_stats';
  const startedMs = cpuTimeMs();
  for (let i = 0; i < 3_000; i += 1) {
    server.delete(stats);
    server.create(stats);
  }
  assert.ok(cpuTimeMs() - startedMs < 8_000);
  assert.equal(server.stats('/w'), 'count=20001,bytes=20000');
});
