/** No write is lost when a voter's SD card is replaced, at random or at the worst moment. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { generateDataLossPlan, generateRelapsePlan } from './plan.ts';
import { run } from './run.ts';

const SEEDS = 2;
const DURATION_MS = 20_000;

describe('a voter that has lost its data', () => {
  it('is safe in combination with all other faults', async () => {
    let replacedCards = 0;
    for (let seed = 1; seed <= SEEDS; seed += 1) {
      const plan = generateDataLossPlan(seed, DURATION_MS);
      const { violation, faults, trace } = await run(plan, { linesMax: 60 });
      assert.equal(violation, null, `seed ${seed}: ${violation?.message}\n${trace.join('\n')}`);
      replacedCards += faults.get('newCard') ?? 0;
    }
    assert.ok(replacedCards > SEEDS, `only ${replacedCards} cards were replaced`);
  });

  for (const cardKind of ['empty card', 'earlier card'] as const) {
    it(`does not cause acknowledged writes to be lost: ${cardKind}`, async () => {
      const plan = generateRelapsePlan({ seed: 1, durationMs: DURATION_MS }, cardKind);
      const { violation, faults, trace } = await run(plan, { linesMax: 60 });
      assert.equal(violation, null, `${violation?.message}\n${trace.join('\n')}`);
      assert.equal(faults.get('relapse'), 2);
    });
  }
});
