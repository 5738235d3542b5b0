/** A peer whose journal does not answer neither leads nor stands for election. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { PeerState } from '../../../../node/core/zab/election/vote.ts';
import {
  type DriverOptions,
  LearnerDriver,
  PeerDriver,
  say,
} from '../../../helpers/zab/zab-driver.ts';

const STALL = { stallLimitMs: 300 };

function established(config: DriverOptions['config'] = STALL): PeerDriver {
  const driver = new PeerDriver({ log: '1.1-6', config });
  driver.established();
  return driver;
}

/** Time passes; the follower is heard all the while. */
function pass(driver: PeerDriver, ms: number): string[] {
  driver.step({ type: 'linkActive', link: 20 });
  return driver.after(ms).filter((output) => !output.includes('PING'));
}

describe('a leader', () => {
  it('gives up when its journal has not answered for the limit', () => {
    const driver = established();
    driver.propose('2.1');
    assert.deepEqual(pass(driver, 299), []);
    assert.deepEqual(pass(driver, 1), [
      'close 20: its journal has not answered for 300 ms',
      'role: looking',
      'notify 2: LOOKING votes for nobody, round 2',
      'notify 3: LOOKING votes for nobody, round 2',
    ]);
  });

  it('looks at its journal as soon as the limit is over', () => {
    const driver = established();
    driver.propose('2.1');
    const stalledAtMs = driver.nowMs + 300;
    while (driver.peer.deadlineMs < stalledAtMs) pass(driver, 50);
    assert.equal(driver.peer.deadlineMs, stalledAtMs);
  });

  it('counts from the oldest append that is not durable', () => {
    const driver = established();
    driver.propose('2.1');
    const first = driver.lastToken;
    pass(driver, 200);
    driver.propose('2.2');
    pass(driver, 90);
    driver.durable(first);
    assert.deepEqual(pass(driver, 200), []);
    assert.equal(driver.peer.isServing, true);
    assert.equal(pass(driver, 10)[0], 'close 20: its journal has not answered for 300 ms');
  });

  it('goes on where there is no limit', () => {
    const driver = established({ stallLimitMs: 0 });
    driver.propose('2.1');
    for (let i = 0; i < 9; i += 1) pass(driver, 100);
    assert.equal(driver.peer.isServing, true);
  });

  it('goes on where it is alone: nobody else could', () => {
    const driver = new PeerDriver({ participants: 1, config: STALL });
    driver.elect();
    driver.durable();
    driver.durable();
    driver.propose('1.1');
    driver.after(5000);
    assert.equal(driver.peer.isServing, true);
  });
});

describe('a peer that looks for a leader', () => {
  it('stands when its journal answers again', () => {
    const driver = established();
    driver.propose('2.1');
    pass(driver, 300);
    assert.deepEqual(driver.durable(), [
      'role: looking',
      'notify 2: LOOKING votes for 1 at 2.1 of epoch 2, round 3',
      'notify 3: LOOKING votes for 1 at 2.1 of epoch 2, round 3',
    ]);
  });

  it('does not stand while an older append is on its way', () => {
    const driver = established();
    driver.propose('2.1');
    const first = driver.lastToken;
    pass(driver, 100);
    driver.propose('2.2');
    pass(driver, 200);
    assert.equal(driver.peer.state, PeerState.looking);
    driver.wait(100);
    assert.deepEqual(driver.durable(first), [], 'the second append is as late by now');
    assert.equal(driver.durable().length, 3);
  });
});

it('a follower stays: it promises nothing that it has not written', () => {
  const driver = new LearnerDriver({ log: '1.1-2', config: STALL });
  driver.serving(2);
  driver.said(say('PROPOSAL 2.1'));
  assert.deepEqual(driver.after(900), []);
  assert.equal(driver.peer.isServing, true);
});
