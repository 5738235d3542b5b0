import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkLimits, LIMITS, limitsFor } from '../../../node/core/limits.ts';

const MIB = 1024 * 1024;

test('the limits scale to any jute.maxbuffer', () => {
  for (const frameBytesMax of [1024, 0xfffff, 8 * 1024 * 1024, 268_435_456]) {
    checkLimits(limitsFor(frameBytesMax), frameBytesMax);
  }
  assert.deepEqual(limitsFor(0xfffff), LIMITS);
  assert.throws(() => checkLimits(LIMITS, 8 * 1024 * 1024), /a client's outbound limit/);
});

for (const [change, reason] of [
  [{ replyBytesMax: MIB }, /the data of any znode fits in a response/],
  [{ clientOutboundTotalBytesMax: 39 * MIB }, /outbound limit of all clients/],
  [{ proposalBytesMax: 63 * MIB }, /uncommitted proposals fit/],
  [{ clientRequestBytesMax: 63 * MIB }, /a learner's requests fit/],
  [{ watchBytesMax: 100 * MIB }, /one client cannot use all watch memory/],
  [{ txnBytesMax: MIB - 2 }, /without `auth` ACLs fits/],
  [{ closeSessionBytesMax: 2 * MIB }, /a closeSession with its paths fits in a transaction/],
  [{ journaledBytesMax: 2 * MIB }, /a learner accepts any proposal of a leader/],
  [{ connectionIdsBytesMax: MIB }, /the ids of its connection fit in a packet/],
  [{ authBytesMax: 200 * 1024 }, /one auth packet cannot exhaust/],
  [{ unproposedBytesMax: 9 * MIB }, /one learner's requests fit in the leader's queue/],
] as const) {
  test(`inconsistent limits are rejected: ${Object.keys(change).join()}`, () => {
    assert.throws(() => checkLimits({ ...LIMITS, ...change }, 0xfffff), reason);
  });
}
