/** A peer whose journal is stalled is no candidate, and leads only while nobody can do better. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { PeerState } from '../../../../node/core/zab/election/vote.ts';
import {
  type DriverOptions,
  LearnerDriver,
  leaderMessage,
  PeerDriver,
} from '../../../helpers/zab/zab-driver.ts';

const STALL_CONFIG = { stallLimitMs: 300 };

function startLeader(config: DriverOptions['config'] = STALL_CONFIG): PeerDriver {
  const driver = new PeerDriver({ log: '1.1-6', config });
  driver.establish();
  driver.joinLearner(30, 3, driver.peer.history.last);
  return driver;
}

function commitOnFollowers(driver: PeerDriver, zxid: string): void {
  driver.propose(zxid);
  for (const link of [20, 30]) driver.ack(link, zxid);
}

/** Advances time while the followers stay responsive. */
function advanceTime(driver: PeerDriver, ms: number): string[] {
  for (const link of [20, 30]) driver.step({ type: 'linkActive', link });
  return driver.advance(ms).filter((output) => !output.includes('PING'));
}

describe('a leader', () => {
  it('steps down when its journal has been stalled for the limit', () => {
    const driver = startLeader();
    commitOnFollowers(driver, '2.1');
    assert.deepEqual(advanceTime(driver, 299), []);
    assert.deepEqual(advanceTime(driver, 1), [
      'close 20: the journal has been stalled for 300 ms',
      'close 30: the journal has been stalled for 300 ms',
      'role: looking',
      'notify 2: LOOKING votes for nobody, round 2',
      'notify 3: LOOKING votes for nobody, round 2',
    ]);
  });

  it('checks its journal as soon as the limit expires', () => {
    const driver = startLeader();
    commitOnFollowers(driver, '2.1');
    const stalledAtMs = driver.nowMs + 300;
    while (driver.peer.deadlineMs < stalledAtMs) advanceTime(driver, 50);
    assert.equal(driver.peer.deadlineMs, stalledAtMs);
  });

  it('counts from the last flush while it works through a backlog', () => {
    const driver = startLeader();
    commitOnFollowers(driver, '2.1');
    const first = driver.lastToken;
    advanceTime(driver, 200);
    commitOnFollowers(driver, '2.2');
    advanceTime(driver, 90);
    driver.durable(first);
    assert.equal(driver.peer.flushPendingSinceMs, driver.nowMs);
    assert.deepEqual(advanceTime(driver, 290), []);
    assert.equal(driver.peer.isServing, true);
    assert.equal(advanceTime(driver, 10)[0], 'close 20: the journal has been stalled for 300 ms');
  });

  it('stays while a follower is stalled too, and then for as long again', () => {
    const driver = startLeader();
    driver.propose('2.1');
    driver.ack(20, '2.1');
    for (let i = 0; i < 7; i += 1) assert.deepEqual(advanceTime(driver, 100), []);
    driver.ack(30, '2.1');
    for (let i = 0; i < 6; i += 1) assert.deepEqual(advanceTime(driver, 100), []);
    assert.equal(advanceTime(driver, 100)[0], 'close 20: the journal has been stalled for 1400 ms');
  });

  it('keeps serving if the limit is disabled', () => {
    const driver = startLeader({ stallLimitMs: 0 });
    commitOnFollowers(driver, '2.1');
    for (let i = 0; i < 9; i += 1) advanceTime(driver, 100);
    assert.equal(driver.peer.isServing, true);
  });

  it('keeps serving if it is the only participant', () => {
    const driver = new PeerDriver({ participants: 1, config: STALL_CONFIG });
    driver.elect();
    driver.durable();
    driver.durable();
    driver.propose('1.1');
    driver.advance(5000);
    assert.equal(driver.peer.isServing, true);
  });
});

describe('a LOOKING peer', () => {
  it('becomes a candidate when its journal recovers', () => {
    const driver = startLeader();
    commitOnFollowers(driver, '2.1');
    advanceTime(driver, 300);
    assert.deepEqual(driver.durable(), [
      'role: looking',
      'notify 2: LOOKING votes for 1 at 2.1 of epoch 2, round 3',
      'notify 3: LOOKING votes for 1 at 2.1 of epoch 2, round 3',
    ]);
  });

  it('is not a candidate while another append is still stalled', () => {
    const driver = startLeader();
    commitOnFollowers(driver, '2.1');
    const first = driver.lastToken;
    advanceTime(driver, 100);
    commitOnFollowers(driver, '2.2');
    advanceTime(driver, 200);
    assert.equal(driver.peer.state, PeerState.looking);
    driver.wait(100);
    assert.deepEqual(driver.durable(first), [], 'the second append is stalled by now');
    assert.equal(driver.durable().length, 3);
  });
});

it('a follower with a stalled journal keeps following, because it acknowledges only durable writes', () => {
  const driver = new LearnerDriver({ log: '1.1-2', config: STALL_CONFIG });
  driver.startServing(2);
  driver.receive(leaderMessage('PROPOSAL 2.1'));
  assert.deepEqual(driver.advance(900), []);
  assert.equal(driver.peer.isServing, true);
});

it('a follower that has stopped reading keeps its leader, and still reports to it', () => {
  const driver = new LearnerDriver({ config: { heartbeatMs: 20, heartbeatLimitMs: 100 } });
  driver.startServing(2, { heartbeatMs: 20, acceptsProgress: true });
  driver.step({ type: 'linkPaused', link: 5, isPaused: true });
  for (let i = 0; i < 20; i += 1) {
    driver.advance(driver.peer.deadlineMs - driver.nowMs);
    assert.deepEqual(driver.outputs, [{ type: 'answerPing', link: 5, zxid: 0 }]);
  }
  driver.step({ type: 'linkPaused', link: 5, isPaused: false });
  assert.match(driver.advance(101)[0] ?? '', /did not respond for 101 ms/);
});
