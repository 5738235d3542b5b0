import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ZabMessage } from '../../../node/core/zab/messages.ts';
import { KeyCheck } from '../../../node/runtime/key-check.ts';
import { ManualTimers, RecordingLog } from '../../helpers/net/ports.ts';
import { learnerInfo } from '../../helpers/zab/zab-driver.ts';

function checkWith(key: string): KeyCheck {
  const parts = { sids: new Set([2]), timers: new ManualTimers(), log: new RecordingLog() };
  return new KeyCheck({ ...parts, clusterKey: Buffer.from(key) });
}

test('a learner that sends no key proof is not reported', () => {
  const leader = checkWith('a');
  leader.incoming(7, learnerInfo(2, 1));
  assert.deepEqual(leader.differing, []);
});

test("a proof differs per incarnation, and the leader's response does not leak its key", () => {
  const proofOf = (boot: string): unknown =>
    Object(checkWith('a').outgoing(7, { ...learnerInfo(2, 1), boot })).keyProof;
  assert.notEqual(proofOf('one'), proofOf('two'));
  const leader = checkWith('a');
  const info: ZabMessage = { type: 'leaderInfo', epoch: 2, protocolVersion: 0x10000 };
  leader.incoming(7, { ...learnerInfo(2, 1), keyProof: 'wrong ä' });
  assert.deepEqual(leader.outgoing(7, info), { ...info, keyDiffers: true });
});
