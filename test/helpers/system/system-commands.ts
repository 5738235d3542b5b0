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

/** Ignores failures; for cleanup. */
export function tryCommand(program: string, ...args: readonly string[]): string {
  return spawnSync(program, args, { encoding: 'utf8', timeout: TIMEOUT_MS }).stdout ?? '';
}

/** Unmounts whatever is mounted below a directory, and removes it. */
export function removeDisks(dir: string): void {
  for (const line of fs.readFileSync('/proc/self/mounts', 'utf8').split('\n')) {
    const mountPoint = line.split(' ')[1] ?? '';
    if (mountPoint.startsWith(`${dir}/`)) tryCommand('umount', '-l', mountPoint);
  }
  fs.rmSync(dir, { recursive: true, force: true });
}
