/** `npm run suite -- operator`: runs the random operator. README.md lists the options. */
import { parseArgs } from 'node:util';
import { virtualUnavailableReason } from '../../../node/tools/lab/boards/virtual/requirements.ts';
import { seedOfCommit } from '../../helpers/runner/seeds.ts';
import { KINDS, kindOf, MODES } from './steps.ts';
import { describeFailure, runTrial, STEPS_PER_SEED, shrink, type Trial } from './trial.ts';

const { values } = parseArgs({
  options: {
    minutes: { type: 'string', default: '5' },
    first: { type: 'string', default: seedOfCommit() },
    seed: { type: 'string' },
    mode: { type: 'string' },
    length: { type: 'string', default: `${STEPS_PER_SEED}` },
    steps: { type: 'string' },
    shrink: { type: 'boolean' },
    'keep-going': { type: 'boolean' },
    verbose: { type: 'boolean' },
  },
});
const totals = new Map(Object.keys(KINDS).map((kind) => [`step: ${kind}`, 0]));
let runCount = 0;
let failureCount = 0;

const missing = virtualUnavailableReason();
if (missing !== undefined) refuse(`cannot run on this machine: ${missing}`);
const modes = MODES.filter((mode) => mode === (values.mode ?? mode));
if (modes.length === 0) refuse(`--mode: "${values.mode}" is unknown; use ${MODES.join(' or ')}`);
if (values.steps !== undefined) await run('steps', parseSteps(values.steps));
else if (values.seed !== undefined) await runSeed(numberOption('seed'));
else {
  const endMs = performance.now() + numberOption('minutes') * 60_000;
  do await runSeed(numberOption('first') + runCount / modes.length);
  while (performance.now() < endMs && (failureCount === 0 || values['keep-going']));
}
printSummary();
process.exitCode = failureCount === 0 ? 0 : 1;

async function runSeed(seed: number): Promise<void> {
  for (const mode of modes)
    await run(`seed ${seed} (${mode})`, { seed, mode, length: numberOption('length') });
}

async function run(name: string, steps: Trial['steps']): Promise<void> {
  const startMs = performance.now();
  const outcome = await runTrial({ steps, isVerbose: values.verbose, keepsLogs: true });
  const seconds = Math.round((performance.now() - startMs) / 1000);
  runCount += 1;
  for (const [what, count] of Object.entries(outcome.counts))
    totals.set(what, (totals.get(what) ?? 0) + count);
  if (outcome.failure === undefined)
    return print(`${name} passed in ${seconds} s: ${outcome.steps.join(' ')}`);
  failureCount += 1;
  print(`${name} FAILED after ${seconds} s\n${describeFailure(outcome)}`);
  if (values.shrink) print(`shortened:\n${describeFailure(await shrink(outcome))}`);
}

function printSummary(): void {
  print(`\n${runCount - failureCount} of ${runCount} runs passed`);
  for (const group of ['step', 'skipped', 'interrupted', 'remedy', 'checked']) {
    const counts = [...totals]
      .filter(([what]) => what.startsWith(group))
      .map(([what, count]) => `${what.slice(group.length + 2)} ${count}`);
    if (counts.length > 0) print(`${group}: ${counts.join(', ')}`);
  }
}

function parseSteps(text: string): string[] {
  const steps = text.trim().split(/\s+/);
  const unknown = steps.find((step) => !Object.hasOwn(KINDS, kindOf(step)));
  if (unknown !== undefined)
    refuse(`--steps: "${unknown}" is unknown; use ${Object.keys(KINDS).join(', ')}`);
  return steps[0]?.startsWith('found') ? steps : ['found:3:dynamic:tls', ...steps];
}

function numberOption(name: 'minutes' | 'first' | 'seed' | 'length'): number {
  if (!/^\d+$/.test(values[name] ?? ''))
    refuse(`--${name}: "${values[name]}" is not a whole number`);
  return Number(values[name]);
}

function refuse(message: string): never {
  process.stderr.write(`${message}\n`);
  process.exit(2);
}

function print(text: string): void {
  process.stdout.write(`${text}\n`);
}
