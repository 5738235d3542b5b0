/** Digest messages: their encoding, who receives them, and a peer whose tree may be corrupt. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { JuteError } from '../../../../node/common/jute/errors.ts';
import {
  decodeDigestBody,
  decodeFromLeader,
  decodeFromLearner,
  encodeDigestBody,
  encodeMessage,
} from '../../../../node/common/jute/quorum-packet.ts';
import { decodeTrailer, encodeTrailer } from '../../../../node/common/jute/trailer.ts';
import { JuteWriter } from '../../../../node/common/jute/writer.ts';
import { Prng } from '../../../../node/core/prng.ts';
import { PeerState } from '../../../../node/core/zab/election/vote.ts';
import type { ZabMessage } from '../../../../node/core/zab/messages.ts';
import { makeZxid } from '../../../../node/core/zxid.ts';
import {
  LearnerDriver,
  leaderInfo,
  leaderMessage,
  newLeader,
} from '../../../helpers/zab/zab-driver.ts';

const zxid = makeZxid(2, 128);
const digest = '00000092fa368cc2';
const report = { type: 'digest', zxid, digest } as const;
const verdict = { type: 'diverged', zxid, digest } as const;

function encode(message: ZabMessage): Buffer {
  return encodeMessage(new JuteWriter(), message).take();
}

describe('the codec', () => {
  it('accepts reports only from learners and verdicts only from the leader', () => {
    assert.deepEqual(decodeFromLearner(encode(report)), report);
    assert.deepEqual(decodeFromLeader(encode(verdict)), verdict);
    assert.throws(() => decodeFromLeader(encode(report)), JuteError);
    assert.throws(() => decodeFromLearner(encode(verdict)), JuteError);
  });

  it('announces digest comparison in the trailer', () => {
    assert.deepEqual(decodeTrailer(encodeTrailer({ digests: 1 })), { digests: 1 });
  });

  it('rejects malformed digests', () => {
    const prng = new Prng(3);
    for (let i = 0; i < 2000; i += 1) {
      const bytes = Uint8Array.from({ length: prng.below(30) }, () => prng.below(256));
      assert.throws(() => decodeDigestBody(bytes), JuteError);
    }
    const bytes = encodeDigestBody(digest);
    assert.equal(decodeDigestBody(bytes), digest);
    assert.throws(() => decodeDigestBody(encodeDigestBody(digest.slice(2))), JuteError);
    assert.throws(() => decodeDigestBody(bytes.subarray(0, -1)), JuteError);
  });
});

describe('a learner', () => {
  /** A learner that serves under a leader whose trailer has `digests`. */
  function startLearner(digests: number | undefined): LearnerDriver {
    const driver = new LearnerDriver({ log: '1.1-6', committed: '1.6' });
    driver.follow();
    driver.connect();
    driver.receive(digests === undefined ? leaderInfo(2) : { ...leaderInfo(2), digests });
    driver.durable();
    driver.receive(leaderMessage('DIFF 1.6'), newLeader(2));
    driver.durable();
    driver.receive({ type: 'upToDate' });
    return driver;
  }

  it('reports digests only to a leader that supports them', () => {
    const toLeader = { type: 'toLeader', message: report } as const;
    assert.deepEqual(startLearner(1).step(toLeader), [`send 5: DIGEST 2.128 ${digest}`]);
    assert.deepEqual(startLearner(2).step(toLeader), []);
    assert.deepEqual(startLearner(undefined).step(toLeader), []);
  });
});

describe('a peer whose tree may be corrupt', () => {
  function createCorruptLearner(): LearnerDriver {
    return new LearnerDriver({ log: '1.1-6', committed: '1.6', mustResync: true });
  }

  it('reports its real history in ACKEPOCH, but rejects a DIFF and needs a snapshot', () => {
    const driver = createCorruptLearner();
    assert.deepEqual(driver.promiseEpoch(2), ['send 5: ACKEPOCH current epoch 1, last 1.6']);
    assert.deepEqual(driver.receive(leaderMessage('DIFF 1.6')).slice(0, 1), [
      "close 5: this server's tree may be corrupt",
    ]);
    assert.deepEqual(driver.advance(100), ['dial 2, attempt 2']);
    driver.connect(2);
    assert.deepEqual(driver.receive(leaderInfo(2)), [
      'send 5: ACKEPOCH current epoch -1, last none',
    ]);
    driver.receive(leaderMessage('SNAP 1.6'), newLeader(2));
    assert.equal(driver.peer.mustResync, true);
    driver.step({ type: 'snapshotInstalled', token: driver.lastToken });
    driver.durable();
    assert.equal(driver.peer.mustResync, true);
    driver.receive({ type: 'upToDate' });
    assert.equal(driver.peer.isServing, true);
    assert.equal(driver.peer.mustResync, false);
  });

  it('does not lead, even with the most recent history', () => {
    const driver = createCorruptLearner();
    driver.start();
    for (const from of [2, 3]) {
      const vote = { leader: 1, zxid: makeZxid(1, 6), peerEpoch: 1 };
      driver.receiveVote(from, { ...vote, state: PeerState.looking, electionEpoch: 1 });
    }
    driver.advance(1000);
    assert.notEqual(driver.peer.state, PeerState.leading);
  });
});
