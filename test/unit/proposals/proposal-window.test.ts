/** The byte limit on a leader's uncommitted proposals. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ProposalWindow } from '../../../node/proposals/proposal-window.ts';

function windowOf(proposalBytesMax = 100, unproposedBytesMax = 1000): ProposalWindow {
  return new ProposalWindow({ proposalBytesMax, unproposedBytesMax });
}

const nothing = (): void => undefined;

test('the window closes when its limit is in flight, and reopens on commit', () => {
  const window = windowOf();
  assert.equal(window.admit(1, 60, nothing), true);
  window.proposed(1, 60);
  assert.equal(window.admit(1, 60, nothing), true);
  window.proposed(2, 60);
  assert.equal(window.isOpen, false);
  window.applied(1);
  assert.equal(window.isOpen, true);
  window.applied(5);
  window.proposed(6, 99);
  assert.equal(window.isOpen, true);
});

test('queued requests are released in order as space becomes available', () => {
  const window = windowOf();
  window.proposed(1, 100);
  const order: string[] = [];
  for (const name of ['a', 'b', 'c']) {
    const isNow = window.admit(null, 80, () => {
      order.push(name);
      window.proposed(order.length + 1, 80);
    });
    assert.equal(isNow, false);
  }
  assert.equal(window.next(), null);
  window.applied(1);
  // A new request does not overtake them.
  assert.equal(
    window.admit(null, 1, () => order.push('d')),
    false,
  );
  for (let act = window.next(); act !== null; act = window.next()) act();
  assert.deepEqual(order, ['a', 'b']);
  assert.equal(window.waitingCount, 2);
  window.applied(3);
  for (let act = window.next(); act !== null; act = window.next()) act();
  assert.deepEqual(order, ['a', 'b', 'c', 'd']);
});

test('an overfull window finds the learner with the most queued bytes and drops its requests', () => {
  const window = windowOf();
  window.proposed(1, 100);
  const kept: number[] = [];
  for (const [origin, bytes] of [
    [null, 500],
    [1, 200],
    [2, 150],
    [1, 10],
    [2, 150],
  ] as const) {
    window.admit(origin, bytes, () => kept.push(bytes));
  }
  assert.equal(window.isOverfull, true);
  assert.equal(window.heaviestLearner(), 2);
  window.drop(2);
  assert.equal(window.isOverfull, false);
  window.applied(1);
  for (let act = window.next(); act !== null; act = window.next()) act();
  assert.deepEqual(kept, [500, 200, 10]);
  assert.equal(window.heaviestLearner(), undefined);
});
