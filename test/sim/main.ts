/**
 * `npm run soak`: seed after seed in worker processes, for so many minutes or seeds. What fails is
 * shrunk, kept as a plan, and shown with the command that runs it again. `--seed` and `--plan` run
 * one.
 */
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { WorkerPool } from './campaign/pool.ts';
import { CampaignReport } from './campaign/report.ts';
import { shrink } from './campaign/shrink.ts';
import { unseen } from './campaign/unseen.ts';
import { asVerdict, type Verdict, verdictOf } from './campaign/verdict.ts';
import { identityPlanOf } from './foreign-data.ts';
import { hostPlanOf, lastWordsPlanOf } from './host-plans.ts';
import { linkPlanOf, soakPlanOf } from './link-plans.ts';
import {
  boardPlanOf,
  corruptedPlanOf,
  forgetfulPlanOf,
  leaderPlanOf,
  membersPlanOf,
  type Plan,
  relapsePlanOf,
} from './plan.ts';
import { encodePlan, parsePlan } from './plan-file.ts';
import { run } from './run.ts';
import { sharedPlanOf } from './shared-plans.ts';

const TRACE_LINES = 60;
const PROGRESS_MS = 1000;

const HELP = `usage: npm run soak -- [options]
  --minutes N     run for N minutes of real time
  --seeds N       run N seeds (default 100)
  --first S       the first seed (default 1)
  --seconds N     how long each run is under faults, simulated seconds (default 30)
  --workers N     processes (default 2)
  --failures N    stop after N failing seeds (default 1)
  --shrink N      seconds to spend on making a failing plan smaller (default 60)
  --out DIR       where failing plans are kept (default: the system's directory for such)
  --json FILE     write the report there, too
  --leaders       faults of leaders only, which clients have to outlive
  --boards        boards get hot, sag, recover and relapse
  --shared        all boards at once: critical heat, a nearly empty UPS, reboots meanwhile
  --relapses      one voter forgets at the worst moment
  --corrupted     the memory of one board lies
  --members       voters come and go, and boards come back with old files
  --identity      faults while the ensemble id is agreed on, and foreign cards
  --hosts         peers, their hosts and the supervisor fail
  --words         last words that are forged, recorded, late, repeated or lost
  --links         silent connections, frozen leaders and copies of servers, with time limits
  --cards         besides all other faults, cards of voters are replaced by empty ones
  --seed S        run this seed alone
  --plan FILE     run this plan alone
  --trace         with --seed or --plan: print everything that happens`;

const { values } = parseArgs({
  options: {
    minutes: { type: 'string' },
    seeds: { type: 'string', default: '100' },
    first: { type: 'string', default: '1' },
    seconds: { type: 'string', default: '30' },
    workers: { type: 'string', default: '2' },
    failures: { type: 'string', default: '1' },
    shrink: { type: 'string', default: '60' },
    out: { type: 'string', default: os.tmpdir() },
    json: { type: 'string' },
    seed: { type: 'string' },
    plan: { type: 'string' },
    leaders: { type: 'boolean', default: false },
    boards: { type: 'boolean', default: false },
    shared: { type: 'boolean', default: false },
    relapses: { type: 'boolean', default: false },
    corrupted: { type: 'boolean', default: false },
    words: { type: 'boolean', default: false },
    hosts: { type: 'boolean', default: false },
    links: { type: 'boolean', default: false },
    cards: { type: 'boolean', default: false },
    identity: { type: 'boolean', default: false },
    members: { type: 'boolean', default: false },
    trace: { type: 'boolean', default: false },
    help: { type: 'boolean', default: false },
  },
});

/** Campaigns of one subject, by their options. */
const SUBJECTS = [
  ['leaders', leaderPlanOf],
  ['boards', (seed: number) => boardPlanOf(seed)],
  ['shared', (seed: number) => sharedPlanOf(seed)],
  [
    'relapses',
    (seed: number, durationMs: number) =>
      relapsePlanOf({ seed, durationMs }, seed % 2 === 0 ? 'earlier card' : 'empty card'),
  ],
  [
    'corrupted',
    (seed: number, durationMs: number) => {
      const target = ([1, 'leader', 4] as const)[seed % 3] ?? 1;
      return corruptedPlanOf({ seed, durationMs }, target, seed % 2 === 0 ? 'memory' : 'apply');
    },
  ],
  ['words', lastWordsPlanOf],
  ['hosts', hostPlanOf],
  ['links', linkPlanOf],
  ['cards', forgetfulPlanOf],
  ['members', membersPlanOf],
  ['identity', identityPlanOf],
] as const;
const [subject, planOfSubject] = SUBJECTS.find(([name]) => values[name]) ?? ['', soakPlanOf];

function print(text: string): void {
  process.stdout.write(`${text}\n`);
}

function number(name: 'minutes' | 'seeds' | 'first' | 'seconds' | 'workers' | 'failures'): number {
  const value = Number(values[name]);
  if (!Number.isFinite(value) || value < 0) throw new Error(`--${name} wants a number`);
  return value;
}

function planFor(seed: number): Plan {
  return planOfSubject(seed, number('seconds') * 1000);
}

async function runOne(plan: Plan): Promise<void> {
  const startMs = performance.now();
  const report = new CampaignReport(startMs);
  const echo = values.trace ? { echo: print } : {};
  const verdict = asVerdict(await run(plan, { linesMax: TRACE_LINES, ...echo }));
  report.note(plan, verdict);
  if (verdict.violation !== null) {
    process.exitCode = 1;
    if (!values.trace) print(verdict.trace.join('\n'));
    print(`seed ${plan.seed}: ${verdict.violation.text}`);
  }
  print(report.summary(performance.now()));
}

async function soak(): Promise<void> {
  const endMs =
    values.minutes === undefined
      ? Number.POSITIVE_INFINITY
      : performance.now() + number('minutes') * 60_000;
  const first = number('first');
  const lastSeed =
    values.minutes === undefined ? first + number('seeds') - 1 : Number.POSITIVE_INFINITY;
  const report = new CampaignReport(performance.now());
  const failed: { plan: Plan; verdict: Verdict }[] = [];
  let seed = first;
  const next = (): Plan | null => {
    const isOver = seed > lastSeed || performance.now() >= endMs;
    if (isOver || failed.length >= number('failures')) return null;
    seed += 1;
    return planFor(seed - 1);
  };
  const pool = new WorkerPool({ workers: number('workers'), linesMax: TRACE_LINES });
  const progress = process.stdout.isTTY
    ? setInterval(() => process.stdout.write(`\r${report.line(performance.now())} `), PROGRESS_MS)
    : undefined;
  try {
    await pool.run(next, (plan, verdict) => {
      report.note(plan, verdict);
      if (verdict.violation !== null) failed.push({ plan, verdict });
    });
  } finally {
    clearInterval(progress);
    pool.close();
  }
  const nowMs = performance.now();
  if (progress !== undefined) print('');
  for (const { plan, verdict } of failed) await explain(plan, verdict);
  print(report.summary(nowMs));
  if (values.json !== undefined) fs.writeFileSync(values.json, report.json(nowMs));
  const hasAllFaults = subject === '' || subject === 'cards';
  const hasHosts = subject === 'hosts';
  const never = hasAllFaults || hasHosts ? unseen(report.sightings, report.seeds, hasHosts) : [];
  if (never.length > 0)
    print(`FAILED: this never happened, so it was not tested: ${never.join(', ')}`);
  if (failed.length + never.length > 0) process.exitCode = 1;
}

/** Shows a failure, and keeps the smallest plan that fails like it. */
async function explain(plan: Plan, verdict: Verdict): Promise<void> {
  const small = await shrink(plan, verdict, {
    judge: (candidate) => verdictOf(candidate, 0),
    budgetMs: Number(values.shrink) * 1000,
    nowMs: () => performance.now(),
  });
  const { violation, trace } = await verdictOf(small, TRACE_LINES);
  const file = path.join(values.out, `picket-seed-${plan.seed}.json`);
  fs.writeFileSync(file, encodePlan(small));
  print(trace.join('\n'));
  print(`seed ${plan.seed}: ${verdict.violation?.text}`);
  print(`as shrunk: ${violation?.text}`);
  print(`${plan.faults.length} faults were shrunk to ${small.faults.length}; run it again with`);
  print(`  npm run soak -- --plan ${file} --trace`);
  const option = subject === '' ? '' : ` --${subject}`;
  const asItWas = `--seed ${plan.seed} --seconds ${values.seconds}${option}`;
  print(`or as it was: npm run soak -- ${asItWas} --trace`);
}

if (values.help) print(HELP);
else if (values.plan !== undefined) await runOne(parsePlan(fs.readFileSync(values.plan, 'utf8')));
else if (values.seed !== undefined) {
  await runOne(planFor(Number(values.seed)));
} else await soak();
