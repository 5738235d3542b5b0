/**
 * `npm run soak`: runs seeds in worker processes, for a number of minutes or seeds. A failure is
 * shrunk, saved as a plan and printed with its replay command. `--seed` and `--plan` run a single
 * plan.
 */
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { coverageGaps } from './campaign/coverage-gaps.ts';
import { WorkerPool } from './campaign/pool.ts';
import { CampaignReport } from './campaign/report.ts';
import { shrink } from './campaign/shrink.ts';
import { asVerdict, type Verdict, verdictOf } from './campaign/verdict.ts';
import { identityPlanOf } from './foreign-data.ts';
import { dyingGaspPlanOf, hostPlanOf } from './host-plans.ts';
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
  --seconds N     simulated seconds of faults per run (default 30)
  --workers N     processes (default 2)
  --failures N    stop after N failing seeds (default 1)
  --shrink N      seconds to spend on shrinking a failing plan (default 60)
  --out DIR       where to save failing plans (default: the temporary directory)
  --json FILE     also save the report as JSON
  --leaders       only leaders fail, and clients must stay connected
  --boards        recurring heat and low voltage
  --shared        critical heat or a nearly empty UPS on all boards, with reboots
  --relapses      one voter loses data at the worst moment
  --corrupted     the memory of one board is corrupted
  --members       voters are added and removed; boards restart with an old zoo.cfg
  --identity      faults during the ensemble id agreement, and foreign SD cards
  --hosts         servers, host agents and the supervisor fail
  --words         dying gasps are forged, replayed, late, repeated or lost
  --links         silent connections, frozen leaders and duplicate servers, with time limits
  --cards         all default faults, and voters get empty SD cards
  --seed S        run only this seed
  --plan FILE     run only this plan
  --trace         with --seed or --plan: print every event`;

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

/** Focused campaigns, by command-line option. */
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
  ['words', dyingGaspPlanOf],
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
  if (!Number.isFinite(value) || value < 0) throw new Error(`--${name} must be a number`);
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
  const never =
    hasAllFaults || hasHosts ? coverageGaps(report.sightings, report.seeds, hasHosts) : [];
  if (never.length > 0) print(`FAILED: these expected events never occurred: ${never.join(', ')}`);
  if (failed.length + never.length > 0) process.exitCode = 1;
}

/** Shrinks a failing plan, saves it and prints the failure. */
async function explain(plan: Plan, verdict: Verdict): Promise<void> {
  const small = await shrink(plan, verdict, {
    evaluate: (candidate) => verdictOf(candidate, 0),
    budgetMs: Number(values.shrink) * 1000,
    nowMs: () => performance.now(),
  });
  const { violation, trace } = await verdictOf(small, TRACE_LINES);
  const file = path.join(values.out, `picket-seed-${plan.seed}.json`);
  fs.writeFileSync(file, encodePlan(small));
  print(trace.join('\n'));
  print(`seed ${plan.seed}: ${verdict.violation?.text}`);
  print(`after shrinking: ${violation?.text}`);
  print(`${plan.faults.length} faults were shrunk to ${small.faults.length}; replay with`);
  print(`  npm run soak -- --plan ${file} --trace`);
  const option = subject === '' ? '' : ` --${subject}`;
  const asItWas = `--seed ${plan.seed} --seconds ${values.seconds}${option}`;
  print(`or the original: npm run soak -- ${asItWas} --trace`);
}

if (values.help) print(HELP);
else if (values.plan !== undefined) await runOne(parsePlan(fs.readFileSync(values.plan, 'utf8')));
else if (values.seed !== undefined) {
  await runOne(planFor(Number(values.seed)));
} else await soak();
