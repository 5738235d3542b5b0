/** How often a leader pings, and when it steps down because too few learners respond. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { type DriverOptions, PeerDriver } from '../../../helpers/zab/zab-driver.ts';

const HEARTBEAT = { heartbeatMs: 20, heartbeatLimitMs: 100 };
const ELECTION_OUTPUTS = [
  'role: looking',
  'notify 2: LOOKING votes for 1 at 1.6 of epoch 2, round 2',
  'notify 3: LOOKING votes for 1 at 1.6 of epoch 2, round 2',
];
const LOST_QUORUM = 'lost contact with a quorum of learners';

/** Peer 1 leads epoch 2 with peer 2, which supports heartbeats. */
function startLeader(options: DriverOptions = {}, heartbeatMs = 20): PeerDriver {
  const driver = new PeerDriver({ log: '1.1-6', config: HEARTBEAT, ...options });
  driver.establish(heartbeatMs === 0 ? {} : { heartbeatMs });
  return driver;
}

/** The outputs of ticks every 20 ms. */
function runTicks(driver: PeerDriver, ms: number): string[] {
  const outputs: string[] = [];
  for (let elapsedMs = 0; elapsedMs < ms; elapsedMs += 20) outputs.push(...driver.advance(20));
  return outputs;
}

describe('a learner is pinged', () => {
  it('at the announced interval if it supports heartbeats', () => {
    const driver = startLeader();
    assert.deepEqual(driver.advance(20), ['send 20: PING 2.0']);
    assert.deepEqual(driver.advance(19), []);
    assert.equal(driver.peer.deadlineMs, driver.nowMs + 1);
    assert.deepEqual(driver.advance(1), ['send 20: PING 2.0']);
  });

  it('twice per tick if it does not support heartbeats', () => {
    const driver = startLeader();
    driver.joinLearner(30, 3, driver.peer.history.last);
    driver.advance(100);
    const pings = runTicks(driver, 200);
    assert.equal(pings.filter((output) => output === 'send 20: PING 2.0').length, 10);
    assert.equal(pings.filter((output) => output === 'send 30: PING 2.0').length, 2);
  });

  it('twice per tick if the leader has heartbeats disabled', () => {
    const driver = startLeader({ config: { heartbeatMs: 0 } });
    assert.deepEqual(runTicks(driver, 200), ['send 20: PING 2.0', 'send 20: PING 2.0']);
  });
});

describe('a leader keeps serving', () => {
  it('until no quorum has responded within the heartbeat timeout', () => {
    const driver = startLeader();
    runTicks(driver, 100);
    assert.deepEqual(driver.advance(20), [
      'send 20: PING 2.0',
      `close 20: ${LOST_QUORUM}`,
      ...ELECTION_OUTPUTS,
    ]);
  });

  it('no longer than the timeout, even if the next ping is due later', () => {
    const driver = startLeader();
    runTicks(driver, 100);
    assert.equal(driver.peer.deadlineMs, driver.nowMs + 1);
    assert.deepEqual(driver.advance(1), [`close 20: ${LOST_QUORUM}`, ...ELECTION_OUTPUTS]);
  });

  it('while any data arrives from a quorum', () => {
    const driver = startLeader();
    for (let i = 0; i < 5; i += 1) {
      runTicks(driver, 80);
      driver.step({ type: 'linkActive', link: 20 });
    }
    assert.equal(driver.peer.isServing, true);
  });

  it('until syncLimit if the learner does not support heartbeats', () => {
    const driver = startLeader({}, 0);
    runTicks(driver, 1000);
    assert.equal(driver.peer.isServing, true);
    runTicks(driver, 100);
    assert.equal(driver.peer.isServing, false);
  });

  it('for at least four heartbeats, however short the timeout', () => {
    const driver = startLeader({ config: { heartbeatMs: 40, heartbeatLimitMs: 50 } });
    runTicks(driver, 160);
    assert.equal(driver.peer.isServing, true);
    runTicks(driver, 40);
    assert.equal(driver.peer.isServing, false);
  });

  it('after a stall of its own process, during which it read nothing', () => {
    const driver = startLeader();
    assert.deepEqual(driver.advance(500), ['send 20: PING 2.0']);
    // It waits another full timeout: what stalled the leader may stall its learners next.
    runTicks(driver, 100);
    assert.equal(driver.peer.isServing, true);
    assert.deepEqual(driver.advance(20), [
      'send 20: PING 2.0',
      `close 20: ${LOST_QUORUM}`,
      ...ELECTION_OUTPUTS,
    ]);
  });

  it('no longer than syncLimit without a response, however often it stalls', () => {
    const driver = startLeader();
    for (let i = 0; i < 12; i += 1) driver.advance(80);
    assert.equal(driver.peer.isServing, true);
    driver.advance(80);
    assert.equal(driver.peer.isServing, false);
  });

  it('only with responses from voters, not from observers', () => {
    const driver = startLeader({ observers: 1 });
    driver.joinLearner(40, 4, driver.peer.history.last, true);
    for (let i = 0; i < 7 && driver.peer.isServing; i += 1) {
      driver.step({ type: 'linkActive', link: 40 });
      driver.advance(20);
    }
    assert.equal(driver.peer.isServing, false);
  });
});

it('LEADERINFO announces the heartbeat interval only if heartbeats are enabled', () => {
  for (const heartbeatMs of [20, 0]) {
    const driver = new PeerDriver({ log: '1.1-6', config: { heartbeatMs } });
    driver.elect();
    driver.connectLearner(20, 2, 1);
    const outputs = driver.peer.step(driver.nowMs, { type: 'durable', token: driver.lastToken });
    const sent = outputs.map((output) => (output.type === 'send' ? output.message : null));
    const features = {
      digests: 1,
      supportsCumulativeAcks: true,
      supportsTransfer: true,
      supportsBoardReports: true,
      replaysResults: true,
      confirmsSyncs: true,
      renewsSessions: true,
      inheritsAcls: true,
      acceptsProgress: true,
    };
    const info = { type: 'leaderInfo', epoch: 2, protocolVersion: 0x10000, ...features };
    assert.deepEqual(sent, [
      heartbeatMs === 0 ? info : { ...info, heartbeatMs, earlyHeartbeats: true },
    ]);
  }
});
