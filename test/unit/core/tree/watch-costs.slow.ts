/** Watches stay cheap on deep paths. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LIMITS } from '../../../../node/core/limits.ts';
import { WatchBudget } from '../../../../node/core/tree/watches/watch-budget.ts';
import { WatchIndex, WatchMode } from '../../../../node/core/tree/watches/watch-index.ts';
import { cpuTimeMs } from '../../../helpers/system/cpu-time.ts';

test('a trigger is linear in the path length with recursive watches at every depth', () => {
  const names = Array.from({ length: 8_000 }, () => '/a');
  const path = names.join('');
  const index = new WatchIndex<string>(new WatchBudget<string>(LIMITS));
  for (let length = 2; length <= path.length; length += 2) {
    index.add(path.slice(0, length), 'client', WatchMode.recursive);
  }
  const startedMs = cpuTimeMs();
  for (let i = 0; i < 200; i += 1) assert.equal(index.trigger(path).size, 1);
  assert.ok(cpuTimeMs() - startedMs < 10_000);
});
