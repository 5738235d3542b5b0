/**
 * The disk steps of a repair at startup. Each is durable before the next begins:
 *
 * 1. The record. The data is untouched, so after a crash the server asks a leader again.
 * 2. The fence (log/repair-fence.ts). From here on, every start continues the repair.
 * 3. The segments and snapshots are renamed.
 * 4. Recovery creates an empty journal without a vote, and thereby removes the fence.
 * 5. Once that journal has the vote, the record is removed.
 */
import path from 'node:path';
import {
  DAMAGED_SUFFIX,
  listDamagedFiles,
  readRepairCount,
  repairMarkerOf,
} from '../../log/damaged-files.ts';
import type { Disk } from '../../log/disk.ts';
import { JournalMissingError } from '../../log/errors.ts';
import { segmentSeq } from '../../log/journal/segment-header.ts';
import { SPARE_NAME } from '../../log/journal/segment-pool.ts';
import { type DataDirs, journalDirectoryOf, snapshotDirectoryOf } from '../../log/layout.ts';
import { readRepairFence, writeRepairFence } from '../../log/repair-fence.ts';
import { snapshotZxid } from '../../log/snapshots/snapshot-format.ts';
import { removeBootstrapMarker } from '../bootstrap-marker.ts';
import { peekEnsembleId, peekJournalId } from '../ensemble-file.ts';
import {
  type RepairRecord,
  readRepairRecord,
  removeRepairRecord,
  writeRepairRecord,
} from './repair-record.ts';

/** Steps 1 and 2. Call this only when a leader has confirmed a quorum without this server. */
export function beginRepair(
  disk: Disk,
  dirs: DataDirs,
  record: Omit<RepairRecord, 'number'>,
): void {
  writeRepairRecord(disk, dirs, { number: readRepairCount(disk, dirs) + 1, ...record });
  for (const file of listDamagedFiles(disk, dirs)) disk.removeSync(file);
  syncDirectories(disk, dirs);
  // A server that sets its data aside must not found an ensemble.
  removeBootstrapMarker(disk, dirs.dataDir);
  writeRepairFence(disk, snapshotDirectoryOf(dirs), 'moving');
}

/**
 * Step 3. Call this before every recovery. Returns the id for the new journal, or null if there is
 * no fence. Throws JournalMissingError if the journal's disk is not mounted.
 */
export function moveDamagedData(disk: Disk, dirs: DataDirs): string | null {
  const [journal, snapshots] = [journalDirectoryOf(dirs), snapshotDirectoryOf(dirs)];
  const fence = readRepairFence(disk, snapshots);
  if (fence === null) return null;
  const record = readRepairRecord(disk, dirs);
  const journalId = peekJournalId(disk, dirs);
  if (journalId !== record?.journalId && peekEnsembleId(disk, dirs) === null)
    throw new JournalMissingError(journal, snapshots);
  // The previous process may have been killed before it had flushed the fence.
  disk.syncDirectorySync(snapshots);
  const list = (directory: string, matches: (name: string) => boolean): string[] =>
    disk.listSync(directory).flatMap((name) => (matches(name) ? path.join(directory, name) : []));
  const isData = (name: string): boolean => (segmentSeq(name) ?? snapshotZxid(name)) !== null;
  if (fence === 'moving') {
    if (record !== null && record.number > readRepairCount(disk, dirs))
      disk.openSync(repairMarkerOf(dirs, record.number), 'create').closeSync();
    for (const file of [...list(journal, isData), ...list(snapshots, isData)])
      disk.renameSync(file, `${file}${DAMAGED_SUFFIX}`);
    syncDirectories(disk, dirs);
    writeRepairFence(disk, snapshots, 'moved');
  }
  for (const file of list(journal, (it) => isData(it) || SPARE_NAME.test(it)))
    disk.removeSync(file);
  disk.syncDirectorySync(journal);
  return journalId;
}

/** Step 5. A bootstrap marker that the record has overridden must not outlive it. */
export function finishRepair(disk: Disk, dirs: DataDirs): void {
  removeBootstrapMarker(disk, dirs.dataDir);
  removeRepairRecord(disk, dirs);
}

function syncDirectories(disk: Disk, dirs: DataDirs): void {
  disk.syncDirectorySync(journalDirectoryOf(dirs));
  disk.syncDirectorySync(snapshotDirectoryOf(dirs));
}
