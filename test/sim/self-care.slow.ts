/** One seed of each directed plan for repair and automatic voters. A soak runs more. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { run } from './run.ts';
import { generateScenarioPlan, SCENARIOS, type Scenario } from './self-care/scenarios.ts';

for (const [name, scenario] of Object.entries<Scenario>(SCENARIOS)) {
  test(name, async () => {
    const plan = generateScenarioPlan(scenario, 1);
    const { violation, trace, sightings } = await run(plan, { linesMax: 60 });
    assert.equal(violation, null, `${violation?.message}\n${trace.join('\n')}`);
    for (const event of scenario.shows ?? []) assert.ok(sightings.has(event), `missing: ${event}`);
  });
}
