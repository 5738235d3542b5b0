/**
 * Checks durability: every acknowledged write is among the committed transactions with its session
 * and cxid, and no request was applied twice.
 */
import type { HistoryEntry } from '../../../core/zab/history.ts';
import { formatZxid } from '../../../core/zxid.ts';
import type { Operation } from '../clients/history.ts';
import { attributeTransactions, isWrite } from './attribution.ts';
import { describeOperation } from './operation-text.ts';
import { Violation } from './violation.ts';

const RULE = 'durability';

export function checkAppliedOnce(
  operations: readonly Operation[],
  committed: readonly HistoryEntry[],
): void {
  const { duplicates, zxids } = attributeTransactions(operations, committed);
  for (const { write, zxid } of duplicates) {
    const detail = `${formatZxid(zxids.get(write) ?? 0)} and ${formatZxid(zxid)}`;
    const text = `${describeOperation(write)} was applied twice: as ${detail}`;
    throw new Violation(RULE, text, write.doneMs);
  }
}

export function checkNothingLost(
  operations: readonly Operation[],
  committed: readonly HistoryEntry[],
): void {
  const { zxids } = attributeTransactions(operations, committed);
  for (const write of operations) {
    if (!isWrite(write) || !('zxid' in write.outcome)) continue;
    const committedZxid = zxids.get(write);
    if (committedZxid === write.outcome.zxid) continue;
    const detail =
      committedZxid === undefined
        ? 'is not among the committed transactions'
        : `was committed as ${formatZxid(committedZxid)}`;
    throw new Violation(RULE, `${describeOperation(write)} ${detail}`, write.doneMs);
  }
}
