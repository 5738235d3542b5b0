/**
 * The journal's high-water mark, recorded in the snapshot directory. Each snapshot stores the
 * journal position at which it was started, and an empty marker file names the segment begun at the
 * last startup. This detects an outdated journal, such as an old copy, or one left in the mount
 * point of a disk that is not mounted. Such a journal lacks writes that the server acknowledged.
 * The end mark (end-mark.ts) is more recent, but less durable.
 */
import path from 'node:path';
import type { Disk } from '../disk.ts';
import { type JournalEnd, snapshotZxid } from '../snapshots/snapshot-format.ts';
import { readSnapshotJournalEnd } from '../snapshots/snapshot-reader.ts';
import { END_MARK_NAME } from './end-mark.ts';
import { segmentName } from './segment-header.ts';

const START_MARKER = /^[0-9a-f]{16}\.start$/;

/** Whether a file in the snapshot directory proves that a journal existed. */
export function isHighWaterMarkFile(name: string): boolean {
  return START_MARKER.test(name) || snapshotZxid(name) !== null;
}

/** The recorded journal positions, by the path of the file that records each. */
export function readHighWaterMarks(disk: Disk, directory: string): Map<string, JournalEnd> {
  const ends = new Map<string, JournalEnd>();
  for (const name of disk.listSync(directory)) {
    if (name === END_MARK_NAME) continue;
    const file = path.join(directory, name);
    if (START_MARKER.test(name)) ends.set(file, { seq: Number.parseInt(name, 16), offset: 0 });
    else if (snapshotZxid(name) !== null) {
      const end = readSnapshotJournalEnd(disk, file);
      if (end !== null) ends.set(file, end);
    }
  }
  return ends;
}

/** Durably records that the journal continues in segment `seq`, and removes the end mark. */
export function writeStartMarker(disk: Disk, directory: string, seq: number): void {
  const name = segmentName(seq).replace('.seg', '.start');
  const [existingMarker, ...others] = disk
    .listSync(directory)
    .filter((it) => START_MARKER.test(it))
    .reverse();
  const target = path.join(directory, name);
  if (existingMarker === undefined) disk.openSync(target, 'create').closeSync();
  else disk.renameSync(path.join(directory, existingMarker), target);
  for (const other of others) disk.removeSync(path.join(directory, other));
  disk.syncDirectorySync(directory);
}
