/** The byte limit on a leader's uncommitted proposals. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LIMITS } from '../../../../node/core/limits.ts';
import { ProposalWindow } from '../../../../node/server/proposals/proposal-window.ts';
import { createRequest, LeaderHarness } from '../../../helpers/tree/leader-bench.ts';
import { SESSION } from '../../../helpers/tree/tree-driver.ts';

function createWindow(proposalBytesMax = 100, unproposedBytesMax = 1000): ProposalWindow {
  return new ProposalWindow({ proposalBytesMax, unproposedBytesMax });
}

const noop = (): void => undefined;

test('the window closes when its limit is in flight, and reopens on commit', () => {
  const window = createWindow();
  assert.equal(window.admit(1, 60, noop), true);
  window.recordProposed(1, 60);
  assert.equal(window.admit(1, 60, noop), true);
  window.recordProposed(2, 60);
  assert.equal(window.isOpen, false);
  window.recordApplied(1);
  assert.equal(window.isOpen, true);
  window.recordApplied(5);
  window.recordProposed(6, 99);
  assert.equal(window.isOpen, true);
});

test('queued requests are released in order as space becomes available', () => {
  const window = createWindow();
  window.recordProposed(1, 100);
  const order: string[] = [];
  for (const name of ['a', 'b', 'c']) {
    const isAdmitted = window.admit(null, 80, () => {
      order.push(name);
      window.recordProposed(order.length + 1, 80);
    });
    assert.equal(isAdmitted, false);
  }
  assert.equal(window.next(), null);
  window.recordApplied(1);
  // A new request does not overtake them.
  assert.equal(
    window.admit(null, 1, () => order.push('d')),
    false,
  );
  for (let propose = window.next(); propose !== null; propose = window.next()) propose();
  assert.deepEqual(order, ['a', 'b']);
  assert.equal(window.queuedCount, 2);
  window.recordApplied(3);
  for (let propose = window.next(); propose !== null; propose = window.next()) propose();
  assert.deepEqual(order, ['a', 'b', 'c', 'd']);
});

test('an overfull window finds the learner with the most queued bytes and drops its requests', () => {
  const window = createWindow();
  window.recordProposed(1, 100);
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
  assert.equal(window.learnerWithLargestBacklog(), 2);
  window.drop(2);
  assert.equal(window.isOverfull, false);
  window.recordApplied(1);
  for (let propose = window.next(); propose !== null; propose = window.next()) propose();
  assert.deepEqual(kept, [500, 200, 10]);
  assert.equal(window.learnerWithLargestBacklog(), undefined);
});

test('a leader waits for its own journal, although its followers have committed everything', () => {
  const harness = new LeaderHarness();
  harness.restoreSession(SESSION, 30_000);
  const service = harness.lead();
  harness.journalBacklogBytes = LIMITS.proposalBytesMax;
  harness.forward(1, SESSION, createRequest('/a', 0));
  service.journalFlushed();
  harness.clock.time.runFor(1);
  assert.equal(harness.tree.get('/a'), undefined);
  harness.journalBacklogBytes -= 1;
  service.journalFlushed();
  harness.clock.time.runFor(1);
  assert.notEqual(harness.tree.get('/a'), undefined);
});
