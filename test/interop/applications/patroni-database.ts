/** Database helpers for the Patroni tests: start three nodes, write rows and check replication. */
import type { Ensemble } from '../../helpers/servers/ensemble.ts';
import { until } from '../../helpers/system/processes.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';
import { PatroniCluster, type PatroniNode } from './patroni-cluster.ts';

export const PATRONI_TIMEOUT_MS = 60_000;

/** Runs `body` on a cluster that is stopped afterwards; a failure carries the nodes' logs. */
export async function withPatroni(
  ensemble: Ensemble,
  body: (cluster: PatroniCluster) => Promise<void>,
): Promise<void> {
  const dir = tempDir();
  const cluster = await PatroniCluster.create(dir, ensemble.connectString);
  try {
    await body(cluster);
  } catch (error) {
    const text = error instanceof Error ? (error.stack ?? error.message) : String(error);
    throw new Error(`${text}\n${cluster.logs()}`);
  } finally {
    await cluster.stop();
  }
}

/** Starts three nodes and replicates a table with one row; returns the leader. */
export async function startCluster(cluster: PatroniCluster): Promise<PatroniNode> {
  // Start one node first: until it has stored its settings, the others poll only every 10 s.
  cluster.nodes[0]?.start();
  const leader = await cluster.leader(PATRONI_TIMEOUT_MS);
  const replicas = cluster.othersThan(leader);
  for (const name of replicas) cluster.node(name).start();
  await cluster.awaitStreaming(leader, replicas, PATRONI_TIMEOUT_MS);
  await leader.sql('create table event (name text primary key)');
  await write(leader, 'before the failover');
  // Replication is asynchronous, so wait until every node has the row.
  for (const name of replicas) await awaitRowCount(cluster.node(name), 1);
  return leader;
}

export async function write(leader: PatroniNode, name: string): Promise<void> {
  await leader.sql(`insert into event values ('${name}')`);
}

export async function readRows(node: PatroniNode): Promise<string[]> {
  return await node.sql('select name from event order by name');
}

export async function awaitRowCount(node: PatroniNode, count: number): Promise<void> {
  await until(`${node.name} to hold ${count} rows`, PATRONI_TIMEOUT_MS, async () => {
    return (await readRows(node).catch(() => [])).length === count;
  });
}
