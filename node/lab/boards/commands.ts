/** Other programs as the lab calls them: the system's, and those that come with Picket. */
import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';

export type Command = readonly [program: string, ...args: string[]];

/** The same whether this module is a file of its own or part of a bundled command. */
const COMPILED_DIR = import.meta.url.slice(0, import.meta.url.lastIndexOf('/node/') + 6);

export const PICKET_MAIN = fileURLToPath(`${COMPILED_DIR}cli/main.js`);

/** The compiled file of a module in `programs/`. */
export function programFile(name: 'guardian' | 'gateway' | 'preload'): string {
  return fileURLToPath(`${COMPILED_DIR}lab/boards/programs/${name}.js`);
}

/** Stops at the first line that fails. Paths go into `args`, which the lines read as `"$1"`…. */
export function script(lines: readonly string[], ...args: readonly string[]): Command {
  return ['sh', '-ec', lines.join('\n'), 'sh', ...args];
}

export function isInstalled(program: string): boolean {
  const { PATH = '' } = process.env;
  return PATH.split(path.delimiter).some((dir) => fs.existsSync(path.join(dir, program)));
}
