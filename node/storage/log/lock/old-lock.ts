/**
 * `picket.lock`, the only lock that version 0.1.0 uses: a file that names its owner. It provides
 * mutual exclusion between 0.1.0 and later versions. Among themselves, later versions rely on the
 * kernel lock and ignore this file.
 *
 * The file is created atomically (written under a temporary name, then linked). A stale file is
 * first renamed away, which only one process can do.
 */

import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import { errorCode } from '../../../core/system-error.ts';
import { DataDirLockedError, explainDiskError, LockNotAFileError } from '../errors.ts';
import { LOCK_NAME } from '../layout.ts';
import { writePrivateFile } from '../private-files.ts';
import {
  findProcess,
  formatLockOwner,
  isInRootPidNamespace,
  type Owner,
  parseLockOwner,
} from './lock-owner.ts';

/** The file's contents, or null if it does not exist. */
export function readOldLock(directory: string): string | null {
  const file = path.join(directory, LOCK_NAME);
  if (fs.statSync(file, { throwIfNoEntry: false })?.isFile() === false) {
    throw new LockNotAFileError(file);
  }
  return readText(file);
}

/**
 * `previousText` is what `readOldLock` returned before the caller found the directory to be free.
 * Returns the new contents. Throws DataDirLockedError if the file has changed since, or if it
 * belongs to a 0.1.0 server that may still be running.
 */
export function writeOldLock(directory: string, previousText: string | null, owner: Owner): string {
  const file = path.join(directory, LOCK_NAME);
  const ownText = formatOldLock(owner);
  const temporary = `${file}.${randomBytes(8).toString('hex')}`;
  try {
    if (previousText !== null) removeStale(file, previousText, temporary);
    createLockFile(temporary, file, ownText);
  } catch (error) {
    throw explainDiskError(error, file);
  } finally {
    fs.rmSync(temporary, { force: true });
  }
  return ownText;
}

/** `ownText` is the text that this process wrote; the file of another owner is left alone. */
export function removeOldLock(directory: string, ownText: string): void {
  const file = path.join(directory, LOCK_NAME);
  if (readText(file) === ownText) fs.rmSync(file, { force: true });
}

/** The pid of a 0.1.0 lock holder; null if it may run outside this container, undefined if none. */
export function findOldLockOwner(directory: string): number | null | undefined {
  return findOwnerPid(readText(path.join(directory, LOCK_NAME)));
}

/**
 * The leading 0 shows that a version after 0.1.0 wrote the file. In a container the pid is written
 * as 0, which 0.1.0 treats as always alive. With the real pid, a 0.1.0 server outside the container
 * would not find the process and would take over the lock.
 */
function formatOldLock(owner: Owner): string {
  return isInRootPidNamespace() ? `0${formatLockOwner(owner)}\n` : `0 - ${owner.bootId}\n`;
}

function findOwnerPid(text: string | null): number | null | undefined {
  const owner = text === null || text.startsWith('0') ? null : parseLockOwner(text);
  if (owner === null) return undefined;
  const found = findProcess(owner);
  if (found === 'hidden') return null;
  return typeof found === 'number' ? found : undefined;
}

function removeStale(file: string, expectedText: string, temporary: string): void {
  expectNoOwner(file, expectedText);
  try {
    fs.renameSync(file, temporary);
  } catch (error) {
    if (errorCode(error) === 'ENOENT') return;
    throw error;
  }
  const movedText = readText(temporary) ?? '';
  // Remove the file before its name is reused: if another user owns it, it cannot be overwritten.
  fs.rmSync(temporary, { force: true });
  if (movedText === expectedText) return;
  // Another process has taken over in the meantime, so restore its file.
  createLockFile(temporary, file, movedText);
  throw new DataDirLockedError(file, null);
}

function expectNoOwner(file: string, lockText: string): void {
  const pid = findOwnerPid(lockText);
  if (pid === undefined) return;
  const remedy =
    'The lock is from version 0.1.0. If that server is still running in another container, ' +
    'stop it there. Otherwise remove the file';
  throw pid === null
    ? new DataDirLockedError(file, pid, remedy)
    : new DataDirLockedError(file, pid);
}

/** Throws DataDirLockedError if another process created the file first. */
function createLockFile(temporary: string, file: string, text: string): void {
  writePrivateFile(temporary, text, { flush: false });
  try {
    fs.linkSync(temporary, file);
  } catch (error) {
    if (errorCode(error) === 'EEXIST') throw new DataDirLockedError(file, null);
    // FAT and some shared folders have no hard links. A non-atomic write is safe there, because
    // 0.1.0 cannot start on them and so never reads a partially written file.
    writeExclusive(file, text);
  }
}

function writeExclusive(file: string, text: string): void {
  try {
    writePrivateFile(file, text, { flush: false });
  } catch (error) {
    if (errorCode(error) === 'EEXIST') throw new DataDirLockedError(file, null);
    throw error;
  }
}

function readText(file: string): string | null {
  try {
    return fs.readFileSync(file, 'utf8');
  } catch (error) {
    if (errorCode(error) === 'ENOENT') return null;
    throw explainDiskError(error, file);
  }
}
