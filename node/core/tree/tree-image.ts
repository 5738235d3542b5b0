/**
 * Builds a tree from an image: a snapshot file or a snapshot sent by the leader. Images come from
 * the disk or the network, so an invalid one is an error to handle, not an invariant violation:
 * `BadTreeImageError` describes it, and the partial tree is discarded.
 */

import type { SessionId } from '../session-id.ts';
import type { Zxid } from '../zxid.ts';
import type { BulkLoader } from './bulk-loader.ts';
import { DataTree } from './data-tree.ts';
import { parentOf, validatePath } from './path.ts';
import { initialRecord, SPECIAL_PATHS } from './special-znodes.ts';
import { DEFAULT_HASH_KEY, type HashKey } from './table/path-hash.ts';
import type { Znode, ZnodeRecord } from './table/znode.ts';

const SLASH = 0x2f;

export class BadTreeImageError extends Error {
  constructor(message: string) {
    super(`bad tree image: ${message}`);
    this.name = 'BadTreeImageError';
  }
}

export class TreeImage {
  /** A faster way than `addNode`, for the znodes that it accepts. */
  readonly loader: BulkLoader;
  private readonly tree: DataTree;
  private lastParent: Znode | null = null;
  private isFinished = false;

  constructor(key: HashKey = DEFAULT_HASH_KEY) {
    this.tree = new DataTree(key, true);
    this.loader = this.tree.startBulkLoad(throwDuplicate);
  }

  addSession(id: SessionId, timeoutMs: number): void {
    this.assertOpen();
    if (id.isNone) throw new BadTreeImageError('a session has id 0');
    if (!Number.isInteger(timeoutMs) || timeoutMs < 0) {
      throw new BadTreeImageError(`session ${id} has an invalid timeout of ${timeoutMs} ms`);
    }
    if (this.tree.sessions.has(id)) throw new BadTreeImageError(`session ${id} appears twice`);
    this.tree.sessions.set(id, timeoutMs);
  }

  /** Adds a znode. Its parent must already exist, and the path must not. */
  addNode(record: ZnodeRecord): void {
    this.assertOpen();
    this.loader.flush();
    const { path } = record;
    const problem = validatePath(path, false);
    if (problem !== null) throw new BadTreeImageError(`${problem}: ${JSON.stringify(path)}`);
    const parent = path === '/' ? null : this.findParent(path);
    if (this.tree.insert(record, parent) === null) throwDuplicate(path);
  }

  /**
   * Returns the finished tree, whose last transaction is `zxid`. Adds any special znodes that the
   * image lacks (older ZooKeeper versions had no config znode).
   */
  finish(zxid: Zxid): DataTree {
    this.assertOpen();
    this.loader.flush();
    if (!Number.isSafeInteger(zxid) || zxid < 0) {
      throw new BadTreeImageError(`invalid zxid ${zxid}`);
    }
    if (this.tree.get('/') === undefined) throw new BadTreeImageError('the root znode is missing');
    for (const path of SPECIAL_PATHS) {
      if (this.tree.get(path) === undefined) this.addNode(initialRecord(path));
    }
    this.tree.quotas.rebuild();
    this.tree.startAt(zxid);
    this.isFinished = true;
    return this.tree;
  }

  private findParent(path: string): Znode {
    // Siblings are usually adjacent.
    if (this.lastParent !== null && isChildOf(path, this.lastParent.path)) return this.lastParent;
    const parent = this.tree.get(parentOf(path));
    if (parent === undefined) throw new BadTreeImageError(`${path} appears before its parent`);
    if (parent.isEphemeral) throw new BadTreeImageError(`${path} is the child of an ephemeral`);
    this.lastParent = parent;
    return parent;
  }

  private assertOpen(): void {
    if (this.isFinished) throw new BadTreeImageError('the image is already finished');
  }
}

function throwDuplicate(path: string): never {
  throw new BadTreeImageError(`${path} appears twice`);
}

/** Requires a valid path. Cheaper than computing its parent. */
function isChildOf(path: string, parentPath: string): boolean {
  const slash = parentPath.length === 1 ? 0 : parentPath.length;
  if (path.charCodeAt(slash) !== SLASH || path.indexOf('/', slash + 1) !== -1) return false;
  return path.startsWith(parentPath);
}
