/**
 * A server's persistent storage: the journal (`journal/`), snapshots (`snapshots/`) and the
 * directory lock (`lock/`). This module must never report a record as durable before its flush,
 * retry a failed write or flush, mistake damage for a torn tail, or let two processes use one
 * directory.
 *
 * At startup, `openDataDirs` checks that the directories exist and are writable, and locks them. It
 * rejects Apache ZooKeeper data, because the server would otherwise ignore it and start empty.
 * `recoverJournal` then reads the directories.
 */

import fs from 'node:fs';
import path from 'node:path';
import { errorCode } from '../../core/system-error.ts';
import { findDeniedFiles } from './denied-access.ts';
import type { Disk } from './disk.ts';
import {
  ApacheDataError,
  DirectoryNotWritableError,
  explainDirectoryError,
  FilesDeniedError,
  ImportUnfinishedError,
  JournalMissingError,
  RecoveryUnfinishedError,
} from './errors.ts';
import { findExistingAncestor } from './file-system.ts';
import { isHighWaterMarkFile } from './journal/high-water-mark.ts';
import { segmentSeq } from './journal/segment-header.ts';
import {
  type DataDirs,
  journalDirectoryOf,
  RECOVERY_PLAN_NAME,
  STAGING_NAME,
  snapshotDirectoryOf,
  VERSION_DIRECTORY,
} from './layout.ts';
import { type DirectoryLock, type LockOptions, lockDirectories } from './lock/lock-file.ts';
import { OsDisk } from './os-disk.ts';
import { inheritOwner } from './private-files.ts';
import { readRecoveryFile } from './recovery-file.ts';
import { readRepairFence } from './repair-fence.ts';

/** Entries that file systems and desktops create on an otherwise empty disk. */
const SYSTEM_ENTRY = /^(\.|lost\+found$|System Volume Information$|\$RECYCLE\.BIN$)/;

const { R_OK, W_OK, X_OK } = fs.constants;
const READ_WRITE_EXECUTE = R_OK | W_OK | X_OK;

export interface OpenedDataDirs {
  /** The directory of the segment files. */
  readonly journalDirectory: string;
  readonly snapshotDirectory: string;
  readonly lock: DirectoryLock;
}

/**
 * Call before recovery, and release the lock only after all writes have stopped. Throws
 * ApacheDataError, DataDirLockedError, JournalMissingError, DirectoryNotWritableError,
 * FilesDeniedError, RecoveryUnfinishedError or DiskFullError.
 */
export function openDataDirs(dirs: DataDirs, options?: LockOptions): OpenedDataDirs {
  const directories = [path.resolve(dirs.dataDir), path.resolve(dirs.dataLogDir)];
  const journalDirectory = journalDirectoryOf(dirs);
  for (const directory of directories) {
    makeDirectory(new OsDisk(), directory, dirs.dataDir);
    requireAccess(directory);
    rejectApacheData(directory, journalDirectory);
  }
  const snapshotDirectory = snapshotDirectoryOf(dirs);
  const symlinks = [journalDirectory, snapshotDirectory].filter(isLink);
  const lock = lockDirectories([...directories, ...symlinks], options);
  try {
    requireUsableFiles(journalDirectory, snapshotDirectory);
    // An import that is killed after its last rename leaves its staging directory behind. Remove
    // it, or a later import could mistake this server's data for leftovers.
    for (const directory of directories) removeStaging(path.join(directory, STAGING_NAME));
  } catch (error) {
    lock.release();
    throw error;
  }
  return { journalDirectory, snapshotDirectory, lock };
}

/** Performs the checks of `openDataDirs`, except for the lock, without changing anything. */
export function inspectDataDirs({ dataDir, dataLogDir }: DataDirs): void {
  const journalDirectory = journalDirectoryOf({ dataLogDir });
  for (const directory of [dataDir, dataLogDir]) rejectApacheData(directory, journalDirectory);
  for (const directory of [dataDir, dataLogDir]) {
    try {
      fs.accessSync(findExistingAncestor(directory), READ_WRITE_EXECUTE);
    } catch (error) {
      throw new DirectoryNotWritableError(directory, errorCode(error));
    }
  }
  requireUsableFiles(journalDirectory, snapshotDirectoryOf({ dataDir }));
}

function requireUsableFiles(journalDirectory: string, snapshotDirectory: string): void {
  const dataDir = path.dirname(snapshotDirectory);
  if (readRecoveryFile(dataDir).plan !== null)
    throw new RecoveryUnfinishedError(path.join(dataDir, RECOVERY_PLAN_NAME));
  // Check now, or the server would fail at its first snapshot.
  for (const directory of [journalDirectory, snapshotDirectory]) {
    if (fs.existsSync(directory)) requireAccess(directory);
  }
  // Journal segments are recycled, so an inaccessible one could halt the server much later.
  const names = new OsDisk().listSync(journalDirectory).filter((name) => !SYSTEM_ENTRY.test(name));
  const deniedNames = findDeniedFiles(journalDirectory, names);
  if (deniedNames.length > 0) throw new FilesDeniedError(journalDirectory, deniedNames);
  const isSetAside = names.length > 0 && readRepairFence(new OsDisk(), snapshotDirectory) !== null;
  if (!isSetAside) checkJournalNotLost(journalDirectory, snapshotDirectory);
}

/**
 * Creates a directory durably, so that a power loss cannot erase it with acknowledged writes. It
 * gets the owner of `dataDir`, or by default that of its parent.
 */
export function makeDirectory(disk: Disk, directory: string, dataDir?: string): void {
  try {
    const needsOwner = dataDir !== undefined && !fs.existsSync(directory);
    disk.makeDirectorySync(directory);
    if (needsOwner) inheritOwner(directory, dataDir);
  } catch (error) {
    throw explainDirectoryError(error, directory);
  }
}

function requireAccess(directory: string): void {
  try {
    fs.accessSync(directory, READ_WRITE_EXECUTE);
  } catch (error) {
    throw explainDirectoryError(error, directory);
  }
}

/**
 * Throws JournalMissingError if a snapshot or a `.start` file (see high-water-mark.ts) exists
 * without a journal. Both are written only after the journal, so the journal has been lost, and
 * with it the server's acknowledgments and accepted epoch. If the journal is missing
 * because an import was interrupted, throws ImportUnfinishedError.
 */
export function checkJournalNotLost(journalDirectory: string, snapshotDirectory: string): void {
  if (containsJournal(journalDirectory)) return;
  for (const subdirectory of [snapshotDirectory, journalDirectory]) {
    const staging = path.join(path.dirname(subdirectory), STAGING_NAME);
    if (fs.existsSync(staging)) throw new ImportUnfinishedError(journalDirectory, staging);
  }
  if (!new OsDisk().listSync(snapshotDirectory).some(isHighWaterMarkFile)) return;
  throw new JournalMissingError(journalDirectory, snapshotDirectory);
}

/** Symlinks get their own lock, because another server may use the directory they point to. */
function isLink(directory: string): boolean {
  return fs.existsSync(directory) && fs.lstatSync(directory).isSymbolicLink();
}

function removeStaging(directory: string): void {
  try {
    fs.rmSync(directory, { recursive: true, force: true });
  } catch (error) {
    throw new DirectoryNotWritableError(directory, errorCode(error));
  }
}

function rejectApacheData(directory: string, journalDirectory: string): void {
  const subdirectory = path.join(directory, VERSION_DIRECTORY);
  try {
    if (!fs.existsSync(subdirectory) || containsJournal(journalDirectory)) return;
    if (fs.readdirSync(subdirectory).every((name) => SYSTEM_ENTRY.test(name))) return;
  } catch (error) {
    throw explainDirectoryError(error, directory);
  }
  throw new ApacheDataError(directory);
}

function containsJournal(directory: string): boolean {
  return new OsDisk().listSync(directory).some((name) => segmentSeq(name) !== null);
}
