/** Locates the files of the installed package. */
import fs from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseFields } from '../formats/json.ts';

/** This module and every bundle that contains it are three levels below the package root. */
export const PACKAGE_DIR = fileURLToPath(new URL('../../..', import.meta.url));
export const MAIN_FILE = path.join(PACKAGE_DIR, 'dist/node/cli/main.js');

export function packageVersion(): string {
  const text = fs.readFileSync(path.join(PACKAGE_DIR, 'package.json'), 'utf8');
  const { version } = parseFields(text);
  if (typeof version === 'string') return version;
  throw new Error('package.json has no version: the installation is incomplete; reinstall Picket');
}
