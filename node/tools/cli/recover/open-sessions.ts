/**
 * Ends the sessions of a history that may lack acknowledged writes. A client whose lock was among
 * those writes would otherwise resume its session, and believe that it still holds the lock.
 */

import { encodeTxn } from '../../../common/jute/txns.ts';
import { JuteWriter } from '../../../common/jute/writer.ts';
import { OpCode } from '../../../core/request/op-code.ts';
import type { JournalRecord } from '../../../core/zab/journal-record.ts';
import { makeZxid } from '../../../core/zxid.ts';
import { type DataDirs, snapshotDirectoryOf } from '../../../storage/log/layout.ts';
import { OsDisk } from '../../../storage/log/os-disk.ts';
import { readHistory } from '../../../storage/offline/picket-data.ts';
import { RecoveredTree } from '../../../storage/replica/recovered-tree.ts';

/**
 * Returns the records to append; after an interruption, only the remaining ones. No leader ever has
 * the recovery's `epoch`, so their zxids are unique. The first leader commits them.
 */
export function closeOpenSessions(directories: DataDirs, epoch: number): JournalRecord[] {
  const { history, tree } = readLatestState(directories);
  if (history === null) return [];
  const { sessions, lastZxid } = tree;
  const firstZxid = Math.max(lastZxid, makeZxid(epoch, 0)) + 1;
  const writer = new JuteWriter();
  const records = Array.from(sessions.entries(), ([session], index): JournalRecord => {
    const header = { session, cxid: 0, zxid: firstZxid + index, timeMs: Date.now() };
    const txn = encodeTxn(writer, header, { type: OpCode.closeSession, paths: null });
    return { type: 'txn', zxid: header.zxid, txn: Buffer.from(txn) };
  });
  if (records.length === 0 || history.currentEpoch >= epoch) return records;
  return [{ type: 'epoch', epoch, base: lastZxid }, ...records];
}

/** Includes the transactions that are not known to be committed, as the first leader's does. */
export function readLatestState(directories: DataDirs) {
  const recovered = new RecoveredTree(new OsDisk(), snapshotDirectoryOf(directories));
  const history = readHistory(directories, recovered);
  for (const txn of history?.txns ?? []) recovered.apply(txn);
  return { history, tree: recovered.tree };
}
