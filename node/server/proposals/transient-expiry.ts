/**
 * Rate-limits the leader's scan for expired containers and TTL znodes. The leader service
 * proposes their deletion.
 */
import type { DataTree } from '../../core/tree/data-tree.ts';
import { type AgeOf, type TransientRules, TransientScan } from '../../core/tree/transient-nodes.ts';

/** znode.container.checkIntervalMs, .maxPerMinute and .maxNeverUsedIntervalMs. */
export interface ContainerRules extends TransientRules {
  readonly checkIntervalMs: number;
  readonly maxPerMinute: number;
}

const MINUTE_MS = 60_000;
/** Unused deletions accumulate for this long, so that a burst expires in one check. */
const BURST_MS = 5000;

/** Limits the znodes examined per scan, because a scan blocks clients while it runs. */
const SCANNED_MAX = 10_000;

export class TransientExpiry {
  private readonly scan: TransientScan;
  private readonly ageOf: AgeOf;
  private readonly rules: ContainerRules;
  /** One deletion costs MINUTE_MS, which keeps the credit an integer. */
  private credit = 0;
  private checkedAtMs = Number.NEGATIVE_INFINITY;

  constructor(tree: DataTree, ageOf: AgeOf, rules: ContainerRules) {
    this.scan = new TransientScan(tree, rules);
    this.ageOf = ageOf;
    this.rules = rules;
  }

  /** Paths to delete. `nowMs` is monotonic. */
  collectExpired(nowMs: number): readonly string[] {
    const { checkIntervalMs, maxPerMinute } = this.rules;
    // Leave room for a fraction of a deletion, or a low rate would be rounded down at every check.
    const creditMax = maxPerMinute * Math.max(checkIntervalMs, BURST_MS) + MINUTE_MS - 1;
    this.credit = Math.min(creditMax, this.credit + maxPerMinute * (nowMs - this.checkedAtMs));
    this.checkedAtMs = nowMs;
    const expired = this.scan.next(this.ageOf, Math.floor(this.credit / MINUTE_MS), SCANNED_MAX);
    this.credit -= expired.length * MINUTE_MS;
    return expired;
  }
}
