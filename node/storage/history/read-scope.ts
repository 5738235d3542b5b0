/** The part of the tree that the readers keep, and how they keep its memory small. */

import { isInSubtree } from '../../core/tree/path.ts';
import type { Data } from '../../core/tree/txn.ts';
import { isSameData } from './subtree.ts';

/** For a smaller value, sharing would cost about as much as it saves. */
const SHARED_BYTES_MIN = 512;

export interface Scope {
  readonly path: string;
  readonly hasDescendants: boolean;
  readonly hasAncestors: boolean;
}

export class ReadScope {
  readonly path: string;
  /** Gets the number of znodes found so far in one state or the journal. It may throw. */
  readonly onZnodes: (count: number) => void;
  private readonly scope: Scope;
  private readonly values = new Map<string, WeakRef<Uint8Array>>();

  constructor(scope: Scope, onZnodes: (count: number) => void) {
    this.path = scope.path;
    this.scope = scope;
    this.onZnodes = onZnodes;
  }

  includes(path: string): boolean {
    const { hasDescendants, hasAncestors } = this.scope;
    if (hasDescendants ? isInSubtree(path, this.path) : path === this.path) return true;
    return hasAncestors && isInSubtree(this.path, path);
  }

  /**
   * Copies `data` out of a reader's large buffer. Most values are the same in every state, so it
   * returns the previous copy for `path` if that is equal.
   */
  keep(path: string, data: Data): Data {
    if (data === null || data.length < SHARED_BYTES_MIN) return data && Buffer.from(data);
    const previous = this.values.get(path)?.deref();
    if (previous !== undefined && isSameData(previous, data)) return previous;
    const copy = Buffer.from(data);
    this.values.set(path, new WeakRef(copy));
    return copy;
  }
}
