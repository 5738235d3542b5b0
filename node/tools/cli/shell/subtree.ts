/** Lists a subtree in zkCli's order. It fetches one level at a time, with one request per znode. */
import { hasCode } from '../../../client/session/client-error.ts';
import type { ZooKeeperClient } from '../../../client/session/zookeeper-client.ts';
import { ErrorCode } from '../../../core/request/error-code.ts';

/** Maximum number of requests in flight. */
const BATCH_SIZE = 100;

/**
 * Returns `root`, its sorted children, and then each child's descendants in the same order, so a
 * znode always precedes its descendants. Rejects if `root` does not exist. A znode that is deleted
 * during the walk is listed without children.
 */
export async function listSubtree(
  client: ZooKeeperClient,
  root: string,
  watch = false,
): Promise<string[]> {
  // As in zkCli, the root's data is watched too.
  if (watch) await client.getData(root, true);
  const childrenOf = new Map<string, string[]>();
  const paths = [root];
  for (let index = 0; index < paths.length; ) {
    const batch = paths.slice(index, index + BATCH_SIZE);
    const children = await Promise.all(
      batch.map((path) => listChildPaths(client, path, watch, path === root)),
    );
    batch.forEach((path, i) => {
      childrenOf.set(path, children[i] ?? []);
    });
    for (const path of children.flat()) paths.push(path);
    index += batch.length;
  }
  return depthFirst(root, childrenOf);
}

function depthFirst(root: string, childrenOf: ReadonlyMap<string, readonly string[]>): string[] {
  const paths = [root];
  const stack = [root];
  for (let path = stack.pop(); path !== undefined; path = stack.pop()) {
    const children = childrenOf.get(path) ?? [];
    for (const child of children) paths.push(child);
    for (const child of [...children].reverse()) stack.push(child);
  }
  return paths;
}

async function listChildPaths(
  client: ZooKeeperClient,
  path: string,
  watch: boolean,
  mustExist: boolean,
): Promise<string[]> {
  try {
    const names = await client.getChildren(path, watch);
    return names.sort().map((name) => (path === '/' ? `/${name}` : `${path}/${name}`));
  } catch (error) {
    if (!mustExist && hasCode(error, ErrorCode.noNode)) return [];
    throw error;
  }
}
