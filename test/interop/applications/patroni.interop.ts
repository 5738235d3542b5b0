/**
 * Three Patroni nodes with three Picket servers as their store. The database leader fails over
 * without losing a row and rejoins as a replica; the store's leader fails without affecting the
 * database; a requested switchover succeeds.
 */
import assert from 'node:assert/strict';
import { interopTest, startThree, withEnsemble } from '../../helpers/interop/harness.ts';
import { awaitLeader, type Ensemble } from '../../helpers/servers/ensemble.ts';
import { until } from '../../helpers/system/processes.ts';
import {
  CLUSTER_NAME,
  isLeader,
  type PatroniCluster,
  type PatroniNode,
} from './patroni-cluster.ts';
import {
  awaitRowCount,
  PATRONI_TIMEOUT_MS,
  readRows,
  startCluster,
  withPatroni,
  write,
} from './patroni-database.ts';

interopTest('Patroni: failover, return, loss of the store leader, switchover', ['patroni'], () =>
  withEnsemble(startThree(), (ensemble) =>
    withPatroni(ensemble, async (cluster) => {
      const first = await startCluster(cluster);
      const second = await testFailover(cluster, first);
      await testRejoin(cluster, second, first);
      await testStoreFailover(cluster, ensemble, second);
      await testSwitchover(cluster, second, first);
    }),
  ),
);

async function testFailover(cluster: PatroniCluster, first: PatroniNode): Promise<PatroniNode> {
  const before = await timelineOf(first);
  await first.kill();
  const second = await cluster.leader(PATRONI_TIMEOUT_MS, first);
  await until('the new timeline', PATRONI_TIMEOUT_MS, async () => {
    return (await second.status())?.timeline === before + 1;
  });
  assert.deepEqual(await readRows(second), ['before the failover']);
  await write(second, 'after the failover');
  return second;
}

async function testRejoin(cluster: PatroniCluster, leader: PatroniNode, killed: PatroniNode) {
  killed.start();
  await cluster.awaitStreaming(leader, cluster.othersThan(leader), PATRONI_TIMEOUT_MS);
  await awaitRowCount(killed, 2);
}

/** Until all nodes have reconnected, there must be no failover, restart or failed write. */
async function testStoreFailover(
  cluster: PatroniCluster,
  ensemble: Ensemble,
  leader: PatroniNode,
): Promise<void> {
  const before = await leader.status();
  const storeLeader = await awaitLeader(ensemble);
  await ensemble.kill(storeLeader, 'SIGKILL');
  let isElected = false;
  const election = awaitLeader(ensemble, storeLeader).then(() => {
    isElected = true;
  });
  let thresholdS = Number.POSITIVE_INFINITY;
  let written = 0;
  await until('every node to reconnect to the store', PATRONI_TIMEOUT_MS, async () => {
    written += 1;
    await write(leader, `store leader lost ${written}`);
    if (!isElected) return false;
    if (thresholdS === Number.POSITIVE_INFINITY) thresholdS = Date.now() / 1000 + 1;
    const statuses = await Promise.all(cluster.nodes.map((node) => node.status()));
    return statuses.every(
      (status) => status !== undefined && status.lastStoreContactS > thresholdS,
    );
  });
  await election;
  assert.equal((await cluster.leader(PATRONI_TIMEOUT_MS)).name, leader.name);
  const after = await leader.status();
  assert.equal(after?.timeline, before?.timeline, 'no replica was promoted');
  assert.equal(after?.postmasterStart, before?.postmasterStart, 'PostgreSQL was not restarted');
  for (const node of cluster.nodes) await awaitRowCount(node, 2 + written);
  await ensemble.restart(storeLeader);
}

async function testSwitchover(cluster: PatroniCluster, from: PatroniNode, to: PatroniNode) {
  const before = await readRows(from);
  const { name } = from;
  await cluster.ctl(
    'switchover',
    '--leader',
    name,
    '--candidate',
    to.name,
    '--force',
    CLUSTER_NAME,
  );
  assert.equal((await cluster.leader(PATRONI_TIMEOUT_MS, from)).name, to.name);
  await cluster.awaitStreaming(to, cluster.othersThan(to), PATRONI_TIMEOUT_MS);
  assert.deepEqual(await readRows(to), before);
  await write(to, 'after the switchover');
  await awaitRowCount(from, before.length + 1);
}

async function timelineOf(node: PatroniNode): Promise<number> {
  const status = await node.status();
  assert.ok(status !== undefined && isLeader(status), `${node.name} leads`);
  assert.ok(status.timeline !== undefined, 'a leader has a timeline');
  return status.timeline;
}
