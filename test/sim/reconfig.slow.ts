/** A few seeds with dynamic reconfiguration. `npm run suite -- reconfig` runs more. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { generateReconfigPlan } from './reconfig-plans.ts';
import { run } from './run.ts';

test('ensembles that are reconfigured under random faults violate no rule', async () => {
  let changes = 0;
  for (const seed of [1, 2, 8, 10]) {
    const { violation, trace, sightings } = await run(generateReconfigPlan(seed, 10_000), {
      linesMax: 60,
    });
    assert.equal(violation, null, `seed ${seed}: ${violation?.message}\n${trace.join('\n')}`);
    changes += sightings.get('reconfiguration') ?? 0;
  }
  assert.ok(changes > 20, `only ${changes} reconfigurations were committed`);
});
