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
import { outputText, parseZxid, zxidText } from '../../../helpers/zab/zab-text.ts';

const STALL_CONFIG = { stallLimitMs: 300 };

function startLeader(config: DriverOptions['config'] = STALL_CONFIG): PeerDriver {
  const driver = new PeerDriver({ log: '1.1-6', config });
  driver.establish();
  driver.joinLearner(30, 3, driver.peer.history.last);
  return driver;
}

/** After `ms`, the followers commit a write. */
function leadsAfterWrite(driver: PeerDriver, ms: number): boolean {
  advanceTime(driver, ms);
  const zxid = zxidText(driver.peer.nextZxid() ?? 0);
  driver.propose(zxid);
  for (const link of [20, 30]) driver.ack(link, zxid);
  return driver.peer.isServing;
}

/** Advances time while the followers stay responsive. */
function advanceTime(driver: PeerDriver, ms: number): string[] {
  for (const link of [20, 30]) driver.step({ type: 'linkActive', link });
  return driver.advance(ms).filter((output) => !output.includes('PING'));
}

describe('a leader', () => {
  it('steps down at the first commit after its journal has been stalled for the limit', () => {
    const driver = startLeader();
    assert.deepEqual(
      [0, 299, 1].map((ms) => leadsAfterWrite(driver, ms)),
      [true, true, false],
    );
    assert.ok(
      driver.outputs.map(outputText).includes('notify 2: LOOKING votes for nobody, round 2'),
    );
  });

  it('needs no such commit if its backlog may keep it from proposing', () => {
    const driver = startLeader();
    driver.step({ type: 'propose', zxid: parseZxid('2.1'), txn: new Uint8Array(300_000) });
    for (const link of [20, 30]) driver.ack(link, '2.1');
    assert.equal(advanceTime(driver, 300)[0], 'close 20: the journal has been stalled for 300 ms');
  });

  it('does not count durable proposals as backlog', () => {
    const driver = startLeader();
    driver.step({ type: 'propose', zxid: parseZxid('2.1'), txn: new Uint8Array(300_000) });
    const first = driver.lastToken;
    leadsAfterWrite(driver, 0);
    driver.durable(first);
    assert.deepEqual(advanceTime(driver, 300), []);
  });

  it('does not take a progress report for a commit', () => {
    const driver = startLeader();
    leadsAfterWrite(driver, 0);
    advanceTime(driver, 300);
    for (const link of [20, 30]) driver.message(link, { type: 'progress', storedPercent: 0 });
    assert.deepEqual(advanceTime(driver, 100), []);
  });

  it('counts from the last flush while it works through a backlog', () => {
    const driver = startLeader();
    leadsAfterWrite(driver, 0);
    const first = driver.lastToken;
    leadsAfterWrite(driver, 200);
    advanceTime(driver, 90);
    driver.durable(first);
    assert.equal(driver.peer.flushPendingSinceMs, driver.nowMs);
    assert.deepEqual(
      [290, 10].map((ms) => leadsAfterWrite(driver, ms)),
      [true, false],
    );
  });

  it('stays while a follower is stalled too, and then for as long again', () => {
    const driver = startLeader();
    driver.propose('2.1');
    driver.ack(20, '2.1');
    for (let i = 0; i < 7; i += 1) assert.deepEqual(advanceTime(driver, 100), []);
    driver.ack(30, '2.1');
    assert.deepEqual(
      [699, 1].map((ms) => leadsAfterWrite(driver, ms)),
      [true, false],
    );
  });

  it('keeps serving if the limit is disabled', () => {
    const driver = startLeader({ stallLimitMs: 0 });
    for (let i = 0; i < 9; i += 1) assert.ok(leadsAfterWrite(driver, 100));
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
    for (const ms of [0, 300]) leadsAfterWrite(driver, ms);
    assert.deepEqual(driver.durable(), [
      'role: looking',
      'notify 2: LOOKING votes for 1 at 2.2 of epoch 2, round 3',
      'notify 3: LOOKING votes for 1 at 2.2 of epoch 2, round 3',
    ]);
  });

  it('is not a candidate while another append is still stalled', () => {
    const driver = startLeader();
    leadsAfterWrite(driver, 0);
    const first = driver.lastToken;
    for (const ms of [100, 200]) leadsAfterWrite(driver, ms);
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
