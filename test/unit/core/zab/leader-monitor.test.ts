/** When a learner abandons an unresponsive leader: sooner if the leader announced heartbeats. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { PeerState } from '../../../../node/core/zab/election/vote.ts';
import { type DriverOptions, LearnerDriver } from '../../../helpers/zab/zab-driver.ts';

const HEARTBEAT = { heartbeatMs: 20, heartbeatLimitMs: 100 };

/** Peer 1 follows peer 2 in epoch 2. The leader announces `heartbeatMs`. */
function startFollower(
  heartbeatMs?: number,
  config: DriverOptions['config'] = HEARTBEAT,
): LearnerDriver {
  const driver = new LearnerDriver({ log: '1.1-2', config });
  driver.startServing(2, heartbeatMs === undefined ? {} : { heartbeatMs });
  return driver;
}

/** Advances time in steps of 20 ms. */
function advanceWithoutOutput(driver: LearnerDriver, ms: number): void {
  for (let elapsedMs = 0; elapsedMs < ms; elapsedMs += 20) assert.deepEqual(driver.advance(20), []);
}

const timeoutOutputs = (ms: number): string[] => [
  `close 5: leader 2 did not respond for ${ms} ms`,
  'role: looking',
  'notify 2: LOOKING votes for 1 at 1.2 of epoch 2, round 2',
  'notify 3: LOOKING votes for 1 at 1.2 of epoch 2, round 2',
];

describe('a leader that has announced heartbeats', () => {
  it('is abandoned after the heartbeat timeout', () => {
    const driver = startFollower(20);
    advanceWithoutOutput(driver, 100);
    assert.deepEqual(driver.advance(1), timeoutOutputs(101));
  });

  it('is checked as soon as the timeout expires', () => {
    const driver = startFollower(20);
    assert.equal(driver.peer.deadlineMs, driver.nowMs + 101);
  });

  it('is kept alive by any incoming data', () => {
    const driver = startFollower(20);
    advanceWithoutOutput(driver, 80);
    driver.receive({ type: 'ping', zxid: 0, sessions: [] });
    advanceWithoutOutput(driver, 80);
    driver.step({ type: 'linkActive', link: 5 });
    advanceWithoutOutput(driver, 100);
    assert.deepEqual(driver.advance(1), timeoutOutputs(101));
  });

  it('may miss four heartbeats, however short the timeout', () => {
    const driver = startFollower(50);
    advanceWithoutOutput(driver, 200);
    assert.deepEqual(driver.advance(1), timeoutOutputs(201));
  });

  it('has at most syncLimit, however long the timeout', () => {
    const driver = startFollower(20, { heartbeatMs: 20, heartbeatLimitMs: 60_000 });
    advanceWithoutOutput(driver, 1000);
    assert.deepEqual(driver.advance(1), timeoutOutputs(1001));
  });

  it('is not waited for in the election that follows', () => {
    const driver = startFollower(20);
    advanceWithoutOutput(driver, 100);
    driver.advance(1);
    driver.receiveVote(3, {
      leader: 1,
      zxid: driver.peer.history.last,
      peerEpoch: 2,
      electionEpoch: 2,
    });
    assert.equal(driver.peer.state, PeerState.leading);
  });

  it('gets a new timeout after this process has stalled', () => {
    const driver = startFollower(20);
    assert.deepEqual(driver.advance(500), [], 'a stall is not a leader timeout');
    advanceWithoutOutput(driver, 100);
    assert.deepEqual(driver.advance(1), timeoutOutputs(601));
  });

  it('is abandoned after syncLimit even if this process has stalled', () => {
    assert.deepEqual(startFollower(20).advance(1001), timeoutOutputs(1001));
  });
});

describe('the timeout is syncLimit', () => {
  it('if the leader has not announced heartbeats', () => {
    const driver = startFollower();
    advanceWithoutOutput(driver, 1000);
    assert.deepEqual(driver.advance(1), timeoutOutputs(1001));
  });

  it('if this peer has heartbeats disabled', () => {
    const driver = startFollower(20, { heartbeatMs: 0, heartbeatLimitMs: 100 });
    advanceWithoutOutput(driver, 1000);
    assert.deepEqual(driver.advance(1), timeoutOutputs(1001));
  });
});

it("before UPTODATE, the leader's timeout is initLimit", () => {
  const driver = new LearnerDriver({ log: '1.1-2', config: HEARTBEAT });
  driver.promiseEpoch(2, { heartbeatMs: 20 });
  advanceWithoutOutput(driver, 2000);
  assert.equal(driver.advance(1)[0], 'close 5: leader 2 did not respond for 2001 ms');
});
