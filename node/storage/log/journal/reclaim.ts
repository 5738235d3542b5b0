/**
 * Frees space at startup. The older snapshot and the segments since then are only a fallback for
 * damage to the newest one, which is worth less than a server that can start.
 */
import path from 'node:path';
import type { Disk } from '../disk.ts';
import { filterSnapshots, snapshotName } from '../snapshots/snapshot-format.ts';
import type { JournalLocation, JournalReadResult } from './journal-reader.ts';
import { segmentName } from './segment-header.ts';
import { SPARE_NAME } from './segment-pool.ts';

const CHUNK_BYTES = 1024 * 1024;

/** Returns the remaining segments. The base snapshot's record must be durable. */
export function removeFallback(
  { disk, directory, snapshotDirectory }: JournalLocation,
  { history, segments, unusedSeqs }: JournalReadResult,
): JournalReadResult['segments'] {
  const { snapshotZxid, damagedSnapshots, skippedDamage } = history;
  const hasDamage = damagedSnapshots.length + skippedDamage.length > 0;
  const snapshot = path.join(snapshotDirectory, snapshotName(snapshotZxid));
  if (snapshotZxid === 0 || hasDamage || !isOnDevice(disk, snapshot)) return segments;
  const remove = (parent: string, name: string): void => {
    disk.removeSync(path.join(parent, name));
    disk.syncDirectorySync(parent);
  };
  const kept = [...segments];
  // Oldest first and never past an unused file, because a gap would look like damage.
  for (const { seq } of segments) {
    const isCovered = kept[1] !== undefined && kept[1].precedingZxid <= snapshotZxid;
    if (!isCovered || unusedSeqs.some((it) => it < seq)) break;
    remove(directory, segmentName(seq));
    kept.shift();
  }
  const oldest = Math.min(snapshotZxid, kept[0]?.precedingZxid ?? 0);
  for (const name of filterSnapshots(disk.listSync(snapshotDirectory), (it) => it < oldest))
    remove(snapshotDirectory, name);
  // The start itself uses one spare.
  const spares = disk.listSync(directory).filter((name) => SPARE_NAME.test(name));
  for (const name of spares.slice(1)) remove(directory, name);
  return kept;
}

/** Recovery may have verified only the page cache's copy. */
function isOnDevice(disk: Disk, name: string): boolean {
  const file = disk.openSync(name, 'read');
  const buffer = Buffer.alloc(CHUNK_BYTES);
  try {
    for (let offset = 0; ; offset += CHUNK_BYTES) {
      const cached = buffer.subarray(0, file.readSync(buffer, offset));
      if (cached.length === 0) return true;
      if (!cached.equals(disk.readDirectSync(name, offset, CHUNK_BYTES))) return false;
    }
  } finally {
    file.closeSync();
  }
}
