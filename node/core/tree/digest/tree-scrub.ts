/**
 * Goes round a tree, a few znodes at a time, and compares each with its part of the digest. A fault
 * of the memory changes a znode, but no digest, and clients would read the wrong data until the
 * znode is written again.
 */
import type { DataTree } from '../data-tree.ts';
import type { Znode } from '../table/znode.ts';
import { isDigested } from './digest.ts';
import { RunningDigest } from './running-digest.ts';

export interface ScrubLimits {
  readonly nodesMax: number;
  readonly bytesMax: number;
}

/** Every second: about two milliseconds of a Raspberry Pi. */
export const SCRUB: ScrubLimits = { nodesMax: 500, bytesMax: 64 * 1024 };

export class TreeScrub {
  private tree: DataTree | null = null;
  private nodes: Iterator<Znode> = [].values();

  /** A znode that differs from what was written, or null. */
  next(tree: DataTree, { nodesMax, bytesMax }: ScrubLimits = SCRUB): Znode | null {
    if (tree !== this.tree) this.restart(tree);
    let bytes = 0;
    for (let count = 0; count < nodesMax && bytes < bytesMax; count += 1) {
      const step = this.nodes.next();
      if (step.done === true) {
        this.restart(tree);
        return null;
      }
      bytes += step.value.dataLength;
      if (isDigested(step.value) && !RunningDigest.verify(step.value)) return step.value;
    }
    return null;
  }

  private restart(tree: DataTree): void {
    this.tree = tree;
    this.nodes = tree.all();
  }
}
