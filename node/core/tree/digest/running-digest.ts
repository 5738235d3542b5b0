/**
 * Maintains the tree digest incrementally. Each znode stores its digest; a change subtracts the old
 * one from the sum and adds the new one. The sum is kept in two 32-bit halves, because bigint
 * arithmetic is too slow for every write. The checksum of path and data is stored separately, so
 * creating or deleting a child does not reread the parent's data.
 *
 * Memory corruption changes a znode but not the sum; `verify` detects it.
 */

import type { Znode } from '../table/znode.ts';
import type { Data } from '../txn.ts';
import { contentDigest, isDigested, statDigest, znodeDigest } from './digest.ts';

const TWO_POW_32 = 2 ** 32;

export class RunningDigest {
  private lowHalf = 0;
  /** Cannot overflow: each digest is below 2^32, so this stays below the number of znodes. */
  private highHalf = 0;

  get low(): number {
    return this.lowHalf;
  }

  get high(): number {
    return this.highHalf;
  }

  /** Sixteen hexadecimal digits. */
  get text(): string {
    return formatDigest(this.high, this.low);
  }

  removed(node: Znode): void {
    this.put(node, 0);
  }

  /** `data` is the znode's data, passed in to avoid reading it back. */
  contentChanged(node: Znode, data: Data): void {
    if (!isDigested(node)) return;
    node.contentDigest = contentDigest(node.path, data);
    this.put(node, statDigest(node.contentDigest, node));
  }

  statChanged(node: Znode): void {
    if (isDigested(node)) this.updateStat(node);
  }

  /** Like `statChanged`, for a znode that is known to count, which saves building its path. */
  updateStat(node: Znode): void {
    this.put(node, statDigest(node.contentDigest, node));
  }

  /** Whether the znode still matches the digest stored at its last change. */
  static verify(node: Znode): boolean {
    return node.digest >>> 0 === znodeDigest(node);
  }

  private put(node: Znode, digest: number): void {
    this.replace(node.digest, digest);
    node.digest = digest;
  }

  replace(before: number, after: number): void {
    this.lowHalf += (after >>> 0) - (before >>> 0);
    if (this.lowHalf < 0) {
      this.lowHalf += TWO_POW_32;
      this.highHalf -= 1;
    } else if (this.lowHalf >= TWO_POW_32) {
      this.lowHalf -= TWO_POW_32;
      this.highHalf += 1;
    }
  }
}

export function formatDigest(high: number, low: number): string {
  return high.toString(16).padStart(8, '0') + low.toString(16).padStart(8, '0');
}
