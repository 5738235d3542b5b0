import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ClusterKey } from '../../../../node/core/boards/key-forms.ts';
import type { ZabMessage } from '../../../../node/core/zab/messages.ts';
import { KeyCheck } from '../../../../node/server/runtime/key-check.ts';
import { clusterKey, NEW_KEY, OLD_KEY, ROTATION_PAIRS } from '../../../helpers/net/cluster-keys.ts';
import { ManualTimers } from '../../../helpers/sim/manual-clock.ts';
import { RecordingLog } from '../../../helpers/system/recording-log.ts';
import { learnerInfo } from '../../../helpers/zab/zab-driver.ts';

function createKeyCheck(key: string | ClusterKey): KeyCheck {
  const parts = { sids: new Set([2]), timers: new ManualTimers(), log: new RecordingLog() };
  return new KeyCheck({ ...parts, clusterKey: typeof key === 'string' ? clusterKey(key) : key });
}

test('a learner that sends no key proof is not reported', () => {
  const leader = createKeyCheck('a');
  leader.checkIncoming(7, learnerInfo(2, 1));
  assert.deepEqual(leader.mismatchedSids, []);
});

test("a proof differs per incarnation, and the leader's response does not leak its key", () => {
  const computeProof = (boot: string): unknown =>
    Object(createKeyCheck('a').annotateOutgoing(7, { ...learnerInfo(2, 1), boot })).keyProof;
  assert.notEqual(computeProof('one'), computeProof('two'));
  const leader = createKeyCheck('a');
  const info: ZabMessage = { type: 'leaderInfo', epoch: 2, protocolVersion: 0x10000 };
  leader.checkIncoming(7, { ...learnerInfo(2, 1), keyProof: 'wrong ä' });
  assert.deepEqual(leader.annotateOutgoing(7, info), { ...info, keyDiffers: true });
});

test('a rotation is not reported, unless it skips a step', () => {
  const mismatches = (learnerKey: ClusterKey, leaderKey: ClusterKey): readonly number[] => {
    const leader = createKeyCheck(leaderKey);
    leader.checkIncoming(7, createKeyCheck(learnerKey).annotateOutgoing(7, learnerInfo(2, 1)));
    return leader.mismatchedSids;
  };
  for (const { from, to, name } of ROTATION_PAIRS) assert.deepEqual(mismatches(from, to), [], name);
  assert.deepEqual(mismatches(clusterKey(NEW_KEY, OLD_KEY), clusterKey(OLD_KEY)), [2]);
});
