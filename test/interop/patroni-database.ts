/**
 * What the Patroni tests do with their database: bring up three nodes, write rows, and see that
 * nodes hold them.
 */
import type { Ensemble } from '../helpers/servers/ensemble.ts';
import { until } from '../helpers/system/processes.ts';
import { withTempDir } from './harness.ts';
import { PatroniCluster, type PatroniNode } from './patroni-cluster.ts';

export const PATIENCE_MS = 60_000;

/** Runs `body` on a cluster that is stopped afterwards; a failure carries the nodes' logs. */
export async function withPatroni(
  ensemble: Ensemble,
  body: (cluster: PatroniCluster) => Promise<void>,
): Promise<void> {
  await withTempDir(async (dir) => {
    const cluster = await PatroniCluster.create(dir, ensemble.connectString);
    try {
      await body(cluster);
    } catch (error) {
      const text = error instanceof Error ? (error.stack ?? error.message) : String(error);
      throw new Error(`${text}\n${cluster.logs()}`);
    } finally {
      await cluster.stop();
    }
  });
}

/** All three nodes with a table and its first row on each; the leading one. */
export async function comesUp(cluster: PatroniCluster): Promise<PatroniNode> {
  // Until the first one has stored its settings, the others look every ten seconds only.
  cluster.nodes[0]?.start();
  const leader = await cluster.leader(PATIENCE_MS);
  const replicas = cluster.othersThan(leader);
  for (const name of replicas) cluster.node(name).start();
  await cluster.streaming(leader, replicas, PATIENCE_MS);
  await leader.sql('create table event (name text primary key)');
  await write(leader, 'before the failover');
  // Replication is asynchronous: what is to survive has to be on every node.
  for (const name of replicas) await holds(cluster.node(name), 1);
  return leader;
}

export async function write(leader: PatroniNode, name: string): Promise<void> {
  await leader.sql(`insert into event values ('${name}')`);
}

export async function rows(node: PatroniNode): Promise<string[]> {
  return await node.sql('select name from event order by name');
}

export async function holds(node: PatroniNode, count: number): Promise<void> {
  await until(`${node.name} to hold ${count} rows`, PATIENCE_MS, async () => {
    return (await rows(node).catch(() => [])).length === count;
  });
}
