/**
 * Gives one process exclusive use of a directory through a kernel lock on `picket.flock`. The
 * kernel releases it when the process exits for any reason. This works across mounts and
 * containers, even if the processes cannot see each other. The file is never renamed or deleted, so
 * its name always refers to the same inode. Its contents identify the owner.
 *
 * Some file systems grant the lock to two boards at the same time, and some systems lack the
 * `flock` command. In both cases the owner also writes a periodic heartbeat to the file.
 *
 * The owner also keeps a crash marker, `picket.lock`, which excludes nobody. Only a release removes
 * it, so the next start can tell from it when and in which boot an unfinished run began.
 */

import fs from 'node:fs';
import path from 'node:path';
import { errorCode } from '../../../core/system-error.ts';
import { DataDirLockedError, explainDirectoryError, explainDiskError } from '../errors.ts';
import { CRASH_MARKER_NAME, KERNEL_LOCK_NAME } from '../layout.ts';
import { createPrivateFile, PRIVATE_FILE_MODE, writePrivateFile } from '../private-files.ts';
import {
  heartbeatTimeoutMs,
  initialHeartbeatText,
  LOCK_HEARTBEAT_MS,
  sleep,
  startLockHeartbeat,
  waitForFileChange,
} from './heartbeat.ts';
import { detectSharedFileSystem, lockOpenFile } from './kernel-lock.ts';
import {
  currentProcessOwner,
  findProcess,
  formatLockOwner,
  hasFileOpen,
  isInRootPidNamespace,
  parseLockOwner,
} from './lock-owner.ts';

/** Retry this long: tools take the lock briefly, and a stopping server may still hold it. */
const LOCK_TIMEOUT_MS = 2000;
const RETRY_MS = 100;

export interface DirectoryLock {
  /** Safe to call more than once. */
  release(): void;
  /**
   * Like `release`, but leaves the file open. Call it when the process exits. The kernel then
   * holds the lock until the process has terminated, so no other process can take the directory
   * while writes are still in progress on other threads.
   */
  releaseAtExit(): void;
}

export interface LockOptions {
  /** How long to retry while another process holds the lock. Default: two seconds. */
  readonly timeoutMs?: number;
  /** Called once if the kernel lock alone is not enough. */
  readonly warn?: (message: string) => void;
  /** Interval of the owner's heartbeat. All processes that use a directory must agree on it. */
  readonly beatMs?: number;
}

/**
 * Synchronously locks all of the directories or none. Several paths may refer to the same one.
 * Throws DataDirLockedError if any process, including this one, holds one of the locks.
 */
export function lockDirectories(
  directories: readonly string[],
  { timeoutMs = LOCK_TIMEOUT_MS, warn = () => {}, beatMs = LOCK_HEARTBEAT_MS }: LockOptions = {},
): DirectoryLock {
  const uniqueDirectories = new Map(directories.map((name) => [fs.realpathSync(name), name]));
  const deadlineMs = performance.now() + timeoutMs;
  const fallbackReasons = new Set<string>();
  const attempt = { deadlineMs, beatMs, fallbackReasons };
  const locks: DirectoryLock[] = [];
  const release = (): void => {
    for (const lock of locks) lock.release();
  };
  try {
    for (const directory of uniqueDirectories.values())
      locks.push(lockWithRetries(directory, attempt));
  } catch (error) {
    release();
    throw error;
  }
  if (fallbackReasons.size > 0) warn(formatFallbackWarning([...fallbackReasons], beatMs));
  const releaseAtExit = (): void => {
    for (const lock of locks) lock.releaseAtExit();
  };
  return { release, releaseAtExit };
}

export function lockDirectory(directory: string, options?: LockOptions): DirectoryLock {
  return lockDirectories([directory], options);
}

/**
 * The pid of the process that has locked a directory, or null if that process is not visible from
 * here. Undefined if the directory is not locked or the check fails. May block for some seconds
 * while it waits for a heartbeat.
 */
export function lockOwner(directory: string): number | null | undefined {
  try {
    return isLocked(directory) ? findHolderPid(directory) : undefined;
  } catch {
    return undefined;
  }
}

interface LockAttempt {
  readonly deadlineMs: number;
  readonly beatMs: number;
  /** Collects the reasons why the kernel's lock alone is not enough. */
  readonly fallbackReasons: Set<string>;
}

function lockWithRetries(directory: string, attempt: LockAttempt): DirectoryLock {
  const file = path.join(directory, KERNEL_LOCK_NAME);
  const fd = openOrCreate(file);
  try {
    for (;;) {
      try {
        return acquireLock(directory, fd, attempt);
      } catch (error) {
        const isTaken = error instanceof DataDirLockedError;
        if (!isTaken || performance.now() >= attempt.deadlineMs) throw error;
        sleep(RETRY_MS);
      }
    }
  } catch (error) {
    fs.closeSync(fd);
    throw explainDiskError(error, file);
  }
}

function acquireLock(
  directory: string,
  fd: number,
  { beatMs, fallbackReasons }: LockAttempt,
): DirectoryLock {
  const file = path.join(directory, KERNEL_LOCK_NAME);
  const result = lockOpenFile(fd, 'exclusive');
  if ('isLocked' in result && !result.isLocked) {
    throw new DataDirLockedError(file, findHolderPid(directory));
  }
  const sharedType = detectSharedFileSystem(directory);
  const sharedReason = sharedType === null ? null : `${directory} is on ${sharedType}`;
  const fallbackReason = 'problem' in result ? result.problem : sharedReason;
  if (fallbackReason !== null && isOwnerAlive(directory, beatMs)) {
    throw new DataDirLockedError(file, findHolderPid(directory));
  }
  const owner = formatLockOwner(currentProcessOwner());
  const marker = path.join(directory, CRASH_MARKER_NAME);
  writeCrashMarker(marker, owner);
  fs.ftruncateSync(fd);
  fs.writeSync(fd, initialHeartbeatText(owner), 0);
  let stopHeartbeat = (): void => {};
  if (fallbackReason !== null) {
    fallbackReasons.add(fallbackReason);
    stopHeartbeat = startLockHeartbeat({ file, owner, beatMs }, () => {
      throw new DataDirLockedError(file, findHolderPid(directory), LOCK_LOST_REMEDY);
    });
  }
  let isHeld = true;
  const releaseAtExit = (): void => {
    if (!isHeld) return;
    isHeld = false;
    stopHeartbeat();
    // Leave both files alone if another process has taken over.
    if (!fs.readFileSync(file, 'utf8').startsWith(`${owner} `)) return;
    fs.rmSync(marker, { force: true });
    fs.ftruncateSync(fd);
  };
  const release = (): void => {
    if (!isHeld) return;
    try {
      releaseAtExit();
    } finally {
      fs.closeSync(fd);
    }
  };
  return { release, releaseAtExit };
}

function writeCrashMarker(file: string, owner: string): void {
  try {
    // Replace it, because another user may own it.
    if (fs.existsSync(file)) fs.unlinkSync(file);
    // After a rollback, 0.8.0 would take a pid without the leading 0 for a holder of the lock.
    writePrivateFile(file, `0${owner}\n`, { flush: false });
  } catch (error) {
    throw explainDirectoryError(error, file);
  }
}

const LOCK_LOST_REMEDY =
  'This process stalled for so long that another one took over its lock. Give each server its ' +
  'own dataDir';

/** Tests the lock by taking it briefly, which needs only read access. */
function isLocked(directory: string): boolean {
  let fd: number;
  try {
    fd = fs.openSync(path.join(directory, KERNEL_LOCK_NAME), 'r');
  } catch (error) {
    if (errorCode(error) === 'ENOENT') return false;
    throw error;
  }
  try {
    const result = lockOpenFile(fd, 'shared');
    if ('isLocked' in result && !result.isLocked) return true;
    const isCertain = 'isLocked' in result && detectSharedFileSystem(directory) === null;
    return !isCertain && isOwnerAlive(directory, LOCK_HEARTBEAT_MS);
  } finally {
    fs.closeSync(fd);
  }
}

/** Whether the owner in the file is alive. Used where the kernel lock is unreliable. */
function isOwnerAlive(directory: string, beatMs: number): boolean {
  const file = path.join(directory, KERNEL_LOCK_NAME);
  const owner = parseLockOwner(fs.readFileSync(file, 'utf8'));
  if (owner === null) return false;
  const lookup = findProcess(owner);
  // If the process has this lock file open, it owns this directory. If not, the result is unclear:
  // the process may own this directory through another mount, or this directory may be a copy of
  // the one that the process owns.
  if (typeof lookup === 'number' && hasFileOpen(lookup, file)) return true;
  // Only this board writes to a local disk, so an owner from an earlier boot is gone.
  const hasExited =
    lookup === 'gone' || (lookup === 'of another boot' && !detectSharedFileSystem(directory));
  if (hasExited && isInRootPidNamespace()) return false;
  // A change is a heartbeat, unless the file is now empty: then the owner has released the lock.
  return waitForFileChange(file, beatMs) && fs.readFileSync(file, 'utf8') !== '';
}

/** The lock owner's pid in this namespace; null if it is not visible. */
function findHolderPid(directory: string): number | null {
  const file = path.join(directory, KERNEL_LOCK_NAME);
  const owner = parseLockOwner(fs.readFileSync(file, 'utf8'));
  if (owner === null) return null;
  // In a container, a unit's sandbox can show another boot id. The open file then tells.
  const { bootId } = currentProcessOwner();
  const pid = findProcess({ ...owner, bootId });
  return typeof pid === 'number' && (owner.bootId === bootId || hasFileOpen(pid, file))
    ? pid
    : null;
}

function openOrCreate(file: string): number {
  const { O_CREAT, O_RDWR } = fs.constants;
  try {
    return createPrivateFile(file);
  } catch {
    // It usually exists. Any other error recurs below.
  }
  try {
    return fs.openSync(file, O_RDWR | O_CREAT, PRIVATE_FILE_MODE);
  } catch (error) {
    throw explainDirectoryError(error, path.dirname(file));
  }
}

function formatFallbackWarning(fallbackReasons: readonly string[], beatMs: number): string {
  const reasons = fallbackReasons.join(', ');
  return (
    `a file lock alone cannot protect the data directories: ${reasons}. This server therefore ` +
    `writes a heartbeat to ${KERNEL_LOCK_NAME} every ${beatMs / 1000} s, and after a crash the ` +
    `next start may wait for ${heartbeatTimeoutMs(beatMs) / 1000} s`
  );
}
