/** The learner between ACKEPOCH and UPTODATE: nothing is acknowledged or applied early. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { formatZxid } from '../../../../node/core/zxid.ts';
import {
  type DriverOptions,
  LearnerDriver,
  leaderInfo,
  leaderMessage,
  newLeader,
} from '../../../helpers/zab/zab-driver.ts';
import { parseZxid, zxidText } from '../../../helpers/zab/zab-text.ts';

/** Peer 1 with 1.1-6, of which 1.4 is committed; it has promised epoch 2. */
function startSynchronizing(options: DriverOptions = {}): LearnerDriver {
  const driver = new LearnerDriver({ log: '1.1-6', committed: '1.4', ...options });
  driver.promiseEpoch(2);
  return driver;
}

const upToDate = { type: 'upToDate' } as const;
const newLeaderAck = ['send 5: ACK 2.0'];
const followingOutput = 'role: following, leader 2, epoch 2';

describe('DIFF', () => {
  it('that is empty: logs the epoch, acknowledges NEWLEADER, then applies everything', () => {
    const driver = startSynchronizing();
    assert.deepEqual(driver.receive(leaderMessage('DIFF 1.6')), []);
    assert.deepEqual(driver.receive(newLeader(2)), [
      'append #2: epoch 2 from 1.6 (known committed: 1.4)',
    ]);
    assert.deepEqual(driver.durable(), newLeaderAck);
    assert.deepEqual(driver.receive(upToDate), ['send 5: ACK 2.0', 'apply 1.5-6', followingOutput]);
  });

  it('with entries: history and then epoch, in one append', () => {
    const driver = startSynchronizing();
    for (const zxid of ['1.7', '1.8']) {
      if (zxid === '1.7') driver.receive(leaderMessage('DIFF 1.8'));
      assert.deepEqual(driver.receive(leaderMessage(`PROPOSAL ${zxid}`)), []);
      assert.deepEqual(driver.receive(leaderMessage(`COMMIT ${zxid}`)), []);
    }
    assert.deepEqual(driver.receive(newLeader(2)), [
      'append #2: 1.7-8, epoch 2 from 1.8 (known committed: 1.4)',
    ]);
    assert.deepEqual(driver.durable(), newLeaderAck);
    assert.deepEqual(driver.receive(upToDate), ['send 5: ACK 2.0', 'apply 1.5-8', followingOutput]);
  });

  it('names the committed zxid, and nothing beyond it is applied', () => {
    const driver = startSynchronizing();
    driver.receive(leaderMessage('DIFF 1.5'), newLeader(2));
    driver.durable();
    assert.deepEqual(driver.receive(upToDate), ['send 5: ACK 2.0', 'apply 1.5', followingOutput]);
  });

  it('with uncommitted proposals: each is logged after the epoch and acknowledged', () => {
    const driver = startSynchronizing();
    driver.receive(
      leaderMessage('DIFF 1.6'),
      leaderMessage('PROPOSAL 1.7'),
      leaderMessage('COMMIT 1.7'),
      leaderMessage('PROPOSAL 1.8'),
    );
    assert.deepEqual(driver.receive(newLeader(2)), [
      'append #2: 1.7, epoch 2 from 1.7 (known committed: 1.4)',
      'append #3: 1.8 (known committed: 1.4)',
    ]);
    assert.deepEqual(driver.durable(2), newLeaderAck);
    assert.deepEqual(driver.durable(3), ['send 5: ACK 1.8']);
    assert.deepEqual(driver.receive(upToDate), ['send 5: ACK 2.0', 'apply 1.5-7', followingOutput]);
  });

  it('in an epoch already joined: logs no second epoch, but the ACK waits for the disk', () => {
    const driver = new LearnerDriver({ log: '1.1-6', currentEpoch: 2 });
    driver.follow();
    driver.connect();
    driver.receive(leaderInfo(2));
    assert.deepEqual(driver.receive(leaderMessage('DIFF 1.6'), newLeader(2)), [
      'append #1: promise 2 (known committed: 0.0)',
    ]);
    assert.deepEqual(driver.durable(), newLeaderAck);
  });

  it('for an observer: only NEWLEADER is acknowledged', () => {
    const driver = startSynchronizing({ sid: 4, observers: 1 });
    driver.receive(
      leaderMessage('DIFF 1.6'),
      leaderMessage('PROPOSAL 1.7'),
      leaderMessage('COMMIT 1.7'),
      leaderMessage('PROPOSAL 1.8'),
    );
    driver.receive(newLeader(2));
    assert.deepEqual([...driver.durable(2), ...driver.durable(3)], newLeaderAck);
    const role = 'role: observing, leader 2, epoch 2';
    assert.deepEqual(driver.receive(upToDate), ['send 5: ACK 2.0', 'apply 1.5-7', role]);
  });
});

describe('TRUNC', () => {
  it('logs the truncation, the history and the epoch in one append', () => {
    const driver = startSynchronizing();
    driver.receive(
      leaderMessage('TRUNC 1.5'),
      leaderMessage('PROPOSAL 2.1'),
      leaderMessage('COMMIT 2.1'),
    );
    assert.deepEqual(driver.receive(newLeader(2)), [
      'append #2: truncate to 1.5, 2.1, epoch 2 from 2.1 (known committed: 1.4)',
    ]);
    assert.deepEqual(driver.durable(), newLeaderAck);
    assert.deepEqual(driver.receive(upToDate), [
      'send 5: ACK 2.0',
      'apply 1.5 2.1',
      followingOutput,
    ]);
  });

  it('changes nothing before NEWLEADER', () => {
    const driver = startSynchronizing();
    driver.receive(leaderMessage('TRUNC 1.5'), leaderMessage('PROPOSAL 2.1'));
    const closed = driver.step({ type: 'linkDown', link: 5, reason: 'reset' });
    assert.equal(closed[1], 'notify 2: LOOKING votes for 1 at 1.6 of epoch 1, round 2');
  });

  it('to the last zxid truncates nothing', () => {
    const driver = startSynchronizing();
    driver.receive(leaderMessage('TRUNC 1.6'));
    assert.deepEqual(driver.receive(newLeader(2)), [
      'append #2: epoch 2 from 1.6 (known committed: 1.4)',
    ]);
  });

  it('below the committed zxid halts the peer', () => {
    assert.deepEqual(startSynchronizing().receive(leaderMessage('TRUNC 1.3')), [
      'HALT lostWrites: this server holds acknowledged writes that its ensemble has lost',
    ]);
  });

  it('to (epoch, 0) keeps the initial history of that epoch', () => {
    const driver = startSynchronizing({ log: '1.1-6 2.1-2', acceptedEpoch: 1, currentEpoch: 1 });
    driver.receive(leaderMessage('TRUNC 2.0'));
    assert.deepEqual(driver.receive(newLeader(2)), [
      'append #2: truncate to 1.6, epoch 2 from 1.6 (known committed: 1.4)',
    ]);
  });

  it('to an unknown zxid is not rounded down, which could leave a gap', () => {
    for (const zxid of ['1.9', '3.0', '4.5']) {
      const driver = new LearnerDriver({
        log: '1.1-6',
        committed: '1.4',
        currentEpoch: 4,
        ancestry: [{ epoch: 4, base: parseZxid('1.6') }],
      });
      driver.promiseEpoch(5);
      const [closed = '', ...rest] = driver.receive(leaderMessage(`TRUNC ${zxid}`));
      assert.match(closed, /^close 5: TRUNC to 0x[0-9a-f]+, which is not in this log$/);
      assert.deepEqual(rest, []);
    }
  });
});

describe('a DIFF or TRUNC that does not fit the history', () => {
  /** The snapshot 1.6 came from a leader that failed before UPTODATE; 1.2 was committed. */
  const unconfirmed: DriverOptions = {
    log: '',
    base: '1.6',
    committed: '1.6',
    confirmed: '1.2',
    currentEpoch: 1,
  };

  it('makes the learner request a snapshot on a new link, without a promise', () => {
    const driver = startSynchronizing(unconfirmed);
    assert.deepEqual(driver.receive(leaderMessage('TRUNC 1.4')), [
      'close 5: TRUNC to 0x100000004, which is not in this log',
    ]);
    assert.deepEqual(driver.advance(100), ['dial 2, attempt 2']);
    assert.deepEqual(driver.connect(2), ['send 5: FOLLOWERINFO sid 1, accepted epoch 2']);
    assert.deepEqual(driver.receive(leaderInfo(2)), [
      'send 5: ACKEPOCH current epoch -1, last none',
    ]);
    assert.deepEqual(driver.receive(leaderMessage('SNAP 1.4'), newLeader(2)), [
      'install #2: 1.4 [tree 1.4] + [] as snapshot 1.4',
    ]);
  });

  it('is detected if a DIFF lacks the transaction that it names', () => {
    for (const entries of [[], ['1.7'], ['2.1']]) {
      const driver = startSynchronizing();
      driver.receive(
        leaderMessage('DIFF 1.8'),
        ...entries.map((zxid) => leaderMessage(`PROPOSAL ${zxid}`)),
      );
      const last = entries[0] ?? '1.6';
      assert.deepEqual(driver.receive(newLeader(2)), [
        `close 5: DIFF to 0x100000008 leaves this history at ${formatZxid(parseZxid(last))}`,
      ]);
      assert.deepEqual(driver.advance(100), ['dial 2, attempt 2']);
      driver.connect(2);
      const outputs = driver.receive(leaderInfo(2));
      assert.deepEqual(outputs, ['send 5: ACKEPOCH current epoch -1, last none']);
    }
  });

  it('is not assumed if a DIFF names the start of an epoch', () => {
    const driver = startSynchronizing();
    assert.deepEqual(driver.receive(leaderMessage('DIFF 2.0'), newLeader(2)), [
      'append #2: epoch 2 from 1.6 (known committed: 1.4)',
    ]);
  });

  it('is not assumed if a DIFF names a zxid in the local snapshot', () => {
    const driver = startSynchronizing({ log: '1.5-6', base: '1.4', committed: '1.4' });
    assert.deepEqual(driver.receive(leaderMessage('DIFF 1.3'), newLeader(2)), [
      'append #2: epoch 2 from 1.6 (known committed: 1.4)',
    ]);
  });

  it('does not hide the real last zxid from the leader of a new epoch', () => {
    const driver = startSynchronizing(unconfirmed);
    driver.receive(leaderMessage('TRUNC 1.4'));
    driver.step({ type: 'resign', reason: 'test' });
    driver.follow();
    driver.advance(100);
    driver.connect(2);
    driver.receive(leaderInfo(3));
    assert.deepEqual(driver.durable(), ['send 5: ACKEPOCH current epoch 1, last 1.6']);
  });

  it('is detected if a PROPOSAL leaves a gap', () => {
    const driver = startSynchronizing();
    driver.receive(leaderMessage('DIFF 1.9'));
    assert.deepEqual(driver.receive(leaderMessage('PROPOSAL 1.8')), [
      'close 5: PROPOSAL 0x100000008 does not follow 0x100000006',
    ]);
    assert.deepEqual(driver.advance(100), ['dial 2, attempt 2']);
  });

  it('is detected if a DIFF answers a request for a snapshot', () => {
    const driver = startSynchronizing(unconfirmed);
    driver.receive(leaderMessage('TRUNC 1.4'));
    driver.advance(100);
    driver.connect(2);
    driver.receive(leaderInfo(2));
    assert.equal(
      driver.receive(leaderMessage('DIFF 1.4'))[0],
      'close 5: received DIFF after requesting a snapshot',
    );
  });

  it('is retried for at most five attempts', () => {
    const driver = startSynchronizing(unconfirmed);
    for (let attempt = 2; attempt <= 5; attempt += 1) {
      driver.receive(leaderMessage('TRUNC 1.4'));
      assert.deepEqual(driver.advance(100), [`dial 2, attempt ${attempt}`]);
      driver.connect(attempt);
      driver.receive(leaderInfo(2));
    }
    assert.equal(driver.receive(leaderMessage('TRUNC 1.4'))[1], 'role: looking');
  });
});

describe('SNAP', () => {
  /** SNAP 2.3, then 2.4 committed and 2.5 not. */
  function receiveSnapshot(driver: LearnerDriver): string[] {
    driver.receive(
      leaderMessage('SNAP 2.3'),
      leaderMessage('PROPOSAL 2.4'),
      leaderMessage('COMMIT 2.4'),
      leaderMessage('PROPOSAL 2.5'),
    );
    return driver.receive(newLeader(2));
  }

  it('is written with the commits that follow it, logged with the epoch, then acknowledged', () => {
    const driver = startSynchronizing();
    assert.deepEqual(receiveSnapshot(driver), [
      'install #2: 2.3 [tree 2.3] + [2.4] as snapshot 2.4',
    ]);
    const outputs = driver.step({ type: 'snapshotInstalled', token: 2 });
    assert.deepEqual(outputs, [
      'adopt #2: snapshot 2.4',
      'append #3: reset to snapshot 2.4, epoch 2 from 2.4 (known committed: 1.4)',
      'append #4: 2.5 (known committed: 1.4)',
    ]);
    assert.deepEqual(driver.durable(3), newLeaderAck);
    assert.deepEqual(driver.durable(4), ['send 5: ACK 2.5']);
    assert.deepEqual(driver.receive(upToDate), ['send 5: ACK 2.0', followingOutput]);
    assert.equal(zxidText(driver.peer.history.confirmed), '2.4');
  });

  it('does not count as committed before UPTODATE, because the leader may fail', () => {
    const driver = startSynchronizing();
    receiveSnapshot(driver);
    driver.step({ type: 'snapshotInstalled', token: 2 });
    driver.durable(3);
    const { committed, confirmed } = driver.peer.history;
    assert.deepEqual([committed, confirmed], [parseZxid('2.4'), parseZxid('1.4')]);
  });

  it('may be followed by transactions that it already contains', () => {
    const driver = startSynchronizing();
    driver.receive(
      leaderMessage('SNAP 2.3'),
      leaderMessage('PROPOSAL 2.3'),
      leaderMessage('COMMIT 2.3'),
      leaderMessage('PROPOSAL 2.4'),
    );
    assert.deepEqual(driver.receive(newLeader(2)), [
      'install #2: 2.3 [tree 2.3] + [] as snapshot 2.3',
    ]);
  });

  it('accepts proposals and commits while it is written', () => {
    const driver = startSynchronizing();
    receiveSnapshot(driver);
    assert.deepEqual(
      driver.receive(leaderMessage('COMMIT 2.5')),
      [],
      'the snapshot contents are fixed',
    );
    assert.deepEqual(driver.receive(leaderMessage('PROPOSAL 2.6')), []);
    assert.deepEqual(driver.step({ type: 'snapshotInstalled', token: 2 }), [
      'adopt #2: snapshot 2.4',
      'append #3: reset to snapshot 2.4, epoch 2 from 2.4 (known committed: 1.4)',
      'append #4: 2.5 (known committed: 1.4)',
      'append #5: 2.6 (known committed: 1.4)',
    ]);
    assert.deepEqual(
      [...driver.durable(3), ...driver.durable(4), ...driver.durable(5)],
      [...newLeaderAck, 'send 5: ACK 2.5', 'send 5: ACK 2.6'],
    );
    assert.deepEqual(driver.receive(upToDate), ['send 5: ACK 2.0', 'apply 2.5', followingOutput]);
  });

  it('is discarded if the link closes before it is written', () => {
    const driver = startSynchronizing();
    receiveSnapshot(driver);
    driver.step({ type: 'linkDown', link: 5, reason: 'reset' });
    assert.deepEqual(driver.step({ type: 'snapshotInstalled', token: 2 }), []);
    assert.equal(zxidText(driver.peer.history.last), '1.6');
  });

  it('that lacks locally committed transactions halts the peer', () => {
    const driver = startSynchronizing();
    driver.receive(
      leaderMessage('SNAP 1.2'),
      leaderMessage('PROPOSAL 1.3'),
      leaderMessage('COMMIT 1.3'),
    );
    assert.deepEqual(driver.receive(newLeader(2)), [
      'HALT lostWrites: this server holds acknowledged writes that its ensemble has lost',
    ]);
  });
});

describe('between NEWLEADER and UPTODATE', () => {
  /** NEWLEADER has arrived; nothing is durable yet. */
  function receiveNewLeader(): LearnerDriver {
    const driver = startSynchronizing();
    driver.receive(leaderMessage('DIFF 1.6'), newLeader(2));
    return driver;
  }

  it('a proposal is logged, and acknowledged after NEWLEADER (ZOOKEEPER-4685)', () => {
    const driver = receiveNewLeader();
    assert.deepEqual(driver.receive(leaderMessage('PROPOSAL 2.1')), [
      'append #3: 2.1 (known committed: 1.4)',
    ]);
    assert.deepEqual(driver.durable(2), newLeaderAck);
    assert.deepEqual(driver.durable(3), ['send 5: ACK 2.1']);
  });

  it('a COMMIT is kept until UPTODATE (ZOOKEEPER-4394)', () => {
    const driver = receiveNewLeader();
    driver.receive(leaderMessage('PROPOSAL 2.1'));
    assert.deepEqual(driver.receive(leaderMessage('COMMIT 2.1')), []);
    driver.durable(2);
    assert.deepEqual(driver.durable(3), ['send 5: ACK 2.1']);
    assert.deepEqual(driver.receive(upToDate), [
      'send 5: ACK 2.0',
      'apply 1.5-6 2.1',
      followingOutput,
    ]);
  });

  it('no clients are served', () => {
    const driver = receiveNewLeader();
    assert.equal(driver.peer.isServing, false);
    driver.durable();
    assert.equal(driver.peer.isServing, false);
    driver.receive(upToDate);
    assert.equal(driver.peer.isServing, true);
  });

  it('a COMMIT of a zxid that was not proposed closes the link', () => {
    const driver = receiveNewLeader();
    const reason = 'COMMIT of 0x200000001, which was not proposed';
    assert.equal(driver.receive(leaderMessage('COMMIT 2.1'))[0], `close 5: ${reason}`);
  });

  it('UPTODATE before the ACK of NEWLEADER closes the link', () => {
    const reason = 'UPTODATE before the ACK of NEWLEADER';
    assert.equal(receiveNewLeader().receive(upToDate)[0], `close 5: ${reason}`);
  });

  it('a second NEWLEADER closes the link (ZOOKEEPER-1324)', () => {
    const driver = receiveNewLeader();
    const reason = 'unexpected NEWLEADER of epoch 2';
    assert.equal(driver.receive(newLeader(2))[0], `close 5: ${reason}`);
  });

  it('a ping is answered once NEWLEADER is acknowledged', () => {
    const driver = receiveNewLeader();
    const ping = { type: 'ping', zxid: parseZxid('1.6'), sessions: [] } as const;
    assert.deepEqual(driver.receive(ping), []);
    driver.durable();
    assert.deepEqual(driver.receive(ping), ['answer on 5: PING 1.6']);
  });

  it('requests are not forwarded', () => {
    const driver = receiveNewLeader();
    driver.durable();
    assert.deepEqual(driver.step({ type: 'toLeader', message: { type: 'sync' } }), []);
  });

  it('a write that completes after the link has closed is not acknowledged', () => {
    const driver = receiveNewLeader();
    driver.step({ type: 'linkDown', link: 5, reason: 'reset' });
    assert.deepEqual(driver.durable(2), []);
  });
});

describe('NEWLEADER', () => {
  it('with a different epoch than LEADERINFO closes the link', () => {
    const driver = startSynchronizing();
    driver.receive(leaderMessage('DIFF 1.6'));
    assert.equal(driver.receive(newLeader(3))[0], 'close 5: unexpected NEWLEADER of epoch 3');
  });

  it('without DIFF, TRUNC or SNAP closes the link', () => {
    const reason = 'NEWLEADER before DIFF, TRUNC or SNAP';
    assert.equal(startSynchronizing().receive(newLeader(2))[0], `close 5: ${reason}`);
  });

  it('is not awaited after a second DIFF: the link is closed', () => {
    const driver = startSynchronizing();
    driver.receive(leaderMessage('DIFF 1.6'));
    assert.equal(driver.receive(leaderMessage('DIFF 1.6'))[0], 'close 5: unexpected DIFF');
  });
});
