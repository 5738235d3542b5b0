/**
 * `npm run suite -- operator-bugs [--first S] [BUG...]`: builds the product without one safeguard,
 * and runs ordinary seeds until one fails. The same steps must pass on the unchanged product.
 */
import assert from 'node:assert/strict';
import { parseArgs } from 'node:util';
import { bundleMutant } from '../../sim/bugs/mutant.ts';
import { BUGS } from './seeded-bugs.ts';
import { runTrial, STEPS_PER_SEED } from './trial.ts';

const SEEDS_MAX = 30;

const { values, positionals } = parseArgs({
  options: { first: { type: 'string', default: '1' } },
  allowPositionals: true,
});
assert.match(values.first, /^\d+$/, '--first must be a whole number');

for (const name of positionals.length > 0 ? positionals : Object.keys(BUGS)) {
  if (!(await hunt(name, Number(values.first)))) process.exitCode = 1;
}

async function hunt(name: string, first: number): Promise<boolean> {
  const print = (text: string) => process.stdout.write(`${name}: ${text}\n`);
  const patches = BUGS[name];
  assert.ok(patches, `the bugs are ${Object.keys(BUGS).join(', ')}`);
  const main = bundleMutant({ name, patches });
  for (let seed = first; seed < first + SEEDS_MAX; seed += 1) {
    const { failure, steps } = await runTrial({ steps: { seed, length: STEPS_PER_SEED }, main });
    print(`seed ${seed} ${failure ? 'failed' : 'passed'}: ${steps.join(' ')}`);
    if (failure === undefined) continue;
    print(`${failure.rule}: ${failure.text}`);
    const control = (await runTrial({ steps })).failure;
    print(control ? `ALSO FAILS without the bug: ${control.text}` : `found by seed ${seed}`);
    return control === undefined;
  }
  print(`NOT FOUND in ${SEEDS_MAX} seeds`);
  return false;
}
