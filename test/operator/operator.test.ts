import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { virtualUnavailableReason } from '../../node/lab/boards/virtual/requirements.ts';
import { describeFailure, runTrial } from './trial.ts';

/** Chosen so that they take different kinds of steps. */
const SEEDS = [3, 7, 8];
const LENGTH = 7;

describe('a random operator', { skip: virtualUnavailableReason() ?? false }, () => {
  for (const seed of SEEDS) {
    it(`keeps one ensemble, every write and one lock holder with seed ${seed}`, async () => {
      const outcome = await runTrial({ steps: { seed, length: LENGTH } });
      assert.ok(outcome.failure === undefined, describeFailure(outcome));
    });
  }
});
