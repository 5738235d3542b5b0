/**
 * Caches the encoded child list of a large znode until a child is added or deleted. Clients that
 * watch the same znode all list it after each change, and share one encoding.
 */

import { WriterFullError } from '../../../common/jute/errors.ts';
import { JuteWriter } from '../../../common/jute/writer.ts';
import type { DataTree } from '../../../core/tree/data-tree.ts';
import type { NameWalk } from '../../../core/tree/name-walk.ts';
import type { Znode } from '../../../core/tree/table/znode.ts';

const INITIAL_BYTES = 64 * 1024;

export class EncodedChildList {
  readonly count: number;
  refCount = 0;
  private readonly walk: NameWalk;
  private readonly writer = new JuteWriter(INITIAL_BYTES);
  private failure: WriterFullError | null = null;

  /** Lists the current children of `node`, in at most `bytesMax` bytes. */
  constructor(tree: DataTree, node: Znode, bytesMax: number) {
    this.count = node.numChildren;
    this.walk = tree.listChildren(node);
    this.writer.limit = bytesMax;
    this.writer.int(this.count);
  }

  get remaining(): number {
    return this.walk.remaining;
  }

  /** The names encoded so far, in reply format. */
  get bytes(): Uint8Array {
    return this.writer.view();
  }

  /** Throws WriterFullError if the list exceeds the maximum reply size. */
  encode(limit: number): void {
    if (this.failure !== null) throw this.failure;
    try {
      this.walk.write(limit, this.writer);
    } catch (error) {
      // Remember the failure, or a later call would continue without the name that did not fit.
      if (error instanceof WriterFullError) this.failure = error;
      throw error;
    }
  }

  close(): void {
    this.walk.close();
  }
}

export class ChildListCache {
  private readonly bytesMax: number;
  private cached: { readonly key: string; readonly names: EncodedChildList } | null = null;

  constructor(bytesMax: number) {
    this.bytesMax = bytesMax;
  }

  /** Reuses the latest list if it is for this znode and the children are unchanged. */
  acquire(tree: DataTree, node: Znode): EncodedChildList {
    // The cache key includes czxid, which tells a recreated znode from the original.
    const key = [node.row, node.czxid, node.pzxid, node.numChildren].join();
    if (this.cached?.key !== key) {
      this.cached = { key, names: new EncodedChildList(tree, node, this.bytesMax) };
    }
    this.cached.names.refCount += 1;
    return this.cached.names;
  }

  /** Called when a read no longer needs the list. */
  release(names: EncodedChildList): void {
    names.refCount -= 1;
    if (names.refCount > 0 || names.remaining === 0) return;
    names.close();
    if (this.cached?.names === names) this.cached = null;
  }

  /** Drops the cached list. Call this only when no read is in progress. */
  clear(): void {
    this.cached = null;
  }
}
