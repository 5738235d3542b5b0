/**
 * Detects a server that holds acknowledged writes that its ensemble lacks. This happens when a
 * quorum continues from old copies of its data, or when data without an ensemble id comes from
 * another ensemble. The server may have the only copy, so it halts instead of being synchronized.
 */

import type { LogFields } from '../invariant.ts';
import { counterOf, epochOf, formatZxid, type Zxid } from '../zxid.ts';
import type { History } from './history.ts';

interface HaltContext {
  readonly history: History;
  readonly nowMs: number;
  readonly syncLimitMs: number;
  halt(cause: 'lostWrites', text: string, facts: LogFields): void;
}

/**
 * Rejections needed to halt. One or two prove nothing: they may come from a leader that has just
 * lost its quorum.
 */
const REJECTIONS_MIN = 3;

/**
 * Leader: `committed` is a learner's last committed zxid. If `history` provably lacks it, returns
 * the closest earlier zxid in `history`. Returns null if `history` has it or may have it.
 */
export function lastBeforeLoss(history: History, committed: Zxid): Zxid | null {
  if (counterOf(committed) === 0) return null;
  const floor = history.floor(committed);
  if (floor !== null) return floor === committed ? null : floor;
  // `committed` is older than the history window. It was lost if the initial history of a later
  // epoch ends before it. Skip epochs that have no transaction in `history`: a later leader may
  // have committed transactions that were missing from such an epoch's initial history.
  const { ancestors } = history;
  const divergentEpoch = ancestors.find(({ epoch, base }, index) => {
    const next = ancestors[index + 1];
    const isInHistory = next === undefined || epochOf(next.base) === epoch;
    return isInHistory && epoch > epochOf(committed) && base < committed;
  });
  return divergentEpoch?.base ?? null;
}

/** The message that other servers report about a server with lost writes after `after`. */
export function formatLostWrites(after: Zxid, last: Zxid): string {
  const list = `picket log dump DATADIR --after ${formatZxid(after)} (its log names DATADIR)`;
  const held = `it holds acknowledged writes that the ensemble has lost, up to ${formatZxid(last)}`;
  return `${held}; list them on that board with: ${list}`;
}

/** Learner: halts and returns true if the leader would truncate known committed transactions. */
export function haltIfTruncatingConfirmed(ctx: HaltContext, zxid: Zxid): boolean {
  const { confirmed } = ctx.history;
  if (zxid >= confirmed) return false;
  halt(ctx, zxid);
  return true;
}

/** Learner: counts how often one leader has rejected this peer because its history is ahead. */
export class AheadOfLeader {
  private readonly ctx: HaltContext;
  private rejections: { epoch: number; sinceMs: number; count: number } | null = null;

  constructor(ctx: HaltContext) {
    this.ctx = ctx;
  }

  /**
   * Halts if one leader keeps rejecting this peer for longer than syncLimit. A leader that lasts so
   * long has a quorum, so the ensemble has continued without this peer's writes.
   */
  recordRejection(epoch: number, after: Zxid): void {
    const { nowMs, syncLimitMs } = this.ctx;
    if (this.rejections?.epoch !== epoch) this.rejections = { epoch, sinceMs: nowMs, count: 0 };
    this.rejections.count += 1;
    const { count, sinceMs } = this.rejections;
    if (count >= REJECTIONS_MIN && nowMs - sinceMs > syncLimitMs) halt(this.ctx, after);
  }
}

function halt(ctx: HaltContext, after: Zxid): void {
  const facts = { after: formatZxid(after), committed: formatZxid(ctx.history.confirmed) };
  const text = 'this server holds acknowledged writes that its ensemble has lost';
  ctx.halt('lostWrites', text, facts);
}
