/** `npm run suite -- NAME [ARGUMENT...]` runs an entry of suite-list.ts, or lists them. */
import path from 'node:path';
import process from 'node:process';
import { runRelease } from './helpers/runner/release.ts';
import { runSteps, type Step, stopSignal } from './helpers/runner/suite-process.ts';
import { BENCHMARKS, SUITES, type Suite, TOOLS } from './suite-list.ts';

const RELEASE = { about: 'every suite that has not passed on this commit [--table] [NAME...]' };
/** Only for these programs, because source maps slow down every process that a test starts. */
const USES_SOURCE_MAPS = /^(sim|integration\/lab|differential|provisioning)\//;

const [name = '--help', ...userArgs] = process.argv.slice(2);
const suite = new Map(Object.entries({ ...SUITES, ...BENCHMARKS, ...TOOLS })).get(name);
if (suite !== undefined) {
  process.exitCode = await runSteps(stepsOf(suite, userArgs), stopSignal());
} else if (name === 'release') {
  const suites = Object.entries(SUITES).map(([key, it]): [string, Step[]] => {
    // A suite that is part of another has a row of its own.
    const steps = it.steps.filter((step) => !step.startsWith('suites '));
    return [key, stepsOf({ ...it, steps }, it.releaseArgs?.split(' ') ?? [])];
  });
  process.exitCode = await runRelease(new Map(suites), userArgs, stopSignal());
} else if (name === '--help') {
  process.stdout.write(usage());
} else {
  process.stderr.write(`unknown suite ${JSON.stringify(name)}\n${usage()}`);
  process.exitCode = 2;
}

function stepsOf({ steps, env }: Suite, lastArgs: readonly string[]): Step[] {
  return steps.map((step, index) => {
    const [program = '', ...args] = step.replace(/^--/, 'run --').split(/\s+/);
    if (index === steps.length - 1) args.push(...lastArgs);
    if (program === 'npm') return { command: [program, ...args] };
    const flags = USES_SOURCE_MAPS.test(step) ? ['--enable-source-maps'] : [];
    const file = path.join(import.meta.dirname, `${program}.js`);
    return { command: [process.execPath, ...flags, file, ...args], env };
  });
}

function usage(): string {
  const groups = { Suites: { release: RELEASE, ...SUITES }, Benchmarks: BENCHMARKS, Tools: TOOLS };
  const lines = Object.entries(groups).flatMap(([title, group]) => [
    `\n${title}:`,
    ...Object.entries(group).map(([key, { about }]) => `  ${key.padEnd(16)} ${about}`),
  ]);
  return `usage: npm run suite -- NAME [ARGUMENT...]\n${lines.join('\n')}\n`;
}
