/** The leader stores the bridge id in the znode whose version is the lease of `picket restart`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isLeased, LEASE_PATH } from '../../../../node/core/boards/restart-turn.ts';
import { assignBridgeId, treeSource } from '../../../../node/server/mqtt/peer-bridge.ts';
import { LeaderHarness } from '../../../helpers/tree/leader-bench.ts';

for (const isHeld of [false, true]) {
  test(`storing the bridge id leaves the lease ${isHeld ? 'held' : 'free'}`, () => {
    const leader = new LeaderHarness();
    const { tree } = leader;
    const service = leader.lead();
    if (isHeld) service.setDataIfEmpty(LEASE_PATH, new Uint8Array());
    leader.clock.time.runFor(1);
    assignBridgeId(service);
    leader.clock.time.runFor(1);
    assert.ok(treeSource(() => tree).bridgeId());
    const node = tree.get(LEASE_PATH) ?? assert.fail();
    // An odd version is a lease of the turn to restart.
    assert.deepEqual([isLeased(node), node.version % 2 === 1], [isHeld, isHeld]);
  });
}
