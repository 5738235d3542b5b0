/**
 * What can be wrong with the directories of a peer. Each error names the file, what was expected
 * there and the remedy. A peer never repairs damage by itself, because a peer that has lost part of
 * what it acknowledged must not vote as if it had not.
 */

import { errorCode } from '../core/system-error.ts';
import { accessRemedy, deniedFilesRemedy, deniedPath, ownershipRemedy } from './denied-access.ts';
import { fileSystemOf } from './file-system.ts';

/** Something about the data directories that an operator has to act on. */
export class StorageError extends Error {
  readonly problem: string;
  readonly remedy: string;

  constructor(name: string, problem: string, remedy: string) {
    super(`${problem}. ${remedy}`);
    this.name = name;
    this.problem = problem;
    this.remedy = remedy;
  }
}

/** The file of remembered voters is not what this peer wrote. */
export class VotersFileError extends StorageError {
  constructor(file: string) {
    super(
      'VotersFileError',
      `${file} does not say which servers voted when this peer last served`,
      'Copy the file from another board of the ensemble. If it has no other: picket members ' +
        '--forget, with the zoo.cfg of this peer',
    );
  }
}

/** The journal is not what this peer wrote, beyond what a power cut can explain. */
export class JournalDamagedError extends StorageError {
  readonly file: string;
  readonly offset: number;
  readonly expected: string;

  constructor(file: string, offset: number, expected: string) {
    super(
      'JournalDamagedError',
      `the journal is damaged: ${file} at byte ${offset}: expected ${expected}`,
      'This peer must not vote with what is left. Move the directories of the journal and of ' +
        'the snapshots away and start it again: it then copies everything from the leader. A ' +
        'standalone peer has no leader: put a backup in their place',
    );
    this.file = file;
    this.offset = offset;
    this.expected = expected;
  }
}

/** A snapshot file does not read back as it was written. Recovery falls back to the one before. */
export class SnapshotDamagedError extends StorageError {
  readonly file: string;

  constructor(file: string, offset: number, expected: string) {
    super(
      'SnapshotDamagedError',
      `the snapshot is damaged: ${file} at byte ${offset}: expected ${expected}`,
      'The peer uses the snapshot before it and the journal from there. Check the medium',
    );
    this.file = file;
  }
}

export class ForeignJournalError extends StorageError {
  constructor(file: string, found: number, sid: number) {
    super(
      'ForeignJournalError',
      `${file} belongs to server ${found}, and this is server ${sid}`,
      `Put the disk back into server ${found}, or correct myid, or use an empty dataDir`,
    );
  }
}

export class ApacheDataError extends StorageError {
  constructor(directory: string) {
    super(
      'ApacheDataError',
      `${directory} holds the data of Apache ZooKeeper and no journal of Picket`,
      'Set dataDir (and dataLogDir) to an empty directory with this myid in it: the peer copies ' +
        'everything from its ensemble. If no server of it runs any more: picket import zoo.cfg',
    );
  }
}

/** There is no journal, though the file or directory `witness` shows that there was one. */
export class JournalElsewhereError extends StorageError {
  constructor(journal: string, witness: string, remedy = findJournalOf(witness)) {
    super('JournalElsewhereError', `${journal} holds no journal, but ${witness} exists`, remedy);
  }
}

/** The journal may be on a medium of its own that is not mounted. */
function findJournalOf(snapshots: string): string {
  return (
    'Mount the medium of dataLogDir, or correct that key. After an import without ' +
    '--to-log-dir, or where dataLogDir is new, the journal is in dataDir: move its directory ' +
    'into dataLogDir. ' +
    `Only if the journal is lost for good, move ${snapshots} away: the peer then begins empty`
  );
}

export class ImportUnfinishedError extends JournalElsewhereError {
  constructor(journal: string, unfinished: string) {
    const remedy = 'An import was interrupted: run the same one again, or use an empty dataDir';
    super(journal, unfinished, remedy);
  }
}

const STOP_THE_OTHER =
  'Two peers never share a dataDir. Stop that process, or give this peer its own dataDir';

export class DataDirLockedError extends StorageError {
  /** `pid` is null for a process that cannot be seen from here. */
  constructor(file: string, pid: number | null, remedy = STOP_THE_OTHER) {
    const who = pid === null ? 'a process of another container or board' : `process ${pid}`;
    super('DataDirLockedError', `${who} is using this directory (${file})`, remedy);
  }
}

export class LockNotAFileError extends StorageError {
  constructor(file: string) {
    super(
      'LockNotAFileError',
      `${file} is not a file, so it cannot say who uses this directory`,
      'Remove it: the peer makes that file by itself',
    );
  }
}

/** The journal was put back from a copy, or the medium of the present one is not there. */
export class OldJournalError extends StorageError {
  /** `witness` is the file that says how far the journal had come. */
  constructor(journal: string, witness: string) {
    super(
      'OldJournalError',
      `${journal} holds an older journal than the one that ${witness} was written with`,
      'Mount the medium of dataLogDir, or correct that key. If the newer journal is lost, move ' +
        'the directories of the journal and of the snapshots away: the peer then copies ' +
        'everything from the leader. A standalone peer has no leader: put a backup of both in ' +
        'their place',
    );
  }
}

export class DirectoryNotWritableError extends StorageError {
  readonly isDenied: boolean;

  constructor(file: string, code: string, isToBeDirectory = true, remedy = remedyFor(code)) {
    super(
      'DirectoryNotWritableError',
      `cannot use ${file} (${code})`,
      remedy ?? accessRemedy(file, isToBeDirectory),
    );
    this.isDenied = code === 'EACCES' || code === 'EPERM';
  }
}

/** Another user, root perhaps, has run this peer before. */
export class FilesDeniedError extends StorageError {
  constructor(directory: string, names: readonly string[]) {
    super(
      'FilesDeniedError',
      `not all files in ${directory} can be read and written: ${names.length} cannot, ` +
        `the first is ${names[0]}`,
      deniedFilesRemedy(directory),
    );
  }
}

export class ForeignFilesError extends StorageError {
  constructor(problem: string, remedy: string) {
    super('ForeignFilesError', problem, remedy);
  }
}

function remedyFor(code: string): string | undefined {
  switch (code) {
    case 'EROFS':
      return 'The file system is read-only. Look for disk errors in dmesg before remounting it';
    case 'ENOTDIR':
    case 'EEXIST':
      return 'A part of that path is no directory. Move it, or correct the path';
    case 'ENOENT':
    case 'ELOOP':
    case 'ENAMETOOLONG':
      return 'The path leads nowhere. Correct it';
    case 'EIO':
      return 'The medium fails. Look for disk errors in dmesg, and replace it';
    default:
      return undefined;
  }
}

export class DiskFullError extends StorageError {
  constructor(file: string) {
    super(
      'DiskFullError',
      `no room left to write ${file}`,
      'Free room on that file system, but never delete the journal or the snapshots by hand',
    );
  }
}

/** Writes and flushes succeed, but the medium still holds its old contents. */
export class MediumForgetsError extends StorageError {
  constructor(file: string) {
    super(
      'MediumForgetsError',
      `the medium does not keep what is written to it: ${file} reads back as it was before`,
      'Cards at the end of their life turn read-only like this. Replace it, and start this peer ' +
        'with an empty dataDir: it copies everything from the leader',
    );
  }
}

/** How shared folders and FUSE answer a system call that they do not have. */
const UNSUPPORTED: ReadonlySet<string> = new Set(['EINVAL', 'ENOSYS', 'ENOTSUP']);

/**
 * Gives the errors of the operating system that have a remedy their own type. `file` is named where
 * the error itself names none.
 */
export function explainDiskError(error: unknown, file: string): Error {
  const code = errorCode(error);
  if (code === 'ENOSPC' || code === 'EDQUOT') return new DiskFullError(file);
  if (code === 'EACCES' || code === 'EPERM' || code === 'EROFS') {
    const syscall = error instanceof Error && 'syscall' in error ? error.syscall : undefined;
    const named = pathOf(error);
    if (named === undefined) return new DirectoryNotWritableError(file, code, false);
    const isMkdir = syscall === 'mkdir';
    return new DirectoryNotWritableError(isMkdir ? named : deniedPath(named, syscall), code);
  }
  if (UNSUPPORTED.has(code) && error instanceof Error && 'syscall' in error) {
    const remedy =
      `Its file system (${fileSystemOf(file)}) lacks ${error.syscall} as a peer needs it: ` +
      'choose a directory on another one, such as ext4';
    return new DirectoryNotWritableError(file, code, true, remedy);
  }
  return error instanceof Error ? error : new Error(String(error));
}

/** The same for a `directory` that could not be made or listed. Here every reason has a remedy. */
export function explainDirectoryError(error: unknown, directory: string): Error {
  const explained = explainDiskError(error, directory);
  const code = errorCode(error);
  if (explained instanceof StorageError || code === '') return explained;
  return new DirectoryNotWritableError(directory, code);
}

/** Replaces the remedy of a denied access if another user's files are in the data directories. */
export function explainOwnership<T>(error: T, directories: readonly string[]): T | StorageError {
  const isDenied =
    error instanceof FilesDeniedError ||
    (error instanceof DirectoryNotWritableError && error.isDenied);
  const remedy = isDenied ? ownershipRemedy(directories) : null;
  return isDenied && remedy !== null ? new ForeignFilesError(error.problem, remedy) : error;
}

function pathOf(error: unknown): string | undefined {
  if (!(error instanceof Error) || !('path' in error)) return undefined;
  return typeof error.path === 'string' ? error.path : undefined;
}
