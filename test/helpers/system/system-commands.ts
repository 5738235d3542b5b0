/** Runs system tools synchronously. */
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';

const TIMEOUT_MS = 30_000;

export function runCommand(program: string, ...args: readonly string[]): string {
  const { error, status, stdout, stderr } = spawnSync(program, args, {
    encoding: 'utf8',
    timeout: TIMEOUT_MS,
  });
  if (error === undefined && status === 0) return stdout;
  const text = error?.message ?? `exit code ${status}: ${stderr.trim()}`;
  throw new Error(`${program} ${args.join(' ')}: ${text}`);
}

/** The reason to skip a test that needs these programs, or false if all are installed. */
export function lacksPrograms(...names: readonly string[]): string | false {
  const missing = names.find((it) => spawnSync('sh', ['-c', `command -v ${it}`]).status !== 0);
  return missing !== undefined && `needs ${missing}`;
}

/** For cleanup: ignores failures, and runs in a new session, which Ctrl-C does not reach. */
export function tryCommand(program: string, ...args: readonly string[]): string {
  const command = ['--wait', program, ...args];
  return spawnSync('setsid', command, { encoding: 'utf8', timeout: TIMEOUT_MS }).stdout ?? '';
}

/** Unmounts whatever is mounted below a directory, and removes it. */
export function removeDisks(dir: string): void {
  for (const line of fs.readFileSync('/proc/self/mounts', 'utf8').split('\n')) {
    const mountPoint = (line.split(' ')[1] ?? '').replace(/\\([0-7]{3})/g, (_, octal: string) =>
      String.fromCharCode(Number.parseInt(octal, 8)),
    );
    if (mountPoint.startsWith(`${dir}/`)) tryCommand('umount', '-l', mountPoint);
  }
  fs.rmSync(dir, { recursive: true, force: true });
}
