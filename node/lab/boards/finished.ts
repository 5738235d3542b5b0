/** Waits for a program to end, and gathers what it prints. */
import type { ChildProcess } from 'node:child_process';

/** Longer than a board takes to boot, which `picket power on` waits for. */
const RUN_MS_MAX = 300_000;
const OUTPUT_CHARS_MAX = 65_536;

export interface Finished {
  readonly isOk: boolean;
  readonly stdout: string;
  readonly stderr: string;
}

export function finished(child: ChildProcess): Promise<Finished> {
  const output = { stdout: '', stderr: '' };
  for (const name of ['stdout', 'stderr'] as const) {
    child[name]?.setEncoding('utf8').on('data', (text: string) => {
      output[name] = (output[name] + text).slice(-OUTPUT_CHARS_MAX);
    });
  }
  const timer = setTimeout(() => {
    output.stderr += `${child.spawnfile} has not ended within ${RUN_MS_MAX / 1000} s`;
    child.kill('SIGKILL');
  }, RUN_MS_MAX);
  return new Promise<Finished>((resolve) => {
    child.once('error', ({ message }) => resolve({ isOk: false, stdout: '', stderr: message }));
    child.once('close', (code) => resolve({ isOk: code === 0, ...output }));
  }).finally(() => clearTimeout(timer));
}
