import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkSessionTiming, SESSION_TIMING } from '../../../node/core/session-timing.ts';

test('the shipped fractions keep their order', () => {
  assert.doesNotThrow(() => checkSessionTiming());
});

const CHANGES = [
  ['library', 'lease', 0.51, /a holder stops before/],
  ['library', 'holderGrace', 0.17, /a holder stops before/],
  ['server', 'lastReply', 0.34, /distrusts its last ping reply/],
  ['client', 'readTimeout', 0.67, /distrusts its last ping reply/],
  ['server', 'close', 1, /a connection closes before/],
  ['client', 'giveUp', 0.9, /gives up no session/],
  ['library', 'renewal', 0.25, /survives one lost renewal/],
  ['library', 'freshLease', 0.34, /a renewed lease is fresh/],
  ['server', 'keepAliveCheck', 0.17, /a delayed ping is answered/],
  ['server', 'unaskedReply', 0.25, /a waiting client is answered/],
  ['server', 'electionHold', 0.67, /an election releases a client/],
  ['leader', 'lateTouch', 0.33, /pings in time is not late/],
] as const;

for (const [party, name, fraction, rule] of CHANGES) {
  test(`${party}.${name} of ${fraction} is refused`, () => {
    const timing = { ...SESSION_TIMING, [party]: { ...SESSION_TIMING[party], [name]: fraction } };
    assert.throws(() => checkSessionTiming(timing), rule);
  });
}
