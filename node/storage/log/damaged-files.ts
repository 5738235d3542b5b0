/**
 * The files that repairs leave behind. A damaged file is renamed within its directory, which may be
 * a mount point, and is kept until the next repair. Each repair also leaves an empty marker in the
 * snapshot directory, so that the count survives damage, and is set aside with the data.
 */
import path from 'node:path';
import type { Disk } from './disk.ts';
import { type DataDirs, journalDirectoryOf, snapshotDirectoryOf } from './layout.ts';

export const DAMAGED_SUFFIX = '.damaged';
/** A disk that damages data more often than this is failing. */
export const REPAIRS_MAX = 3;
export const TOO_MANY_REPAIRS = `the disk has needed ${REPAIRS_MAX} repairs already; replace it`;

const REPAIR_MARKER = /^repaired\.(\d)$/;

export function readRepairCount(disk: Disk, dirs: DataDirs): number {
  const names = disk.listSync(snapshotDirectoryOf(dirs));
  return Math.max(0, ...names.map((name) => Number(REPAIR_MARKER.exec(name)?.[1] ?? 0)));
}

export function describeRepairCount(disk: Disk, dirs: DataDirs): string {
  return `repair ${readRepairCount(disk, dirs)} of at most ${REPAIRS_MAX} on this disk`;
}

/** The empty file that counts a repair. The first has the number 1. */
export function repairMarkerOf(dirs: DataDirs, number: number): string {
  return path.join(snapshotDirectoryOf(dirs), `repaired.${number}`);
}

/** The paths of the files that the last repair has kept. The next one deletes them first. */
export function listDamagedFiles(disk: Disk, dirs: DataDirs): string[] {
  return [journalDirectoryOf(dirs), snapshotDirectoryOf(dirs)]
    .flatMap((directory) => disk.listSync(directory).map((name) => path.join(directory, name)))
    .filter((file) => file.endsWith(DAMAGED_SUFFIX));
}
