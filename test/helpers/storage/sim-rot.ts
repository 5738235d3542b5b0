/** Tracks the corruption (bit rot) injected into the simulated disk. */
import type { Inode } from './sim-inode.ts';

interface CorruptRange {
  readonly inode: Inode;
  readonly offset: number;
  readonly good: Uint8Array;
  readonly bad: Uint8Array;
}

export class SimRot {
  private ranges: CorruptRange[] = [];

  /**
   * Overwrites the stored bytes with `bad`. A cached file still reads correctly until power is
   * lost.
   */
  add(inode: Inode, offset: number, bad: Uint8Array, isCached: boolean): void {
    this.ranges.push({ inode, offset, good: inode.readStored(offset, bad.length), bad });
    inode.rot(offset, bad, isCached);
  }

  /** Undoes all corruption. */
  heal(): void {
    // In reverse order, because a range may have been corrupted twice.
    for (const { inode, offset, good, bad } of this.ranges.reverse()) {
      // Skip ranges that have been overwritten since.
      if (Buffer.compare(inode.readStored(offset, bad.length), bad) !== 0) continue;
      const isCached = Buffer.compare(inode.inCache(offset, bad.length), bad) !== 0;
      inode.rot(offset, good, isCached);
    }
    this.ranges = [];
  }

  /** The same corrupted ranges in copies of the files. */
  copy(inodes: ReadonlyMap<Inode, Inode>): SimRot {
    const copy = new SimRot();
    for (const range of this.ranges) {
      const inode = inodes.get(range.inode);
      if (inode !== undefined) copy.ranges.push({ ...range, inode });
    }
    return copy;
  }
}
