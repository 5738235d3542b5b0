/**
 * Compares a written snapshot with its source tree, znode by znode, to avoid holding a second tree
 * in memory. Comparing digests would not be enough: they cover neither ACLs nor sessions.
 */
import { isDeepStrictEqual } from 'node:util';
import type { SessionId } from '../../core/session-id.ts';
import type { DataTree } from '../../core/tree/data-tree.ts';
import { recordOf, type ZnodeRecord } from '../../core/tree/table/znode.ts';
import { StorageError } from '../log/errors.ts';

export class TreeCheck {
  private readonly tree: DataTree;
  private readonly file: string;
  private sessions = 0;
  private nodes = 0;

  constructor(tree: DataTree, file: string) {
    this.tree = tree;
    this.file = file;
  }

  addSession(id: SessionId, timeoutMs: number): void {
    this.sessions += 1;
    if (this.tree.sessions.get(id) !== timeoutMs) this.throwMismatch(`session ${id}`);
  }

  addNode(record: ZnodeRecord): void {
    this.nodes += 1;
    const node = this.tree.get(record.path);
    if (node === undefined || !isSame(recordOf(node), record)) this.throwMismatch(record.path);
  }

  /** Call this when everything has been read. */
  finish(): void {
    if (this.sessions !== this.tree.sessions.size) this.throwMismatch('the number of sessions');
    // As in ZooKeeper, `nodeCount` counts the root twice.
    if (this.nodes !== this.tree.nodeCount - 1) this.throwMismatch('the number of znodes');
  }

  private throwMismatch(subject: string): never {
    throw new StorageError(
      'SnapshotMismatchError',
      `${this.file} failed verification after writing: ${subject} differs`,
      "Check this board's disk and memory",
    );
  }
}

const NUMERIC_FIELDS = [
  ...(['czxid', 'mzxid', 'pzxid', 'ctime', 'mtime'] as const),
  ...(['version', 'cversion', 'aversion'] as const),
];

function isSame(expected: ZnodeRecord, actual: ZnodeRecord): boolean {
  if (NUMERIC_FIELDS.some((name) => expected[name] !== actual[name])) return false;
  const { data, acl, ephemeralOwner } = expected;
  if (!ephemeralOwner.equals(actual.ephemeralOwner)) return false;
  if (acl !== actual.acl && !isDeepStrictEqual(acl, actual.acl)) return false;
  if (data === null || actual.data === null) return data === actual.data;
  return Buffer.compare(data, actual.data) === 0;
}
