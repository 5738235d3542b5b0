/**
 * What a leader lets sessions do: those it finds in the tree when it begins, those that move, and
 * those it never heard of because they are local to a learner.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OpCode } from '../../../node/core/request/op-code.ts';
import { CreateMode } from '../../../node/core/request/requests.ts';
import { SessionId } from '../../../node/core/session-id.ts';
import { createOf, LeaderBench } from '../../helpers/tree/leader-bench.ts';

const SHORT = new SessionId(0x02000000, 1);
const LONG = new SessionId(0x02000000, 2);
const STRANGER = new SessionId(0x03000000, 1);
const WRITE = createOf('/a', CreateMode.persistentSequential);
const EPHEMERAL = createOf('/e', CreateMode.ephemeralSequential);

test('a new leader gives every session of the tree its full timeout, and only that', () => {
  const bench = new LeaderBench();
  bench.history(SHORT, 2000);
  bench.history(LONG, 5000);
  // The election took longer than either session has.
  bench.clock.time.runFor(60_000);
  bench.lead();
  bench.clock.time.runFor(2900);
  assert.deepEqual(bench.closed(), []);
  bench.clock.time.runFor(10_000);
  assert.deepEqual(bench.closed(), [`${SHORT} at 63000`, `${LONG} at 66000`]);
});

test('the first server to speak for a session owns it, until the client takes it elsewhere', () => {
  const bench = new LeaderBench();
  bench.history(SHORT, 5000);
  bench.lead();
  assert.equal(bench.forwarded(2, SHORT, WRITE), 'type 1');
  assert.equal(bench.forwarded(3, SHORT, WRITE), 'error -118');
  assert.equal(bench.revalidates(3, SHORT, 5000), true);
  assert.equal(bench.forwarded(3, SHORT, WRITE), 'type 1');
  assert.equal(bench.forwarded(2, SHORT, WRITE), 'error -118');
});

test('a session that the leader does not know writes only where local sessions are on', () => {
  const without = new LeaderBench();
  without.lead();
  assert.equal(without.forwarded(3, STRANGER, WRITE), 'error -112');
  const bench = new LeaderBench(true);
  bench.lead();
  assert.equal(bench.forwarded(3, STRANGER, WRITE), 'type 1');
  assert.equal(bench.forwarded(3, STRANGER, EPHEMERAL), 'error -112');
  assert.equal(bench.revalidates(2, STRANGER, 5000), false, 'it cannot go elsewhere');
  const timeoutMs = 3000;
  assert.equal(bench.forwarded(3, STRANGER, { type: OpCode.createSession, timeoutMs }), 'type -10');
  assert.equal(bench.forwarded(3, STRANGER, EPHEMERAL), 'type 1');
  assert.equal(bench.forwarded(2, STRANGER, EPHEMERAL), 'error -118', 'it has an owner now');
  bench.clock.time.runFor(10_000);
  assert.deepEqual(bench.closed(), [`${STRANGER} at 4000`]);
  assert.equal(bench.forwarded(3, STRANGER, WRITE), 'error -112', 'a late write');
});

test('a session is over for those who ask when its end is committed, not before', () => {
  const bench = new LeaderBench();
  bench.history(SHORT, 2000);
  bench.lead(true);
  bench.clock.time.runFor(10_000);
  assert.deepEqual(bench.closed(), [`${SHORT} at 3000`]);
  bench.revalidates(2, SHORT, 2000);
  bench.revalidates(3, SHORT, 2000);
  // A next leader might not have that proposal; then the session goes on.
  assert.deepEqual(bench.sent, []);
  bench.commit();
  const answer = { type: 'revalidated', session: SHORT, isValid: false, lastZxid: 0 };
  assert.deepEqual(bench.sent, [answer, answer]);
  assert.equal(bench.revalidates(2, SHORT, 2000), false);
});

test('a session whose upgrade is on its way can be taken elsewhere', () => {
  const bench = new LeaderBench(true);
  bench.lead(true);
  bench.forwarded(3, STRANGER, { type: OpCode.createSession, timeoutMs: 3000 });
  assert.equal(bench.tree.sessions.has(STRANGER), false);
  assert.equal(bench.revalidates(2, STRANGER, 3000), true);
});
