/**
 * ZooKeeper's bootstrap marker, the file `initialize` in dataDir. It gives a vote to a server that
 * may have lost data (see core/zab/amnesia.ts).
 */
import path from 'node:path';
import type { Disk } from '../log/disk.ts';
import { BOOTSTRAP_MARKER } from '../log/layout.ts';

export function hasBootstrapMarker(disk: Disk, dataDir: string): boolean {
  return disk.listSync(dataDir).includes(BOOTSTRAP_MARKER);
}

/** Call this only once the server is serving; until then the marker may be needed again. */
export function removeBootstrapMarker(disk: Disk, dataDir: string): void {
  if (!hasBootstrapMarker(disk, dataDir)) return;
  disk.removeSync(path.join(dataDir, BOOTSTRAP_MARKER));
  disk.syncDirectorySync(dataDir);
}
