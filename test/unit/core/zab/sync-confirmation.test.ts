/** Which answers to pings confirm a sync. The zxid of a ping is its round. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { createQuorumVerifier } from '../../../../node/core/zab/quorum-verifier.ts';
import { type DriverOptions, PeerDriver } from '../../../helpers/zab/zab-driver.ts';
import { parseZxid } from '../../../helpers/zab/zab-text.ts';

/** Peer 1 leads epoch 2, and each other voter follows on link 10 times its sid. */
function startLeader(options: DriverOptions = {}): PeerDriver {
  const driver = new PeerDriver({ log: '1.1-2', ...options });
  const sids = [...driver.peer.verifier.participants].filter((sid) => sid !== 1);
  driver.elect();
  for (const sid of sids) driver.connectLearner(sid * 10, sid, 1);
  driver.durable();
  for (const sid of sids) driver.ackEpoch(sid * 10, 1, '1.2');
  driver.durable();
  for (const sid of sids) driver.ack(sid * 10, '2.0');
  assert.equal(driver.peer.isServing, true);
  return driver;
}

const sync = (driver: PeerDriver, token: number): string[] => driver.step({ type: 'sync', token });

function answer(driver: PeerDriver, link: number, round: string): string[] {
  const outputs = driver.message(link, { type: 'ping', zxid: parseZxid(round), sessions: [] });
  return outputs.filter((text) => !text.startsWith('from learner'));
}

it('a sync pings the voters at once, writes nothing, and is done with a quorum of answers', () => {
  const driver = startLeader({ participants: 5 });
  const pings = [20, 30, 40, 50].map((link) => `send ${link}: PING 2.1`);
  assert.deepEqual(sync(driver, 7), pings);
  assert.deepEqual(answer(driver, 20, '2.1'), []);
  assert.deepEqual(answer(driver, 20, '2.1'), []);
  assert.deepEqual(answer(driver, 50, '2.1'), ['sync 7 is done']);
});

it('a lazy confirmation causes no ping, and needs the answer to the next heartbeat', () => {
  const driver = startLeader();
  driver.advance(100);
  assert.deepEqual(driver.step({ type: 'confirm', token: 7, isLazy: true }), []);
  assert.deepEqual(answer(driver, 20, '2.0'), []);
  assert.deepEqual(driver.advance(100), ['send 20: PING 2.1', 'send 30: PING 2.1']);
  assert.deepEqual(answer(driver, 30, '2.1'), ['sync 7 is done']);
});

it('it waits for a tenth of a tick at most, if the voters have no heartbeats', () => {
  const driver = startLeader({ config: { heartbeatMs: 0, tickTimeMs: 2000 } });
  driver.advance(1000);
  driver.step({ type: 'confirm', token: 7, isLazy: true });
  assert.equal(driver.peer.deadlineMs - driver.nowMs, 200);
  assert.deepEqual(driver.advance(200), ['send 20: PING 2.1', 'send 30: PING 2.1']);
  assert.equal(driver.peer.deadlineMs - driver.nowMs, 1000);
});

it('the only voter needs no ping', () => {
  assert.deepEqual(sync(startLeader({ participants: 1 }), 7), ['sync 7 is done']);
});

it('answers to an earlier heartbeat, or to a ping that was never sent, do not count', () => {
  const driver = startLeader();
  assert.deepEqual(driver.advance(100), ['send 20: PING 2.0', 'send 30: PING 2.0']);
  sync(driver, 7);
  for (const round of ['1.2', '2.0', '2.2']) assert.deepEqual(answer(driver, 20, round), []);
  assert.deepEqual(answer(driver, 20, '2.1'), ['sync 7 is done']);
});

it('syncs that arrive during a round share the next one, which a slow voter joins late', () => {
  const driver = startLeader();
  sync(driver, 7);
  assert.deepEqual([...sync(driver, 8), ...sync(driver, 9)], []);
  assert.deepEqual(answer(driver, 20, '2.1'), ['send 20: PING 2.2', 'sync 7 is done']);
  assert.deepEqual(answer(driver, 30, '2.1'), ['send 30: PING 2.2']);
  assert.deepEqual(answer(driver, 30, '2.2'), ['sync 8 is done', 'sync 9 is done']);
  assert.deepEqual(answer(driver, 20, '2.2'), []);
});

it('observers and voters without a vote do not count, and a voter that joins is pinged', () => {
  const driver = startLeader({ observers: 1 });
  driver.joinLearner(40, 4, parseZxid('1.2'), true);
  driver.connectLearner(31, 3, 1, false, { hasVote: false });
  driver.ackEpoch(31, -1, '1.2');
  driver.ack(31, '2.0');
  assert.deepEqual(sync(driver, 7), ['send 20: PING 2.1']);
  for (const link of [31, 40]) assert.deepEqual(answer(driver, link, '2.1'), []);
  driver.connectLearner(21, 2, 2);
  driver.ackEpoch(21, -1, '1.2');
  assert.deepEqual(answer(driver, 21, '2.1'), []);
  assert.deepEqual(driver.ack(21, '2.0'), ['send 21: UPTODATE', 'send 21: PING 2.1']);
  assert.deepEqual(answer(driver, 21, '2.1'), ['sync 7 is done']);
});

it('a hierarchical quorum confirms, and a mere majority does not', () => {
  const verifier = createQuorumVerifier({
    version: 0,
    participants: [1, 2, 3, 4, 5],
    observers: [],
    groups: new Map([
      [1, [1, 2, 3]],
      [2, [4]],
      [3, [5]],
    ]),
    weights: new Map(),
  });
  const driver = startLeader({ participants: 5, config: { verifier } });
  sync(driver, 7);
  for (const link of [20, 30]) assert.deepEqual(answer(driver, link, '2.1'), []);
  assert.deepEqual(answer(driver, 40, '2.1'), ['sync 7 is done']);
});

it('a sync waits for the proposals before it, and later ones wait for the sync', () => {
  const driver = startLeader({ participants: 2 });
  driver.propose('2.1');
  sync(driver, 7);
  driver.propose('2.2');
  sync(driver, 8);
  driver.propose('2.3');
  driver.durable();
  assert.deepEqual(answer(driver, 20, '2.1'), ['send 20: PING 2.2']);
  assert.deepEqual(driver.ack(20, '2.3'), [
    ...['send 20: COMMIT 2.1', 'apply 2.1', 'sync 7 is done'],
    ...['send 20: COMMIT 2.2', 'apply 2.2'],
  ]);
  const outputs = answer(driver, 20, '2.2');
  assert.deepEqual(outputs, ['sync 8 is done', 'send 20: COMMIT 2.3', 'apply 2.3']);
});

it('a voter that is active but does not echo the round is dropped after syncLimit', () => {
  const driver = startLeader();
  sync(driver, 7);
  driver.wait(1000);
  answer(driver, 20, '2.0');
  answer(driver, 30, '2.1');
  assert.deepEqual(driver.advance(1), [
    'close 20: a ping was not answered within syncLimit',
    'send 30: PING 2.1',
  ]);
});
