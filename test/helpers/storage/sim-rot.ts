/** Tracks the corruption (bit rot) injected into the simulated disk. */
import type { Inode } from './sim-inode.ts';

interface Place {
  readonly inode: Inode;
  readonly offset: number;
  readonly good: Uint8Array;
  readonly bad: Uint8Array;
}

export class SimRot {
  private places: Place[] = [];

  /**
   * Overwrites the stored bytes with `bad`. A cached file still reads correctly until power is
   * lost.
   */
  add(inode: Inode, offset: number, bad: Uint8Array, isCached: boolean): void {
    this.places.push({ inode, offset, good: inode.onMedium(offset, bad.length), bad });
    inode.rot(offset, bad, isCached);
  }

  /** Undoes all corruption. */
  heal(): void {
    // In reverse order, because a range may have been corrupted twice.
    for (const { inode, offset, good, bad } of this.places.reverse()) {
      // Skip ranges that have been overwritten since.
      if (Buffer.compare(inode.onMedium(offset, bad.length), bad) !== 0) continue;
      const isCached = Buffer.compare(inode.inCache(offset, bad.length), bad) !== 0;
      inode.rot(offset, good, isCached);
    }
    this.places = [];
  }

  /** The same corrupted ranges in copies of the files. */
  copy(inodes: ReadonlyMap<Inode, Inode>): SimRot {
    const copy = new SimRot();
    for (const place of this.places) {
      const inode = inodes.get(place.inode);
      if (inode !== undefined) copy.places.push({ ...place, inode });
    }
    return copy;
  }
}
