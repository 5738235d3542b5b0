/**
 * The fixed part of each znode: a row of 128 bytes in pages of typed arrays. A million objects with
 * as many fields would take three times the memory, and each collection of garbage would have to
 * go through them. Row 0 is the root.
 */
import { invariant } from '../../invariant.ts';

/** Fields of 64 bits, as an index into `doubles`. */
export const Wide = {
  czxid: 0,
  mzxid: 1,
  pzxid: 2,
  ctime: 3,
  mtime: 4,
  /** The data of all descendants, bytes; behind the fields of 32 bits. */
  descendantBytes: 14,
} as const;

/** Fields of 32 bits, as an index into `words`. */
export const Field = {
  version: 10,
  cversion: 11,
  aversion: 12,
  ownerHi: 13,
  ownerLo: 14,
  acl: 15,
  digest: 16,
  contentDigest: 17,
  /** NO_ROW in a row that is free. */
  parent: 18,
  /** 0 for none: the root is nobody's child. */
  firstChild: 19,
  /** Siblings stand in a ring, in order of creation. */
  next: 20,
  previous: 21,
  numChildren: 22,
  /** The next row in the chain of its bucket in the index, or the next free row; 0 ends it. */
  chain: 23,
  hash: 24,
  /** Where name and data are in the `ByteStore`. */
  at: 25,
  /** Bytes; -1 for null. */
  dataLength: 26,
  /** Code units, times two; the lowest bit says that each takes two bytes. */
  name: 27,
  descendants: 30,
} as const;

export const NO_ROW = -1;

const ROW_WORDS = 32;
export const ROW_BYTES = 4 * ROW_WORDS;
const PAGE_BITS = 10;
const PAGE_MASK = (1 << PAGE_BITS) - 1;

export interface Page {
  readonly words: Int32Array;
  readonly doubles: Float64Array;
}

export class ZnodeRows {
  /** Rows ever used; each below is a znode or free. */
  end = 0;
  private readonly pages: Page[] = [];
  private firstFree = 0;

  /** A free row. The caller has to set all of its fields. */
  allocate(): number {
    if (this.firstFree !== 0) {
      const row = this.firstFree;
      this.firstFree = this.get(row, Field.chain);
      return row;
    }
    const row = this.end;
    this.end += 1;
    if ((row & PAGE_MASK) === 0) {
      const words = new Int32Array(ROW_WORDS << PAGE_BITS);
      this.pages.push({ words, doubles: new Float64Array(words.buffer) });
    }
    return row;
  }

  release(row: number): void {
    invariant(row !== 0 && this.isUsed(row), 'a row is given back once', { row });
    this.set(row, Field.parent, NO_ROW);
    this.set(row, Field.chain, this.firstFree);
    this.firstFree = row;
  }

  isUsed(row: number): boolean {
    return this.get(row, Field.parent) !== NO_ROW;
  }

  pageOf(row: number): Page {
    const page = this.pages[row >> PAGE_BITS];
    invariant(page !== undefined, 'a row is in a page');
    return page;
  }

  /** Where the row begins in the `words` of its page; in `doubles` at half of it. */
  baseOf(row: number): number {
    return (row & PAGE_MASK) * ROW_WORDS;
  }

  get(row: number, field: number): number {
    return this.pageOf(row).words[(row & PAGE_MASK) * ROW_WORDS + field] ?? 0;
  }

  set(row: number, field: number, value: number): void {
    this.pageOf(row).words[(row & PAGE_MASK) * ROW_WORDS + field] = value;
  }
}
