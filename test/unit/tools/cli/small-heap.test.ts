/** `keepHeapSmall` sets process-wide V8 flags, so the runner gives this file its own process. */
import { equal, ok } from 'node:assert/strict';
import process from 'node:process';
import { test } from 'node:test';
import { cachedDataVersionTag, getHeapSpaceStatistics, getHeapStatistics } from 'node:v8';
import { compileFunction } from 'node:vm';
import {
  isTestedV8,
  keepHeapMinimal,
  keepHeapSmall,
} from '../../../../node/tools/cli/daemon/small-heap.ts';

const MIB = 1024 * 1024;
/** V8's defaults reach 32 MiB in a fraction of these. */
const ROUNDS = 600;

function youngBytes(): number {
  return (
    getHeapSpaceStatistics().find((space) => space.space_name === 'new_space')?.space_size ?? 0
  );
}

test('an untested V8 keeps its flags', (t) => {
  const { v8 } = process.versions;
  t.after(() => Object.defineProperty(process.versions, 'v8', { value: v8 }));
  Object.defineProperty(process.versions, 'v8', { value: '13.60.1' });
  // The tag includes a hash of the flags.
  const tag = cachedDataVersionTag();
  keepHeapSmall()();
  keepHeapMinimal();
  equal(cachedDataVersionTag(), tag);
});

const skip =
  Number.parseInt(process.versions.node, 10) > 26 || /^2[135]/.test(process.versions.node);

test('the young generation grows under load, but only to its target', { skip }, () => {
  ok(isTestedV8(), process.versions.v8);
  let poll = (): void => undefined;
  keepHeapSmall(0, () => 0, {
    after(_delayMs, action) {
      poll = action;
      return () => undefined;
    },
  });
  const initialBytes = youngBytes();
  let largestBytes = 0;
  // Keep the newest few thousand objects alive, as requests in flight would.
  const liveObjects: number[][] = [];
  for (let round = 0; round < ROUNDS; round += 1) {
    for (let n = 0; n < 1000; n += 1) liveObjects[(round % 4) * 1000 + n] = new Array(50).fill(n);
    largestBytes = Math.max(largestBytes, youngBytes());
    poll();
  }
  ok(initialBytes < 8 * MIB, `${initialBytes} bytes before there was load`);
  ok(largestBytes >= 8 * MIB && largestBytes < 16 * MIB, `${largestBytes} bytes under load`);
});

test('finished compilations do not pile up when much code becomes hot', { skip }, () => {
  keepHeapSmall()();
  const body = 'if (point.x > n) n += point.y; else n -= point.x;'.repeat(40);
  const functions = Array.from({ length: 200 }, (_, i) =>
    compileFunction(`${body} return n + ${i};`, ['point', 'n']),
  );
  for (let call = 0; call < 1500; call += 1)
    for (const run of functions) run({ x: call % 7, y: 1 }, call % 5);
  // Together they take 150 MiB.
  const peakBytes = getHeapStatistics().peak_malloced_memory;
  ok(peakBytes < 75 * MIB, `${peakBytes} bytes`);
});
