/** Extracts the committed transactions from an idle ensemble's journals and compares them. */
import type { HistoryEntry } from '../../../core/zab/history.ts';
import { formatZxid, type Zxid } from '../../../core/zxid.ts';
import type { Journal } from '../boards/boards.ts';
import { decodeCached, hasFailed } from './attribution.ts';
import { Violation } from './violation.ts';

/**
 * Zab's agreement property: journals are identical where they overlap, up to the committed zxid
 * `lastZxid`. A journal may end earlier, because a follower can apply a committed transaction
 * before it has written it to its own journal.
 */
export function checkJournalsAgree(journals: ReadonlyMap<number, Journal>, lastZxid: Zxid): void {
  for (const [sid, journal] of journals) {
    for (const [otherSid, other] of journals) {
      if (otherSid <= sid) continue;
      const isShared = ({ zxid }: HistoryEntry): boolean =>
        zxid > Math.max(journal.base, other.base) && zxid <= lastZxid;
      const otherEntries = other.entries.filter(isShared);
      for (const [index, entry] of journal.entries.filter(isShared).entries()) {
        const otherEntry = otherEntries[index] ?? entry;
        if (entry.zxid === otherEntry.zxid && isSameTxn(entry, otherEntry)) continue;
        const otherText =
          entry.zxid === otherEntry.zxid
            ? 'another with the same zxid'
            : formatZxid(otherEntry.zxid);
        throw new Violation(
          'agreement',
          `the journal of board ${sid} has transaction ${formatZxid(entry.zxid)} where the ` +
            `journal of board ${otherSid} has ${otherText}`,
        );
      }
    }
  }
}

/** All transactions up to `lastZxid`, from the first journal that has them; null if none does. */
export function findCommitted(journals: Iterable<Journal>, lastZxid: Zxid): HistoryEntry[] | null {
  const completeJournal = [...journals].find(
    ({ base, entries }) => base === 0 && (entries.at(-1)?.zxid ?? 0) >= lastZxid,
  );
  return completeJournal?.entries.filter(({ zxid }) => zxid <= lastZxid) ?? null;
}

/**
 * Two failed multis from the same request count as equal even if their bytes differ. ZooKeeper
 * alters a failed multi when it applies it, and sends the altered form in a DIFF.
 */
function isSameTxn(a: HistoryEntry, b: HistoryEntry): boolean {
  if (Buffer.compare(a.txn, b.txn) === 0) return true;
  const [one, other] = [decodeCached(a), decodeCached(b)];
  const isSameRequest =
    one.header.session.equals(other.header.session) && one.header.cxid === other.header.cxid;
  return isSameRequest && hasFailed(one.txn) && hasFailed(other.txn);
}
