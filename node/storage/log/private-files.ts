/**
 * Creates data files and directories. They hold znodes regardless of ACLs, so other users get no
 * access. Each takes the owner and group of its directory, so that the server can use what a
 * command has written under sudo.
 */
import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { listAncestors } from './denied-access.ts';
import type { Permissions } from './disk.ts';

export const PRIVATE_FILE_MODE = 0o640;
export const PRIVATE_DIRECTORY_MODE = 0o750;
const GROUP_WRITE = 0o020;
const OTHER_WRITE = 0o002;
const SETGID = 0o2000;
const UNCHANGED = -1;

/**
 * The mode for a new entry, before the umask. In a directory that was set up for a group, it is
 * group-writable, because the server may have access only through that group.
 */
export function privateMode(entry: string, base = PRIVATE_FILE_MODE): number {
  try {
    const { mode, uid } = fs.statSync(path.dirname(entry));
    const isShared = (mode & SETGID) !== 0 || (uid === 0 && (mode & OTHER_WRITE) === 0);
    return isShared ? base | (mode & GROUP_WRITE) : base;
  } catch {
    return base;
  }
}

/** Returns a descriptor for reading and writing. The file must not exist. */
export function createPrivateFile(file: string, permissions?: Permissions): number {
  if (typeof permissions !== 'object') {
    const fd = fs.openSync(file, 'wx+', permissions ?? privateMode(file));
    if (permissions === undefined) inheritOwner(fd, path.dirname(file));
    return fd;
  }
  const fd = fs.openSync(file, 'wx+', 0o600);
  try {
    fs.fchownSync(fd, permissions.uid, permissions.gid);
    fs.fchmodSync(fd, permissions.mode);
    return fd;
  } catch (error) {
    fs.closeSync(fd);
    throw error;
  }
}

/** The file must not exist. */
export function writePrivateFile(file: string, text: string, { flush = true } = {}): void {
  const fd = createPrivateFile(file);
  try {
    fs.writeFileSync(fd, text);
    if (flush) fs.fsyncSync(fd);
  } finally {
    fs.closeSync(fd);
  }
}

/** Returns the first directory that it created, if any. Ancestors get the default mode. */
export function makePrivateDirectory(directory: string): string | undefined {
  const parent = path.dirname(directory);
  const missing = listAncestors(path.resolve(directory)).filter((it) => !fs.existsSync(it));
  let ancestor: string | undefined;
  try {
    ancestor = fs.mkdirSync(parent, { recursive: true });
    for (const it of missing) inheritOwner(it, path.dirname(it));
  } catch {
    // The error recurs below, with the path that its remedy needs.
  }
  const mode = privateMode(missing[0] ?? directory, PRIVATE_DIRECTORY_MODE);
  const created = fs.mkdirSync(directory, { recursive: true, mode });
  if (created !== undefined) inheritOwner(directory, parent);
  return ancestor ?? created;
}

/** Gives a path or descriptor that was just created the owner and group of `directory`. */
export function inheritOwner(target: string | number, directory: string): void {
  const owner = findOwnerToInherit(directory);
  if (owner === null) return;
  try {
    if (typeof target === 'number') fs.fchownSync(target, ...owner);
    else fs.lchownSync(target, ...owner);
  } catch {
    // This user may not be in the group, or the file system has no owners. The creator keeps it.
  }
}

/** The arguments of `chown` for a new entry of `directory`; null if there is nothing to change. */
export function findOwnerToInherit(directory: string): [uid: number, gid: number] | null {
  try {
    const { uid, gid } = fs.statSync(directory);
    const owner = process.geteuid?.() === 0 && uid !== 0 ? uid : UNCHANGED;
    return owner === UNCHANGED && gid === process.getegid?.() ? null : [owner, gid];
  } catch {
    return null;
  }
}
