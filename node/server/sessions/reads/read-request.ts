/**
 * Entry point of `sessions/reads`: builds the reply to a decoded read. Reads are served from the
 * local tree after the session's earlier requests have completed. `sliced-read.ts` handles large
 * reads.
 *
 * No change may be missed between reading the data and setting its watch, so both happen in the
 * same event-loop iteration.
 */

import {
  type ReadResult,
  writeChildPartReply,
  writeGetAclReply,
  writeGetChildren2Reply,
  writeGetChildrenReply,
  writeGetDataReply,
  writeHeaderReply,
  writeIntReply,
  writeMultiReadReply,
  writePathsReply,
  writeStatReply,
  writeWhoAmIReply,
} from '../../../common/jute/replies.ts';
import { type JuteWriter, SHARED_BYTES_MIN } from '../../../common/jute/writer.ts';
import { assertNever } from '../../../core/invariant.ts';
import { ErrorCode } from '../../../core/request/error-code.ts';
import { OpCode } from '../../../core/request/op-code.ts';
import {
  AddWatchMode,
  type AddWatchRequest,
  type GetAclRequest,
  type Ids,
  type MultiReadOp,
  type PathWatchRequest,
  type ReadRequest,
  type SetWatchesRequest,
  WatcherType,
  type WatchKindRequest,
} from '../../../core/request/requests.ts';
import type { SessionId } from '../../../core/session-id.ts';
import { isAccessPath } from '../../../core/tree/access-znodes.ts';
import { checkAcl, isSuperUser, maskDigest } from '../../../core/tree/acl/access.ts';
import { type Id, Perms } from '../../../core/tree/acl/acl.ts';
import type { DataTree } from '../../../core/tree/data-tree.ts';
import { isInSubtree, normalizeReadPath } from '../../../core/tree/path.ts';
import { CONFIG_PATH } from '../../../core/tree/special-znodes.ts';
import { type ChildNames, statOf, type Znode } from '../../../core/tree/table/znode.ts';
import type { Watcher } from '../../../core/tree/watches/watches.ts';
import type { Replica } from '../../../storage/replica/replica.ts';
import { loginsOf } from '../authentication.ts';
import { listPart } from './child-part.ts';

export interface Reader {
  readonly replica: Replica;
  readonly skipAcl: boolean;
  readonly anySaslUser?: string | undefined;
  readonly ids: Ids;
  readonly session: SessionId;
  readonly watcher: Watcher;
  /** Called if a requested watch was not set because of the memory limit. */
  readonly onWatchLimit: () => void;
  readonly boardFault?: () => string | undefined;
}

export const READS: ReadonlySet<number> = new Set<OpCode>([
  ...[OpCode.exists, OpCode.getData, OpCode.getAcl, OpCode.getChildren, OpCode.getChildren2],
  ...[OpCode.getEphemerals, OpCode.getAllChildrenNumber, OpCode.multiRead, OpCode.whoAmI],
  ...[OpCode.addWatch, OpCode.removeWatches, OpCode.checkWatches],
  ...[OpCode.setWatches, OpCode.setWatches2],
]);

/** Appends the reply to one read. */
export function serveRead(
  reader: Reader,
  xid: number,
  request: ReadRequest,
  writer: JuteWriter,
): void {
  const { tree } = reader.replica;
  switch (request.type) {
    case OpCode.exists:
      return serveExists(reader, xid, request, writer);
    case OpCode.getData:
    case OpCode.getChildren:
    case OpCode.getChildren2:
      return serveNode(reader, xid, request, writer);
    case OpCode.getAcl:
      return serveAcl(reader, xid, request, writer);
    case OpCode.multiRead: {
      return writeMultiReadReply(writer, xid, tree.lastZxid, readAll(reader, request.ops));
    }
    case OpCode.getEphemerals: {
      const paths = findEphemerals(reader, request.prefix);
      return writePathsReply(writer, xid, tree.lastZxid, paths);
    }
    case OpCode.getAllChildrenNumber: {
      const node = tree.get(normalizeReadPath(request.path));
      const err = checkReadable(reader, node);
      if (node === undefined || err !== ErrorCode.ok) {
        return writeHeaderReply(writer, xid, tree.lastZxid, err);
      }
      // As in ZooKeeper, the count includes the root itself when it is addressed as ''.
      const rootCount = request.path === '' ? 1 : 0;
      const count = rootCount + countListedDescendants(tree, node);
      return writeIntReply(writer, xid, tree.lastZxid, count);
    }
    case OpCode.whoAmI: {
      const users = loginsOf(reader.ids).map(stripSecret);
      const boardFault = request.asksBoard ? reader.boardFault?.() : undefined;
      return writeWhoAmIReply(writer, xid, tree.lastZxid, users, boardFault);
    }
    case OpCode.addWatch:
    case OpCode.removeWatches:
    case OpCode.checkWatches:
    case OpCode.setWatches:
    case OpCode.setWatches2:
      return serveWatch(reader, xid, request, writer);
    default:
      return assertNever(request, 'read');
  }
}

/** The watch is set whether or not the znode exists. */
function serveExists(
  reader: Reader,
  xid: number,
  request: PathWatchRequest,
  writer: JuteWriter,
): void {
  const { replica, watcher } = reader;
  const zxid = replica.tree.lastZxid;
  // As in ZooKeeper, only `exists` rejects NUL in a path, since it would set a watch on that path.
  // The other reads just find no znode.
  if (request.path.includes('\0')) {
    return writeHeaderReply(writer, xid, zxid, ErrorCode.badArguments);
  }
  const node = replica.tree.get(normalizeReadPath(request.path));
  if (node !== undefined && !isPermitted(reader, node, Perms.read)) {
    return writeHeaderReply(writer, xid, zxid, ErrorCode.noAuth);
  }
  if (request.watch && !replica.watches.addData(request.path, watcher)) {
    return refuseWatch(reader, xid, writer);
  }
  if (node === undefined) return writeHeaderReply(writer, xid, zxid, ErrorCode.noNode);
  replica.metrics.recordRead(request.path, 0);
  writeStatReply(writer, xid, zxid, statOf(node));
}

function serveNode(
  reader: Reader,
  xid: number,
  request: PathWatchRequest,
  writer: JuteWriter,
): void {
  const { replica, watcher } = reader;
  const zxid = replica.tree.lastZxid;
  const node = replica.tree.get(normalizeReadPath(request.path));
  const err = checkReadable(reader, node);
  if (node === undefined || err !== ErrorCode.ok) return writeHeaderReply(writer, xid, zxid, err);
  if (request.type === OpCode.getData) {
    if (request.watch && !replica.watches.addData(request.path, watcher)) {
      return refuseWatch(reader, xid, writer);
    }
    replica.metrics.recordRead(request.path, node.dataLength);
    const data = node.dataLength < SHARED_BYTES_MIN ? node.dataView : node.data;
    return writeGetDataReply(writer, xid, zxid, data, statOf(node));
  }
  if (request.watch && !replica.watches.addChild(request.path, watcher)) {
    return refuseWatch(reader, xid, writer);
  }
  if (request.cursor !== undefined) {
    const part = listPart(replica.tree, node, request.cursor);
    if (part === null) return writeHeaderReply(writer, xid, zxid, ErrorCode.badVersion);
    const length = part.names.reduce((sum, name) => sum + name.length, 0);
    replica.metrics.recordRead(request.path, length);
    return writeChildPartReply(writer, xid, zxid, part);
  }
  replica.metrics.recordRead(request.path, node.childNamesLength);
  if (request.type === OpCode.getChildren) {
    return writeGetChildrenReply(writer, xid, zxid, listedChildren(node));
  }
  writeGetChildren2Reply(writer, xid, zxid, listedChildren(node), statOf(node));
}

/** Omits the access znodes, which would stop everyone but the super user from walking the tree. */
function listedChildren(node: Znode): ChildNames {
  if (node.path !== CONFIG_PATH) return node;
  const listed = [...node.children()].filter(({ path }) => !isAccessPath(path));
  return {
    numChildren: listed.length,
    writeChildNames(sink) {
      for (const child of listed) child.writeName(sink);
    },
  };
}

function countListedDescendants(tree: DataTree, node: Znode): number {
  const config = isInSubtree(CONFIG_PATH, node.path) ? tree.get(CONFIG_PATH) : undefined;
  return node.descendants - (config ? config.numChildren - listedChildren(config).numChildren : 0);
}

/** Replies with SystemError, which every client library handles by not registering the watch. */
export function refuseWatch(reader: Reader, xid: number, writer: JuteWriter): void {
  reader.onWatchLimit();
  writeHeaderReply(writer, xid, reader.replica.tree.lastZxid, ErrorCode.systemError);
}

/** A generator, so that the data of thousands of znodes is never in memory at the same time. */
function* readAll(
  reader: Reader,
  ops: readonly MultiReadOp[],
): IterableIterator<ReadResult<ChildNames>> {
  for (const op of ops) yield readOne(reader, op);
}

/**
 * One operation of a multiRead, which fails independently. Its watch flag is ignored: ZooKeeper
 * drops the flag when decoding (MultiOperationRecord.java), so no client expects events.
 */
export function readOne(reader: Reader, op: MultiReadOp): ReadResult<ChildNames> {
  const { tree, metrics } = reader.replica;
  const node = tree.get(normalizeReadPath(op.path));
  const err = checkReadable(reader, node);
  if (node === undefined || err !== ErrorCode.ok) return { type: OpCode.error, err };
  if (op.type === OpCode.getData) {
    metrics.recordRead(op.path, node.dataLength);
    return { type: op.type, data: node.data, stat: statOf(node) };
  }
  metrics.recordRead(op.path, node.childNamesLength);
  return { type: op.type, children: listedChildren(node) };
}

/** `ok` if the znode exists and is readable. */
export function checkReadable(reader: Reader, node: Znode | undefined): ErrorCode {
  if (node === undefined) return ErrorCode.noNode;
  return isPermitted(reader, node, Perms.read) ? ErrorCode.ok : ErrorCode.noAuth;
}

function serveWatch(
  reader: Reader,
  xid: number,
  request: AddWatchRequest | WatchKindRequest | SetWatchesRequest,
  writer: JuteWriter,
): void {
  const { replica, watcher } = reader;
  const { tree, watches } = replica;
  const zxid = tree.lastZxid;
  switch (request.type) {
    case OpCode.addWatch: {
      const isRecursive = request.mode === AddWatchMode.persistentRecursive;
      if (!isRecursive && request.mode !== AddWatchMode.persistent) {
        return writeHeaderReply(writer, xid, zxid, ErrorCode.marshallingError);
      }
      if (!watches.addPersistent(request.path, watcher, isRecursive)) {
        return refuseWatch(reader, xid, writer);
      }
      return writeIntReply(writer, xid, zxid, ErrorCode.ok);
    }
    case OpCode.removeWatches:
    case OpCode.checkWatches: {
      const { path, watcherType } = request;
      if (!isWatcherType(watcherType)) {
        return writeHeaderReply(writer, xid, zxid, ErrorCode.marshallingError);
      }
      const wasSet =
        request.type === OpCode.checkWatches
          ? watches.hasWatch(path, watcherType, watcher)
          : watches.removeWatch(path, watcherType, watcher);
      return writeHeaderReply(writer, xid, zxid, wasSet ? ErrorCode.ok : ErrorCode.noWatcher);
    }
    default:
      if (!watches.setWatches(request, tree, watcher)) return refuseWatch(reader, xid, writer);
      return writeHeaderReply(writer, xid, zxid, ErrorCode.ok);
  }
}

function isWatcherType(value: number): boolean {
  return value >= WatcherType.children && value <= WatcherType.persistentRecursive;
}

/** ZooKeeper compares string prefixes, not path segments. */
function findEphemerals(reader: Reader, prefix: string): readonly string[] {
  const paths = reader.replica.tree.ephemeralsOf(reader.session);
  return isAllEphemerals(prefix) ? paths : paths.filter((path) => path.startsWith(prefix));
}

/** True for `/` and the empty prefix, which match every path. Whitespace is ignored. */
export function isAllEphemerals(prefix: string): boolean {
  return prefix.trim() === '' || prefix.trim() === '/';
}

/** The id without its secret: a digest id is reduced to the user name. */
function stripSecret({ scheme, id }: Id): Id {
  return { scheme, id: scheme === 'digest' ? (id.split(':', 1)[0] ?? '') : id };
}

/** Password hashes are masked unless the client has admin permission on the znode. */
function serveAcl(reader: Reader, xid: number, request: GetAclRequest, writer: JuteWriter): void {
  const { tree } = reader.replica;
  const node = tree.get(normalizeReadPath(request.path));
  if (node === undefined) return writeHeaderReply(writer, xid, tree.lastZxid, ErrorCode.noNode);
  const isAdmin = isPermitted(reader, node, Perms.admin);
  if (!isAdmin && !isPermitted(reader, node, Perms.read)) {
    return writeHeaderReply(writer, xid, tree.lastZxid, ErrorCode.noAuth);
  }
  const acl = isAdmin ? node.acl : maskDigest(node.acl);
  writeGetAclReply(writer, xid, tree.lastZxid, acl, statOf(node));
}

function isPermitted(reader: Reader, { path, acl }: Znode, perm: number): boolean {
  if (isAccessPath(path)) return isSuperUser(reader.ids);
  return reader.skipAcl || checkAcl(acl, perm, reader.ids, reader.anySaslUser);
}
