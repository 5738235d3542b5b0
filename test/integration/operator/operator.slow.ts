import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { virtualUnavailableReason } from '../../../node/tools/lab/boards/virtual/requirements.ts';
import { isShortRun } from '../../helpers/runner/short-run.ts';
import { describeFailure, runTrial } from './trial.ts';

/** Chosen so that they take different kinds of steps. */
const SEEDS = isShortRun ? [3, 8] : [3, 7, 8];
const LENGTH = 6;
const SEQUENCES = {
  'adds a board whose stored members are gone, after a restore':
    'found:1:inline:tls replace:1:3 replace:3:2 backup:2 restore:all add:1:participant',
  'adds, promotes and wipes servers while their new addresses are only in the files':
    'found:3:dynamic:tls add:4:observer move-all:stale add:5:participant promote:4 wipe:1',
  'stores the new address of a server that has missed the reconfigurations':
    'found:5:dynamic:tls remove:4:stale rotate-key:2:without2 move-all repair',
  'restores boards that have joined, in both ways that the refusal names':
    'found-joined:5of2:star backup:1 restore:wiped restore-init:2',
};

describe('a random operator', { concurrency: 2, skip: virtualUnavailableReason() ?? false }, () => {
  for (const seed of SEEDS) {
    it(`keeps one ensemble, every write and one lock holder with seed ${seed}`, async () => {
      const outcome = await runTrial({ steps: { seed, length: LENGTH } });
      assert.ok(outcome.failure === undefined, describeFailure(outcome));
    });
  }

  for (const [name, text] of isShortRun ? [] : Object.entries(SEQUENCES)) {
    it(name, async () => {
      const steps = text.split(' ');
      const outcome = await runTrial({ steps });
      assert.ok(outcome.failure === undefined, describeFailure(outcome));
      assert.deepEqual(outcome.steps, steps);
    });
  }
});
