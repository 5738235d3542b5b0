/** Deletes a znode or a subtree. */

import { childPath } from '../../core/tree/path.ts';
import type { ZooKeeperClient } from '../session/zookeeper-client.ts';
import { badArguments } from './arguments.ts';
import type { Connection } from './connection.ts';
import type { Deadline } from './deadline.ts';
import { isError, withOutcome } from './errors.ts';
import { nullIfMissing, readChildren } from './reads.ts';

/** The number of concurrent requests. */
const BATCH_SIZE = 256;

export async function deleteZnode(
  connection: Connection,
  path: string,
  version: number,
  deadline: Deadline,
): Promise<boolean> {
  const send = (client: ZooKeeperClient) => client.delete(path, version).catch(nullIfMissing);
  const aclChanges = [{ path, acl: [] }];
  return (await connection.write(path, deadline, send, undefined, { aclChanges })) !== null;
}

export async function deleteSubtree(
  connection: Connection,
  root: string,
  rootVersion: number,
  given: Deadline,
): Promise<boolean> {
  const isSystemPath = root === '/zookeeper' && connection.chroot === '';
  if (root === '/' || isSystemPath) throw badArguments('this znode cannot be deleted', root);
  const { env } = given;
  const timeoutMs = given.atMs - env.nowMs();
  let deadline = given;
  let hasDeleted = false;
  let hasDeletedRoot = false;
  // Try the delete before listing children: that saves a request for every leaf, and checks the
  // root's version and delete permission before any descendant is touched.
  const tryDelete = async (path: string): Promise<string[]> => {
    try {
      const version = path === root ? rootVersion : -1;
      const existed = await deleteZnode(connection, path, version, deadline);
      hasDeleted ||= existed;
      if (path === root) hasDeletedRoot = existed;
      return [];
    } catch (error) {
      if (!isError(error, 'NotEmpty')) throw error;
      return [path];
    }
  };
  const list = async (path: string): Promise<string[]> => {
    const names = await connection.read(path, deadline, (client) => readChildren(client, path));
    return names.map((name) => childPath(path, name));
  };
  // Each batch renews the timeout, so that a subtree of any size can go. What others create
  // meanwhile does not, or a busy writer could keep this call from ever ending.
  const each = async (batch: string[], step: typeof list, renews: boolean): Promise<string[]> => {
    const results = await Promise.allSettled(batch.map(step));
    if (renews) deadline = { ...given, atMs: env.nowMs() + timeoutMs };
    return results.flatMap((result) => {
      if (result.status === 'rejected') throw result.reason;
      return result.value;
    });
  };
  const remove = async (paths: readonly string[], isOriginal: boolean): Promise<void> => {
    for (let start = 0; start < paths.length; start += BATCH_SIZE) {
      let parents = await each(paths.slice(start, start + BATCH_SIZE), tryDelete, isOriginal);
      for (let renews = isOriginal; parents.length > 0; renews = false) {
        await remove(await each(parents, list, renews), renews);
        parents = await each(parents, tryDelete, renews);
      }
    }
  };
  try {
    await remove([root], true);
    return hasDeletedRoot;
  } catch (error) {
    throw hasDeleted ? withOutcome(error, 'unknown', 'some znodes were deleted') : error;
  }
}
