/**
 * What to do where the operating system denies access. Its error names a file, but the reason may
 * be any directory on the way there, or the one in which the file would have to be made.
 */

import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { errorCode } from '../core/system-error.ts';

const { R_OK, W_OK, X_OK } = fs.constants;

export function accessRemedy(file: string, isToBeDirectory = true): string {
  const full = path.resolve(file);
  const user = thisUser();
  for (const directory of directoriesAbove(full)) {
    const code = codeOfAccess(directory, X_OK);
    if (code === 'EACCES') return `Let ${user} enter ${directory}`;
  }
  if (fs.existsSync(full)) return `Give ${user} full access to ${full}`;
  if (!isToBeDirectory) return `Let ${user} write to ${path.dirname(full)}`;
  // Opening the folder above it, /var/lib perhaps, would give away far more than the peer needs.
  const word = /^[\w./-]+$/.test(full) ? full : `'${full.replaceAll("'", "'\\''")}'`;
  const command = `sudo install -d -o ${process.getuid?.()} ${word}`;
  const choose = `Choose a directory that ${user} may write to`;
  return process.getuid === undefined ? choose : `${choose}, or make this one with: ${command}`;
}

/** The files among `names` in `directory` that this user may not both read and write. */
export function deniedFiles(directory: string, names: readonly string[]): string[] {
  return names.filter((name) => {
    return codeOfAccess(path.join(directory, name), R_OK | W_OK) === 'EACCES';
  });
}

export function deniedFilesRemedy(directory: string): string {
  const command = `chown -R ${process.getuid?.()} ${path.resolve(directory)}`;
  return `Give ${thisUser()} full access to all that is in there, as with: ${command}`;
}

function thisUser(): string {
  return process.getuid === undefined ? 'this user' : `this user (uid ${process.getuid()})`;
}

/** The directories on the way to `file`, from the root on. */
function directoriesAbove(file: string): string[] {
  const parent = path.dirname(file);
  return parent === file ? [] : [...directoriesAbove(parent), parent];
}

function codeOfAccess(file: string, mode: number): string {
  try {
    fs.accessSync(file, mode);
    return '';
  } catch (error) {
    return errorCode(error);
  }
}
