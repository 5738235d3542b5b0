/** Which observers a leader relaxes, and what a relaxed observer then does. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PeerState } from '../../../../node/core/zab/election/vote.ts';
import type { Trailer } from '../../../../node/core/zab/messages.ts';
import { makeZxid } from '../../../../node/core/zxid.ts';
import { LearnerDriver, PeerDriver } from '../../../helpers/zab/zab-driver.ts';

/** Slow pings come every 1000 ms, and syncLimit is 10 s. */
const CONFIG = { tickTimeMs: 2000, heartbeatMs: 100, heartbeatLimitMs: 600 };
const CURRENT = { announcesLeader: true, heartbeatMs: 100 };
const OLDER = { heartbeatMs: 100 };
const NEVER_VOTES = { ...CURRENT, neverVotes: true };

/** Server 1 leads voter 2, and lists the observers 4 and 5. Server N is on link N0. */
class Leader extends PeerDriver {
  /** The intervals that each observer was told. */
  readonly relaxed: Record<number, number[]> = {};

  constructor(heartbeatMs = CONFIG.heartbeatMs) {
    super({ observers: 2, config: { ...CONFIG, heartbeatMs } });
    this.establish(CURRENT);
  }

  join(sid: number, trailer: Trailer, isObserver = true): this {
    this.connectLearner(10 * sid, sid, 0, isObserver, trailer);
    this.ackEpoch(10 * sid, 0, '0.0');
    this.message(10 * sid, { type: 'ack', zxid: makeZxid(this.peer.epoch, 0) });
    return this;
  }

  /** Only the voter 2 responds meanwhile. */
  run(ms = 1100): this {
    for (let elapsedMs = 0; elapsedMs < ms; elapsedMs += 50) {
      this.message(20, { type: 'ping', zxid: 0, sessions: [] });
      this.advance(50);
      for (const output of this.outputs) {
        if (output.type !== 'send' || output.message.type !== 'relax') continue;
        const sid = output.link / 10;
        this.relaxed[sid] = [...(this.relaxed[sid] ?? []), output.message.intervalMs];
      }
    }
    return this;
  }

  isOnline(sid: number): boolean {
    const leader = this.peer.leading ?? assert.fail();
    return [...leader.learners].some((it) => it.sid === sid && leader.isResponsive(it));
  }
}

test('only an observer that never votes gets slow pings', () => {
  const { relaxed } = new Leader().join(4, NEVER_VOTES).join(5, CURRENT).run();
  assert.deepEqual(relaxed, { 4: [1000], 5: [100] });
});

test('a ZooKeeper or an unlisted observer is not relaxed, and does not hold back the others', () => {
  const { relaxed } = new Leader().join(4, NEVER_VOTES).join(5, OLDER).join(6, NEVER_VOTES).run();
  assert.deepEqual(relaxed, { 4: [1000] });
});

test('a leader without heartbeats relaxes no observer', () => {
  assert.deepEqual(new Leader(0).join(4, NEVER_VOTES).run().relaxed, {});
});

test('a ZooKeeper voter ends the slow pings, and the wait for one does not count as silence', () => {
  const leader = new Leader().join(4, NEVER_VOTES).run(900);
  leader.join(3, OLDER, false).run(300);
  assert.deepEqual([leader.relaxed, leader.isOnline(4)], [{ 4: [1000, 0] }, true]);
  assert.equal(leader.run(600).isOnline(4), false);
});

test('an elected leader does not claim to be established before it serves', () => {
  const driver = new PeerDriver({ observers: 1 });
  driver.elect();
  driver.receiveVote(4, {});
  const replies = driver.outputs.flatMap((it) => (it.type === 'notify' ? it.notification : []));
  assert.deepEqual(
    replies.map(({ state, isEstablished }) => [state, isEstablished]),
    [[PeerState.leading, undefined]],
  );
});

function relaxedLearner(sid: number): LearnerDriver {
  const driver = new LearnerDriver({
    sid,
    observers: 1,
    config: { ...CONFIG, isTimeoutAdaptive: true },
  });
  driver.startServing(1, { heartbeatMs: 100, acceptsProgress: true });
  driver.receive({ type: 'relax', intervalMs: 1000 }, { type: 'ping', zxid: 0, sessions: [] });
  return driver;
}

/** For how long it serves while its leader is silent. */
function servesForMs(driver: LearnerDriver): number {
  const startMs = driver.nowMs;
  while (driver.peer.isServing) driver.advance(driver.peer.deadlineMs - driver.nowMs);
  return driver.nowMs - startMs;
}

test('a relaxed observer waits for syncLimit, unless a voter is looking for a leader', () => {
  assert.equal(servesForMs(relaxedLearner(4)), 10_001);
  const driver = relaxedLearner(4);
  driver.receiveVote(3, { leader: 3, electionEpoch: 2 });
  assert.ok(servesForMs(driver) < 5000);
});

/** When a silent leader is left, if it answers the probes from `backAtMs` on. */
function leavesAtMs(backAtMs: number, shortestSessionMs = Number.POSITIVE_INFINITY): number {
  const driver = relaxedLearner(4);
  const startMs = driver.nowMs;
  while (driver.peer.isServing) {
    driver.advance(driver.peer.deadlineMs - driver.nowMs);
    const probes = driver.outputs.filter((it) => it.type === 'probeServer');
    for (const { sid } of driver.nowMs - startMs >= backAtMs ? probes : [])
      driver.step({ type: 'probeAnswered', sid, shortestSessionMs });
  }
  return Math.round(driver.nowMs - startMs);
}

test('a relaxed observer leaves a silent link whose leader answers a new connection', () => {
  assert.equal(leavesAtMs(0), 1900);
  assert.equal(leavesAtMs(0, 4000), 1700);
});

test('after an outage, TCP gets as long again to retransmit, if the sessions allow it', () => {
  assert.deepEqual([leavesAtMs(3000), leavesAtMs(3000, 30_000)], [7200, 7200]);
  assert.deepEqual([leavesAtMs(3000, 10_000), leavesAtMs(3000, 4000)], [5667, 3700]);
});

test('a ping cancels the verdict on a link, and outdates the probes', () => {
  const driver = relaxedLearner(4);
  const leader = driver.peer.leaderSid;
  const answer = { type: 'probeAnswered', sid: leader, shortestSessionMs: 4000 } as const;
  driver.advance(1600);
  driver.step(answer);
  driver.receive({ type: 'ping', zxid: 0, sessions: [] });
  driver.step(answer);
  assert.equal(servesForMs(driver), 10_001);
});

test('the wait for a slow ping does not raise the heartbeat timeout', () => {
  const driver = relaxedLearner(4);
  for (const _ of [1, 2, 3]) driver.wait(1000).receive({ type: 'ping', zxid: 0, sessions: [] });
  assert.equal(driver.peer.heartbeatTimeout.timeoutMs, 600);
});

test('a standby does not tell its leader that it never votes', () => {
  const claims = [false, true].map((mayBePromoted) => {
    const driver = new LearnerDriver({ sid: 4, observers: 1, config: { mayBePromoted } });
    driver.follow();
    driver.connect();
    return driver.outputs.flatMap((it) =>
      it.type === 'send' && it.message.type === 'learnerInfo' ? it.message.neverVotes : [],
    );
  });
  assert.deepEqual(claims, [[true], [undefined]]);
});

test('a voter cannot be relaxed', () => {
  assert.equal(servesForMs(relaxedLearner(1)), 601);
});

test('a touch is reported once, without waiting for a slow ping', () => {
  const driver = relaxedLearner(4);
  driver.step({ type: 'touched' });
  const answers = [1, 2, 3].map(() => {
    driver.advance(150);
    return driver.outputs.filter(({ type }) => type === 'answerPing').length;
  });
  assert.deepEqual(answers, [1, 0, 0]);
});
