/** A new leader that waits for the voters that elected it, while they change their votes. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { PeerState } from '../../../../node/core/zab/election/vote.ts';
import { LearnerDriver, PeerDriver } from '../../../helpers/zab/zab-driver.ts';

describe('a leader that is not established', () => {
  it('gives up when the remaining voters are not a quorum (ZOOKEEPER-3109)', () => {
    const driver = electLeader();
    driver.receiveVote(2, { leader: 3 });
    assert.equal(driver.peer.state, PeerState.leading);
    const outputs = driver.receiveVote(3, { leader: 3 });
    assert.equal(driver.peer.state, PeerState.looking);
    assert.equal(outputs[0], 'role: looking');
  });

  it('gives up when its voters are LOOKING in a later round, even if they vote for it', () => {
    const driver = electLeader();
    driver.receiveVote(2, { leader: 1, electionEpoch: 2 });
    const outputs = driver.receiveVote(3, { leader: 1, electionEpoch: 2 });
    assert.ok(outputs.includes('role: looking'), `${outputs}`);
  });

  it('waits for voters that are still resending the same vote', () => {
    const driver = electLeader();
    for (let i = 0; i < 3; i += 1) {
      driver.receiveVote(2, { leader: 1 });
      driver.receiveVote(3, { leader: 1 });
    }
    assert.equal(driver.peer.state, PeerState.leading);
  });

  it('keeps waiting while one remaining voter would complete its quorum', () => {
    const driver = electLeader();
    for (let i = 0; i < 3; i += 1) driver.receiveVote(2, { leader: 3 });
    assert.equal(driver.peer.state, PeerState.leading);
  });

  it('continues with the voters that have connected, regardless of the others', () => {
    const driver = electLeader();
    driver.receiveVote(2, { leader: 3 });
    driver.connectLearner(20, 2, 0);
    driver.receiveVote(3, { leader: 3 });
    assert.equal(driver.peer.state, PeerState.leading);
  });

  it('does not count the still open link of a voter that is LOOKING again', () => {
    const driver = electLeader();
    driver.receiveVote(3, { leader: 3 });
    driver.connectLearner(20, 2, 0);
    assert.equal(driver.peer.state, PeerState.leading);
    driver.receiveVote(2, { leader: 2, electionEpoch: 2 });
    assert.equal(driver.peer.state, PeerState.looking);
  });

  it('does not count a link that has not sent FOLLOWERINFO', () => {
    const driver = electLeader();
    driver.step({ type: 'linkAccepted', link: 20 });
    driver.receiveVote(2, { leader: 3 });
    driver.receiveVote(3, { leader: 3 });
    assert.equal(driver.peer.state, PeerState.looking);
  });
});

it('an established leader ignores LOOKING peers and relies on its heartbeat timeout', () => {
  const driver = new PeerDriver();
  driver.establish();
  driver.step({ type: 'linkDown', link: 20, reason: 'reset' });
  driver.receiveVote(2, { leader: 3, electionEpoch: 2 });
  driver.receiveVote(3, { leader: 3, electionEpoch: 2 });
  assert.equal(driver.peer.state, PeerState.leading);
});

it('a learner stops dialing a suspended leader when a supporter has left it too', () => {
  const driver = new LearnerDriver();
  for (let failures = 0; failures < 2; failures += 1) {
    driver.follow();
    for (let ms = 0; ms < 10_000 && driver.peer.leaderSid === 2; ms += 100) driver.advance(100);
    assert.equal(driver.peer.state, PeerState.looking);
  }
  driver.follow();
  driver.receiveVote(3, { leader: 3, electionEpoch: 9 });
  assert.equal(driver.peer.state, PeerState.looking);
});

function electLeader(): PeerDriver {
  const driver = new PeerDriver();
  driver.elect();
  return driver;
}
