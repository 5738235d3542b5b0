/** Turns the entries of suite-list.ts into commands, and into the rows of the release run. */
import path from 'node:path';
import process from 'node:process';
import { listTrials } from '../../provisioning/trial-list.ts';
import {
  BENCHMARKS,
  FIRST_TIER,
  NIGHTLY,
  OPTIONAL,
  SUITES,
  type Suite,
  TOOLS,
} from '../../suite-list.ts';
import type { ReleaseSuite } from './release.ts';
import type { Step } from './suite-process.ts';
import { TESTS_DIR } from './test-files.ts';

/** Only for these programs, because source maps slow down every process that a test starts. */
const USES_SOURCE_MAPS = /^(sim|integration\/lab|differential|provisioning)\//;
const MINUTES_DEFAULT = 3;

export const ALL_SUITES = new Map(
  Object.entries({ ...SUITES, ...NIGHTLY, ...OPTIONAL, ...BENCHMARKS, ...TOOLS }),
);

export function stepsOf({ steps, env }: Suite, lastArgs: readonly string[]): Step[] {
  return steps.map((step, index) => {
    const [program, args] = parseStep(step);
    if (index === steps.length - 1) args.push(...lastArgs);
    if (program === 'npm') return { command: [program, ...args] };
    const flags = USES_SOURCE_MAPS.test(step) ? ['--enable-source-maps'] : [];
    const file = path.join(TESTS_DIR, `${program}.js`);
    return { command: [process.execPath, ...flags, file, ...args], env };
  });
}

export function listReleaseSuites(): ReleaseSuite[] {
  const { provisioning, ...others } = SUITES;
  const trials = listTrials()
    .filter((name) => name !== 'rig')
    .map((name): [string, Suite] => [
      `provisioning/${name}`,
      { ...provisioning, releaseArgs: name },
    ]);
  const rows = [...Object.entries<Suite>(others), ...trials].map(([name, suite]): ReleaseSuite => {
    const { releaseArgs, minutes = MINUTES_DEFAULT } = suite;
    // A suite that is part of another has a row of its own.
    const own = { ...suite, steps: suite.steps.filter((it) => !it.startsWith('suites ')) };
    const tier = FIRST_TIER.includes(name) ? 1 : 2;
    return { name, tier, minutes, steps: stepsOf(own, releaseArgs?.split(' ') ?? []) };
  });
  return rows.sort((a, b) => a.tier - b.tier);
}

function parseStep(step: string): [program: string, args: string[]] {
  const [program = '', ...args] = step.replace(/^--/, 'run --').split(/\s+/);
  return [program, args];
}
