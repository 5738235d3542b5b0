/** The learner, from dialing to ACKEPOCH. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import {
  type DriverOptions,
  LearnerDriver,
  leaderInfo,
  leaderMessage,
} from '../../../helpers/zab/zab-driver.ts';

const OPTIONS: DriverOptions = { log: '1.1-6', committed: '1.4' };

function createLearner(options: DriverOptions = {}): LearnerDriver {
  return new LearnerDriver({ ...OPTIONS, ...options });
}

/** The outputs of returning to LOOKING with a vote for itself. */
const electionOutputs = (round: number): string[] => [
  'role: looking',
  `notify 2: LOOKING votes for 1 at 1.6 of epoch 1, round ${round}`,
  `notify 3: LOOKING votes for 1 at 1.6 of epoch 1, round ${round}`,
];

describe('the dial', () => {
  it('is followed by FOLLOWERINFO with the accepted epoch', () => {
    const driver = createLearner({ acceptedEpoch: 3 });
    assert.deepEqual(driver.follow(), ['dial 2, attempt 1']);
    assert.deepEqual(driver.connect(), ['send 5: FOLLOWERINFO sid 1, accepted epoch 3']);
  });

  it('is followed by OBSERVERINFO from an observer', () => {
    const driver = createLearner({ sid: 4, observers: 1 });
    driver.follow();
    assert.deepEqual(driver.connect(), ['send 5: OBSERVERINFO sid 4, accepted epoch 1']);
  });

  it('is retried 100 ms after a failure, up to five attempts', () => {
    const driver = createLearner();
    driver.follow();
    for (let attempt = 1; attempt < 5; attempt += 1) {
      assert.deepEqual(driver.step({ type: 'dialFailed', attempt, reason: 'refused' }), []);
      assert.deepEqual(driver.advance(99), []);
      assert.deepEqual(driver.advance(1), [`dial 2, attempt ${attempt + 1}`]);
    }
    assert.deepEqual(
      driver.step({ type: 'dialFailed', attempt: 5, reason: 'refused' }),
      electionOutputs(2),
    );
  });

  it('counts as failed if the link closes before LEADERINFO', () => {
    const driver = createLearner();
    driver.follow();
    driver.connect();
    assert.deepEqual(driver.step({ type: 'linkDown', link: 5, reason: 'does not lead' }), []);
    assert.deepEqual(driver.advance(100), ['dial 2, attempt 2']);
    assert.deepEqual(driver.connect(2, 6), ['send 6: FOLLOWERINFO sid 1, accepted epoch 1']);
  });

  it('is abandoned after the connect limit', () => {
    const driver = createLearner();
    driver.follow();
    assert.deepEqual(driver.advance(1999), []);
    assert.deepEqual(driver.advance(1), electionOutputs(2));
  });

  it('is ignored if it belongs to an earlier attempt or role', () => {
    const driver = createLearner();
    driver.follow();
    driver.step({ type: 'dialFailed', attempt: 1, reason: 'refused' });
    driver.advance(100);
    assert.deepEqual(driver.step({ type: 'dialFailed', attempt: 1, reason: 'refused' }), []);
    assert.deepEqual(driver.connect(1, 9), ['close 9: the connection attempt was abandoned']);
    assert.deepEqual(driver.connect(2, 10), ['send 10: FOLLOWERINFO sid 1, accepted epoch 1']);
    driver.step({ type: 'resign', reason: 'test' });
    assert.deepEqual(driver.connect(2, 11), ['close 11: the connection attempt was abandoned']);
    driver.follow();
    assert.deepEqual(driver.connect(2, 12), ['close 12: the connection attempt was abandoned']);
    driver.advance(100);
    assert.deepEqual(driver.connect(3, 13), ['send 13: FOLLOWERINFO sid 1, accepted epoch 1']);
  });
});

describe('a leader that this peer failed to join', () => {
  it('is redialed with a growing backoff of up to one tick', () => {
    const driver = createLearner({ acceptedEpoch: 3 });
    const delays: number[] = [];
    for (let attempt = 1; attempt <= 4; attempt += 1) {
      const before = driver.nowMs;
      let outputs = driver.follow();
      while (outputs.length === 0) outputs = driver.advance(50);
      assert.deepEqual(outputs, [`dial 2, attempt ${attempt}`]);
      delays.push(driver.nowMs - before);
      driver.connect(attempt);
      driver.receive(leaderInfo(2));
    }
    assert.deepEqual(delays, [0, 100, 200, 200]);
  });

  it('is redialed immediately after a successful join', () => {
    const driver = createLearner();
    driver.startServing(2);
    driver.step({ type: 'linkDown', link: 5, reason: 'reset' });
    assert.deepEqual(driver.follow(), ['dial 2, attempt 2']);
  });
});

describe('LEADERINFO', () => {
  function connectLearner(options: DriverOptions = {}): LearnerDriver {
    const driver = createLearner(options);
    driver.follow();
    driver.connect();
    return driver;
  }

  it('of a newer epoch is promised, and ACKEPOCH waits until the promise is durable', () => {
    const driver = connectLearner();
    assert.deepEqual(driver.receive(leaderInfo(2)), [
      'append #1: promise 2 (known committed: 1.4)',
    ]);
    assert.deepEqual(driver.durable(), ['send 5: ACKEPOCH current epoch 1, last 1.6']);
  });

  it('of an already promised epoch is answered with epoch -1', () => {
    const driver = connectLearner({ acceptedEpoch: 2 });
    assert.deepEqual(driver.receive(leaderInfo(2)), [
      'send 5: ACKEPOCH current epoch -1, last 1.6',
    ]);
  });

  it('of an older epoch closes the link', () => {
    const driver = connectLearner({ acceptedEpoch: 3 });
    assert.deepEqual(driver.receive(leaderInfo(2)), [
      "close 5: the leader's epoch 2 is below promised epoch 3",
      ...electionOutputs(2),
    ]);
  });

  it('closes the link if it arrives twice', () => {
    const driver = connectLearner();
    driver.receive(leaderInfo(2));
    assert.deepEqual(driver.receive(leaderInfo(3)), [
      'close 5: unexpected LEADERINFO',
      ...electionOutputs(2),
    ]);
  });

  it('keeps its epoch promised even if the leader fails before that is durable', () => {
    const driver = connectLearner();
    driver.receive(leaderInfo(5));
    const token = driver.lastToken;
    driver.step({ type: 'linkDown', link: 5, reason: 'reset' });
    driver.follow();
    driver.advance(100);
    assert.deepEqual(driver.connect(2), ['send 5: FOLLOWERINFO sid 1, accepted epoch 5']);
    assert.deepEqual(driver.durable(token), [], 'no ACKEPOCH is sent');
    assert.deepEqual(driver.receive(leaderInfo(4))[0]?.slice(0, 7), 'close 5');
  });
});

describe('an unexpected message closes the link', () => {
  for (const text of ['DIFF 1.6', 'TRUNC 1.6', 'SNAP 1.6', 'PROPOSAL 1.7', 'COMMIT 1.6']) {
    it(`${text} before LEADERINFO`, () => {
      const driver = createLearner();
      driver.follow();
      driver.connect();
      const [type] = text.split(' ');
      assert.deepEqual(driver.receive(leaderMessage(text)), [
        `close 5: unexpected ${type}`,
        ...electionOutputs(2),
      ]);
    });
  }

  it('COMMIT before DIFF, which would commit a tail that the leader may truncate', () => {
    const driver = createLearner();
    driver.promiseEpoch(2);
    assert.equal(driver.receive(leaderMessage('COMMIT 1.6'))[0], 'close 5: unexpected COMMIT');
  });

  it('UPTODATE before NEWLEADER', () => {
    const driver = createLearner();
    driver.promiseEpoch(2);
    const reason = 'UPTODATE before the ACK of NEWLEADER';
    assert.equal(driver.receive({ type: 'upToDate' })[0], `close 5: ${reason}`);
  });

  it('a message that only a learner sends', () => {
    const driver = createLearner();
    driver.promiseEpoch(2);
    const message = { type: 'ack', zxid: 0 } as const;
    assert.equal(driver.receive(message)[0], 'close 5: unexpected ack from the leader');
  });
});

describe('an unresponsive leader', () => {
  it('is abandoned after initLimit before UPTODATE', () => {
    const driver = createLearner();
    driver.promiseEpoch(2);
    assert.deepEqual(driver.advance(2000), []);
    assert.equal(driver.peer.deadlineMs, driver.nowMs + 1);
    assert.equal(driver.advance(1)[0], 'close 5: leader 2 did not respond for 2001 ms');
  });

  it('is abandoned after syncLimit once this peer serves', () => {
    const driver = createLearner();
    driver.startServing(2);
    assert.deepEqual(driver.advance(1000), []);
    assert.equal(driver.advance(1)[0], 'close 5: leader 2 did not respond for 1001 ms');
  });

  it('does not time out while it sends pings or snapshot bytes', () => {
    const driver = createLearner();
    driver.startServing(2);
    driver.wait(900).message(5, { type: 'ping', zxid: 0, sessions: [] });
    driver.wait(900).step({ type: 'linkActive', link: 5 });
    assert.deepEqual(driver.advance(900), []);
  });
});
