/**
 * Builds remedies for permission errors. The error names a file, but the cause may be any ancestor
 * directory, including the one in which the file would be created.
 */

import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { attempt } from '../../common/formats/optional-files.ts';
import { shellQuote } from '../../common/formats/shell-quote.ts';
import { errorCode } from '../../core/system-error.ts';
import { DATA_FOLDERS, JOURNAL_NAME, SNAPSHOTS_NAME } from './layout.ts';

const { R_OK, W_OK, X_OK } = fs.constants;
const STICKY = 0o1000;

/** Whether a data directory with this folder still counts as the server's alone. */
export function isOwnFolder(name: string): boolean {
  return DATA_FOLDERS.includes(name) || name === 'lost+found' || name.startsWith('picket.');
}

export function accessRemedy(file: string, isDirectory = true): string {
  const absolutePath = path.resolve(file);
  const user = describeUser();
  for (const directory of listAncestors(absolutePath)) {
    const code = accessErrorCode(directory, X_OK);
    if (code === 'EACCES') return preferSudo(directory, `Let ${user} enter ${directory}`);
  }
  if (fs.existsSync(absolutePath))
    return preferSudo(absolutePath, `Give ${user} full access to ${absolutePath}`);
  if (!isDirectory) return `Let ${user} write to ${path.dirname(absolutePath)}`;
  // Granting access to the parent, such as /var/lib, would allow far more than the server needs.
  const command = `sudo install -d -o ${process.getuid?.()} ${shellQuote(absolutePath)}`;
  const advice = `Choose a directory that ${user} may write to`;
  return process.getuid === undefined ? advice : `${advice}, or create this one with: ${command}`;
}

/** The data of a service user should stay closed to someone who only runs a tool on it. */
function preferSudo(file: string, grant: string): string {
  const uid = isOwnedByOtherUser(file) ? fs.lstatSync(file).uid : 0;
  if (uid === 0) return grant;
  const sudo = `Run tools with sudo, because ${file} belongs to uid ${uid}`;
  return `${sudo}. ${grant} only if it is to run the server`;
}

/** The files among `names` in `directory` that this user may not both read and write. */
export function findDeniedFiles(directory: string, names: readonly string[]): string[] {
  return names.filter((name) => {
    return accessErrorCode(path.join(directory, name), R_OK | W_OK) === 'EACCES';
  });
}

export function deniedFilesRemedy(directory: string): string {
  const hasOtherOwners = hasFilesOfOtherUsers(directory);
  const command = hasOtherOwners ? `sudo chown -R ${process.getuid?.()}` : 'chmod -R u+rwX';
  const example = `${command} ${shellQuote(path.resolve(directory))}`;
  return `Give ${describeUser()} full access to everything in it, for example: ${example}`;
}

/** One `chown` command for data files owned by other users; null if none, or if it is unsafe. */
export function ownershipRemedy(dataDirectories: readonly string[]): string | null {
  const existing = dataDirectories
    .flatMap((it) => [it, path.join(it, JOURNAL_NAME), path.join(it, SNAPSHOTS_NAME)])
    .filter((it) => fs.existsSync(it))
    // Resolve symbolic links, because `chown -R` does not follow them.
    .map((it) => fs.realpathSync(it));
  const isInside = (it: string): boolean => existing.some((root) => it.startsWith(root + path.sep));
  const roots = [...new Set(existing)].filter((it) => !isInside(it));
  if (!existing.some(hasFilesOfOtherUsers) || !roots.every(isSafeToChown)) return null;
  const command = `sudo chown -R ${process.getuid?.()} ${roots.map(shellQuote).join(' ')}`;
  const cause = 'Some files belong to another user, for example after a run with sudo';
  return `${cause}. Make ${describeUser()} their owner: ${command}`;
}

/** The path to report: the directory if the file is missing or `syscall` modifies the directory. */
export function deniedPath(file: string, syscall: unknown): string {
  const directory = path.dirname(file);
  const isLinkCall = ['rename', 'link', 'unlink', 'rmdir'].includes(String(syscall));
  const isDirectoryDenied = isLinkCall && accessErrorCode(directory, W_OK) !== '';
  return isDirectoryDenied || !fs.existsSync(file) ? directory : file;
}

function hasFilesOfOtherUsers(directory: string): boolean {
  const names = listEntries(directory).map(({ name }) => name);
  // `lost+found` belongs to root on every ext4 file system.
  const checked = ['', ...names.filter((name) => name !== 'lost+found')];
  return checked.some((name) => isOwnedByOtherUser(path.join(directory, name)));
}

/**
 * True for this user's directories and for root-owned Picket data directories, but not for a shared
 * directory such as /var/lib.
 */
function isSafeToChown(directory: string): boolean {
  if (!isOwnedByOtherUser(directory)) return true;
  const entries = listEntries(directory);
  const hasLockFile = entries.some(({ name }) => name === 'picket.flock');
  const { uid, mode } = fs.statSync(directory);
  const isShared = entries.some((it) => it.isDirectory() && !isOwnFolder(it.name));
  return uid === 0 && hasLockFile && !isShared && (mode & STICKY) === 0;
}

function isOwnedByOtherUser(file: string): boolean {
  const uid = attempt(() => fs.lstatSync(file).uid);
  return uid !== undefined && process.getuid !== undefined && uid !== process.getuid();
}

function listEntries(directory: string): fs.Dirent[] {
  return attempt(() => fs.readdirSync(directory, { withFileTypes: true })) ?? [];
}

function describeUser(): string {
  return process.getuid === undefined ? 'this user' : `this user (uid ${process.getuid()})`;
}

/** The ancestors of `file`, starting at the root. */
export function listAncestors(file: string): string[] {
  const parent = path.dirname(file);
  return parent === file ? [] : [...listAncestors(parent), parent];
}

export function accessErrorCode(file: string, mode: number): string {
  try {
    fs.accessSync(file, mode);
    return '';
  } catch (error) {
    return errorCode(error);
  }
}
