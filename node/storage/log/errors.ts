/** Storage errors. Each names the file, what was expected and the remedy. */

import { helpCommand, picket } from '../../common/formats/command-text.ts';
import { errorCode } from '../../core/system-error.ts';
import { accessRemedy, deniedFilesRemedy, deniedPath, ownershipRemedy } from './denied-access.ts';
import { detectFileSystem, lacksInodes } from './file-system.ts';

/** A problem with the data directories that needs operator action. */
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

export class VotersFileError extends StorageError {
  constructor(file: string) {
    super(
      'VotersFileError',
      `${file} is damaged: it does not contain a valid list of the last known voters`,
      'Copy the file from another board of the ensemble. If there is none, ' +
        `run ${picket('members --forget')} with this server's zoo.cfg`,
    );
  }
}

export class RecoveryUnfinishedError extends StorageError {
  constructor(file: string) {
    super(
      'RecoveryUnfinishedError',
      `a recovery from a lost majority has not finished: ${file} exists`,
      `Run ${picket('recover')} again with this server's zoo.cfg`,
    );
  }
}

/** The journal is corrupt in a way that power loss cannot explain. */
export class JournalDamagedError extends StorageError {
  readonly file: string;
  readonly offset: number;
  readonly expected: string;

  constructor(file: string, offset: number, expected: string) {
    super(
      'JournalDamagedError',
      `the journal is damaged: ${file} at byte ${offset}: expected ${expected}`,
      'This server must not vote with incomplete data. Move the journal and snapshots ' +
        `directories away with ${picket('set-aside')}, and start it again: ` +
        'it then copies everything from the leader. For a standalone server, restore a backup ' +
        'instead',
    );
    this.file = file;
    this.offset = offset;
    this.expected = expected;
  }
}

/** A snapshot file is corrupt. Recovery falls back to the previous one. */
export class SnapshotDamagedError extends StorageError {
  readonly file: string;

  constructor(file: string, offset: number, expected: string) {
    super(
      'SnapshotDamagedError',
      `the snapshot is damaged: ${file} at byte ${offset}: expected ${expected}`,
      'The server falls back to the previous snapshot and replays the journal. Check the disk',
    );
    this.file = file;
  }
}

/** Damage, with the reason why `picket.repair` does not apply. */
export class NotRepairedError extends StorageError {
  constructor(damage: StorageError, reason: string, remedy = damage.remedy) {
    super('NotRepairedError', damage.problem, `${reason}. ${remedy}`);
  }
}

/** For tools, which cannot read data that is partly set aside. */
export class RepairUnfinishedError extends StorageError {
  constructor(dataDir: string) {
    super(
      'RepairUnfinishedError',
      `a repair of the damaged data in ${dataDir} was interrupted`,
      `Start the server to continue it, or empty the server with ${picket('set-aside')}`,
    );
  }
}

export class ForeignJournalError extends StorageError {
  constructor(file: string, ownerSid: number, sid: number) {
    super(
      'ForeignJournalError',
      `${file} belongs to server ${ownerSid}, but this is server ${sid}`,
      `Put the disk back into server ${ownerSid}, or correct myid, or use an empty dataDir`,
    );
  }
}

export class ApacheDataError extends StorageError {
  constructor(directory: string) {
    super(
      'ApacheDataError',
      `${directory} contains Apache ZooKeeper data and no Picket journal`,
      'Set dataDir (and dataLogDir) to a directory that contains only this myid: the server ' +
        'then copies everything from its ensemble. If the whole ensemble is stopped: picket ' +
        'import zoo.cfg',
    );
  }
}

/** The journal is missing, although the file or directory `evidence` shows that it existed. */
export class JournalMissingError extends StorageError {
  constructor(journal: string, evidence: string, remedy = missingJournalRemedy(evidence)) {
    super('JournalMissingError', `${journal} contains no journal, but ${evidence} exists`, remedy);
  }
}

/** Suggests mounting first, because the journal may be on a separate disk that is not mounted. */
function missingJournalRemedy(snapshots: string): string {
  return (
    'Mount the disk for dataLogDir, or correct that key. After an import without --to-log-dir, ' +
    'or if dataLogDir was just added, the journal is in dataDir: move its directory into ' +
    `dataLogDir. Only if the journal is permanently lost, move ${snapshots} away: the server ` +
    'then starts empty'
  );
}

export class ImportUnfinishedError extends JournalMissingError {
  constructor(journal: string, stagingDirectory: string) {
    const remedy = 'An import was interrupted: run it again, or use an empty dataDir';
    super(journal, stagingDirectory, remedy);
  }
}

const LOCKED_REMEDY =
  'Servers cannot share a dataDir. Stop that process, or give this server its own dataDir';

export class DataDirLockedError extends StorageError {
  /** A running process holds the lock, and stopping it is all that is needed. */
  readonly isHeld: boolean;

  /** `pid` is null if the process is not visible from here. */
  constructor(file: string, pid: number | null, remedy?: string) {
    const holder =
      pid === null ? 'a process in another container or on another board' : `process ${pid}`;
    super(
      'DataDirLockedError',
      `${holder} is using this directory (${file})`,
      remedy ?? LOCKED_REMEDY,
    );
    this.isHeld = remedy === undefined;
  }
}

/** The journal was restored from an old copy, or the disk with the current one is not mounted. */
export class OldJournalError extends StorageError {
  /** `evidence` is the file that records the journal's high-water mark. */
  constructor(journal: string, evidence: string) {
    super(
      'OldJournalError',
      `${journal} contains an older journal than the one that ${evidence} was written with`,
      'Mount the disk for dataLogDir, or correct that key. If the newer journal is lost, move ' +
        'the journal and snapshots directories away: the server then copies everything from the ' +
        'leader. For a standalone server, restore a backup of both instead',
    );
  }
}

export class DirectoryNotWritableError extends StorageError {
  readonly isDenied: boolean;

  constructor(file: string, code: string, isDirectory = true, remedy = remedyFor(code)) {
    const problem = `cannot use ${file} (${code})`;
    super('DirectoryNotWritableError', problem, remedy ?? accessRemedy(file, isDirectory));
    this.isDenied = code === 'EACCES' || code === 'EPERM';
  }
}

/** Data files are inaccessible, usually because another user (such as root) ran this server. */
export class FilesDeniedError extends StorageError {
  constructor(directory: string, names: readonly string[]) {
    super(
      'FilesDeniedError',
      `cannot read and write ${names.length} of the files in ${directory}, such as ${names[0]}`,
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
      return 'Part of that path is not a directory. Move it, or correct the path';
    case 'ENOENT':
    case 'ELOOP':
    case 'ENAMETOOLONG':
      return 'The path cannot be resolved. Correct it';
    case 'EIO':
      return 'The disk is failing. Look for disk errors in dmesg, and replace it';
    default:
      return undefined;
  }
}

export class DiskFullError extends StorageError {
  /** `place` is a path on the full file system. */
  constructor(file: string, place = file) {
    const [lack, remedy] = lacksInodes(place)
      ? ['no free inodes', 'Delete many small files on that file system (see df -i)']
      : ['not enough free space', 'Free up space on that file system'];
    super(
      'DiskFullError',
      `${lack} to write ${file}`,
      `${remedy}, but never delete the journal or the snapshots by hand`,
    );
  }
}

/** Replaces the system's "no space left on device" where that would mislead. */
export function describeInodeShortage(error: unknown): string | undefined {
  const file = errorCode(error) === 'ENOSPC' ? pathOf(error) : undefined;
  return file !== undefined && lacksInodes(file) ? 'no free inodes, as df -i shows' : undefined;
}

/** Writes and flushes succeed, but the disk still returns its old contents. */
export class WritesDroppedError extends StorageError {
  constructor(file: string) {
    super(
      'WritesDroppedError',
      `the disk does not store writes: ${file} still has its old contents`,
      'Worn-out SD cards become read-only in this way. Replace the disk: see ' +
        helpCommand('operate/recovery#replacing-a-disk'),
    );
  }
}

/** The errors that shared folders and FUSE return for unsupported system calls. */
const UNSUPPORTED_CODES: ReadonlySet<string> = new Set(['EINVAL', 'ENOSYS', 'ENOTSUP']);

/** Converts a system error with a known remedy to a StorageError. `file` is the default path. */
export function explainDiskError(error: unknown, file: string): Error {
  const code = errorCode(error);
  if (code === 'ENOSPC' || code === 'EDQUOT') return new DiskFullError(file, pathOf(error));
  if (code === 'EACCES' || code === 'EPERM' || code === 'EROFS') {
    const syscall = error instanceof Error && 'syscall' in error ? error.syscall : undefined;
    const errorPath = pathOf(error);
    if (errorPath === undefined) return new DirectoryNotWritableError(file, code, false);
    const denied = syscall === 'mkdir' ? errorPath : deniedPath(errorPath, syscall);
    return new DirectoryNotWritableError(denied, code);
  }
  if (UNSUPPORTED_CODES.has(code) && error instanceof Error && 'syscall' in error) {
    const remedy =
      `Its file system (${detectFileSystem(file)}) does not support ${error.syscall} as Picket ` +
      'requires: choose a directory on another file system, such as ext4';
    return new DirectoryNotWritableError(file, code, true, remedy);
  }
  return toError(error);
}

export function toError(thrown: unknown): Error {
  return thrown instanceof Error ? thrown : new Error(String(thrown));
}

/** Converts any system error from creating or listing a directory to a StorageError. */
export function explainDirectoryError(error: unknown, directory: string): Error {
  const explained = explainDiskError(error, directory);
  const code = errorCode(error);
  if (explained instanceof StorageError || code === '') return explained;
  return new DirectoryNotWritableError(directory, code);
}

/** Replaces the remedy of a permission error if another user owns some of the data files. */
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
