/** `npm run suite -- release`: runs the suites that have not passed for this release. */
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { stripVTControlCharacters } from 'node:util';
import { parseFields } from '../../../node/common/formats/json.ts';
import { readOrEmpty } from '../../../node/common/formats/optional-files.ts';
import { DataDirLockedError } from '../../../node/storage/log/errors.ts';
import { lockDirectories } from '../../../node/storage/log/lock/lock-file.ts';
import { OsDisk } from '../../../node/storage/log/os-disk.ts';
import { replaceFileSync } from '../../../node/storage/log/replace-file.ts';
import { formatTable } from '../../../node/tools/cli/common/table-lines.ts';
import { selectShard, takeShard } from './shards.ts';
import { runSteps, type Step } from './suite-process.ts';

export interface ReleaseSuite {
  readonly name: string;
  readonly steps: readonly Step[];
  /** A result of tier 1 holds for its commit, and one of tier 2 also for that version's fixes. */
  readonly tier: 1 | 2;
  /** An estimate, which balances the shards. */
  readonly minutes: number;
}

interface Outcome {
  readonly result: string;
  readonly commit: string;
  readonly seconds: number;
}

/** Ignored by git. */
const RESULTS_DIR = 'test-results';
const DIRTY = '-dirty';
/** In the totals of Node's test runner, or from a program that leaves out a part. */
const SKIPPED = /^[#ℹ] (skipped [1-9]|tests 0$|SKIPPED)|skipped: needs/m;

/** Works in the current directory's repository. Resolves to 0 if the requested suites passed. */
export async function runRelease(
  listSuites: () => ReleaseSuite[],
  [...args]: readonly string[],
  stop: AbortSignal,
): Promise<number> {
  const shard = takeShard(args);
  if (typeof shard === 'string') return refuse(shard);
  const commit = currentCommit();
  if (commit === '') return refuse('results belong to a commit, so run this in a git clone');
  const tierIndex = args.indexOf('--tier');
  const tier = tierIndex === -1 ? undefined : Number(args.splice(tierIndex, 2)[1]);
  const suites = listSuites().filter((it) => it.tier === (tier ?? it.tier));
  if (suites.length === 0) return refuse('--tier must be 1 or 2');
  const names = args.filter((it) => it !== '--table');
  const withName = (it: string) => suites.filter(({ name }) => `${name}/`.startsWith(`${it}/`));
  const unknown = names.find((it) => withName(it).length === 0);
  if (unknown !== undefined) {
    const known = suites.map(({ name }) => name).join(', ');
    return refuse(`${JSON.stringify(unknown)} is not --table, --tier, --shard or one of ${known}`);
  }
  const requested = names.length > 0 ? [...new Set(names.flatMap(withName))] : suites;
  const selected = selectShard(requested, shard, ({ minutes }) => minutes);
  if (selected.length === 0) return refuse(`--shard: only ${requested.length} suites to divide`);
  const resultOf = (suite: ReleaseSuite): string | undefined => {
    const outcome = readOutcome(suite.name);
    if (!outcome || [commit, outcome.commit].some((it) => it.endsWith(DIRTY))) return undefined;
    const holds =
      outcome.commit === commit || (suite.tier === 2 && leadsTo(outcome.commit, commit));
    return holds ? outcome.result : undefined;
  };
  const hasPassed = (suite: ReleaseSuite): boolean => resultOf(suite) === 'passed';

  if (!args.includes('--table')) {
    if (commit.endsWith(DIRTY)) return refuse('commit or stash your changes first: see git status');
    if (!lockResults()) return refuse('another release run is using this clone; wait for it');
    // Failed suites come last, so that they do not delay those that have no result yet.
    const rank = (suite: ReleaseSuite): number => Number(resultOf(suite) === 'failed');
    const due = selected.filter((it) => !hasPassed(it)).sort((a, b) => rank(a) - rank(b));
    for (const suite of names.length > 0 ? selected : due) {
      if (stop.aborted || currentCommit() !== commit) break;
      await runAndRecord(suite, commit, stop);
    }
    if (currentCommit() !== commit) refuse('the checkout has changed during the run; start again');
  }

  const rows = (shard.count > 1 ? selected : suites).map((suite) => {
    const { name } = suite;
    const outcome = readOutcome(name);
    if (outcome === undefined) return [name, `${suite.tier}`, 'not run'];
    const result = resultOf(suite) ?? `outdated (${outcome.result})`;
    return [name, `${suite.tier}`, result, outcome.commit, (outcome.seconds / 60).toFixed(1)];
  });
  const table = formatTable([['suite', 'tier', 'result', 'commit', 'minutes'], ...rows], '').join(
    '\n',
  );
  const passed = suites.filter(hasPassed).length;
  const total = `${passed} of ${suites.length} suites passed for ${commit}`;
  process.stdout.write(`\n${table}\n\n${total}\n`);
  if (stop.aborted) return stop.reason;
  return selected.every(hasPassed) ? 0 : 1;
}

async function runAndRecord(
  { name, steps }: ReleaseSuite,
  commit: string,
  stop: AbortSignal,
): Promise<void> {
  const startMs = performance.now();
  const record = (result: string): void => {
    const seconds = Math.round((performance.now() - startMs) / 1000);
    const tested = currentCommit() === commit ? commit : commit + DIRTY;
    const text = JSON.stringify({ result, commit: tested, seconds } satisfies Outcome);
    replaceFileSync(new OsDisk(), path.join(RESULTS_DIR, `${name}.json`), text);
  };
  const logFile = path.join(RESULTS_DIR, `${name}.log`);
  fs.mkdirSync(path.dirname(logFile), { recursive: true });
  record('unfinished');
  process.stdout.write(`Running ${name}; its output is in ${logFile}\n`);
  const log = fs.openSync(logFile, 'w');
  const code = await runSteps(steps, stop, log);
  fs.closeSync(log);
  if (stop.aborted) return record('unfinished');
  const isSkipped = SKIPPED.test(stripVTControlCharacters(fs.readFileSync(logFile, 'utf8')));
  record(code !== 0 ? 'failed' : isSkipped ? 'skipped' : 'passed');
}

/** A damaged record counts as none. */
function readOutcome(name: string): Outcome | undefined {
  const { result, commit, seconds } = parseFields(readOrEmpty(`${RESULTS_DIR}/${name}.json`));
  if (typeof result !== 'string' || typeof commit !== 'string') return undefined;
  return { result, commit, seconds: Number(seconds) };
}

/** Empty outside a repository. */
function currentCommit(): string {
  return git('rev-parse', '--short=10', 'HEAD') + (git('status', '--porcelain') && DIRTY);
}

/** Whether `earlier` is an ancestor with the same version. */
function leadsTo(earlier: string, commit: string): boolean {
  const [before, now] = [earlier, commit].map((it) => {
    const { version } = parseFields(git('show', `${it}:package.json`));
    return version;
  });
  return before === now && git('merge-base', earlier, commit).startsWith(earlier);
}

function git(...args: string[]): string {
  return `${spawnSync('git', args).stdout ?? ''}`.trim();
}

function lockResults(): boolean {
  fs.mkdirSync(RESULTS_DIR, { recursive: true });
  try {
    const lock = lockDirectories([RESULTS_DIR]);
    process.once('exit', () => lock.releaseAtExit());
    return true;
  } catch (error) {
    if (error instanceof DataDirLockedError && error.isHeld) return false;
    throw error;
  }
}

function refuse(message: string): number {
  process.stderr.write(`release: ${message}\n`);
  return 2;
}
