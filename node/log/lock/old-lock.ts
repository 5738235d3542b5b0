/**
 * `picket.lock`, the only lock that peers of version 0.1.0 know: a file that names its owner. They
 * and later peers keep each other out with it. Later peers decide by the kernel's lock and ignore
 * what another later peer has left in this file.
 *
 * The file appears whole (written aside, then linked). The file of an owner that is gone is renamed
 * away first, which only one of several processes can do.
 */

import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import { errorCode } from '../../core/system-error.ts';
import { DataDirLockedError, explainDiskError, LockNotAFileError } from '../errors.ts';
import { findProcess, type Owner, ownerIn, seesWholeBoard, textOf } from './lock-owner.ts';

export const LOCK_NAME = 'picket.lock';

/** The file's text; null where there is no file. */
export function readOldLock(directory: string): string | null {
  const file = path.join(directory, LOCK_NAME);
  if (fs.statSync(file, { throwIfNoEntry: false })?.isFile() === false) {
    throw new LockNotAFileError(file);
  }
  return readText(file);
}

/**
 * `before` is the file's text from when no other process had the directory. Returns the new text.
 * Throws DataDirLockedError when the text has changed since, or when a peer of version 0.1.0 wrote
 * it that may still run.
 */
export function writeOldLock(directory: string, before: string | null, owner: Owner): string {
  const file = path.join(directory, LOCK_NAME);
  const own = describe(owner);
  const aside = `${file}.${randomBytes(8).toString('hex')}`;
  try {
    if (before !== null) removeStale(file, before, aside);
    publish(aside, file, own);
  } catch (error) {
    throw explainDiskError(error, file);
  } finally {
    fs.rmSync(aside, { force: true });
  }
  return own;
}

/** `own` is the text that this process wrote; the file of another owner is left alone. */
export function removeOldLock(directory: string, own: string): void {
  const file = path.join(directory, LOCK_NAME);
  if (readText(file) === own) fs.rmSync(file, { force: true });
}

/**
 * The peer of version 0.1.0 that has the directory; null where it may run but cannot be seen;
 * undefined where there is none.
 */
export function oldOwner(directory: string): number | null | undefined {
  return pidOf(readText(path.join(directory, LOCK_NAME)));
}

/**
 * The text of a later peer begins with a 0. Version 0.1.0 looks for the owner in its own /proc,
 * where it would not find a process of another container, but it takes pid 0 for a process that
 * always lives.
 */
function describe(owner: Owner): string {
  return seesWholeBoard() ? `0${textOf(owner)}\n` : `0 - ${owner.bootId}\n`;
}

function pidOf(text: string | null): number | null | undefined {
  const owner = text === null || text.startsWith('0') ? null : ownerIn(text);
  if (owner === null) return undefined;
  const found = findProcess(owner);
  if (found === 'hidden') return null;
  return typeof found === 'number' ? found : undefined;
}

function removeStale(file: string, found: string, aside: string): void {
  refuseOwner(file, found);
  try {
    fs.renameSync(file, aside);
  } catch (error) {
    if (errorCode(error) === 'ENOENT') return;
    throw error;
  }
  const moved = readText(aside) ?? '';
  // The file may be another user's, which can be removed but not overwritten.
  fs.rmSync(aside, { force: true });
  if (moved === found) return;
  // Another process has taken over since then: give the file back.
  publish(aside, file, moved);
  throw new DataDirLockedError(file, null);
}

function refuseOwner(file: string, found: string): void {
  const pid = pidOf(found);
  if (pid === undefined) return;
  const remedy =
    'It is of version 0.1.0 and, if it still runs, in another container: stop it there. If none ' +
    'runs, remove the file';
  throw pid === null
    ? new DataDirLockedError(file, pid, remedy)
    : new DataDirLockedError(file, pid);
}

/** Throws DataDirLockedError when another process was faster. */
function publish(aside: string, file: string, text: string): void {
  fs.writeFileSync(aside, text);
  try {
    fs.linkSync(aside, file);
  } catch (error) {
    if (errorCode(error) === 'EEXIST') throw new DataDirLockedError(file, null);
    // FAT and some shared folders have no links. No peer of version 0.1.0 starts on them, which
    // could read the file before it is whole.
    writeNew(file, text);
  }
}

function writeNew(file: string, text: string): void {
  try {
    fs.writeFileSync(file, text, { flag: 'wx' });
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
