/** Reads the stored state on which the startup decision depends. It writes nothing. */
import type { Disk } from '../log/disk.ts';
import type { JournalSummary } from '../log/journal/journal-reader.ts';
import { type DataDirs, MY_ID_FILE_NAME } from '../log/layout.ts';
import { hasBootstrapMarker } from './bootstrap-marker.ts';
import { isRestoredOrRecovered, peekEnsembleId } from './ensemble-file.ts';
import type { StartState } from './start-decision.ts';
import { readSuccessor } from './superseded-file.ts';
import { readVoters } from './voters-file.ts';

/** Throws VotersFileError, unless `voters` is given. */
export function readStartState(
  disk: Disk,
  directories: DataDirs,
  { hasVote, hasTransactions, members }: JournalSummary,
  voters = readVoters(disk, directories.dataDir),
): StartState {
  const { dataDir } = directories;
  return {
    hasVote,
    hasTransactions,
    members,
    voters,
    hasBootstrapMarker: hasBootstrapMarker(disk, dataDir),
    hasMyId: disk.listSync(dataDir).includes(MY_ID_FILE_NAME),
    isRestoredOrRecovered: isRestoredOrRecovered(disk, dataDir),
    // The file may outlive a journal that was deleted by hand.
    successor:
      hasVote || hasTransactions
        ? readSuccessor(disk, dataDir, peekEnsembleId(disk, directories))
        : null,
  };
}
