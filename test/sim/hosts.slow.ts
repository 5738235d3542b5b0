/**
 * Servers declared dead by false dying gasps, and by host agents, which must never be wrong. `npm
 * run suite -- long` runs more seeds of both.
 */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { Boards } from './boards.ts';
import { generateDyingGaspPlan, generateHostAgentPlan } from './host-plans.ts';
import type { Plan } from './plan.ts';
import { type RunResult, run } from './run.ts';

async function assertPasses(plan: Plan): Promise<RunResult> {
  const result = await run(plan, { linesMax: 60 });
  const { violation, trace } = result;
  assert.equal(violation, null, `seed ${plan.seed}: ${violation?.message}\n${trace.join('\n')}`);
  return result;
}

/** The failover time after the leader of three boards with host agents fails. */
async function measureFailover(failure: 'freeze' | 'cutPower'): Promise<number> {
  const boards = new Boards(3, [], { hasHosts: true });
  const { ensemble } = boards;
  for (const board of ensemble.boards) board.start();
  ensemble.hosts?.start();
  await boards.runFor(5000);
  const { leader, time } = ensemble;
  assert.ok(leader !== undefined, 'there is a leader');
  const sinceMs = time.nowMs;
  leader[failure]();
  const others = ensemble.boards.filter((board) => board !== leader);
  while (!others.some(({ peer }) => peer?.role === 'leading')) await boards.runFor(5);
  return time.nowMs - sinceMs;
}

describe('false dying gasps', () => {
  it('cause elections but no other harm', async () => {
    for (const seed of [9, 6]) {
      const { faults } = await assertPasses(generateDyingGaspPlan(seed, 10_000));
      assert.ok(
        (faults.get('forged dying gasp') ?? 0) > 0,
        `seed ${seed} has no forged dying gasp`,
      );
    }
  });
});

describe('host agents', () => {
  it('never kill a busy server or declare a live one dead', async () => {
    const results = [];
    for (const seed of [3, 6])
      results.push(await assertPasses(generateHostAgentPlan(seed, 25_000)));
    const expected = [
      'stopped server killed by its host agent',
      'dying gasp from another host agent',
    ] as const;
    for (const event of expected) {
      assert.ok(
        results.some(({ sightings }) => (sightings.get(event) ?? 0) > 0),
        event,
      );
    }
  });

  it('leave the failover from a frozen leader to the heartbeats', async () => {
    const gapMs = await measureFailover('freeze');
    assert.ok(gapMs < 800, `${gapMs} ms`);
  });

  it('speed up the failover from a leader that has lost power', async () => {
    const gapMs = await measureFailover('cutPower');
    assert.ok(gapMs < 100, `${gapMs} ms`);
  });
});
