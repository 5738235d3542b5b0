/** A few plans with applications. The soak runs more. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { run } from '../run.ts';
import { generateApplicationPlan, generateHealthPlan } from './plans.ts';

for (const episode of [
  'absence',
  'lateRequests',
  'secondFailure',
  'slowLink',
  'settings',
  'stalls',
  'stalledCards',
  'strandedWrite',
  'lostHolder',
] as const) {
  test(`applications keep their guarantees through the episode ${episode}`, async () => {
    const plan = generateApplicationPlan(2, 11_000, episode);
    const { violation, trace, operations } = await run(plan, { linesMax: 60 });
    assert.equal(violation, null, `${violation?.message}\n${trace.join('\n')}`);
    assert.ok(operations > 50, `only ${operations} writes`);
  });
}

test('an election that follows health has one leader, and is never long without', async () => {
  const { violation, trace } = await run(generateHealthPlan(2, 11_000, 'only'), { linesMax: 60 });
  assert.equal(violation, null, `${violation?.message}\n${trace.join('\n')}`);
});

test('a plan with applications is deterministic', async () => {
  const plan = generateApplicationPlan(3, 4000, 'stalls');
  assert.equal((await run(plan)).hash, (await run(plan)).hash);
});
