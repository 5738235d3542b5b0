/**
 * Loads the tree of a stopped Picket server from its newest snapshot and the journal. The last
 * acknowledged transactions may not be marked as committed, so the entire history is applied, as
 * ZooKeeper does.
 */
import path from 'node:path';
import { isReconfigurable } from '../../common/config/config-text.ts';
import type { PeerConfig } from '../../common/config/peer-config.ts';
import { decodeTxn } from '../../common/jute/txns.ts';
import { errorCode } from '../../core/system-error.ts';
import type { DataTree } from '../../core/tree/data-tree.ts';
import type { StoredMembership } from '../../core/zab/journal-record.ts';
import type { Configuration } from '../../core/zab/membership/configuration.ts';
import { storedInForce } from '../../core/zab/membership/configurations.ts';
import { formatZxid } from '../../core/zxid.ts';
import { DataDirLockedError, RepairUnfinishedError, StorageError } from '../log/errors.ts';
import {
  type JournalHistory,
  type JournalReadResult,
  readJournal,
  readJournalSummary,
} from '../log/journal/journal-reader.ts';
import type { CommittedSink } from '../log/journal/replay.ts';
import {
  type DataDirs,
  journalDirectoryOf,
  KERNEL_LOCK_NAME,
  snapshotDirectoryOf,
} from '../log/layout.ts';
import { lockOwner } from '../log/lock/lock-file.ts';
import { OsDisk } from '../log/os-disk.ts';
import { readRepairFence } from '../log/repair-fence.ts';
import { Quarantine } from '../replica/quarantine.ts';
import { RecoveredTree } from '../replica/recovered-tree.ts';
import {
  hasRepairRecord,
  newestMembers,
  readRepairRecord,
} from '../replica/repair/repair-record.ts';

export interface PicketData {
  readonly tree: DataTree;
  readonly history: JournalHistory;
}

/** Reads the journal, whatever its sid. Returns null if there is none. Throws StorageError. */
export function readHistory(
  directories: DataDirs,
  sink: CommittedSink | null = null,
): JournalHistory | null {
  return readAnyJournal(directories, sink)?.history ?? null;
}

function readAnyJournal(
  directories: DataDirs,
  sink: CommittedSink | null,
): JournalReadResult | null {
  const directory = journalDirectoryOf(directories);
  const snapshotDirectory = snapshotDirectoryOf(directories);
  const disk = new OsDisk();
  if (readRepairFence(disk, snapshotDirectory))
    throw new RepairUnfinishedError(directories.dataDir);
  return readJournal({ disk, directory, snapshotDirectory, sid: null }, sink);
}

/** Null if no membership is stored, or if the journal is unreadable, which other checks report. */
export function tryReadStoredMembership(directories: DataDirs): StoredMembership | null {
  const directory = journalDirectoryOf(directories);
  const disk = new OsDisk();
  const journal = unlessUnreadable(() =>
    readJournalSummary(disk, directory, snapshotDirectoryOf(directories)),
  );
  const repair = journal?.hasVote
    ? null
    : unlessUnreadable(() => readRepairRecord(disk, directories));
  return newestMembers(journal?.members ?? null, repair);
}

/** Returns null if `read` finds damaged data, or fails with a system error. */
export function unlessUnreadable<T>(read: () => T): T | null {
  try {
    return read();
  } catch (error) {
    if (error instanceof StorageError || errorCode(error) !== '') return null;
    throw error;
  }
}

/** The stored configuration that overrides the server lines of `config`, or null. */
export function readMembersInForce(config: PeerConfig): Configuration | null {
  return isReconfigurable(config) ? storedInForce(config, tryReadStoredMembership(config)) : null;
}

/** Takes no lock and writes nothing. Throws StorageError. */
export function readPicketData(directories: DataDirs): PicketData {
  expectStopped(directories);
  // Build the tree while reading the journal, because the transactions could need as much memory as
  // the tree if they were all read first.
  const recoveredTree = new RecoveredTree(new OsDisk(), snapshotDirectoryOf(directories));
  const { history } = readConfirmedJournal(directories, recoveredTree);
  const { tree } = recoveredTree;
  for (const { txn: bytes } of history.txns) {
    const { header, txn } = decodeTxn(bytes);
    tree.apply(header, txn);
  }
  return { tree, history };
}

/** Throws StorageError, also if the data may differ from what the ensemble has committed. */
export function readConfirmedJournal(
  directories: DataDirs,
  sink: CommittedSink,
): JournalReadResult {
  const disk = new OsDisk();
  if (new Quarantine({ disk, ...directories }).isMarked)
    throw new UnconfirmedDataError("this server's tree diverged from that of its quorum");
  const journal = readAnyJournal(directories, sink);
  if (journal === null) {
    throw new NotPicketDataError(
      `${journalDirectoryOf(directories)} contains no Picket journal`,
      "Specify the server's dataDir, and add --log-dir if it has a separate dataLogDir",
    );
  }
  const { hasVote, committed, confirmed } = journal.history;
  if (!hasVote && hasRepairRecord(disk, directories))
    throw new RepairUnfinishedError(directories.dataDir);
  if (confirmed < committed) {
    throw new UnconfirmedDataError(
      `this server was stopped while synchronizing with a leader up to ${formatZxid(committed)}`,
    );
  }
  return journal;
}

export class NotPicketDataError extends StorageError {
  constructor(problem: string, remedy: string) {
    super('NotPicketDataError', problem, remedy);
  }
}

/** The data is intact but may differ from what the ensemble committed. */
class UnconfirmedDataError extends StorageError {
  constructor(problem: string) {
    super(
      'UnconfirmedDataError',
      problem,
      'Use the data of another server, or start this one first',
    );
  }
}

/** Throws DataDirLockedError. */
export function expectStopped(directories: DataDirs): void {
  for (const directory of new Set([directories.dataDir, directories.dataLogDir])) {
    const pid = lockOwner(directory);
    if (pid !== undefined)
      throw new DataDirLockedError(path.join(directory, KERNEL_LOCK_NAME), pid);
  }
}
