/** One seed of each directed plan for repair and automatic voters. A soak runs more. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { TimedFault } from './plan.ts';
import { run } from './run.ts';
import { ROLE_CHANGES } from './self-care/plans.ts';
import { generateScenarioPlan, SCENARIOS, type Scenario } from './self-care/scenarios.ts';
import { generateStandbyPlan } from './self-care/standby-plans.ts';

for (const [name, scenario] of Object.entries<Scenario>(SCENARIOS)) {
  test(name, async () => {
    const plan = generateScenarioPlan(scenario, 1);
    const { violation, trace, sightings } = await run(plan, { linesMax: 60 });
    assert.equal(violation, null, `${violation?.message}\n${trace.join('\n')}`);
    for (const event of scenario.shows ?? []) assert.ok(sightings.has(event), `missing: ${event}`);
  });
}

test('a standby plan without disks leaves a majority of the voters their data', async () => {
  // Three of five boards die, so a critically hot standby would be one failure too many.
  const plan = generateStandbyPlan(70_532_380);
  assert.equal(plan.voters?.volatileSids?.length, 5);
  const { violation } = await run(plan, { linesMax: 60 });
  assert.equal(violation, null, violation?.message);
});

test('a leader that resumes from a stall does not keep the voters that have died', async () => {
  const shrinkFiveVoters = async (faults: readonly TimedFault[]) => {
    const voters = { max: 3, delayMs: 2000, racks: [] } as const;
    const setup = { participants: 5, clients: 0, durationMs: 8000, reconfig: ROLE_CHANGES };
    const plan = generateScenarioPlan({ plan: () => ({ ...setup, voters, faults }) }, 1);
    const { violation, trace } = await run(plan, { linesMax: 1000 });
    assert.equal(violation, null, violation?.message);
    const change = /([\d.]+) (\d) the ensemble was reconfigured; its voters are (\d), (\d), (\d)/;
    const [, atMs = 0, leader, ...sids] = change.exec(trace.join('\n'))?.map(Number) ?? [];
    assert.ok(atMs > 0 && atMs < setup.durationMs, `no timely change:\n${trace.join('\n')}`);
    return { atMs, followers: sids.filter((sid) => sid !== leader) };
  };
  const { atMs, followers } = await shrinkFiveVoters([]);
  // Both their heartbeat timeout and the change fall into the stall.
  await shrinkFiveVoters([
    ...followers.map(
      (target) => ({ kind: 'powerCut', target, atMs: atMs - 650, forMs: 8000 }) as const,
    ),
    { kind: 'hang', target: 'leader', atMs: atMs - 350, forMs: 470 },
  ]);
});
