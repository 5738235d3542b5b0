/**
 * Finds rows by path hash. Uses linear hashing (Litwin), which grows the table one bucket at a
 * time. Doubling the table would block the event loop for about 100 ms at a million znodes.
 *
 * A bucket is one CPU cache line and stores the hashes next to the row numbers. With a million rows
 * almost every row access is a cache miss, so a row is only read when its hash matches. Rows that
 * overflow a bucket are chained through the rows themselves.
 */
import { Field, type ZnodeRows } from './znode-rows.ts';

/** Bucket layout: row numbers (0 if empty), the head of the overflow chain, the rows' hashes. */
const SLOTS = 7;
const CHAIN = SLOTS;
const HASHES = 8;
const BUCKET_WORDS = 16;
/**
 * Above this average of rows per bucket, each new row splits a bucket until all are split. At a
 * slower pace, the last buckets would overflow before their turn.
 */
const LOAD_FACTOR = 4;
const PAGE_BITS = 8;
const PAGE_MASK = (1 << PAGE_BITS) - 1;

export class PathIndex {
  private readonly rows: ZnodeRows;
  private readonly pages: Int32Array[] = [newPage()];
  private count = 0;
  /** The number of buckets in use. `baseSize` is the largest power of two not above it. */
  private buckets = 1 << PAGE_BITS;
  private baseSize = 1 << PAGE_BITS;
  /** Scratch copy of the bucket that is being split. */
  private readonly scratch = new Int32Array(BUCKET_WORDS);
  /** The state of the lookup that `next` continues. */
  private readonly lookup = { hash: 0, bucket: 0, slot: 0, chained: 0 };

  constructor(rows: ZnodeRows) {
    this.rows = rows;
  }

  /** The first row with this hash, or 0. `next` returns the others. */
  first(hash: number): number {
    const { lookup } = this;
    lookup.hash = hash;
    lookup.bucket = this.bucketOf(hash);
    lookup.slot = 0;
    return this.next();
  }

  /** The next row with the hash passed to `first`, or 0. */
  next(): number {
    const { lookup, rows } = this;
    const page = this.pageOf(lookup.bucket);
    const base = baseOf(lookup.bucket);
    while (lookup.slot < SLOTS) {
      const slot = base + lookup.slot;
      const row = page[slot] ?? 0;
      if (row === 0) return 0;
      lookup.slot += 1;
      if (lookup.slot === SLOTS) lookup.chained = page[base + CHAIN] ?? 0;
      if (page[slot + HASHES] === lookup.hash) return row;
    }
    while (lookup.chained !== 0) {
      const row = lookup.chained;
      lookup.chained = rows.get(row, Field.chain);
      if (rows.get(row, Field.hash) === lookup.hash) return row;
    }
    return 0;
  }

  /**
   * Loads the buckets of these hashes into the CPU's cache. In so short a loop, the misses overlap.
   */
  prefetch(hashes: Int32Array, count: number): void {
    let bits = 0;
    for (let i = 0; i < count; i += 1) {
      const bucket = this.bucketOf(hashes[i] ?? 0);
      const page = this.pageOf(bucket);
      bits |= (page[baseOf(bucket)] ?? 0) | (page[baseOf(bucket) + BUCKET_WORDS - 1] ?? 0);
    }
    // Otherwise the compiler would remove the loads.
    this.scratch[0] = bits;
  }

  add(row: number, hash: number): void {
    this.put(row, hash);
    this.count += 1;
    if (this.count > LOAD_FACTOR * this.baseSize) this.split();
  }

  remove(row: number): void {
    const { rows } = this;
    const bucket = this.bucketOf(rows.get(row, Field.hash));
    const page = this.pageOf(bucket);
    const base = baseOf(bucket);
    const slot = page.indexOf(row, base);
    const chained = page[base + CHAIN] ?? 0;
    this.count -= 1;
    if (slot === -1 || slot >= base + SLOTS) return this.unchain(page, base + CHAIN, row);
    // Slots are filled from the start, and the chain is used only when all are full.
    if (chained !== 0) {
      page[base + CHAIN] = rows.get(chained, Field.chain);
      page[slot] = chained;
      page[slot + HASHES] = rows.get(chained, Field.hash);
      return;
    }
    let last = base + SLOTS - 1;
    while (page[last] === 0) last -= 1;
    page[slot] = page[last] ?? 0;
    page[slot + HASHES] = page[last + HASHES] ?? 0;
    page[last] = 0;
  }

  private bucketOf(hash: number): number {
    const low = hash & (this.baseSize - 1);
    const high = hash & (2 * this.baseSize - 1);
    return high < this.buckets ? high : low;
  }

  private pageOf(bucket: number): Int32Array {
    return this.pages[bucket >> PAGE_BITS] ?? NO_PAGE;
  }

  private put(row: number, hash: number): void {
    const bucket = this.bucketOf(hash);
    const page = this.pageOf(bucket);
    const base = baseOf(bucket);
    for (let slot = base; slot < base + SLOTS; slot += 1) {
      if (page[slot] !== 0) continue;
      page[slot] = row;
      page[slot + HASHES] = hash;
      return;
    }
    this.rows.set(row, Field.chain, page[base + CHAIN] ?? 0);
    page[base + CHAIN] = row;
  }

  private unchain(page: Int32Array, head: number, row: number): void {
    const { rows } = this;
    const next = rows.get(row, Field.chain);
    let before = page[head] ?? 0;
    if (before === row) {
      page[head] = next;
      return;
    }
    while (rows.get(before, Field.chain) !== row) before = rows.get(before, Field.chain);
    rows.set(before, Field.chain, next);
  }

  /** Adds a bucket by splitting the one whose index differs only in the highest bit. */
  private split(): void {
    const newBucket = this.buckets;
    const from = newBucket - this.baseSize;
    if ((newBucket & PAGE_MASK) === 0) this.pages.push(newPage());
    const page = this.pageOf(from);
    const base = baseOf(from);
    const { scratch } = this;
    for (let i = 0; i < BUCKET_WORDS; i += 1) {
      scratch[i] = page[base + i] ?? 0;
      page[base + i] = 0;
    }
    this.buckets += 1;
    for (let slot = 0; slot < SLOTS; slot += 1) {
      const row = scratch[slot] ?? 0;
      if (row !== 0) this.put(row, scratch[slot + HASHES] ?? 0);
    }
    for (let row = scratch[CHAIN] ?? 0; row !== 0; ) {
      const next = this.rows.get(row, Field.chain);
      this.put(row, this.rows.get(row, Field.hash));
      row = next;
    }
    if (this.buckets === 2 * this.baseSize) this.baseSize = this.buckets;
  }
}

const NO_PAGE = new Int32Array(0);

function newPage(): Int32Array {
  return new Int32Array(BUCKET_WORDS << PAGE_BITS);
}

/** The offset of a bucket in its page. */
function baseOf(bucket: number): number {
  return (bucket & PAGE_MASK) * BUCKET_WORDS;
}
