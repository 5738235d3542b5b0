/** Shrinking a failing plan, and saving it as a file. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { shrink } from '../../sim/campaign/shrink.ts';
import type { Verdict } from '../../sim/campaign/verdict.ts';
import { generatePlan, type Plan } from '../../sim/plan.ts';
import { encodePlan, parsePlan } from '../../sim/plan-file.ts';

const PLAN: Plan = {
  ...generatePlan(1),
  participants: 5,
  observers: 1,
  clients: 4,
  durationMs: 20_000,
  faults: Array.from({ length: 20 }, (_, index) => ({
    kind: index % 5 === 2 ? 'powerCut' : 'kill',
    target: 1 + (index % 3),
    atMs: 1000 * index,
    forMs: 100,
  })),
};

function verdict(rule: string | null, simulatedMs = 15_000): Verdict {
  return {
    violation: rule === null ? null : { rule, text: rule },
    hash: 0,
    simulatedMs,
    operations: 0,
    committed: 0,
    faults: {},
    sightings: {},
    trace: [],
  };
}

/** Fails if the plan has both the fault at 2000 ms and the one at 7000 ms. */
const needsBoth = (plan: Plan): boolean =>
  [2000, 7000].every((expectedMs) => plan.faults.some(({ atMs }) => atMs === expectedMs));

function createEvaluator(fails: (plan: Plan) => string | null) {
  const tries: Plan[] = [];
  const evaluate = async (plan: Plan): Promise<Verdict> => {
    tries.push(plan);
    return verdict(fails(plan));
  };
  return { tries, evaluate };
}

describe('shrinking', () => {
  it('keeps only the necessary faults, boards and clients', async () => {
    const { evaluate } = createEvaluator((plan) => (needsBoth(plan) ? 'agreement' : null));
    const options = { evaluate, budgetMs: 1000, nowMs: () => 0 };
    const shrunkPlan = await shrink(PLAN, verdict('agreement'), options);
    assert.deepEqual(
      shrunkPlan.faults.map(({ atMs }) => atMs),
      [2000, 7000],
    );
    const { participants, observers, clients, window } = shrunkPlan;
    assert.deepEqual(
      { participants, observers, clients, window },
      {
        participants: 3,
        observers: 0,
        clients: 1,
        window: 1,
      },
    );
    assert.ok(shrunkPlan.durationMs < 15_000);
  });

  it('does not accept a different failure', async () => {
    const { evaluate } = createEvaluator((plan) =>
      plan.faults.length < 20 ? 'progress' : 'agreement',
    );
    const options = { evaluate, budgetMs: 1000, nowMs: () => 0 };
    const shrunkPlan = await shrink(PLAN, verdict('agreement', 60_000), options);
    assert.equal(shrunkPlan.faults.length, 20);
  });

  it('stops when its budget is used up', async () => {
    let nowMs = 0;
    const { tries, evaluate } = createEvaluator(() => 'agreement');
    const options = { evaluate, budgetMs: 3, nowMs: () => nowMs++ };
    await shrink(PLAN, verdict('agreement'), options);
    assert.ok(tries.length <= 3, `${tries.length} tries`);
  });
});

describe('a plan file', () => {
  it('round-trips', () => {
    for (const seed of [1, 2, 3])
      assert.deepEqual(parsePlan(encodePlan(generatePlan(seed))), generatePlan(seed));
    assert.deepEqual(parsePlan(encodePlan(PLAN)), PLAN);
  });

  it('is rejected if it is invalid or has another version', () => {
    const text = encodePlan(PLAN);
    assert.throws(() => parsePlan(text.replace('"version": 1', '"version": 9')), /version 9/);
    assert.throws(() => parsePlan('{"version":1}'), /no seed/);
    assert.throws(() => parsePlan('{"version":1,"seed":1}'), /no list of faults/);
    assert.throws(() => parsePlan('{"version":1,"seed":1,"faults":[{}]}'), /invalid fault/);
    assert.throws(() => parsePlan(text.replace('"clients": 4', '"clients": "4"')), /clients/);
  });
});
