/** Deletes a znode or a subtree. */
import type { ZooKeeperClient } from '../client/zookeeper-client.ts';
import { childPath } from '../core/tree/path.ts';
import { badArguments } from './arguments.ts';
import type { Connection } from './connection.ts';
import type { Deadline } from './deadline.ts';
import { isError, withOutcome } from './errors.ts';
import { nullIfMissing, readChildren } from './reads.ts';

/** The number of siblings that are deleted concurrently. */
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
  deadline: Deadline,
): Promise<boolean> {
  const isSystemPath = root === '/zookeeper' && connection.chroot === '';
  if (root === '/' || isSystemPath) throw badArguments('this znode cannot be deleted', root);
  let hasDeleted = false;
  // Try the delete before listing children: that saves a request for every leaf, and checks the
  // root's version and delete permission before any descendant is touched.
  const remove = async (path: string, version: number): Promise<boolean> => {
    for (;;) {
      try {
        const existed = await deleteZnode(connection, path, version, deadline);
        hasDeleted ||= existed;
        return existed;
      } catch (error) {
        if (!isError(error, 'NotEmpty')) throw error;
      }
      const names = await connection.read(path, deadline, (client) => readChildren(client, path));
      for (let start = 0; start < names.length; start += BATCH_SIZE) {
        const batch = names.slice(start, start + BATCH_SIZE);
        const results = await Promise.allSettled(
          batch.map((name) => remove(childPath(path, name), -1)),
        );
        for (const result of results) if (result.status === 'rejected') throw result.reason;
      }
    }
  };
  try {
    return await remove(root, rootVersion);
  } catch (error) {
    throw hasDeleted ? withOutcome(error, 'unknown', 'some znodes were deleted') : error;
  }
}
