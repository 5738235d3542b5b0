/** Finds the device that holds a directory, or will hold it once it is created. */
import fs from 'node:fs';
import { findExistingAncestor } from '../../log/file-system.ts';

/** Returns the device number of the directory or its nearest existing ancestor. */
export function deviceOf(directory: string): number {
  return fs.statSync(findExistingAncestor(directory), { throwIfNoEntry: false })?.dev ?? 0;
}
