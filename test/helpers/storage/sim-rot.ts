/** Places on the medium of the simulated disk that do not hold what was written there. */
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
   * From now on the medium holds `bad` there. A file that is in the page cache still reads as it
   * did, until the power is cut.
   */
  add(inode: Inode, offset: number, bad: Uint8Array, isCached: boolean): void {
    this.places.push({ inode, offset, good: inode.onMedium(offset, bad.length), bad });
    inode.rot(offset, bad, isCached);
  }

  /** Everything reads back as it was written. */
  heal(): void {
    // A place that has rotted twice goes back through both.
    for (const { inode, offset, good, bad } of this.places.reverse()) {
      // What was written there since is not rotten.
      if (Buffer.compare(inode.onMedium(offset, bad.length), bad) !== 0) continue;
      const isCached = Buffer.compare(inode.inCache(offset, bad.length), bad) !== 0;
      inode.rot(offset, good, isCached);
    }
    this.places = [];
  }

  /** The same places in the copies of the files. */
  copy(inodes: ReadonlyMap<Inode, Inode>): SimRot {
    const copy = new SimRot();
    for (const place of this.places) {
      const inode = inodes.get(place.inode);
      if (inode !== undefined) copy.places.push({ ...place, inode });
    }
    return copy;
  }
}
