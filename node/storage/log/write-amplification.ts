/** Warns of a file system on which each commit costs many times its one block. */

import { helpCommand } from '../../common/formats/command-text.ts';
import { detectFileSystem } from './file-system.ts';
import { type DataDirs, journalDirectoryOf } from './layout.ts';

/** Null unless the journal is on Btrfs, which writes its own trees for each flush. */
export function findWriteAmplification(dirs: Pick<DataDirs, 'dataLogDir'>): string | null {
  const journal = journalDirectoryOf(dirs);
  if (detectFileSystem(journal) !== 'btrfs') return null;
  return (
    `${journal} is on Btrfs, which writes 70 to 90 kB for each flush instead of 4 kB, and wears ` +
    'out flash storage that much faster; put dataLogDir on ext4 ' +
    `(see ${helpCommand('reference/storage')})`
  );
}
