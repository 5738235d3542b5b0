/** Caches decoded transactions, because several checkers read each one at the end of a run. */
import type { HistoryEntry } from '../../core/zab/history.ts';
import { type DecodedTxn, decodeTxn } from '../../jute/txns.ts';

const known = new WeakMap<HistoryEntry, DecodedTxn>();

export function decodedOf(entry: HistoryEntry): DecodedTxn {
  const before = known.get(entry);
  if (before !== undefined) return before;
  const decoded = decodeTxn(entry.txn);
  known.set(entry, decoded);
  return decoded;
}
