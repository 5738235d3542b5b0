/** Command lines for system programs and for the helper programs that ship with Picket. */
import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';

export type Command = readonly [program: string, ...args: string[]];

/** The URL of the compiled `node/` directory, whether or not this module is part of a bundle. */
const COMPILED_DIR = import.meta.url.slice(0, import.meta.url.lastIndexOf('/node/') + 6);

export const PICKET_MAIN = fileURLToPath(`${COMPILED_DIR}cli/main.js`);

export function programFile(
  name: 'guardian' | 'gateway' | 'preload' | 'radio' | 'slow-image',
): string {
  return fileURLToPath(`${COMPILED_DIR}lab/boards/programs/${name}.js`);
}

/** A shell script that stops at the first failure. Pass paths in `args` and read them as `"$1"`. */
export function shellCommand(lines: readonly string[], ...args: readonly string[]): Command {
  return ['sh', '-ec', lines.join('\n'), 'sh', ...args];
}

export function isInstalled(program: string): boolean {
  const { PATH = '' } = process.env;
  return PATH.split(path.delimiter).some((dir) => fs.existsSync(path.join(dir, program)));
}
