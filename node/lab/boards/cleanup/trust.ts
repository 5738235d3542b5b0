/** Which folders the lab may believe and remove: those that no other user can have changed. */
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import process from 'node:process';
import { BoardsError } from '../boards.ts';

const OTHERS_WRITE = 0o022;
const STICKY = 0o1000;

/** Where runs have their folders. Root refuses a place in which another user could swap them. */
export function runsDirectory(): string {
  if (!fs.existsSync(os.tmpdir())) {
    throw new BoardsError(`there is no folder ${os.tmpdir()}: set TMPDIR to one that exists`);
  }
  const directory = fs.realpathSync(os.tmpdir());
  if (process.getuid?.() !== 0) return directory;
  for (let at = directory; ; at = path.dirname(at)) {
    const { uid, mode } = fs.statSync(at);
    if (uid !== 0 || ((mode & OTHERS_WRITE) !== 0 && (mode & STICKY) === 0)) {
      throw new BoardsError(`another user could replace root's files in ${at}: set TMPDIR=/tmp`);
    }
    if (at === path.dirname(at)) return directory;
  }
}

/** Why the folder of a run must be left alone; undefined where it is sound or gone. */
export function distrustOf(dir: string): string | undefined {
  const stat = fs.lstatSync(dir, { throwIfNoEntry: false });
  if (stat === undefined) return undefined;
  if (!stat.isDirectory()) return 'it is no folder, so no lab has made it';
  if (process.getuid === undefined) return undefined;
  if (stat.uid !== process.getuid()) return `it belongs to user ${stat.uid}, who can clean it`;
  if ((stat.mode & OTHERS_WRITE) !== 0) return 'other users can write to it; remove it yourself';
  return undefined;
}

/** The lab mounts only in namespaces of its own, so a mount that shows here is somebody else's. */
export function holdsMount(dir: string): boolean {
  const table = '/proc/self/mounts';
  return fs.existsSync(table) && fs.readFileSync(table, 'utf8').includes(path.basename(dir));
}
