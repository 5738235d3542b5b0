/** The lab reads and removes only directories that no other user can have modified. */
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import process from 'node:process';
import { BoardsError } from '../boards.ts';

const OTHERS_WRITE = 0o022;
const STICKY = 0o1000;

/** The parent of all run directories. As root, throws if another user could replace them. */
export function runsDirectory(): string {
  if (!fs.existsSync(os.tmpdir())) {
    throw new BoardsError(`${os.tmpdir()} does not exist: set TMPDIR to a directory`);
  }
  const directory = fs.realpathSync(os.tmpdir());
  if (process.getuid?.() !== 0) return directory;
  for (let ancestor = directory; ; ancestor = path.dirname(ancestor)) {
    const { uid, mode } = fs.statSync(ancestor);
    if (uid !== 0 || ((mode & OTHERS_WRITE) !== 0 && (mode & STICKY) === 0)) {
      throw new BoardsError(
        `another user could replace root's files in ${ancestor}: set TMPDIR=/tmp`,
      );
    }
    if (ancestor === path.dirname(ancestor)) return directory;
  }
}

/** The reason not to touch a run directory; undefined if it is trusted or does not exist. */
export function untrustedReason(dir: string): string | undefined {
  const stat = fs.lstatSync(dir, { throwIfNoEntry: false });
  if (stat === undefined) return undefined;
  if (!stat.isDirectory()) return 'it is not a directory, so the lab did not create it';
  if (process.getuid === undefined) return undefined;
  if (stat.uid !== process.getuid()) return `it belongs to user ${stat.uid}; clean up as that user`;
  if ((stat.mode & OTHERS_WRITE) !== 0) return 'other users can write to it; remove it manually';
  return undefined;
}

/** The lab mounts only in private namespaces, so a mount that is visible here is not ours. */
export function containsMount(dir: string): boolean {
  const table = '/proc/self/mounts';
  return fs.existsSync(table) && fs.readFileSync(table, 'utf8').includes(path.basename(dir));
}
