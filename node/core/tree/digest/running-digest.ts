/**
 * The digest of a tree, kept up with every change: each znode carries its own part, and a change
 * takes the old part off the sum and puts the new one on. The sum is two halves, because a bigint
 * is too slow for every write. The checksum of path and data is kept apart, so that the data need
 * not be read again when children come and go.
 *
 * A fault of the memory changes a znode and not the sum; `verify` finds it.
 */

import type { Znode } from '../table/znode.ts';
import type { Data } from '../txn.ts';
import { contentDigest, isDigested, statDigest, znodeDigest } from './digest.ts';

const HALF = 2 ** 32;

export class RunningDigest {
  private lowHalf = 0;
  /** Less than the number of znodes, so it does not overflow. */
  private highHalf = 0;

  get low(): number {
    return this.lowHalf;
  }

  get high(): number {
    return this.highHalf;
  }

  /** Sixteen hexadecimal digits. */
  get text(): string {
    return digestText(this.high, this.low);
  }

  removed(node: Znode): void {
    this.put(node, 0);
  }

  /** `data`: the znode's data, which the caller has at hand. */
  contentChanged(node: Znode, data: Data): void {
    if (!isDigested(node)) return;
    node.contentDigest = contentDigest(node.path, data);
    this.put(node, statDigest(node.contentDigest, node));
  }

  statChanged(node: Znode): void {
    if (isDigested(node)) this.put(node, statDigest(node.contentDigest, node));
  }

  /** Whether the znode is still what its last change has made it. */
  static verify(node: Znode): boolean {
    return node.digest >>> 0 === znodeDigest(node);
  }

  private put(node: Znode, digest: number): void {
    this.lowHalf += (digest >>> 0) - (node.digest >>> 0);
    node.digest = digest;
    if (this.lowHalf < 0) {
      this.lowHalf += HALF;
      this.highHalf -= 1;
    } else if (this.lowHalf >= HALF) {
      this.lowHalf -= HALF;
      this.highHalf += 1;
    }
  }
}

export function digestText(high: number, low: number): string {
  return high.toString(16).padStart(8, '0') + low.toString(16).padStart(8, '0');
}
