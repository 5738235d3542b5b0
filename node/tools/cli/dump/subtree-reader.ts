/**
 * Reads a subtree as an ordinary client, for `picket dump` and `picket apply`. Both work without a
 * chroot and put it before their path, so that they recognize /zookeeper and can create the chroot.
 */
import { checkPath } from '../../../client/library/arguments.ts';
import { listChildren } from '../../../client/library/children.ts';
import type { Connection } from '../../../client/library/connection.ts';
import { hasCode } from '../../../client/session/client-error.ts';
import { parseConnectString } from '../../../client/session/connect-string.ts';
import type { ZooKeeperClient } from '../../../client/session/zookeeper-client.ts';
import { ErrorCode } from '../../../core/request/error-code.ts';
import type { AclList } from '../../../core/tree/acl/acl.ts';
import { childPath, isInSubtree } from '../../../core/tree/path.ts';
import { SYSTEM_PATH } from '../../../core/tree/special-znodes.ts';
import type { Present } from '../../../server/changes/planner.ts';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import { CommandError } from '../../management/command/command-error.ts';
import type { Progress } from '../../management/command/progress.ts';
import { openConnection, type SessionOptions } from '../../management/connection/session.ts';
import { resolveCommandTarget, type Target } from '../../management/connection/target.ts';
import { DUMP_LIMITS, LIMITS_TEXT } from './dump-format.ts';

export interface Place {
  readonly command: string;
  /** Without the chroot, which is part of `root` instead. */
  readonly target: Target;
  readonly root: string;
  readonly timeoutMs: number;
}

export interface ReadOptions {
  /** Without it, every `acl` is empty. */
  readonly hasAcls: boolean;
  /** Whether to read a child and its descendants. */
  readonly includes: (path: string) => boolean;
}

export interface SubtreeRead {
  /** By path, parents first. */
  readonly znodes: Map<string, Present>;
  readonly unreadable: Set<string>;
}

/** The number of znodes that are read concurrently. */
const BATCH_SIZE = 128;

export async function findPlace(
  command: string,
  path: string,
  options: SessionOptions,
): Promise<Place> {
  checkPath(path);
  const target = await resolveCommandTarget(command, options, { opensSession: true });
  const { chroot } = parseConnectString(target.server);
  const root = path === '/' ? chroot || path : chroot + path;
  if (isInSubtree(root, SYSTEM_PATH))
    throw new CommandError(`${SYSTEM_PATH} belongs to the servers; give another path`);
  const server = target.server.replace(/\/.*/s, '');
  return { command, target: { ...target, server }, root, timeoutMs: options.timeout };
}

export async function withReader<T>(
  { command, target, timeoutMs }: Place,
  work: (connection: Connection) => Promise<T>,
): Promise<T> {
  const connection = await openConnection(command, target, timeoutMs);
  try {
    // The server may lag, and a script must see its earlier writes.
    await connection.read('/', connection.deadline({}), (client) => client.sync('/'));
    return await work(connection);
  } finally {
    await connection.close();
  }
}

export async function readSubtree(
  connection: Connection,
  root: string,
  { hasAcls, includes }: ReadOptions,
  progress: Progress,
): Promise<SubtreeRead> {
  const { znodesMax, bytesMax } = DUMP_LIMITS;
  const [znodes, unreadable] = [new Map<string, Present>(), new Set<string>()];
  const paths = [root];
  let bytes = 0;
  const visit = async (path: string): Promise<void> => {
    const read = (client: ZooKeeperClient) => readZnode(client, path, hasAcls).catch(toAbsence);
    const result = await connection.read(path, connection.deadline({}), read);
    if (result === 'unreadable') unreadable.add(path);
    if (typeof result === 'string') return;
    znodes.set(path, result.znode);
    bytes += path.length + (result.znode.data?.length ?? 0);
    for (const name of result.names) {
      const child = childPath(path, name);
      if (child !== SYSTEM_PATH && includes(child)) paths.push(child);
    }
    if (paths.length > znodesMax || bytes > bytesMax) throw tooLargeError(root);
  };
  for (let done = 0; done < paths.length; ) {
    const batch = paths.slice(done, done + BATCH_SIZE);
    await Promise.all(batch.map(visit));
    done += batch.length;
    progress.show('Reading', done / paths.length);
  }
  return { znodes, unreadable };
}

export function tooLargeError(root: string): CommandError {
  return new CommandError(`${root} exceeds ${LIMITS_TEXT}`, ExitCode.rejected, 'Take it in parts');
}

export function toAbsence(error: unknown): 'missing' | 'unreadable' {
  if (hasCode(error, ErrorCode.noNode)) return 'missing';
  if (hasCode(error, ErrorCode.noAuth)) return 'unreadable';
  throw error;
}

/** Servers hide password hashes from a client without the admin permission. */
export function isMasked(acl: AclList): boolean {
  return acl.some(({ id }) => id.scheme === 'digest' && id.id.endsWith(':x'));
}

async function readZnode(client: ZooKeeperClient, path: string, hasAcls: boolean) {
  // The versions are from before the ACL, so a write that expects them misses no change.
  const [{ data, stat }, { acl }] = await Promise.all([
    client.getData(path),
    hasAcls ? client.getAcl(path) : { acl: [] },
  ]);
  const { czxid, version, aversion, ephemeralOwner } = stat;
  const names = stat.numChildren === 0 ? [] : await listChildren(client, path);
  return { znode: { path, data, acl, czxid, version, aversion, ephemeralOwner }, names };
}
