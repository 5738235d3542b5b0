/**
 * `npm run soak`: runs seeds in worker processes, for a number of minutes or seeds. A failure is
 * shrunk, saved as a plan and printed with its replay command. `--seed` and `--plan` run a single
 * plan.
 */

import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { seedOfCommit } from '../helpers/runner/seeds.ts';
import { generateApplicationSoakPlan } from './applications/plans.ts';
import { coverageGaps } from './campaign/coverage-gaps.ts';
import { WorkerPool } from './campaign/pool.ts';
import { CampaignReport } from './campaign/report.ts';
import { shrink } from './campaign/shrink.ts';
import { asVerdict, runToVerdict, type Verdict } from './campaign/verdict.ts';
import { generateIdentityPlan } from './foreign-data.ts';
import { generateDyingGaspPlan, generateHostAgentPlan } from './host-plans.ts';
import { generateLinkPlan, generateSlowPlan, generateSoakPlan } from './link-plans.ts';
import { generateObserverPlan } from './observer-plans.ts';
import {
  generateBoardFaultPlan,
  generateCorruptionPlan,
  generateDataLossPlan,
  generateLeaderPlan,
  generateMembershipPlan,
  generateMqttPlan,
  generateRelapsePlan,
  type Plan,
} from './plan.ts';
import { encodePlan, parsePlan } from './plan-file.ts';
import { generatePreferencePlan } from './preference-plans.ts';
import { generateReconfigPlan } from './reconfig-plans.ts';
import { generateRepeatPlan } from './repeat-plans.ts';
import { run } from './run.ts';
import { generateSelfCarePlan } from './self-care/scenarios.ts';
import { generateStandbyPlan } from './self-care/standby-plans.ts';
import { generateSharedFaultPlan } from './shared-plans.ts';
import { generateSyncPlan } from './sync-plans.ts';

const TRACE_LINES = 60;
const PROGRESS_MS = 1000;

const HELP = `usage: npm run soak -- [options]
  --minutes N     run for N minutes of real time
  --seeds N       run N seeds (default 100)
  --first S       the first seed (default: derived from the commit)
  --seconds N     simulated seconds of faults per run (default 30)
  --workers N     processes (default 2)
  --failures N    stop after N failing seeds (default 1)
  --shrink N      seconds to spend on shrinking a failing plan (default 60)
  --out DIR       where to save failing plans (default: the temporary directory)
  --json FILE     also save the report as JSON
  --applications  the client library with locks, updates and watches, under faults of its own
  --leaders       only leaders fail, and clients must stay connected
  --boards        recurring heat and low voltage
  --shared        critical heat or a nearly empty UPS on all boards, with reboots
  --relapses      one voter loses data at the worst moment
  --corrupted     the memory of one board is corrupted
  --members       voters are added and removed; boards restart with an old zoo.cfg
  --reconfig      all default faults, and dynamic reconfigurations with a fault at any step
  --self-care     all default faults, with repair, scrubbing and automatic voters
  --standbys      automatic voters with undervoltage, heat and volatile storage
  --prefer        all default faults, with a preferred failure domain for the leader
  --repeats       the same fault strikes the same board again and again
  --identity      faults during the ensemble id agreement, and foreign SD cards
  --hosts         servers, host agents and the supervisor fail
  --words         dying gasps are forged, replayed, late, repeated or lost
  --links         silent connections, frozen leaders and duplicate servers, with time limits
  --slow          slow links or cards, on which the ensemble must keep its leader
  --observers     all default faults with many observers, or a distant one whose uplink pauses
  --syncs         a deposed leader does not know it, and its clients call sync
  --cards         all default faults, and voters get empty SD cards
  --mqtt          every plan has a broker, subscribers and lock topics
  --seed S        run only this seed
  --plan FILE     run only this plan
  --trace         with --seed or --plan: print every event`;

const { values } = parseArgs({
  options: {
    minutes: { type: 'string' },
    seeds: { type: 'string', default: '100' },
    first: { type: 'string', default: seedOfCommit() },
    seconds: { type: 'string', default: '30' },
    workers: { type: 'string', default: '2' },
    failures: { type: 'string', default: '1' },
    shrink: { type: 'string', default: '60' },
    out: { type: 'string', default: os.tmpdir() },
    json: { type: 'string' },
    seed: { type: 'string' },
    plan: { type: 'string' },
    applications: { type: 'boolean', default: false },
    leaders: { type: 'boolean', default: false },
    boards: { type: 'boolean', default: false },
    shared: { type: 'boolean', default: false },
    relapses: { type: 'boolean', default: false },
    corrupted: { type: 'boolean', default: false },
    words: { type: 'boolean', default: false },
    hosts: { type: 'boolean', default: false },
    links: { type: 'boolean', default: false },
    slow: { type: 'boolean', default: false },
    observers: { type: 'boolean', default: false },
    syncs: { type: 'boolean', default: false },
    cards: { type: 'boolean', default: false },
    identity: { type: 'boolean', default: false },
    members: { type: 'boolean', default: false },
    reconfig: { type: 'boolean', default: false },
    'self-care': { type: 'boolean', default: false },
    prefer: { type: 'boolean', default: false },
    repeats: { type: 'boolean', default: false },
    standbys: { type: 'boolean', default: false },
    mqtt: { type: 'boolean', default: false },
    trace: { type: 'boolean', default: false },
    help: { type: 'boolean', default: false },
  },
});

/** Focused campaigns, by command-line option. */
const CAMPAIGNS = [
  ['applications', generateApplicationSoakPlan],
  ['leaders', generateLeaderPlan],
  ['boards', (seed: number) => generateBoardFaultPlan(seed)],
  ['shared', (seed: number) => generateSharedFaultPlan(seed)],
  [
    'relapses',
    (seed: number, durationMs: number) =>
      generateRelapsePlan({ seed, durationMs }, seed % 2 === 0 ? 'earlier card' : 'empty card'),
  ],
  [
    'corrupted',
    (seed: number, durationMs: number) => {
      const target = ([1, 'leader', 4] as const)[seed % 3] ?? 1;
      return generateCorruptionPlan(
        { seed, durationMs },
        target,
        seed % 2 === 0 ? 'memory' : 'apply',
      );
    },
  ],
  ['words', generateDyingGaspPlan],
  ['hosts', generateHostAgentPlan],
  ['links', generateLinkPlan],
  ['slow', generateSlowPlan],
  ['observers', generateObserverPlan],
  ['syncs', generateSyncPlan],
  ['cards', generateDataLossPlan],
  ['members', generateMembershipPlan],
  ['reconfig', generateReconfigPlan],
  ['self-care', generateSelfCarePlan],
  ['prefer', generatePreferencePlan],
  ['repeats', generateRepeatPlan],
  ['standbys', generateStandbyPlan],
  ['mqtt', generateMqttPlan],
  ['identity', generateIdentityPlan],
] as const;
const [campaign, generateCampaignPlan] = CAMPAIGNS.find(([name]) => values[name]) ?? [
  '',
  generateSoakPlan,
];

function print(text: string): void {
  process.stdout.write(`${text}\n`);
}

function numberOption(
  name: 'minutes' | 'seeds' | 'first' | 'seconds' | 'workers' | 'failures',
): number {
  const value = Number(values[name]);
  if (!Number.isFinite(value) || value < 0) throw new Error(`--${name} must be a number`);
  return value;
}

function planFor(seed: number): Plan {
  return generateCampaignPlan(seed, numberOption('seconds') * 1000);
}

async function runOne(plan: Plan): Promise<void> {
  const startMs = performance.now();
  const report = new CampaignReport(startMs);
  const echo = values.trace ? { echo: print } : {};
  const verdict = asVerdict(await run(plan, { linesMax: TRACE_LINES, ...echo }));
  report.record(plan, verdict);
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
      : performance.now() + numberOption('minutes') * 60_000;
  const first = numberOption('first');
  const lastSeed =
    values.minutes === undefined ? first + numberOption('seeds') - 1 : Number.POSITIVE_INFINITY;
  const report = new CampaignReport(performance.now());
  const failed: { plan: Plan; verdict: Verdict }[] = [];
  print(`first seed: ${first}`);
  let seed = first;
  const next = (): Plan | null => {
    const isDone = seed > lastSeed || performance.now() >= endMs;
    if (isDone || failed.length >= numberOption('failures')) return null;
    seed += 1;
    return planFor(seed - 1);
  };
  const pool = new WorkerPool({ workers: numberOption('workers'), linesMax: TRACE_LINES });
  const progress = process.stdout.isTTY
    ? setInterval(() => process.stdout.write(`\r${report.line(performance.now())} `), PROGRESS_MS)
    : undefined;
  try {
    await pool.run(next, (plan, verdict) => {
      report.record(plan, verdict);
      if (verdict.violation !== null) failed.push({ plan, verdict });
    });
  } finally {
    clearInterval(progress);
    pool.close();
  }
  const nowMs = performance.now();
  if (progress !== undefined) print('');
  for (const { plan, verdict } of failed) await reportFailure(plan, verdict);
  print(report.summary(nowMs));
  if (values.json !== undefined) fs.writeFileSync(values.json, report.json(nowMs));
  const missingEvents = coverageGaps(report.sightings, report.seeds, campaign);
  if (missingEvents.length > 0)
    print(`FAILED: these expected events never occurred: ${missingEvents.join(', ')}`);
  if (failed.length + missingEvents.length > 0) process.exitCode = 1;
}

/** Shrinks a failing plan, saves it and prints the failure. */
async function reportFailure(plan: Plan, verdict: Verdict): Promise<void> {
  const shrunkPlan = await shrink(plan, verdict, {
    evaluate: (candidate) => runToVerdict(candidate, 0),
    budgetMs: Number(values.shrink) * 1000,
    nowMs: () => performance.now(),
  });
  const { violation, trace } = await runToVerdict(shrunkPlan, TRACE_LINES);
  const file = path.join(values.out, `picket-seed-${plan.seed}.json`);
  fs.writeFileSync(file, encodePlan(shrunkPlan));
  print(trace.join('\n'));
  print(`seed ${plan.seed}: ${verdict.violation?.text}`);
  print(`after shrinking: ${violation?.text}`);
  print(`${plan.faults.length} faults were shrunk to ${shrunkPlan.faults.length}; replay with`);
  print(`  npm run soak -- --plan ${file} --trace`);
  const option = campaign === '' ? '' : ` --${campaign}`;
  const originalArgs = `--seed ${plan.seed} --seconds ${values.seconds}${option}`;
  print(`or the original: npm run soak -- ${originalArgs} --trace`);
}

if (values.help) print(HELP);
else if (values.plan !== undefined) await runOne(parsePlan(fs.readFileSync(values.plan, 'utf8')));
else if (values.seed !== undefined) {
  await runOne(planFor(Number(values.seed)));
} else await soak();
