/** Waits for a child process to exit and collects its output. */
import type { ChildProcess } from 'node:child_process';

/** The limit must exceed a board's boot time, because `picket power on` waits for the boot. */
const RUN_MS_MAX = 300_000;
const OUTPUT_CHARS_MAX = 65_536;

export interface ProcessResult {
  readonly isOk: boolean;
  readonly stdout: string;
  readonly stderr: string;
}

export function waitForExit(child: ChildProcess): Promise<ProcessResult> {
  const output = { stdout: '', stderr: '' };
  for (const name of ['stdout', 'stderr'] as const) {
    child[name]?.setEncoding('utf8').on('data', (text: string) => {
      output[name] = (output[name] + text).slice(-OUTPUT_CHARS_MAX);
    });
  }
  const timer = setTimeout(() => {
    output.stderr += `${child.spawnfile} did not exit within ${RUN_MS_MAX / 1000} s`;
    child.kill('SIGKILL');
  }, RUN_MS_MAX);
  return new Promise<ProcessResult>((resolve) => {
    child.once('error', ({ message }) => resolve({ isOk: false, stdout: '', stderr: message }));
    child.once('close', (code) => resolve({ isOk: code === 0, ...output }));
  }).finally(() => clearTimeout(timer));
}
