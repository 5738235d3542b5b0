/** Accounting of in-flight writes, including those of disconnected clients. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SessionId } from '../../../../node/core/session-id.ts';
import { InFlight } from '../../../../node/server/sessions/in-flight.ts';

const A = new SessionId(1, 1);
const B = new SessionId(1, 2);

test('writes count from start to completion', () => {
  const inFlight = new InFlight();
  inFlight.recordStart(100);
  inFlight.recordStart(50);
  assert.deepEqual([inFlight.count, inFlight.bytes], [2, 150]);
  inFlight.recordEnd(100);
  assert.deepEqual([inFlight.count, inFlight.bytes], [1, 50]);
});

test('writes of a disconnected client count until they are applied', () => {
  const inFlight = new InFlight((bytes) => bytes > 80);
  for (const bytes of [100, 50, 10]) inFlight.recordStart(bytes);
  inFlight.orphan(A, [
    { cxid: 1, bytes: 100 },
    { cxid: 2, bytes: 50 },
  ]);
  assert.deepEqual([inFlight.count, inFlight.bytes, inFlight.largeBytes], [3, 160, 100]);
  assert.equal(inFlight.recordApplied(B, 1), false);
  assert.equal(inFlight.recordApplied(A, 3), false);
  assert.equal(inFlight.recordApplied(A, 1), true);
  assert.equal(inFlight.recordApplied(A, 1), false);
  assert.deepEqual([inFlight.count, inFlight.bytes, inFlight.largeBytes], [2, 60, 0]);
  inFlight.addOrphan(B, 7, 90);
  // A client that reconnected twice and restarted its xids each time.
  inFlight.addOrphan(B, 7, 30);
  assert.deepEqual([inFlight.count, inFlight.bytes, inFlight.largeBytes], [4, 180, 90]);
  assert.equal(inFlight.recordApplied(B, 7), true);
  assert.deepEqual([inFlight.bytes, inFlight.largeBytes], [90, 0]);
  assert.equal(inFlight.isOrphan(B, 7), true);
  assert.equal(inFlight.recordApplied(B, 7), true);
  assert.equal(inFlight.recordApplied(B, 7), false, 'the next one is from the current connection');
  inFlight.addOrphan(B, 7, 30);
  inFlight.clear();
  assert.deepEqual([inFlight.count, inFlight.bytes, inFlight.largeBytes], [0, 0, 0]);
});
