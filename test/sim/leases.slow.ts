/** Renewals with deposed leaders, during leadership transfers, stalls and reconfigurations. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isShortRun } from '../helpers/runner/short-run.ts';
import { generateLeasePlan } from './lease-plans.ts';
import { run } from './run.ts';

test('no session expires within the lease that a renewal has confirmed', async () => {
  for (let seed = 1; seed <= (isShortRun ? 2 : 20); seed += 1) {
    const { violation, trace } = await run(generateLeasePlan(seed, 18_000), { linesMax: 60 });
    assert.equal(violation, null, `seed ${seed}: ${violation?.message}\n${trace.join('\n')}`);
  }
});
