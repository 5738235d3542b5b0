/** Runs the programs that packaging needs, and says what to install where one is missing. */
import { execFile } from 'node:child_process';
import process from 'node:process';
import type { Architecture } from './architectures.ts';

/** A failure whose message tells the person who builds what to do. */
export class PackagingError extends Error {}

/** Resolves to what `program` has printed. `debianPackage` is where the program comes from. */
export function runTool(
  program: string,
  debianPackage: string,
  args: readonly string[],
  env: Readonly<Record<string, string>> = {},
): Promise<string> {
  return new Promise((resolve, reject) => {
    execFile(program, args, { env: { ...process.env, ...env } }, (error, stdout) => {
      if (error === null) return resolve(stdout);
      const missing = `${program} is missing: sudo apt-get install ${debianPackage}`;
      reject(new PackagingError(error.code === 'ENOENT' ? missing : error.message.trim()));
    });
  });
}

/** Removes the debugging symbols from a file of machine code. */
export async function strip(file: string, { binutils }: Architecture): Promise<void> {
  const args = ['--strip-unneeded', '--remove-section=.comment', file];
  await runTool(`${binutils}-strip`, `binutils-${binutils.replace('_', '-')}`, args);
}
