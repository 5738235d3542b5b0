/** Runs a trial from another test, and checks whether this machine can run trials. */
import path from 'node:path';
import { virtualUnavailableReason } from '../../../node/lab/boards/virtual/requirements.ts';
import { softwareMissing } from '../../helpers/interop/software.ts';
import { Program, SOURCE_MAPS } from '../../helpers/system/processes.ts';

const MAIN = path.join(import.meta.dirname, '../main.js');
const TRIAL_TIMEOUT_MS = 60 * 60_000;

/** The reason why this machine cannot run a rig, if any. */
export function rigSkipReason(): string | undefined {
  return softwareMissing(['boards']) ?? virtualUnavailableReason();
}

/**
 * Runs `trials/NAME.ts`. Resolves to its output, or rejects with it if a test fails. A lab is named
 * after its process, so each trial gets a new process and several can run in parallel.
 */
export async function runTrial(name: string): Promise<string> {
  const main = new Program(process.execPath, [...SOURCE_MAPS, MAIN, name]);
  try {
    return await main.awaitSuccess(TRIAL_TIMEOUT_MS);
  } finally {
    await main.stop('SIGTERM');
  }
}
