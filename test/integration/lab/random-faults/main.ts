/**
 * `npm run suite -- lab`: runs real servers in network namespaces under faults, one seed at a time.
 * `-- --minutes N --seed S` sets the duration and the first seed. `--gap N` instead pulls the
 * leader's cable N times and prints how long writes were paused.
 */
import { parseArgs } from 'node:util';
import { virtualUnavailableReason } from '../../../../node/lab/boards/virtual/requirements.ts';
import { seedOfCommit } from '../../../helpers/runner/seeds.ts';
import { measureGaps } from './gap.ts';
import { generateEachFaultPlan, generateLabPlan } from './lab-plan.ts';
import { runPlan } from './lab-run.ts';

function print(text: string): void {
  process.stdout.write(text);
}

const { values } = parseArgs({
  options: {
    minutes: { type: 'string', default: '1' },
    seed: { type: 'string', default: seedOfCommit() },
    gap: { type: 'string' },
  },
});

async function soak(seed: number, minutes: number): Promise<void> {
  const startMs = performance.now();
  const endMs = startMs + minutes * 60_000;
  for (let next = seed; next === seed || performance.now() < endMs; next += 1) {
    const elapsed = ((performance.now() - startMs) / 60_000).toFixed(1);
    print(`[${elapsed} of ${minutes} min] seed ${next}: `);
    try {
      print(`${await runPlan(generateLabPlan(next))}\n`);
    } catch (error) {
      print(`${error}\n`);
      print(`seed ${next} failed; repeat with: npm run suite -- lab --seed ${next} --minutes 0\n`);
      process.exitCode = 1;
      return;
    }
  }
}

const missing = virtualUnavailableReason();
if (missing !== undefined) {
  print(`cannot run on this machine: ${missing}\n`);
  process.exitCode = 1;
} else if (values.gap !== undefined) {
  const plan = { ...generateEachFaultPlan(1), clients: 0, tickTimeMs: 2000, faults: [] };
  print(`${await runPlan(plan, (run) => measureGaps(run, Number(values.gap)))}\n`);
} else {
  await soak(Number(values.seed), Number(values.minutes));
}
