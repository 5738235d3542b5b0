/** Runs a trial from another test, and says whether this machine can run one. */
import path from 'node:path';
import { virtualMissing } from '../../../node/lab/boards/virtual/requirements.ts';
import { Program, SOURCE_MAPS } from '../../helpers/system/processes.ts';
import { softwareMissing } from '../../interop/software.ts';

const MAIN = path.join(import.meta.dirname, '../main.js');
const TRIAL_TIMEOUT_MS = 60 * 60_000;

/** Why there can be no rig on this machine; undefined when there can. */
export function rigMissing(): string | undefined {
  return softwareMissing(['boards']) ?? virtualMissing();
}

/**
 * Runs `trials/NAME.ts`. Resolves to its output, and rejects with that when a test fails. A lab is
 * named for its process, so each trial gets a process and several can run at once.
 */
export async function runTrial(name: string): Promise<string> {
  const main = new Program(process.execPath, [...SOURCE_MAPS, MAIN, name]);
  try {
    return await main.succeeded(TRIAL_TIMEOUT_MS);
  } finally {
    await main.stop('SIGTERM');
  }
}
