/** `npm run suite -- NAME [ARGUMENT...]` runs an entry of suite-list.ts, or lists them. */
import process from 'node:process';
import { runRelease } from './helpers/runner/release.ts';
import { ALL_SUITES, listReleaseSuites, stepsOf } from './helpers/runner/release-suites.ts';
import { runSteps, stopSignal } from './helpers/runner/suite-process.ts';
import { BENCHMARKS, NIGHTLY, OPTIONAL, SEARCHES, SUITES, TOOLS } from './suite-list.ts';

const [name = '--help', ...userArgs] = process.argv.slice(2);
const suite = ALL_SUITES.get(name);
if (suite !== undefined) {
  process.exitCode = await runSteps(stepsOf(suite, userArgs), stopSignal());
} else if (name === 'release') {
  process.exitCode = await runRelease(listReleaseSuites, userArgs, stopSignal());
} else if (name === 'nightly') {
  process.exitCode = await runNightly(stopSignal());
} else if (name === '--help') {
  process.stdout.write(usage());
} else {
  process.stderr.write(`unknown suite ${JSON.stringify(name)}\n${usage()}`);
  process.exitCode = 2;
}

async function runNightly(stop: AbortSignal): Promise<number> {
  Object.assign(process.env, { PICKET_SEED_SALT: new Date().toISOString().slice(0, 10) });
  const results: [string, number][] = [];
  for (const [key, it] of Object.entries(NIGHTLY)) {
    const args = userArgs.length > 0 ? userArgs : ['--minutes', `${it.minutes}`];
    results.push([key, await runSteps(stepsOf(it, key in SEARCHES ? args : []), stop)]);
  }
  for (const [key, code] of results) process.stdout.write(`${key} ${code ? 'FAILED' : 'passed'}\n`);
  return Math.max(...results.map(([, code]) => code));
}

function usage(): string {
  const release = {
    about: 'those that have not passed [--tier 1|2] [--shard I/N] [--table] [NAME...]',
  };
  const nightly = { about: 'all of these, with new seeds every day [--minutes N]' };
  const groups = {
    'Release suites': { release, ...SUITES },
    'Nightly suites': { nightly, ...NIGHTLY },
    'Optional suites': OPTIONAL,
    Benchmarks: BENCHMARKS,
    Tools: TOOLS,
  };
  const lines = Object.entries(groups).flatMap(([title, group]) => [
    `\n${title}:`,
    ...Object.entries(group).map(([key, { about }]) => `  ${key.padEnd(16)} ${about}`),
  ]);
  return `usage: npm run suite -- NAME [ARGUMENT...]\n${lines.join('\n')}\n`;
}
