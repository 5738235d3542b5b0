/** Command lines for system programs and for the helper programs that ship with Picket. */
import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { packagePath } from '../../../common/system/package-path.ts';

export type Command = readonly [program: string, ...args: string[]];

export const PICKET_MAIN = packagePath('dist/node/cli/main.js');

export function programFile(
  name: 'guardian' | 'gateway' | 'preload' | 'radio' | 'slow-image',
): string {
  return packagePath(`dist/node/lab/boards/programs/${name}.js`);
}

/** A shell script that stops at the first failure. Pass paths in `args` and read them as `"$1"`. */
export function shellCommand(lines: readonly string[], ...args: readonly string[]): Command {
  return ['sh', '-ec', lines.join('\n'), 'sh', ...args];
}

export function isInstalled(program: string): boolean {
  const { PATH = '' } = process.env;
  return PATH.split(path.delimiter).some((dir) => fs.existsSync(path.join(dir, program)));
}
