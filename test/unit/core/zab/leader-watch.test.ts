/** When a learner gives a silent leader up: sooner where the leader has promised heartbeats. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { PeerState } from '../../../../node/core/zab/election/vote.ts';
import { type DriverOptions, LearnerDriver } from '../../../helpers/zab/zab-driver.ts';

const HEARTBEAT = { heartbeatMs: 20, heartbeatLimitMs: 100 };

/** Peer 1 follows peer 2 in epoch 2; the leader says that it beats every `heartbeatMs`. */
function serving(heartbeatMs?: number, config: DriverOptions['config'] = HEARTBEAT): LearnerDriver {
  const driver = new LearnerDriver({ log: '1.1-2', config });
  driver.serving(2, heartbeatMs === undefined ? {} : { heartbeatMs });
  return driver;
}

/** Time passes in steps of 20 ms. */
function silent(driver: LearnerDriver, ms: number): void {
  for (let passedMs = 0; passedMs < ms; passedMs += 20) assert.deepEqual(driver.after(20), []);
}

const gone = (ms: number): string[] => [
  `close 5: leader 2 was silent for ${ms} ms`,
  'role: looking',
  'notify 2: LOOKING votes for 1 at 1.2 of epoch 2, round 2',
  'notify 3: LOOKING votes for 1 at 1.2 of epoch 2, round 2',
];

describe('a leader that has promised heartbeats', () => {
  it('is given up when it has been silent beyond the limit', () => {
    const driver = serving(20);
    silent(driver, 100);
    assert.deepEqual(driver.after(1), gone(101));
  });

  it('is checked as soon as the limit is over', () => {
    const driver = serving(20);
    assert.equal(driver.peer.deadlineMs, driver.nowMs + 101);
  });

  it('is heard by whatever arrives', () => {
    const driver = serving(20);
    silent(driver, 80);
    driver.said({ type: 'ping', zxid: 0, sessions: [] });
    silent(driver, 80);
    driver.step({ type: 'linkActive', link: 5 });
    silent(driver, 100);
    assert.deepEqual(driver.after(1), gone(101));
  });

  it('may miss four beats, however short the limit', () => {
    const driver = serving(50);
    silent(driver, 200);
    assert.deepEqual(driver.after(1), gone(201));
  });

  it('has until syncLimit at most, however long the limit', () => {
    const driver = serving(20, { heartbeatMs: 20, heartbeatLimitMs: 60_000 });
    silent(driver, 1000);
    assert.deepEqual(driver.after(1), gone(1001));
  });

  it('is not waited for in the election that follows', () => {
    const driver = serving(20);
    silent(driver, 100);
    driver.after(1);
    driver.hear(3, { leader: 1, zxid: driver.peer.history.last, peerEpoch: 2, electionEpoch: 2 });
    assert.equal(driver.peer.state, PeerState.leading);
  });

  it('is given its time again when this process could not look for a while', () => {
    const driver = serving(20);
    assert.deepEqual(driver.after(500), [], 'a whole half second at once');
    silent(driver, 100);
    assert.deepEqual(driver.after(1), gone(601));
  });

  it('is not excused for more than syncLimit', () => {
    assert.deepEqual(serving(20).after(1001), gone(1001));
  });
});

describe('syncLimit is what counts', () => {
  it('where the leader has promised nothing', () => {
    const driver = serving();
    silent(driver, 1000);
    assert.deepEqual(driver.after(1), gone(1001));
  });

  it('where this peer takes no part in heartbeats', () => {
    const driver = serving(20, { heartbeatMs: 0, heartbeatLimitMs: 100 });
    silent(driver, 1000);
    assert.deepEqual(driver.after(1), gone(1001));
  });
});

it('before UPTODATE a leader has until initLimit', () => {
  const driver = new LearnerDriver({ log: '1.1-2', config: HEARTBEAT });
  driver.promised(2, { heartbeatMs: 20 });
  silent(driver, 2000);
  assert.equal(driver.after(1)[0], 'close 5: leader 2 was silent for 2001 ms');
});
