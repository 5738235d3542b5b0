/** Extracts the committed transactions from an idle ensemble's journals and compares them. */
import type { HistoryEntry } from '../../core/zab/history.ts';
import { formatZxid, type Zxid } from '../../core/zxid.ts';
import type { Journal } from '../boards/boards.ts';
import { decodedOf, hasFailed } from './attribution.ts';
import { Violation } from './violation.ts';

/**
 * Zab's agreement property: journals are identical where they overlap, up to the committed zxid
 * `last`. A journal may end earlier, because a follower can apply transactions that were stored by
 * a quorum without it.
 */
export function checkJournalsAgree(journals: ReadonlyMap<number, Journal>, last: Zxid): void {
  for (const [sid, journal] of journals) {
    for (const [otherSid, other] of journals) {
      if (otherSid <= sid) continue;
      const isShared = ({ zxid }: HistoryEntry): boolean =>
        zxid > Math.max(journal.base, other.base) && zxid <= last;
      const others = other.entries.filter(isShared);
      for (const [index, mine] of journal.entries.filter(isShared).entries()) {
        const theirs = others[index] ?? mine;
        if (mine.zxid === theirs.zxid && isSame(mine, theirs)) continue;
        const instead =
          mine.zxid === theirs.zxid ? 'another with the same zxid' : formatZxid(theirs.zxid);
        throw new Violation(
          'agreement',
          `the journal of board ${sid} has transaction ${formatZxid(mine.zxid)} where the ` +
            `journal of board ${otherSid} has ${instead}`,
        );
      }
    }
  }
}

/** All transactions up to `last`, from the first journal that has them; null if none does. */
export function committedIn(journals: Iterable<Journal>, last: Zxid): HistoryEntry[] | null {
  const whole = [...journals].find(
    ({ base, entries }) => base === 0 && (entries.at(-1)?.zxid ?? 0) >= last,
  );
  return whole?.entries.filter(({ zxid }) => zxid <= last) ?? null;
}

/** ZooKeeper rewrites a failed multi when it applies it, and sends the new form in a DIFF. */
function isSame(a: HistoryEntry, b: HistoryEntry): boolean {
  if (Buffer.compare(a.txn, b.txn) === 0) return true;
  const [one, other] = [decodedOf(a), decodedOf(b)];
  const isOneRequest =
    one.header.session.equals(other.header.session) && one.header.cxid === other.header.cxid;
  return isOneRequest && hasFailed(one.txn) && hasFailed(other.txn);
}
