/**
 * Removes obsolete snapshots. This runs after their segments are purged, so that the remaining
 * segments always have a base snapshot.
 */
import path from 'node:path';
import type { Zxid } from '../../core/zxid.ts';
import type { Disk, Done } from '../disk.ts';
import { snapshotZxid } from './snapshot-format.ts';

export function purgeSnapshots(disk: Disk, directory: string, oldest: Zxid, done: Done): void {
  const names = disk.listSync(directory).filter((name) => {
    const zxid = snapshotZxid(name);
    return zxid !== null && zxid < oldest;
  });
  const removeNext = (error: Error | null): void => {
    const name = names.shift();
    if (error !== null || name === undefined) return done(error);
    removeDurably(disk, directory, name, removeNext);
  };
  removeNext(null);
}

function removeDurably(disk: Disk, directory: string, name: string, done: Done): void {
  disk.remove(path.join(directory, name), (error) => {
    if (error !== null) return done(error);
    disk.syncDirectory(directory, done);
  });
}
