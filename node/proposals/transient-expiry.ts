/**
 * Schedules and rate-limits the leader's scan for expired containers and TTL znodes. The leader
 * service proposes their deletion.
 */
import type { DataTree } from '../core/tree/data-tree.ts';
import { type AgeOf, type TransientRules, TransientScan } from '../core/tree/transient-nodes.ts';

/** znode.container.checkIntervalMs, .maxPerMinute and .maxNeverUsedIntervalMs. */
export interface ContainerRules extends TransientRules {
  readonly checkIntervalMs: number;
  readonly maxPerMinute: number;
}

const MINUTE_MS = 60_000;

/** Limits the znodes examined per scan, because a scan blocks clients while it runs. */
const SCANNED_MAX = 10_000;

export class TransientExpiry {
  private readonly scan: TransientScan;
  private readonly ageOf: AgeOf;
  private readonly rules: ContainerRules;
  private nextCheckMs = 0;

  constructor(tree: DataTree, ageOf: AgeOf, rules: ContainerRules) {
    this.scan = new TransientScan(tree, rules);
    this.ageOf = ageOf;
    this.rules = rules;
  }

  /** Paths to delete; none until the next check is due. `nowMs` is monotonic. */
  collectExpired(nowMs: number): readonly string[] {
    if (nowMs < this.nextCheckMs) return [];
    const { checkIntervalMs, maxPerMinute } = this.rules;
    this.nextCheckMs = nowMs + checkIntervalMs;
    const expiredMax = Math.max(1, Math.floor((maxPerMinute * checkIntervalMs) / MINUTE_MS));
    return this.scan.next(this.ageOf, expiredMax, SCANNED_MAX);
  }
}
