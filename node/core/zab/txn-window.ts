/**
 * The newest committed transactions, from which a slightly lagging learner gets its DIFF. They are
 * packed into blocks, because the garbage collector would copy an object per transaction several
 * times, which costs more than processing the transaction.
 */
import type { Zxid } from '../zxid.ts';

const BLOCK_BYTES = 64 * 1024;
const BLOCK_STEP_BYTES = 16 * 1024;
const BLOCK_TXNS = 512;
/** One commit can fill and free many blocks. */
const SPARE_BYTES_MAX = 2 * 1024 * 1024;

interface Block {
  readonly bytes: Uint8Array;
  readonly zxids: Float64Array;
  /** Where each transaction ends in `bytes`. */
  readonly ends: Int32Array;
  /** The first transaction that is still in the window. */
  first: number;
  count: number;
}

export class TxnWindow {
  private blocks: Block[] = [];
  private readonly spares: Block[] = [];
  private spareBytes = 0;
  length = 0;
  bytes = 0;

  /** `zxid` must be greater than every zxid in the window. `txn` is copied. */
  push(zxid: Zxid, txn: Uint8Array): void {
    let block = this.blocks.at(-1);
    let start = block === undefined ? 0 : endOf(block);
    if (block === undefined || !hasSpace(block, start, txn.length)) {
      block = this.newBlock(txn.length);
      this.blocks.push(block);
      start = 0;
    }
    block.bytes.set(txn, start);
    block.zxids[block.count] = zxid;
    block.ends[block.count] = start + txn.length;
    block.count += 1;
    this.length += 1;
    this.bytes += txn.length;
  }

  /** Drops the oldest entries until the limits are met. Returns the last dropped zxid, or null. */
  trim({ entriesMax, bytesMax }: { entriesMax: number; bytesMax: number }): Zxid | null {
    let last: Zxid | null = null;
    while (this.length > 0 && (this.length > entriesMax || this.bytes > bytesMax)) {
      last = this.shift();
    }
    return last;
  }

  private shift(): Zxid {
    const block = this.blocks[0];
    if (block === undefined) return 0;
    const zxid = block.zxids[block.first] ?? 0;
    this.bytes -= (block.ends[block.first] ?? 0) - startOf(block, block.first);
    this.length -= 1;
    block.first += 1;
    if (block.first === block.count) {
      this.blocks.shift();
      if (this.spareBytes < SPARE_BYTES_MAX) {
        this.spares.push(block);
        this.spareBytes += block.bytes.length;
      }
    }
    return zxid;
  }

  clear(): void {
    this.blocks = [];
    this.length = 0;
    this.bytes = 0;
  }

  get last(): Zxid | null {
    const block = this.blocks.at(-1);
    return block?.zxids[block.count - 1] ?? null;
  }

  /** The newest zxid in the window at or below `zxid`; null when there is none. */
  floor(zxid: Zxid): Zxid | null {
    const block = this.blocks.findLast(({ zxids, first }) => (zxids[first] ?? 0) <= zxid);
    return block?.zxids[indexAfter(block, zxid) - 1] ?? null;
  }

  /** Copies of the transactions above `zxid`, oldest first. */
  entriesAfter(zxid: Zxid): { zxid: Zxid; txn: Uint8Array }[] {
    const entries = [];
    for (const block of this.blocks) {
      const first = indexAfter(block, zxid);
      if (first === block.count) continue;
      // One copy per block, because allocating a buffer costs more than sending a transaction.
      const offset = startOf(block, first);
      const bytes = block.bytes.slice(offset, endOf(block));
      for (let index = first; index < block.count; index += 1) {
        const txn = bytes.subarray(
          startOf(block, index) - offset,
          startOf(block, index + 1) - offset,
        );
        entries.push({ zxid: block.zxids[index] ?? 0, txn });
      }
    }
    return entries;
  }

  private newBlock(bytesMin: number): Block {
    const spare = this.spares.pop();
    this.spareBytes -= spare?.bytes.length ?? 0;
    // Rounded, so that large transactions of similar sizes can reuse each other's blocks.
    const size = Math.max(BLOCK_BYTES, Math.ceil(bytesMin / BLOCK_STEP_BYTES) * BLOCK_STEP_BYTES);
    if (spare?.bytes.length === size) {
      spare.first = 0;
      spare.count = 0;
      return spare;
    }
    const bytes = new Uint8Array(size);
    const zxids = new Float64Array(BLOCK_TXNS);
    return { bytes, zxids, ends: new Int32Array(BLOCK_TXNS), first: 0, count: 0 };
  }
}

function hasSpace(block: Block, start: number, length: number): boolean {
  return block.count < BLOCK_TXNS && start + length <= block.bytes.length;
}

function startOf(block: Block, index: number): number {
  return index === 0 ? 0 : (block.ends[index - 1] ?? 0);
}

function endOf(block: Block): number {
  return startOf(block, block.count);
}

/** Index of the first transaction with a zxid above `zxid` (binary search). */
function indexAfter({ zxids, first, count }: Block, zxid: Zxid): number {
  let low = first;
  let high = count;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((zxids[middle] ?? 0) <= zxid) low = middle + 1;
    else high = middle;
  }
  return low;
}
