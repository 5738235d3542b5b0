/** Finds the device that a directory is on, or will be on when somebody makes it. */
import fs from 'node:fs';
import { nearestExisting } from '../../log/file-system.ts';

/** The number of the device that the nearest folder which is there is on. */
export function deviceOf(directory: string): number {
  return fs.statSync(nearestExisting(directory), { throwIfNoEntry: false })?.dev ?? 0;
}
