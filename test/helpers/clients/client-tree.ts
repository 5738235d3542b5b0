/**
 * Reads a server's tree through a client, and compares trees: data, ACL, every Stat field and
 * ZooKeeper's digest. Trees are equal only if no client could distinguish them.
 */
import assert from 'node:assert/strict';
import { ZooKeeperClient } from '../../../node/client/session/zookeeper-client.ts';
import { znodeDigest } from '../../../node/core/tree/digest/digest.ts';
import type { ZnodeRecord } from '../../../node/core/tree/table/znode.ts';
import { type Ensemble, hostPort } from '../servers/ensemble.ts';

/** Znodes by path. */
export type ClientTree = ReadonlyMap<string, ZnodeRecord>;

/** Maximum number of reads in flight. */
const WINDOW = 1000;
/** Each server writes this znode locally at startup, so its Stat differs. */
const CONFIG_PATH = '/zookeeper/config';

/** Connects a client to the given servers, trying them in order. */
export async function connectClient(
  ensemble: Ensemble,
  sids: readonly number[],
  sessionTimeoutMs = 30_000,
): Promise<ZooKeeperClient> {
  const client = new ZooKeeperClient({
    connectString: sids.map((sid) => hostPort(ensemble.server(sid))).join(','),
    sessionTimeoutMs,
    shuffle: (hosts) => hosts,
  });
  await client.connect();
  return client;
}

/** Reads the tree at `root`, including everything committed before the call. */
export async function readTree(client: ZooKeeperClient, root = '/'): Promise<ClientTree> {
  await client.sync(root);
  const tree = new Map<string, ZnodeRecord>();
  for (let level = [root]; level.length > 0; ) {
    const nextLevel: string[] = [];
    for (let offset = 0; offset < level.length; offset += WINDOW) {
      const nodes = level.slice(offset, offset + WINDOW).map((path) => readNode(client, path));
      for (const { record, children } of await Promise.all(nodes)) {
        if (record.path !== CONFIG_PATH) tree.set(record.path, record);
        for (const name of children) {
          nextLevel.push(record.path === '/' ? `/${name}` : `${record.path}/${name}`);
        }
      }
    }
    level = nextLevel;
  }
  return tree;
}

async function readNode(
  client: ZooKeeperClient,
  path: string,
): Promise<{ record: ZnodeRecord; children: readonly string[] }> {
  const [{ data, stat }, { acl }] = await Promise.all([client.getData(path), client.getAcl(path)]);
  const children = stat.numChildren === 0 ? [] : await client.getChildren(path);
  const { czxid, mzxid, pzxid, ctime, mtime, version, aversion, ephemeralOwner } = stat;
  // The reported cversion counts creations and deletions; the stored one only creations.
  const cversion = (stat.cversion + stat.numChildren) / 2;
  const times = { czxid, mzxid, pzxid, ctime, mtime };
  const record = { path, data, acl, ...times, version, cversion, aversion, ephemeralOwner };
  return { record, children };
}

/** ZooKeeper's digest of the tree, version 2. */
export function computeTreeDigest(tree: ClientTree): bigint {
  let total = 0n;
  for (const record of tree.values()) total += BigInt(znodeDigest(record));
  return BigInt.asUintN(64, total);
}

/**
 * Reads the tree from each of `sids` (default: all) and fails at the first difference. Returns the
 * first tree.
 */
export async function assertEqualTrees(
  ensemble: Ensemble,
  sids: readonly number[] = ensemble.servers.map((server) => server.sid),
): Promise<ClientTree> {
  const trees = await Promise.all(sids.map((sid) => readServerTree(ensemble, sid)));
  return assertSameTrees(trees, sids);
}

/** Compares trees that have already been read, one for each of `sids`. */
export function assertSameTrees(trees: readonly ClientTree[], sids: readonly number[]): ClientTree {
  const [first = new Map<string, ZnodeRecord>(), ...others] = trees;
  others.forEach((tree, i) => {
    const label = `servers ${sids[0]} and ${sids[i + 1]}`;
    for (const path of new Set([...first.keys(), ...tree.keys()])) {
      assert.deepEqual(describe(tree.get(path)), describe(first.get(path)), `${path} on ${label}`);
    }
    assert.equal(computeTreeDigest(tree), computeTreeDigest(first), `the digests of ${label}`);
  });
  return first;
}

async function readServerTree(ensemble: Ensemble, sid: number): Promise<ClientTree> {
  const client = await connectClient(ensemble, [sid]);
  try {
    return await readTree(client);
  } finally {
    await client.close();
  }
}

/** One string per znode: cheap to compare, and readable in a diff. */
function describe(record: ZnodeRecord | undefined): string {
  if (record === undefined) return 'missing';
  const data = record.data === null ? null : Buffer.from(record.data).toString('latin1');
  return JSON.stringify({ ...record, data, ephemeralOwner: String(record.ephemeralOwner) });
}
