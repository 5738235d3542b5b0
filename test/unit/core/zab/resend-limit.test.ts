/** A LOOKING ZooKeeper server gets the silence that it needs to resend its vote. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { type Notification, PeerState } from '../../../../node/core/zab/election/vote.ts';
import { type DriverOptions, PeerDriver } from '../../../helpers/zab/zab-driver.ts';

interface Sender {
  readonly options?: DriverOptions;
  readonly input?: 'probe';
  readonly hasFlappingLink?: boolean;
}

const SENDERS: Record<string, Sender> = {
  'a peer without a vote': { options: { hasVote: false } },
  'a leader probe': { input: 'probe' },
  'a peer with a short resend interval': { options: { config: { notificationMaxMs: 2000 } } },
  'a peer with a flapping link to a third': { hasFlappingLink: true },
};

/** The longest time without a notification to server 3, after it has sent `vote`. */
function longestPauseMs(sender: Sender, vote: Partial<Notification>, isUp = true): number {
  const driver = new PeerDriver({ log: '1.1-2', participants: 5, ...sender.options });
  driver.step({ type: sender.input ?? 'start' });
  driver.receiveVote(3, { leader: 3, ...vote });
  driver.step({ type: 'electionLink', sid: 3, isUp });
  let longestMs = 0;
  for (let lastMs = driver.nowMs; driver.nowMs < 300_000; ) {
    if (sender.hasFlappingLink === true) driver.step({ type: 'electionLink', sid: 2, isUp: true });
    driver.advance(1000);
    if (!driver.outputs.some((it) => it.type === 'notify' && it.to === 3)) continue;
    longestMs = Math.max(longestMs, driver.nowMs - lastMs);
    lastMs = driver.nowMs;
  }
  return longestMs;
}

for (const [name, sender] of Object.entries(SENDERS)) {
  it(`${name} pauses only for a connected ZooKeeper server that is LOOKING`, () => {
    assert.ok(longestPauseMs(sender, {}) > 60_000);
    assert.ok(longestPauseMs(sender, {}, false) <= 2000);
    assert.ok(longestPauseMs(sender, { boot: 'picket' }) <= 2000);
    assert.ok(longestPauseMs(sender, { state: PeerState.leading }) <= 2000);
  });
}
