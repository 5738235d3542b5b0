/**
 * Finds rows by the hash of their path, by linear hashing (Litwin), in which a table grows by one
 * bucket at a time. A table that doubles would hold up the event loop for a tenth of a second at a
 * million znodes.
 *
 * A bucket is one line of the processor's cache and holds the hashes beside the rows. Of a million
 * rows hardly any is in the cache, so a row is looked at only when its hash matches. Rows that do
 * not fit into a bucket are chained through the rows themselves.
 */
import { Field, type ZnodeRows } from './znode-rows.ts';

/** The words of a bucket: rows (0: none), the first row of its chain, the hashes of the rows. */
const SLOTS = 7;
const CHAIN = SLOTS;
const HASHES = 8;
const BUCKET_WORDS = 16;
/** Rows a bucket, on average. */
const LOAD = 4;
const PAGE_BITS = 8;
const PAGE_MASK = (1 << PAGE_BITS) - 1;

export class PathIndex {
  private readonly rows: ZnodeRows;
  private readonly pages: Int32Array[] = [newPage()];
  private count = 0;
  /** Buckets in use: at least `half`, below twice that. */
  private buckets = 1 << PAGE_BITS;
  private half = 1 << PAGE_BITS;
  /** What was in the bucket that is being split. */
  private readonly before = new Int32Array(BUCKET_WORDS);
  /** Where `next` goes on. */
  private readonly sought = { hash: 0, bucket: 0, slot: 0, chained: 0 };

  constructor(rows: ZnodeRows) {
    this.rows = rows;
  }

  /** A row with this hash, 0 for none; `next` gives the others. */
  first(hash: number): number {
    const { sought } = this;
    sought.hash = hash;
    sought.bucket = this.bucketOf(hash);
    sought.slot = 0;
    return this.next();
  }

  /** One more row with the hash that `first` was asked for, 0 for none. */
  next(): number {
    const { sought, rows } = this;
    const page = this.pageOf(sought.bucket);
    const base = baseOf(sought.bucket);
    while (sought.slot < SLOTS) {
      const slot = base + sought.slot;
      const row = page[slot] ?? 0;
      if (row === 0) return 0;
      sought.slot += 1;
      if (sought.slot === SLOTS) sought.chained = page[base + CHAIN] ?? 0;
      if (page[slot + HASHES] === sought.hash) return row;
    }
    while (sought.chained !== 0) {
      const row = sought.chained;
      sought.chained = rows.get(row, Field.chain);
      if (rows.get(row, Field.hash) === sought.hash) return row;
    }
    return 0;
  }

  add(row: number): void {
    this.put(row, this.rows.get(row, Field.hash));
    this.count += 1;
    if (this.count > LOAD * this.buckets) this.split();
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
    // Slots are used from the first on, and the chain only when none is free.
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
    const low = hash & (this.half - 1);
    const withOneBitMore = hash & (2 * this.half - 1);
    return withOneBitMore < this.buckets ? withOneBitMore : low;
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

  /** Adds a bucket, which takes its rows from the bucket that lacks its highest bit. */
  private split(): void {
    const added = this.buckets;
    const from = added - this.half;
    if ((added & PAGE_MASK) === 0) this.pages.push(newPage());
    const page = this.pageOf(from);
    const base = baseOf(from);
    const { before } = this;
    for (let i = 0; i < BUCKET_WORDS; i += 1) {
      before[i] = page[base + i] ?? 0;
      page[base + i] = 0;
    }
    this.buckets += 1;
    for (let slot = 0; slot < SLOTS; slot += 1) {
      const row = before[slot] ?? 0;
      if (row !== 0) this.put(row, before[slot + HASHES] ?? 0);
    }
    for (let row = before[CHAIN] ?? 0; row !== 0; ) {
      const next = this.rows.get(row, Field.chain);
      this.put(row, this.rows.get(row, Field.hash));
      row = next;
    }
    if (this.buckets === 2 * this.half) this.half = this.buckets;
  }
}

const NO_PAGE = new Int32Array(0);

function newPage(): Int32Array {
  return new Int32Array(BUCKET_WORDS << PAGE_BITS);
}

/** Where a bucket begins in its page. */
function baseOf(bucket: number): number {
  return (bucket & PAGE_MASK) * BUCKET_WORDS;
}
