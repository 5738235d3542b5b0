/** Tests the timing models of the lab's cards and links. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Prng } from '../../../../node/core/prng.ts';
import {
  computeLinkSpeeds,
  drawJitterMs,
} from '../../../../node/tools/lab/boards/speed/link-speed.ts';
import { Pacer } from '../../../../node/tools/lab/boards/speed/pacer.ts';

test('transfers queue up, and idle time allows only a short burst', () => {
  const pacer = new Pacer();
  const endsMs = [1000, 1000, 9000].map((nowMs) => pacer.reserve(500, 1000, nowMs));
  assert.deepEqual(endsMs, [1480, 1980, 9480]);
});

test('the lowest limit of a link applies, and jitter adds up', () => {
  const speeds = computeLinkSpeeds([
    { kind: 'linkRate', sids: [1], bytesPerSecond: 10 },
    { kind: 'linkRate', sids: [1, 2], bytesPerSecond: 20 },
    { kind: 'jitter', sids: [2], medianMs: 3 },
    { kind: 'jitter', sids: [2], medianMs: 4 },
    { kind: 'cardRate', sids: [2, 3], bytesPerSecond: 1 },
  ]);
  assert.deepEqual(Object.fromEntries(speeds), {
    1: { bytesPerSecond: 10, jitterMs: 0 },
    2: { bytesPerSecond: 20, jitterMs: 7 },
  });
});

test('45 ms of jitter gives the round trips that the manual states', () => {
  const prng = new Prng(1);
  const draw = (): number => drawJitterMs(45, () => prng.next() / 2 ** 32);
  const tripsMs = Float64Array.from({ length: 50_000 }, () => draw() + draw()).sort();
  const [medianMs = 0, p99Ms = 0] = [tripsMs[25_000], tripsMs[49_500]];
  assert.deepEqual([Math.round(medianMs / 10) * 10, Math.round(p99Ms / 100) * 100], [120, 1100]);
});
