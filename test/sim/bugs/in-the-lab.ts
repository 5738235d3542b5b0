/**
 * `npm run suite -- lab-bugs [BUG...]`: injects seeded bugs into real servers. `picket lab` must
 * report a given guarantee as broken within a given number of runs, and the same scenario and seed
 * must pass without the bug.
 */
import { spawnSync } from 'node:child_process';
import type { GuaranteeResult, RunRecord } from '../../../node/tools/lab/record.ts';
import { MAIN } from '../../helpers/commands/run-picket.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';
import { BUGS } from './bugs.ts';
import { BUG_CASES, type BugCase } from './lab-cases.ts';
import { bundleMutant, patchSetOf } from './mutant.ts';

const scratch = tempDir();

const names = process.argv.slice(2);
for (const bugCase of BUG_CASES.filter(([name]) => names.length === 0 || names.includes(name))) {
  process.stdout.write(`${bugCase[0]} in ${bugCase[1]}: ${runBugCase(bugCase).join('\n    ')}\n`);
}

function runBugCase(bugCase: BugCase): string[] {
  const [name, , guarantee, runsMax, boards] = bugCase;
  if (boards === 'virtual' && process.getuid?.() !== 0) return ['skipped: needs root'];
  const bug = BUGS.find((known) => known.name === name);
  if (bug === undefined) throw new Error(`unknown seeded bug ${name}`);
  const main = bundleMutant(patchSetOf(bug));
  const missed: string[] = [];
  for (let seed = 1; seed <= runsMax; seed += 1) {
    const { result, summary } = run(main, bugCase, seed);
    missed.push(`${summary} It is ${result?.verdict}: ${result?.evidence[0]}`);
    if (result?.verdict !== 'broken') continue;
    const control = run(MAIN, bugCase, seed);
    if (control.result?.verdict !== 'held')
      return reportFailure('NOT HELD without the bug', control.summary);
    return [`run ${seed} of ${runsMax} breaks "${guarantee}"`, ...result.evidence];
  }
  return reportFailure(`NOT FOUND by "${guarantee}"`, ...missed);
}

function run(
  main: string,
  [, scenario, guarantee, , boards]: BugCase,
  seed: number,
): { result: GuaranteeResult | undefined; summary: string } {
  const flags = ['--boards', boards ?? 'processes', '--seed', `${seed}`, '--patience', '20s'];
  const { stdout, stderr } = spawnSync(
    process.execPath,
    [main, 'lab', 'run', scenario, ...flags, '--json', '--reports', scratch],
    { encoding: 'utf8', maxBuffer: 2 ** 28 },
  );
  if (stdout === '') throw new Error(stderr);
  const { promises, summary }: RunRecord = JSON.parse(stdout);
  return { result: promises.find((it) => it.promise === guarantee), summary };
}

function reportFailure(...lines: string[]): string[] {
  process.exitCode = 1;
  return lines;
}
