/**
 * The names of many children, encoded once for all who ask while nothing is added or deleted: many
 * clients that watch one znode list it together, whenever it changes.
 */
import type { DataTree } from '../../core/tree/data-tree.ts';
import type { NameWalk } from '../../core/tree/name-walk.ts';
import type { Znode } from '../../core/tree/table/znode.ts';
import { WriterFullError } from '../../jute/errors.ts';
import { JuteWriter } from '../../jute/writer.ts';

const BYTES_AT_FIRST = 64 * 1024;

export class EncodedNames {
  readonly count: number;
  /** Reads that wait for it. */
  users = 0;
  private readonly walk: NameWalk;
  private readonly writer = new JuteWriter(BYTES_AT_FIRST);
  private failure: WriterFullError | null = null;

  /** The children of `node` as they are now, in a list of at most `bytesMax`. */
  constructor(tree: DataTree, node: Znode, bytesMax: number) {
    this.count = node.numChildren;
    this.walk = tree.listChildren(node);
    this.writer.limit = bytesMax;
    this.writer.int(this.count);
  }

  /** Names that are not encoded yet. */
  get remaining(): number {
    return this.walk.remaining;
  }

  /** A list of names as replies have it, as far as it has come. */
  get bytes(): Uint8Array {
    return this.writer.view();
  }

  /** Throws WriterFullError when they take more than a reply may. */
  encode(limit: number): void {
    if (this.failure !== null) throw this.failure;
    try {
      this.walk.write(limit, this.writer);
    } catch (error) {
      // Must not go on: a shorter name might still fit, and the list would lack this one.
      if (error instanceof WriterFullError) this.failure = error;
      throw error;
    }
  }

  close(): void {
    this.walk.close();
  }
}

export class SharedNames {
  private readonly bytesMax: number;
  private last: { readonly of: string; readonly names: EncodedNames } | null = null;

  /** `bytesMax`: of one reply. */
  constructor(bytesMax: number) {
    this.bytesMax = bytesMax;
  }

  /** The list that was begun last, if it is of this znode and its children are the same. */
  of(tree: DataTree, node: Znode): EncodedNames {
    // A znode that takes the place of another has another czxid.
    const of = [node.row, node.czxid, node.pzxid, node.numChildren].join();
    if (this.last?.of !== of) {
      this.last = { of, names: new EncodedNames(tree, node, this.bytesMax) };
    }
    this.last.names.users += 1;
    return this.last.names;
  }

  /** A read has got it, or does not need it any more. */
  release(names: EncodedNames): void {
    names.users -= 1;
    if (names.users > 0 || names.remaining === 0) return;
    names.close();
    if (this.last?.names === names) this.last = null;
  }

  /** Forgets the last list: no read is under way. */
  clear(): void {
    this.last = null;
  }
}
