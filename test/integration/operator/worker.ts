/** The operator's process, which trial.ts starts inside the boards' network. */
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { inspect } from 'node:util';
import { Prng } from '../../../node/core/prng.ts';
import { GuardedRun } from '../../../node/tools/lab/boards/cleanup/guarded-run.ts';
import { PICKET_MAIN } from '../../../node/tools/lab/boards/commands.ts';
import { Violation } from '../../../node/tools/lab/checkers/violation.ts';
import { repairAll } from './board-operations.ts';
import { checkJournals, checkService, checkTolerance } from './checks.ts';
import { Site, stopAll } from './site.ts';
import { drawStep, kindOf, prepareStep } from './steps.ts';
import type { Outcome, Trial } from './trial.ts';
import { LAPTOP, PHONE } from './visitors.ts';

// Without trial.ts, the boards' addresses would be dialed on the machine's own network.
if (process.send === undefined) throw new Error('run this with: npm run suite -- operator');
process.once('disconnect', () => process.exit());

const trial: Trial = JSON.parse(process.argv[2] ?? '');
const outcome: Outcome = { steps: [], counts: {} };
const run = await GuardedRun.open();
const site = new Site({ run, main: trial.main ?? PICKET_MAIN, log }, count);
try {
  await operate();
} catch (error) {
  const { rule, text } =
    error instanceof Violation ? error : { rule: 'error', text: inspect(error) };
  outcome.failure = { rule, text };
}
await stopAll(site.boards, 'SIGKILL');
if (outcome.failure && trial.keepsLogs) outcome.logDir = copyLogs();
count('checked: writes', site.clients.writes.length);
count('checked: lock holds', site.clients.holds.length);
await run.close();
process.send(outcome, () => process.exit());

async function operate(): Promise<void> {
  for (const address of [LAPTOP, PHONE])
    await run.execute('add an address', ['ip', 'address', 'add', `${address}/24`, 'dev', 'boards']);
  for (const step of generateSteps(trial)) {
    const choice = prepareStep(site, step);
    log(`== ${step}${choice ? '' : ' is not possible now'}`);
    count(`${choice ? 'step' : 'skipped'}: ${kindOf(step)}`);
    if (choice === undefined) continue;
    outcome.steps.push(step);
    await choice.run();
    if (/^(restore|recover)/.test(step)) site.admitted = undefined;
    await checkService(site);
  }
  log('== final checks');
  await repairAll(site);
  await checkTolerance(site);
  await checkJournals(site);
}

function* generateSteps({ steps }: Trial): Generator<string> {
  if (!('seed' in steps)) return yield* steps;
  const prng = new Prng(steps.seed);
  // The first step founds the ensemble.
  for (let index = 0; index <= steps.length; index += 1)
    yield drawStep(site, prng, steps.mode ?? 'manual');
}

function log(text: string): void {
  const body = text.replaceAll(`${run.dir}/`, '').replaceAll('\n', '\n    ');
  const entry = `${new Date().toISOString().slice(11, 23)} ${body}\n`;
  fs.appendFileSync(path.join(run.dir, 'operator.log'), entry);
  if (trial.isVerbose) process.stdout.write(entry);
}

function count(what: string, amount = 1): void {
  outcome.counts[what] = (outcome.counts[what] ?? 0) + amount;
}

function copyLogs(): string {
  const dir = fs.mkdtempSync(path.join(os.tmpdir(), 'picket-operator-'));
  const filter = (file: string) => file === run.dir || /\/b\d$|\.(log|cfg|dynamic)$/.test(file);
  fs.cpSync(run.dir, dir, { recursive: true, filter });
  return dir;
}
