/** Quotas stay cheap on large trees, deep paths and long limits. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { cpuTimeMs } from '../../../helpers/system/cpu-time.ts';
import { Server } from '../../../helpers/tree/quota-server.ts';
import { cloneTree } from '../../../helpers/tree/tree-driver.ts';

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
