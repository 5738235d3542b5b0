/**
 * `npm run suite -- provisioning`: runs the trials (the test files in `trials/`) on virtual boards
 * that boot systemd. `-- NAME…` selects trials, and `--only PATTERN` selects tests in them. `--
 * --boards N [--zookeeper] --hold` boots boards and keeps them running for manual experiments.
 */

import path from 'node:path';
import { parseArgs } from 'node:util';
import { errorMessage } from '../../node/core/system-error.ts';
import { fetchNodeForPackage } from '../helpers/commands/debian-package.ts';
import { buildCardImage } from './rig/card-image.ts';
import { rigSkipReason } from './rig/requirements.ts';
import { BOARDS_MAX } from './rig/rig.ts';
import { runInLab } from './rig/run-in-lab.ts';
import { listTrials } from './trial-list.ts';

const TRIALS_DIR = path.join(import.meta.dirname, 'trials');
const HOLD = path.join(import.meta.dirname, 'rig/hold.js');

function print(text: string): void {
  process.stdout.write(text);
}

async function runProgramInLab(program: readonly string[], ...args: string[]): Promise<boolean> {
  const skipReason = rigSkipReason();
  if (skipReason !== undefined) throw new Error(`no virtual boards on this machine: ${skipReason}`);
  // Build the image first: the lab is an isolated network and cannot reach the Debian mirror.
  await buildCardImage(false);
  // The lab cannot reach the npm registry either.
  await fetchNodeForPackage();
  return await runInLab(BOARDS_MAX, program, args);
}

async function runTrials(names: readonly string[], only: string | undefined): Promise<void> {
  const known = listTrials();
  const unknown = names.find((name) => !known.includes(name));
  if (unknown !== undefined) {
    throw new Error(`there is no trial "${unknown}": choose from ${known.join(', ')}`);
  }
  const options = ['--test-reporter=spec'];
  if (only !== undefined) options.push(`--test-name-pattern=${only}`);
  const failed: string[] = [];
  for (const name of names.length > 0 ? names : known) {
    print(`trial ${name}\n`);
    if (!(await runProgramInLab([...options, path.join(TRIALS_DIR, `${name}.js`)])))
      failed.push(name);
  }
  if (failed.length > 0) throw new Error(`failed trials: ${failed.join(', ')}`);
}

try {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: {
      only: { type: 'string' },
      hold: { type: 'boolean' },
      boards: { type: 'string' },
      zookeeper: { type: 'boolean' },
    },
  });
  if (values.hold) {
    const layer = values.zookeeper ? 'zookeeper' : 'base';
    if (!(await runProgramInLab([HOLD], values.boards ?? '3', layer))) process.exitCode = 1;
  } else if (values.boards !== undefined || values.zookeeper) {
    throw new Error('--boards and --zookeeper need --hold: a trial chooses its own boards');
  } else {
    await runTrials(positionals, values.only);
  }
} catch (error) {
  print(`${errorMessage(error)}\n`);
  process.exitCode = 1;
}
