/**
 * Checks durability: every acknowledged write is among the committed transactions with its session
 * and cxid, and no request was applied twice.
 */
import type { HistoryEntry } from '../../core/zab/history.ts';
import { formatZxid } from '../../core/zxid.ts';
import type { Operation } from '../clients/history.ts';
import { attributionOf, isWrite } from './attribution.ts';
import { nameOf } from './operation-text.ts';
import { Violation } from './violation.ts';

const RULE = 'durability';

export function checkAppliedOnce(
  operations: readonly Operation[],
  committed: readonly HistoryEntry[],
): void {
  const { repeated, zxids } = attributionOf(operations, committed);
  for (const { write, zxid } of repeated) {
    const both = `${formatZxid(zxids.get(write) ?? 0)} and ${formatZxid(zxid)}`;
    throw new Violation(RULE, `${nameOf(write)} was applied twice: as ${both}`, write.doneMs);
  }
}

export function checkNothingLost(
  operations: readonly Operation[],
  committed: readonly HistoryEntry[],
): void {
  const { zxids } = attributionOf(operations, committed);
  for (const write of operations) {
    if (!isWrite(write) || !('zxid' in write.outcome)) continue;
    const found = zxids.get(write);
    if (found === write.outcome.zxid) continue;
    const where =
      found === undefined
        ? 'is not among the committed transactions'
        : `was committed as ${formatZxid(found)}`;
    throw new Violation(RULE, `${nameOf(write)} ${where}`, write.doneMs);
  }
}
