/**
 * Builds remedies for permission errors. The error names a file, but the cause may be any ancestor
 * directory, including the one in which the file would be created.
 */

import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { errorCode } from '../core/system-error.ts';
import { shellQuote } from '../formats/shell-quote.ts';

const { R_OK, W_OK, X_OK } = fs.constants;
const STICKY = 0o1000;
const OWN_DIRECTORIES = /^(journal|snapshots|diverged|version-2|lost\+found|picket\..*)$/;

export function accessRemedy(file: string, isToBeDirectory = true): string {
  const full = path.resolve(file);
  const user = thisUser();
  for (const directory of directoriesAbove(full)) {
    const code = codeOfAccess(directory, X_OK);
    if (code === 'EACCES') return `Let ${user} enter ${directory}`;
  }
  if (fs.existsSync(full)) return `Give ${user} full access to ${full}`;
  if (!isToBeDirectory) return `Let ${user} write to ${path.dirname(full)}`;
  // Granting access to the parent, such as /var/lib, would allow far more than the server needs.
  const command = `sudo install -d -o ${process.getuid?.()} ${shellQuote(full)}`;
  const choose = `Choose a directory that ${user} may write to`;
  return process.getuid === undefined ? choose : `${choose}, or create this one with: ${command}`;
}

/** The files among `names` in `directory` that this user may not both read and write. */
export function deniedFiles(directory: string, names: readonly string[]): string[] {
  return names.filter((name) => {
    return codeOfAccess(path.join(directory, name), R_OK | W_OK) === 'EACCES';
  });
}

export function deniedFilesRemedy(directory: string): string {
  const word = shellQuote(path.resolve(directory));
  const isForeign = holdsForeignFiles(directory);
  const command = isForeign ? `sudo chown -R ${process.getuid?.()}` : 'chmod -R u+rwX';
  return `Give ${thisUser()} full access to everything in it, for example: ${command} ${word}`;
}

/**
 * A remedy with one command that reclaims all files of other users in the data directories, not
 * just the first one denied. Null if there are none.
 */
export function ownershipRemedy(dataDirectories: readonly string[]): string | null {
  const used = dataDirectories
    .flatMap((it) => [it, path.join(it, 'journal'), path.join(it, 'snapshots')])
    .filter((it) => fs.existsSync(it))
    // `chown -R` does not follow links.
    .map((it) => fs.realpathSync(it));
  const isInside = (it: string): boolean => used.some((top) => it.startsWith(top + path.sep));
  const tops = [...new Set(used)].filter((it) => !isInside(it));
  if (!used.some(holdsForeignFiles) || !tops.every(isSafeToChown)) return null;
  const command = `sudo chown -R ${process.getuid?.()} ${tops.map(shellQuote).join(' ')}`;
  const cause = 'Some files belong to another user, for example after a run with sudo';
  return `${cause}. Make ${thisUser()} their owner: ${command}`;
}

/**
 * The path to report for a denied system call. This is the directory if the file does not exist (it
 * may be a temporary file), or if the call modifies only the directory.
 */
export function deniedPath(file: string, syscall: unknown): string {
  const directory = path.dirname(file);
  const isLinkCall = ['rename', 'link', 'unlink', 'rmdir'].includes(String(syscall));
  const isDirectoryDenied = isLinkCall && codeOfAccess(directory, W_OK) !== '';
  return isDirectoryDenied || !fs.existsSync(file) ? directory : file;
}

function holdsForeignFiles(directory: string): boolean {
  const names = entriesOf(directory).map(({ name }) => name);
  // `lost+found` belongs to root on every ext4 file system.
  return ['', ...names.filter((name) => name !== 'lost+found')].some((name) => {
    return isForeign(path.join(directory, name));
  });
}

/** False for a service user's directory, and for a shared one such as /tmp or /var/lib. */
function isSafeToChown(directory: string): boolean {
  if (!isForeign(directory)) return true;
  const entries = entriesOf(directory);
  const isLocked = entries.some(({ name }) => name === 'picket.flock');
  const { uid, mode } = fs.statSync(directory);
  const isShared = entries.some((it) => it.isDirectory() && !OWN_DIRECTORIES.test(it.name));
  return uid === 0 && isLocked && !isShared && (mode & STICKY) === 0;
}

function isForeign(file: string): boolean {
  try {
    return process.getuid !== undefined && fs.lstatSync(file).uid !== process.getuid();
  } catch {
    return false;
  }
}

function entriesOf(directory: string): fs.Dirent[] {
  try {
    return fs.readdirSync(directory, { withFileTypes: true });
  } catch {
    return [];
  }
}

function thisUser(): string {
  return process.getuid === undefined ? 'this user' : `this user (uid ${process.getuid()})`;
}

/** The ancestors of `file`, starting at the root. */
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
