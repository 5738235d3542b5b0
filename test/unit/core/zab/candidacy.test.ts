/** Whether a peer on a degraded board is a candidate in elections. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PeerState } from '../../../../node/core/zab/election/vote.ts';
import { PeerDriver } from '../../../helpers/zab/zab-driver.ts';

test('the only participant leads again after resigning, even on a degraded board', () => {
  const driver = new PeerDriver({ participants: 1 });
  driver.elect();
  driver.step({ type: 'boardDegraded', isDegraded: true });
  driver.step({ type: 'resign', reason: 'a flush took too long' });
  driver.advance(1000);
  assert.equal(driver.peer.state, PeerState.leading);
});

test('a peer on a degraded board does not vote for itself in an ensemble of three', () => {
  const driver = new PeerDriver();
  driver.step({ type: 'boardDegraded', isDegraded: true });
  const candidates = driver.peer
    .step(driver.nowMs, { type: 'start' })
    .flatMap((output) => ('notification' in output ? output.notification.leader : []));
  assert.deepEqual(
    candidates.map((sid) => sid === driver.sid),
    [false, false],
  );
});
