/** The leader in broadcast: when a proposal commits, which ACKs count, and learner timeouts. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { InvariantError } from '../../../../node/core/invariant.ts';
import { SessionId } from '../../../../node/core/session-id.ts';
import { COUNTER_MAX, makeZxid } from '../../../../node/core/zxid.ts';
import { type DriverOptions, PeerDriver } from '../../../helpers/zab/zab-driver.ts';
import { parseZxid } from '../../../helpers/zab/zab-text.ts';

/** Peer 1 leads epoch 2; peer 2 follows on link 20 and, if there are five, peer 3 on link 30. */
function startLeader(options: DriverOptions = {}): PeerDriver {
  const driver = new PeerDriver({ log: '1.1-2', ...options });
  if (options.participants !== 5) {
    driver.establish();
    return driver;
  }
  driver.elect();
  for (const sid of [2, 3]) driver.connectLearner(sid * 10, sid, 1);
  driver.durable();
  for (const sid of [2, 3]) driver.ackEpoch(sid * 10, 1, '1.2');
  driver.durable();
  for (const sid of [2, 3]) driver.ack(sid * 10, '2.0');
  assert.equal(driver.peer.isServing, true);
  return driver;
}

const commitOutputs = (zxid: string): string[] => [`send 20: COMMIT ${zxid}`, `apply ${zxid}`];

describe('a proposal', () => {
  it("is sent to every follower and to the leader's journal", () => {
    assert.deepEqual(startLeader({ participants: 5 }).propose('2.1'), [
      'send 20: PROPOSAL 2.1',
      'send 30: PROPOSAL 2.1',
      'append #3: 2.1 (known committed: 1.2)',
    ]);
  });

  it('must use the next zxid of the epoch', () => {
    const driver = startLeader();
    assert.equal(driver.peer.nextZxid(), parseZxid('2.1'));
    driver.propose('2.1');
    assert.equal(driver.peer.nextZxid(), parseZxid('2.2'));
    assert.throws(() => driver.propose('2.3'), InvariantError);
  });

  it('is not made after the last counter of the epoch (ZOOKEEPER-1277)', () => {
    const driver = startLeader();
    // A test cannot make 2^32 proposals, so set the leader's counter directly.
    const { leading } = driver.peer;
    assert.ok(leading);
    Object.assign(leading, { lastProposed: makeZxid(2, COUNTER_MAX - 1) });
    assert.equal(driver.peer.nextZxid(), makeZxid(2, COUNTER_MAX));
    Object.assign(leading, { lastProposed: makeZxid(2, COUNTER_MAX) });
    assert.equal(driver.peer.nextZxid(), null);
  });

  it('is not made before the history is established', () => {
    const driver = new PeerDriver({ log: '1.1-2' });
    driver.runDiscovery();
    assert.throws(() => driver.peer.nextZxid(), InvariantError);
  });
});

describe('a proposal is committed', () => {
  it("once it is in the leader's journal and one of two followers has acknowledged it", () => {
    const driver = startLeader();
    driver.propose('2.1');
    assert.deepEqual(driver.durable(), []);
    assert.deepEqual(driver.ack(20, '2.1'), commitOutputs('2.1'));
  });

  it("only after the leader's write is durable, if the quorum needs it", () => {
    const driver = startLeader();
    driver.propose('2.1');
    assert.deepEqual(driver.ack(20, '2.1'), []);
    assert.deepEqual(driver.durable(), commitOutputs('2.1'));
  });

  it('by followers alone if they are a quorum', () => {
    const driver = startLeader({ participants: 5 });
    driver.joinLearner(40, 4, parseZxid('1.2'));
    driver.propose('2.1');
    driver.ack(20, '2.1');
    driver.ack(30, '2.1');
    assert.deepEqual(driver.ack(40, '2.1'), [
      'send 20: COMMIT 2.1',
      'send 30: COMMIT 2.1',
      'send 40: COMMIT 2.1',
      'apply 2.1',
    ]);
  });

  it('only by a majority', () => {
    const driver = startLeader({ participants: 5 });
    driver.propose('2.1');
    driver.durable();
    assert.deepEqual(driver.ack(20, '2.1'), []);
    assert.deepEqual(driver.ack(20, '2.1'), [], 'a voter counts only once');
    assert.equal(driver.ack(30, '2.1').at(-1), 'apply 2.1');
  });

  it('together with all earlier ones, because ACKs are cumulative', () => {
    const driver = startLeader();
    for (const zxid of ['2.1', '2.2', '2.3']) driver.propose(zxid);
    const tokens = [driver.lastToken - 2, driver.lastToken - 1, driver.lastToken];
    assert.deepEqual(driver.ack(20, '2.3'), []);
    assert.deepEqual(driver.durable(tokens[0]), commitOutputs('2.1'));
    assert.deepEqual(driver.durable(tokens[1]), commitOutputs('2.2'));
    assert.deepEqual(driver.durable(tokens[2]), commitOutputs('2.3'));
  });

  it('in zxid order', () => {
    const driver = startLeader();
    driver.propose('2.1');
    driver.propose('2.2');
    driver.durable(driver.lastToken - 1);
    driver.durable();
    assert.deepEqual(driver.ack(20, '2.2'), [
      'send 20: COMMIT 2.1',
      'send 20: COMMIT 2.2',
      'apply 2.1-2',
    ]);
  });

  it('without counting observers, which get an INFORM', () => {
    const driver = startLeader({ observers: 1 });
    driver.joinLearner(40, 4, parseZxid('1.2'), true);
    driver.propose('2.1');
    driver.durable();
    assert.deepEqual(driver.ack(40, '2.1'), []);
    assert.deepEqual(driver.ack(20, '2.1'), [
      'send 20: COMMIT 2.1',
      'send 40: INFORM 2.1',
      'apply 2.1',
    ]);
  });

  it('without counting a participant that connected as an observer', () => {
    const driver = startLeader({ participants: 5 });
    driver.joinLearner(40, 4, parseZxid('1.2'), true);
    driver.propose('2.1');
    driver.ack(20, '2.1');
    driver.ack(30, '2.1');
    assert.deepEqual(driver.ack(40, '2.1'), []);
    assert.equal(driver.durable().at(-1), 'apply 2.1');
  });

  it('without counting an ACK from a closed link', () => {
    const driver = startLeader({ participants: 5 });
    driver.propose('2.1');
    driver.durable();
    driver.ack(20, '2.1');
    driver.step({ type: 'linkDown', link: 20, reason: 'reset' });
    assert.deepEqual(driver.ack(30, '2.1'), []);
    assert.deepEqual(driver.ack(20, '2.1'), [], 'that link is closed');
  });

  it('without counting a voter that has not joined the epoch on its current link', () => {
    const driver = startLeader({ participants: 5 });
    driver.propose('2.1');
    driver.durable();
    driver.ack(20, '2.1');
    driver.connectLearner(21, 2, 2);
    driver.ackEpoch(21, -1, '2.1');
    assert.deepEqual(driver.ack(30, '2.1'), []);
    driver.ack(21, '2.0');
    assert.equal(driver.ack(21, '2.1').at(-1), 'apply 2.1');
  });
});

describe('an ACK', () => {
  it('of a zxid that was never proposed closes the link', () => {
    const driver = startLeader();
    driver.propose('2.1');
    const reason = 'ACK of an unproposed zxid';
    assert.deepEqual(driver.ack(20, '2.2'), [`close 20: ${reason}`]);
  });

  it('of UPTODATE or of a committed zxid has no effect', () => {
    const driver = startLeader();
    assert.deepEqual(driver.ack(20, '2.0'), []);
    assert.deepEqual(driver.ack(20, '1.2'), []);
  });
});

describe('a follower', () => {
  const ping = { type: 'ping', zxid: 0, sessions: [] } as const;

  it('is pinged twice per tick', () => {
    const driver = startLeader();
    assert.deepEqual(driver.advance(99), []);
    assert.deepEqual(driver.advance(1), ['send 20: PING 2.0']);
    driver.propose('2.1');
    assert.deepEqual(driver.advance(100), ['send 20: PING 2.0']);
  });

  it('has its pings passed to the runtime, and is disconnected for sending SYNC', () => {
    const driver = startLeader();
    assert.deepEqual(driver.message(20, ping), ['from learner 2 on 20: PING 0.0']);
    assert.deepEqual(driver.message(20, { type: 'sync' }), [
      'close 20: unexpected sync from a learner',
    ]);
  });

  it('may not send requests before UPTODATE', () => {
    const driver = startLeader();
    driver.connectLearner(30, 3, 1);
    const session = new SessionId(0, 1);
    assert.deepEqual(driver.message(30, { type: 'revalidate', session, timeoutMs: 1 }), [
      'close 30: revalidate before UPTODATE',
    ]);
  });

  for (const waitMs of [1000, 3000]) {
    it(`is disconnected at the next commit after ${waitMs} ms without an ACK, not before`, () => {
      const driver = startLeader({ participants: 5 });
      driver.joinLearner(40, 4, parseZxid('1.2'));
      const closedAfterCommit = (zxid: string, forMs: number): string[] => {
        driver.propose(zxid);
        driver.durable();
        for (const link of [30, 40]) driver.ack(link, zxid);
        return Array.from({ length: forMs / 100 }).flatMap(() => {
          for (const link of [20, 30, 40]) driver.message(link, ping);
          return driver.advance(100).filter((line) => line.startsWith('close'));
        });
      };
      assert.deepEqual(closedAfterCommit('2.1', waitMs), []);
      assert.deepEqual(closedAfterCommit('2.2', 100), [
        'close 20: a proposal was not acknowledged within syncLimit',
      ]);
    });
  }

  it('stays connected if the other disks stalled one write later, and recover first', () => {
    const driver = startLeader({ participants: 5 });
    driver.joinLearner(40, 4, parseZxid('1.2'));
    for (const [zxid, stallMs] of [
      ['2.1', 0],
      ['2.2', 3000],
      ['2.3', 100],
    ] as const) {
      driver.propose(zxid);
      for (let ms = 0; ms < stallMs; ms += 100) {
        for (const link of [20, 30, 40]) driver.message(link, ping);
        assert.doesNotMatch(driver.advance(100).join(), /close/);
      }
      driver.durable();
      for (const link of [30, 40]) driver.ack(link, zxid);
    }
  });

  it('stays connected if it lags but keeps acknowledging', () => {
    const driver = startLeader();
    for (let i = 1; i <= 30; i += 1) {
      driver.propose(`2.${i}`);
      assert.deepEqual(driver.advance(100), ['send 20: PING 2.0']);
      // Eight proposals behind: each waits 800 ms.
      if (i > 8) driver.ack(20, `2.${i - 8}`);
      else driver.message(20, ping);
    }
  });

  it('is disconnected if it does not respond within syncLimit', () => {
    const driver = startLeader({ participants: 5 });
    driver.joinLearner(40, 4, parseZxid('1.2'));
    for (let ms = 0; ms < 1000; ms += 100) {
      driver.advance(100);
      for (const link of [30, 40]) driver.message(link, ping);
    }
    assert.deepEqual(driver.advance(100), [
      'close 20: no response for 1100 ms',
      'send 30: PING 2.0',
      'send 40: PING 2.0',
    ]);
  });

  it('does not time out while a large packet is in transit', () => {
    const driver = startLeader();
    for (let ms = 0; ms < 3000; ms += 100) {
      assert.deepEqual(driver.advance(100), ['send 20: PING 2.0']);
      driver.step({ type: 'linkActive', link: 20 });
    }
  });
});

describe('a leader that loses its quorum', () => {
  it('steps down within a tick', () => {
    const driver = startLeader();
    driver.step({ type: 'linkDown', link: 20, reason: 'reset' });
    const text = 'LOOKING votes for 1 at 1.2 of epoch 2, round 2';
    assert.deepEqual(driver.advance(100), [
      'role: looking',
      `notify 2: ${text}`,
      `notify 3: ${text}`,
    ]);
    assert.equal(driver.peer.isServing, false);
  });

  it('does not count an observer toward the quorum', () => {
    const driver = startLeader({ observers: 1 });
    driver.joinLearner(40, 4, parseZxid('1.2'), true);
    driver.step({ type: 'linkDown', link: 20, reason: 'reset' });
    assert.equal(driver.advance(100)[1], 'close 40: lost contact with a quorum of learners');
  });

  it("keeps its uncommitted proposals, and votes with the last one's zxid", () => {
    const driver = startLeader();
    driver.propose('2.1');
    driver.step({ type: 'linkDown', link: 20, reason: 'reset' });
    const text = 'LOOKING votes for 1 at 2.1 of epoch 2, round 2';
    assert.deepEqual(driver.advance(100), [
      'role: looking',
      `notify 2: ${text}`,
      `notify 3: ${text}`,
    ]);
    assert.deepEqual(driver.durable(), [], 'its own write no longer counts');
  });
});

describe('a peer that stops', () => {
  it('closes its links and ignores all further inputs', () => {
    const driver = startLeader();
    assert.deepEqual(driver.step({ type: 'stop' }), ['close 20: this server is stopping']);
    assert.deepEqual(driver.start(), []);
    assert.deepEqual(driver.ack(20, '2.1'), []);
    assert.equal(driver.peer.deadlineMs, Number.POSITIVE_INFINITY);
  });
});
