/**
 * `keepHeapSmall` sets process-wide V8 flags, which is safe: each test file has its own process.
 */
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

test('the young generation grows under load', { timeout: 60_000 }, async (t) => {
  t.after(keepHeapSmall());
  const initialBytes = youngBytes();
  // Keep the newest few thousand objects alive, as requests in flight would.
  const liveObjects: number[][] = [];
  for (let i = 0; youngBytes() < 8 * MIB && !t.signal.aborted; i += 1) {
    for (let n = 0; n < 3000; n += 1) liveObjects[n] = new Array(50).fill(i);
    await setImmediate();
  }
  ok(initialBytes < 8 * MIB, `${initialBytes} bytes before there was load`);
});
