/** Reads the stored state on which the startup decision depends. It writes nothing. */
import type { Disk } from '../log/disk.ts';
import type { JournalSummary } from '../log/journal/journal-reader.ts';
import { type DataDirs, MY_ID_FILE_NAME, snapshotDirectoryOf } from '../log/layout.ts';
import { readRepairFence } from '../log/repair-fence.ts';
import { hasBootstrapMarker } from './bootstrap-marker.ts';
import { isRestoredOrRecovered, peekEnsembleId } from './ensemble-file.ts';
import { hasRepairRecord, newestMembers, readRepairRecord } from './repair/repair-record.ts';
import { EMPTY_START_STATE, type StartState } from './start-decision.ts';
import { readSuccessor } from './superseded-file.ts';
import { readVoters } from './voters-file.ts';

/** Throws VotersFileError, unless `voters` is given. */
export function readStartState(
  disk: Disk,
  directories: DataDirs,
  journal: JournalSummary,
  voters = readVoters(disk, directories.dataDir),
): StartState {
  const { dataDir } = directories;
  const isFenced = readRepairFence(disk, snapshotDirectoryOf(directories)) !== null;
  const { hasVote, hasTransactions, members } = isFenced ? EMPTY_START_STATE : journal;
  const isRepairing = !hasVote && hasRepairRecord(disk, directories);
  const record = isRepairing ? readRepairRecord(disk, directories) : null;
  return {
    hasVote,
    hasTransactions,
    members: newestMembers(members, record),
    voters: voters.length === 0 && record !== null ? [record.voters] : voters,
    isRepairing,
    hasBootstrapMarker: hasBootstrapMarker(disk, dataDir),
    hasMyId: disk.listSync(dataDir).includes(MY_ID_FILE_NAME),
    isRestoredOrRecovered: isRestoredOrRecovered(disk, dataDir),
    // The file may outlive a journal that was deleted by hand.
    successor:
      hasVote || hasTransactions || isRepairing
        ? readSuccessor(disk, dataDir, peekEnsembleId(disk, directories))
        : null,
  };
}
