/**
 * The room for what a peer must remember: the journal (`journal/`), the snapshots (`snapshots/`),
 * and the lock that keeps other processes out (`lock/`). In come records of the core and a walk
 * over the tree. Out go completions, once the data are on the medium, and at a start the history.
 * Never is a record called durable before its flush, a failed write or flush retried, damage taken
 * for a torn tail, or a directory used by two processes.
 *
 * This file comes first at a start: `openDataDirs` checks that the directories exist, can be
 * written, are locked for this peer, and do not hold the data of an Apache server, which this peer
 * would otherwise pass over and begin empty. Then `recoverJournal` reads them.
 */

import fs from 'node:fs';
import path from 'node:path';
import { errorCode } from '../core/system-error.ts';
import { deniedFiles } from './denied-access.ts';
import {
  ApacheDataError,
  DirectoryNotWritableError,
  explainDirectoryError,
  FilesDeniedError,
  ImportUnfinishedError,
  JournalElsewhereError,
} from './errors.ts';
import { nearestExisting } from './file-system.ts';
import { isWitness } from './journal/journal-witness.ts';
import { segmentSeq } from './journal/segment-header.ts';
import { type DirectoryLock, type LockOptions, lockDirectories } from './lock/lock-file.ts';
import { OsDisk } from './os-disk.ts';

/** Where Apache ZooKeeper keeps its log and its snapshots. */
const APACHE_DIRECTORY = 'version-2';

/** An import keeps here what it has not published yet. The first peer that starts removes it. */
export const UNFINISHED_NAME = 'picket.unfinished';

/** What file systems and desktops put on a medium that is otherwise empty. */
const OF_MEDIUM = /^(\.|lost\+found$|System Volume Information$|\$RECYCLE\.BIN$)/;

const { R_OK, W_OK, X_OK } = fs.constants;
const READ_WRITE_ENTER = R_OK | W_OK | X_OK;

export interface DataDirs {
  readonly dataDir: string;
  /** The same as `dataDir` unless the log has a disk of its own. */
  readonly dataLogDir: string;
}

export interface OpenedDataDirs {
  /** Holds the segments. */
  readonly journalDirectory: string;
  readonly snapshotDirectory: string;
  readonly lock: DirectoryLock;
}

/**
 * Call before recovery; release the lock last of all, when nothing can write there any more. Throws
 * ApacheDataError, DataDirLockedError, JournalElsewhereError, DirectoryNotWritableError,
 * FilesDeniedError or DiskFullError.
 */
export function openDataDirs(dirs: DataDirs, options?: LockOptions): OpenedDataDirs {
  const directories = [path.resolve(dirs.dataDir), path.resolve(dirs.dataLogDir)];
  const journalDirectory = path.join(dirs.dataLogDir, 'journal');
  for (const directory of directories) {
    try {
      // Durably: a power cut must not take away the directory that acknowledged writes are in.
      new OsDisk().makeDirectorySync(directory);
    } catch (error) {
      throw explainDirectoryError(error, directory);
    }
    expectAccess(directory);
    expectNoApacheData(directory, journalDirectory);
  }
  const snapshotDirectory = path.join(dirs.dataDir, 'snapshots');
  const elsewhere = [journalDirectory, snapshotDirectory].filter(isLink);
  const lock = lockDirectories([...directories, ...elsewhere], options);
  try {
    expectOwnFiles(journalDirectory, snapshotDirectory);
    // Left by an import that was killed after it had published everything. From here on the data
    // belong to a peer, and no later import may take them for leftovers of its own.
    for (const directory of directories) removeUnfinished(path.join(directory, UNFINISHED_NAME));
  } catch (error) {
    lock.release();
    throw error;
  }
  return { journalDirectory, snapshotDirectory, lock };
}

/** Throws what `openDataDirs` would, apart from the lock, but makes and changes nothing. */
export function inspectDataDirs({ dataDir, dataLogDir }: DataDirs): void {
  const journalDirectory = path.join(dataLogDir, 'journal');
  for (const directory of [dataDir, dataLogDir]) expectNoApacheData(directory, journalDirectory);
  for (const directory of [dataDir, dataLogDir]) {
    try {
      fs.accessSync(nearestExisting(directory), READ_WRITE_ENTER);
    } catch (error) {
      throw new DirectoryNotWritableError(directory, errorCode(error));
    }
  }
  expectOwnFiles(journalDirectory, path.join(dataDir, 'snapshots'));
}

function expectOwnFiles(journalDirectory: string, snapshotDirectory: string): void {
  // Checked at the start, or the peer would fail later, at its first snapshot.
  for (const directory of [journalDirectory, snapshotDirectory]) {
    if (fs.existsSync(directory)) expectAccess(directory);
  }
  // A denied file may be used again years later, and would then end a peer that serves.
  const names = new OsDisk().listSync(journalDirectory).filter((name) => !OF_MEDIUM.test(name));
  const denied = deniedFiles(journalDirectory, names);
  if (denied.length > 0) throw new FilesDeniedError(journalDirectory, denied);
  expectJournal(journalDirectory, snapshotDirectory);
}

function expectAccess(directory: string): void {
  try {
    fs.accessSync(directory, READ_WRITE_ENTER);
  } catch (error) {
    throw explainDirectoryError(error, directory);
  }
}

/**
 * Snapshots and start marks are written only after the journal has begun. So one of them without a
 * journal means that the journal is lost, and with it what the peer has acknowledged and promised.
 * An interrupted import is the exception: it publishes the journal last. Throws
 * JournalElsewhereError.
 */
export function expectJournal(journalDirectory: string, snapshotDirectory: string): void {
  if (holdsJournal(journalDirectory)) return;
  for (const inside of [snapshotDirectory, journalDirectory]) {
    const unfinished = path.join(path.dirname(inside), UNFINISHED_NAME);
    if (fs.existsSync(unfinished)) throw new ImportUnfinishedError(journalDirectory, unfinished);
  }
  if (!new OsDisk().listSync(snapshotDirectory).some(isWitness)) return;
  throw new JournalElsewhereError(journalDirectory, snapshotDirectory);
}

/** A link may lead to a directory that another peer uses, too. */
function isLink(directory: string): boolean {
  return fs.existsSync(directory) && fs.lstatSync(directory).isSymbolicLink();
}

function removeUnfinished(directory: string): void {
  try {
    fs.rmSync(directory, { recursive: true, force: true });
  } catch (error) {
    throw new DirectoryNotWritableError(directory, errorCode(error));
  }
}

function expectNoApacheData(directory: string, journalDirectory: string): void {
  const inside = path.join(directory, APACHE_DIRECTORY);
  try {
    if (!fs.existsSync(inside) || holdsJournal(journalDirectory)) return;
    if (fs.readdirSync(inside).every((name) => OF_MEDIUM.test(name))) return;
  } catch (error) {
    throw explainDirectoryError(error, directory);
  }
  throw new ApacheDataError(directory);
}

function holdsJournal(directory: string): boolean {
  return new OsDisk().listSync(directory).some((name) => segmentSeq(name) !== null);
}
