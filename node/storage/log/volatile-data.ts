/** Finds the data directories of a server that a power loss would erase. */
import { formatVolatileStorage } from '../../core/boards/board-format.ts';
import { detectVolatileStorage } from './file-system.ts';
import { type DataDirs, journalDirectoryOf, snapshotDirectoryOf } from './layout.ts';

export interface VolatileData {
  readonly key: keyof DataDirs;
  /** Such as `tmpfs`. */
  readonly storage: string;
  /** Names the directory and the remedy. */
  readonly warning: string;
}

/** At most one entry for each key. */
export function findVolatileData({ dataDir, dataLogDir }: DataDirs): VolatileData[] {
  // The subdirectories may be links or mount points.
  const places = [
    ['dataDir', dataDir],
    ['dataDir', snapshotDirectoryOf({ dataDir })],
    [dataLogDir === dataDir ? 'dataDir' : 'dataLogDir', journalDirectoryOf({ dataLogDir })],
  ] as const;
  const found: VolatileData[] = [];
  for (const [key, directory] of places) {
    const storage = detectVolatileStorage(directory);
    if (storage === null || found.some((it) => it.key === key)) continue;
    found.push({ key, storage, warning: formatVolatileStorage(directory, storage) });
  }
  return found;
}
