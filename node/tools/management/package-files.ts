/** The directory, the entry point and the version of the installed package. */
import fs from 'node:fs';
import { parseFields } from '../../common/formats/json.ts';
import { packagePath } from '../../common/system/package-path.ts';

export const PACKAGE_DIR = packagePath('');
export const MAIN_FILE = packagePath('dist/node/cli/main.js');

export function packageVersion(): string {
  const text = fs.readFileSync(packagePath('package.json'), 'utf8');
  const { version } = parseFields(text);
  if (typeof version === 'string') return version;
  throw new Error('package.json has no version: the installation is incomplete; reinstall Picket');
}
