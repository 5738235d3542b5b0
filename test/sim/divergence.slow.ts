/** Only the board with corrupted memory halts, and it rejoins with the ensemble's tree. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { generateCorruptionPlan } from './plan.ts';
import { run } from './run.ts';

describe('a corrupted board', () => {
  for (const how of ['memory', 'apply'] as const) {
    for (const target of [1, 'leader', 4] as const) {
      it(`halts alone and rejoins: ${how}, ${target === 4 ? 'observer' : target}`, async () => {
        const plan = generateCorruptionPlan({ seed: 1, durationMs: 8000 }, target, how);
        const { violation, faults, trace } = await run(plan, { linesMax: 60 });
        assert.equal(violation, null, `${violation?.message}\n${trace.join('\n')}`);
        assert.equal(faults.get('corrupt'), 1);
      });
    }
  }
});
