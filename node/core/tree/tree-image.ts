/**
 * Builds a tree from an image of it: a snapshot file or what a leader sent. An image comes from
 * disk or from the network, so what is wrong with it is an error to handle, not a broken
 * invariant: `BadTreeImageError` says what, and the half-built tree is dropped.
 */
import type { SessionId } from '../session-id.ts';
import type { Zxid } from '../zxid.ts';
import { DataTree } from './data-tree.ts';
import { parentOf, validatePath } from './path.ts';
import { freshRecord, SPECIAL_PATHS } from './special-znodes.ts';
import { type HashKey, PUBLIC_KEY } from './table/path-hash.ts';
import type { Znode, ZnodeRecord } from './table/znode.ts';

const SLASH = 0x2f;

export class BadTreeImageError extends Error {
  constructor(message: string) {
    super(`bad tree image: ${message}`);
    this.name = 'BadTreeImageError';
  }
}

export class TreeImage {
  private readonly tree: DataTree;
  private lastParent: Znode | null = null;
  private isFinished = false;

  /** For the key see `DataTree`. */
  constructor(key: HashKey = PUBLIC_KEY) {
    this.tree = new DataTree(key, true);
  }

  addSession(id: SessionId, timeoutMs: number): void {
    this.mustBeOpen();
    if (id.isNone) throw new BadTreeImageError('a session has the id 0');
    if (!Number.isInteger(timeoutMs) || timeoutMs < 0) {
      throw new BadTreeImageError(`session ${id} has the timeout ${timeoutMs} ms`);
    }
    if (this.tree.sessions.has(id)) throw new BadTreeImageError(`session ${id} comes twice`);
    this.tree.sessions.set(id, timeoutMs);
  }

  /** Adds a znode; its parent must have come before it, and none may come twice. */
  addNode(record: ZnodeRecord): void {
    this.mustBeOpen();
    const { path } = record;
    const problem = validatePath(path, false);
    if (problem !== null) throw new BadTreeImageError(`${problem}: ${JSON.stringify(path)}`);
    const parent = path === '/' ? null : this.parentFor(path);
    if (this.tree.insert(record, parent) === null) {
      throw new BadTreeImageError(`${path} comes twice`);
    }
  }

  /**
   * The tree of the image, whose last transaction was `zxid`. Znodes under /zookeeper that the
   * image lacks (older ZooKeepers had no config znode) are as in a fresh tree.
   */
  finish(zxid: Zxid): DataTree {
    this.mustBeOpen();
    if (!Number.isSafeInteger(zxid) || zxid < 0) {
      throw new BadTreeImageError(`its zxid is ${zxid}`);
    }
    if (this.tree.get('/') === undefined) throw new BadTreeImageError('it holds no znode /');
    for (const path of SPECIAL_PATHS) {
      if (this.tree.get(path) === undefined) this.addNode(freshRecord(path));
    }
    this.tree.quotas.rebuild();
    this.tree.startAt(zxid);
    this.isFinished = true;
    return this.tree;
  }

  private parentFor(path: string): Znode {
    // Siblings mostly come together.
    if (this.lastParent !== null && isChildOf(path, this.lastParent.path)) return this.lastParent;
    const parent = this.tree.get(parentOf(path));
    if (parent === undefined) throw new BadTreeImageError(`${path} comes before its parent`);
    if (parent.isEphemeral) throw new BadTreeImageError(`${path} is the child of an ephemeral`);
    this.lastParent = parent;
    return parent;
  }

  private mustBeOpen(): void {
    if (this.isFinished) throw new BadTreeImageError('it is finished');
  }
}

/** Of a path that is valid; cheaper than making that of its parent. */
function isChildOf(path: string, parentPath: string): boolean {
  const slash = parentPath.length === 1 ? 0 : parentPath.length;
  if (path.charCodeAt(slash) !== SLASH || path.indexOf('/', slash + 1) !== -1) return false;
  return path.startsWith(parentPath);
}
