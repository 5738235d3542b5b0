/** Early garbage collection during a copy. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { GarbageLimit } from '../../../../node/storage/replica/garbage-limit.ts';

const MIB = 1024 * 1024;

test('an abandoned tree is collected when memory is scarce', async () => {
  const trees = [new Uint8Array(120 * MIB), new Uint8Array(120 * MIB)];
  const abandoned = new WeakRef(trees[1] ?? {});
  await setImmediate();
  trees.length = 1;
  new GarbageLimit(382 * MIB).enforce();
  assert.ok(abandoned.deref() === undefined);
});
