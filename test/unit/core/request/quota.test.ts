import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../../../node/core/request/error-code.ts';
import { parseQuota } from '../../../../node/core/tree/quota.ts';
import { Server } from '../../../helpers/tree/quota-server.ts';
import { cloneTree } from '../../../helpers/tree/tree-driver.ts';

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
