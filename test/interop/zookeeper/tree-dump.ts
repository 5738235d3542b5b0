/**
 * Reads every server's tree through kazoo and compares data, ACL and every Stat field. Trees are
 * equal only if no client could distinguish them.
 */
import assert from 'node:assert/strict';
import { startKazoo } from '../../helpers/interop/harness.ts';
import { awaitEqualZxids, connectStringOf, type Ensemble } from '../../helpers/servers/ensemble.ts';

export type Tree = ReadonlyMap<string, Znode>;

export interface Znode {
  /** Base64, or null for a znode without data. */
  readonly data: string | null;
  readonly acl: readonly unknown[];
  readonly stat: Readonly<Record<string, number>>;
}

/** Each server writes this znode locally at startup, so its Stat differs and is not compared. */
const CONFIG_PATH = '/zookeeper/config';

export async function dumpTrees(ensemble: Ensemble, sids: readonly number[]): Promise<Tree[]> {
  const hosts = connectStringOf(ensemble, sids);
  const output = await startKazoo('dump_trees.py', hosts).awaitSuccess();
  const trees = new Map<string, Map<string, Znode>>(hosts.split(',').map((h) => [h, new Map()]));
  for (const line of output.split('\n').filter((text) => text.startsWith('{'))) {
    const { member, path, ...znode }: Znode & { member: string; path: string } = JSON.parse(line);
    trees.get(member)?.set(path, path === CONFIG_PATH ? { ...znode, stat: {} } : znode);
  }
  return [...trees.values()];
}

/** Waits until `sids` (default: all) have the same zxid; fails if their trees differ. */
export async function assertEqualTrees(
  ensemble: Ensemble,
  when: string,
  sids: readonly number[] = ensemble.servers.map((server) => server.sid),
): Promise<Tree> {
  await awaitEqualZxids(ensemble, sids);
  const [first = new Map<string, Znode>(), ...others] = await dumpTrees(ensemble, sids);
  assert.ok(first.size > 3, `server ${sids[0]} has a tree`);
  others.forEach((tree, i) => {
    const label = `servers ${sids[0]} and ${sids[i + 1]} ${when}`;
    for (const path of new Set([...first.keys(), ...tree.keys()])) {
      assert.deepEqual(
        { path, who: label, ...tree.get(path) },
        { path, who: label, ...first.get(path) },
      );
    }
  });
  return first;
}
