/** Finds the device that holds a directory, or will hold it once it is created. */
import fs from 'node:fs';
import { nearestExisting } from '../../log/file-system.ts';

/** Returns the device number of the directory or its nearest existing ancestor. */
export function deviceOf(directory: string): number {
  return fs.statSync(nearestExisting(directory), { throwIfNoEntry: false })?.dev ?? 0;
}
