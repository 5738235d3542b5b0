/**
 * How far the journal had come, as the directory of the snapshots tells it: each snapshot says
 * where the journal stood when it was begun, and an empty file names the segment of the last start.
 * With an older journal, from a copy or because the medium of the present one is not mounted, a
 * peer would go on without what it has acknowledged since.
 */
import path from 'node:path';
import type { Disk } from '../disk.ts';
import { type JournalEnd, snapshotZxid } from '../snapshots/snapshot-format.ts';
import { journalEndOf } from '../snapshots/snapshot-reader.ts';
import { segmentName } from './segment-header.ts';

const START = /^[0-9a-f]{16}\.start$/;

/** Whether a file among the snapshots proves that there has been a journal. */
export function isWitness(name: string): boolean {
  return START.test(name) || snapshotZxid(name) !== null;
}

/** The places that the journal had reached, by the path of the file that names each. */
export function journalEnds(disk: Disk, directory: string): Map<string, JournalEnd> {
  const ends = new Map<string, JournalEnd>();
  for (const name of disk.listSync(directory)) {
    const file = path.join(directory, name);
    if (START.test(name)) ends.set(file, { seq: Number.parseInt(name, 16), offset: 0 });
    else if (snapshotZxid(name) !== null) {
      const end = journalEndOf(disk, file);
      if (end !== null) ends.set(file, end);
    }
  }
  return ends;
}

/** Blocks. Notes durably that the journal goes on in the segment `seq`, which is on the medium. */
export function noteStart(disk: Disk, directory: string, seq: number): void {
  const name = segmentName(seq).replace('.seg', '.start');
  const [last, ...others] = disk.listSync(directory).filter((it) => START.test(it));
  const target = path.join(directory, name);
  if (last === undefined) disk.openSync(target, 'create').closeSync();
  else disk.renameSync(path.join(directory, last), target);
  for (const other of others) disk.removeSync(path.join(directory, other));
  disk.syncDirectorySync(directory);
}
