/** The engine's limits hold for a whole process, and each test file has one of its own. */
import { ok } from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { getHeapSpaceStatistics } from 'node:v8';
import { keepHeapSmall } from '../../../node/cli/daemon/small-heap.ts';

const MIB = 1024 * 1024;

function youngBytes(): number {
  return (
    getHeapSpaceStatistics().find((space) => space.space_name === 'new_space')?.space_size ?? 0
  );
}

test('a loaded peer gets more room for garbage than an idle one', { timeout: 60_000 }, async ({
  signal,
}) => {
  keepHeapSmall();
  const before = youngBytes();
  // As with requests under way, the newest thousands of objects are alive.
  const alive: number[][] = [];
  for (let i = 0; youngBytes() < 8 * MIB && !signal.aborted; i += 1) {
    for (let n = 0; n < 3000; n += 1) alive[n] = new Array(50).fill(i);
    await setImmediate();
  }
  ok(before < 8 * MIB, `${before} bytes before there was load`);
});
