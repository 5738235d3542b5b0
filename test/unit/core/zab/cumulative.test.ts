/** Picket peers use cumulative ACKs and COMMITs; ZooKeeper peers get one per transaction. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { decodeTrailer, encodeTrailer } from '../../../../node/common/jute/trailer.ts';
import type { Trailer } from '../../../../node/core/zab/messages.ts';
import {
  LearnerDriver,
  leaderInfo,
  leaderMessage,
  newLeader,
  PeerDriver,
} from '../../../helpers/zab/zab-driver.ts';

const PICKET: Trailer = { supportsCumulativeAcks: true };

it('support for cumulative ACKs is announced in the handshake trailer', () => {
  assert.deepEqual(decodeTrailer(encodeTrailer(PICKET)), PICKET);
  const malformed = encodeTrailer({ supportsCumulativeAcks: 1 } as unknown as Trailer);
  assert.deepEqual(decodeTrailer(malformed), {});
});

describe('a leader', () => {
  /** The messages sent to peer 2 when one ACK commits three proposals. */
  function collectCommits(trailer: Trailer): string[] {
    const driver = new PeerDriver({ log: '1.1-6' });
    driver.establish(trailer);
    for (const zxid of ['2.1', '2.2', '2.3']) driver.propose(zxid);
    driver.durable();
    return driver.ack(20, '2.3').filter((output) => output.startsWith('send 20'));
  }

  it('sends only the last COMMIT to a learner that supports cumulative COMMITs', () => {
    assert.deepEqual(collectCommits(PICKET), ['send 20: COMMIT 2.3']);
    assert.deepEqual(
      collectCommits({}),
      ['2.1', '2.2', '2.3'].map((zxid) => `send 20: COMMIT ${zxid}`),
    );
  });
});

describe('a follower', () => {
  function startFollower(trailer: Trailer): LearnerDriver {
    const driver = new LearnerDriver({ log: '1.1-6', committed: '1.6' });
    driver.follow();
    driver.connect();
    driver.receive({ ...leaderInfo(2), ...trailer });
    driver.durable();
    driver.receive(leaderMessage('DIFF 1.6'), newLeader(2));
    driver.durable();
    driver.receive({ type: 'upToDate' });
    driver.receive(
      leaderMessage('PROPOSAL 2.1'),
      leaderMessage('PROPOSAL 2.2'),
      leaderMessage('PROPOSAL 2.3'),
    );
    return driver;
  }

  it('sends one ACK per flush, or one per transaction to a ZooKeeper leader', () => {
    assert.deepEqual(startFollower(PICKET).durable(), ['send 5: ACK 2.3']);
    assert.deepEqual(
      startFollower({}).durable(),
      ['2.1', '2.2', '2.3'].map((z) => `send 5: ACK ${z}`),
    );
  });

  it('acknowledges nothing that is not durable yet', () => {
    const driver = startFollower(PICKET);
    assert.deepEqual(driver.durable(driver.lastToken - 1), ['send 5: ACK 2.2']);
  });

  it('applies everything up to a COMMIT, but halts if a ZooKeeper leader skips one', () => {
    assert.deepEqual(startFollower(PICKET).receive(leaderMessage('COMMIT 2.2')), ['apply 2.1-2']);
    assert.match(startFollower({}).receive(leaderMessage('COMMIT 2.2')).join(), /HALT/);
  });

  it('halts on a COMMIT of an already committed or never proposed zxid', () => {
    for (const zxid of ['1.6', '2.4']) {
      assert.match(
        startFollower(PICKET)
          .receive(leaderMessage(`COMMIT ${zxid}`))
          .join(),
        /HALT/,
      );
    }
  });
});
