/** Runs external programs for the packages and the release files. */
import { execFile } from 'node:child_process';
import process from 'node:process';

/** An error whose message includes the remedy. */
export class PackagingError extends Error {}

/** Resolves to the output of `program`. */
export function runTool(program: string, args: readonly string[], cwd?: string): Promise<string> {
  return new Promise((resolve, reject) => {
    execFile(program, args, { cwd, maxBuffer: 1 << 26 }, (error, stdout) =>
      error === null ? resolve(stdout) : reject(new PackagingError(error.message.trim())),
    );
  });
}

export function succeeds(program: string, ...args: string[]): Promise<boolean> {
  return runTool(program, args).then(
    () => true,
    () => false,
  );
}

/** Prefers the npm that runs this script: on Windows, only a shell can start `npm.cmd`. */
export function runNpm(args: readonly string[], cwd: string): Promise<string> {
  const { npm_execpath: npm } = process.env;
  const all = [...args, '--loglevel=error'];
  return npm?.endsWith('npm-cli.js')
    ? runTool(process.execPath, [npm, ...all], cwd)
    : runTool('npm', all, cwd);
}
