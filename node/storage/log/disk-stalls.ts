/** Tells the few synchronous file calls of a running server when they might block. */
import path from 'node:path';
import type { Done } from './disk.ts';

/** The longest write that the SD standard allows. */
const STALL_MS = 250;

let pendingFlushMs = (): number => 0;
const lockedDirectories: string[] = [];

/** `measure` returns how long the journal's current flush has taken. */
export function watchDiskStalls(measure: () => number): void {
  pendingFlushMs = measure;
}

export function isDiskStalled(): boolean {
  return pendingFlushMs() > STALL_MS;
}

/** Whether listing it may block: the kernel locks a directory while a change waits for the disk. */
export function isDirectoryChanging(directory: string): boolean {
  return lockedDirectories.includes(directory);
}

export function trackDirectoryLock(file: string, done: Done): Done {
  const directory = path.dirname(file);
  lockedDirectories.push(directory);
  return (error) => {
    lockedDirectories.splice(lockedDirectories.indexOf(directory), 1);
    done(error);
  };
}
