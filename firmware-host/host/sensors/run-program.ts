/** Runs a program and captures its output. The host agent and CLI use it; the server does not. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import type { RunProgram } from '../../../node/common/signals/sources/vcgencmd.ts';

/** Just below the timeout for reading a sensor. */
const TIMEOUT_MS = 900;

/** Rejects if the program fails, does not exist (ENOENT), or is killed after the timeout. */
export const runProgram: RunProgram = async (program, args) => {
  const limits = { timeout: TIMEOUT_MS, killSignal: 'SIGKILL' } as const;
  const { stdout } = await promisify(execFile)(program, args, limits);
  return stdout;
};
