/** Runs the external packaging tools, and names the package to install if one is missing. */
import { execFile } from 'node:child_process';
import process from 'node:process';
import type { Architecture } from './architectures.ts';

/** An error whose message includes the remedy. */
export class PackagingError extends Error {}

/** Resolves to the output of `program`. `debianPackage` is the package that provides it. */
export function runTool(
  program: string,
  debianPackage: string,
  args: readonly string[],
  env: Readonly<Record<string, string>> = {},
): Promise<string> {
  return new Promise((resolve, reject) => {
    execFile(program, args, { env: { ...process.env, ...env } }, (error, stdout) => {
      if (error === null) return resolve(stdout);
      const installHint = `${program} is missing: sudo apt-get install ${debianPackage}`;
      reject(new PackagingError(error.code === 'ENOENT' ? installHint : error.message.trim()));
    });
  });
}

export async function strip(file: string, { binutils }: Architecture): Promise<void> {
  const args = ['--strip-unneeded', '--remove-section=.comment', file];
  await runTool(`${binutils}-strip`, `binutils-${binutils.replace('_', '-')}`, args);
}
