/**
 * Detects a server that holds acknowledged writes which its ensemble lacks. That happens when a
 * quorum goes on from old copies of its data, or when data without an ensemble id comes from
 * another ensemble. The server may be the only holder, so it halts instead of being synchronised.
 */
import { counterOf, epochOf, formatZxid, type Zxid } from '../zxid.ts';
import type { ZabContext } from './context.ts';
import type { History } from './history.ts';

/** A leader that has just lost its quorum may call a member ahead, but not this often. */
const REFUSALS_MIN = 3;

/**
 * Leader: if its history provably lacks `committed`, the last zxid before it that the history has.
 * Null if it has `committed`, or cannot tell.
 */
export function lastBeforeLoss(history: History, committed: Zxid): Zxid | null {
  if (counterOf(committed) === 0) return null;
  const floor = history.floor(committed);
  if (floor !== null) return floor === committed ? null : floor;
  // An epoch that failed before its first transaction proves nothing: a later leader may have
  // committed what that epoch began without.
  const { ancestors } = history;
  const skipping = ancestors.find(({ epoch, base }, index) => {
    const next = ancestors[index + 1];
    const isInHistory = next === undefined || epochOf(next.base) === epoch;
    return isInHistory && epoch > epochOf(committed) && base < committed;
  });
  return skipping?.base ?? null;
}

/** What the other servers report of a server whose writes from `after` to `last` are lost. */
export function lostWritesText(after: Zxid, last: Zxid): string {
  const list = `picket log dump DATADIR --after ${formatZxid(after)} (its log has the paths)`;
  const held = `it holds acknowledged writes that the ensemble has lost, up to ${formatZxid(last)}`;
  return `${held}; list them on that board with: ${list}`;
}

/** Learner: halts, and returns true, if the leader would cut off what is known to be committed. */
export function haltsAtCut(ctx: ZabContext, zxid: Zxid): boolean {
  const { confirmed } = ctx.history;
  if (zxid >= confirmed) return false;
  halt(ctx, zxid);
  return true;
}

/** Learner: counts how often one leader has refused it for a history that is ahead. */
export class AheadOfLeader {
  private readonly ctx: ZabContext;
  private refusals: { epoch: number; sinceMs: number; times: number } | null = null;

  constructor(ctx: ZabContext) {
    this.ctx = ctx;
  }

  /** Halts once the leader has outlasted the time in which it would notice a lost quorum. */
  refused(epoch: number, after: Zxid): void {
    const { nowMs, syncLimitMs } = this.ctx;
    if (this.refusals?.epoch !== epoch) this.refusals = { epoch, sinceMs: nowMs, times: 0 };
    this.refusals.times += 1;
    const { times, sinceMs } = this.refusals;
    if (times >= REFUSALS_MIN && nowMs - sinceMs > syncLimitMs) halt(this.ctx, after);
  }
}

function halt(ctx: ZabContext, after: Zxid): void {
  const facts = { after: formatZxid(after), committed: formatZxid(ctx.history.confirmed) };
  const text = 'this server holds acknowledged writes that its ensemble has lost';
  ctx.halt('lostWrites', text, facts);
}
