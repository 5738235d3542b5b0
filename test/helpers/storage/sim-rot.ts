/** Tracks the corruption (bit rot) injected into the simulated disk. */
import type { Inode } from './sim-inode.ts';

interface CorruptRange {
  readonly inode: Inode;
  readonly offset: number;
  readonly original: Uint8Array;
  readonly corrupted: Uint8Array;
}

export class SimCorruption {
  private ranges: CorruptRange[] = [];

  /**
   * Overwrites the stored bytes with `corrupted`. A cached file still reads correctly until power
   * is lost.
   */
  add(inode: Inode, offset: number, corrupted: Uint8Array, isCached: boolean): void {
    this.ranges.push({
      inode,
      offset,
      original: inode.readStored(offset, corrupted.length),
      corrupted,
    });
    inode.corrupt(offset, corrupted, isCached);
  }

  /** Undoes all corruption. */
  undo(): void {
    // In reverse order, because a range may have been corrupted twice.
    for (const { inode, offset, original, corrupted } of this.ranges.reverse()) {
      // Skip ranges that have been overwritten since.
      if (Buffer.compare(inode.readStored(offset, corrupted.length), corrupted) !== 0) continue;
      const isCached = Buffer.compare(inode.readCached(offset, corrupted.length), corrupted) !== 0;
      inode.corrupt(offset, original, isCached);
    }
    this.ranges = [];
  }

  /** The same corrupted ranges in copies of the files. */
  copy(inodes: ReadonlyMap<Inode, Inode>): SimCorruption {
    const copy = new SimCorruption();
    for (const range of this.ranges) {
      const inode = inodes.get(range.inode);
      if (inode !== undefined) copy.ranges.push({ ...range, inode });
    }
    return copy;
  }
}
