/**
 * The leader's handling of sessions: those in the tree when it starts, those that move, and unknown
 * ones that are local to a learner.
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

test('a new leader gives every session in the tree exactly its full timeout', () => {
  const bench = new LeaderBench();
  bench.history(SHORT, 2000);
  bench.history(LONG, 5000);
  // The election takes longer than either session's timeout.
  bench.clock.time.runFor(60_000);
  bench.lead();
  bench.clock.time.runFor(2900);
  assert.deepEqual(bench.closed(), []);
  bench.clock.time.runFor(10_000);
  assert.deepEqual(bench.closed(), [`${SHORT} at 63000`, `${LONG} at 66000`]);
});

test("the first server to forward a session's write owns it, until the client moves", () => {
  const bench = new LeaderBench();
  bench.history(SHORT, 5000);
  bench.lead();
  assert.equal(bench.forwarded(2, SHORT, WRITE), 'type 1');
  assert.equal(bench.forwarded(3, SHORT, WRITE), 'error -118');
  assert.equal(bench.revalidates(3, SHORT, 5000), true);
  assert.equal(bench.forwarded(3, SHORT, WRITE), 'type 1');
  assert.equal(bench.forwarded(2, SHORT, WRITE), 'error -118');
});

test('an unknown session can write only if local sessions are enabled', () => {
  const without = new LeaderBench();
  without.lead();
  assert.equal(without.forwarded(3, STRANGER, WRITE), 'error -112');
  const bench = new LeaderBench(true);
  bench.lead();
  assert.equal(bench.forwarded(3, STRANGER, WRITE), 'type 1');
  assert.equal(bench.forwarded(3, STRANGER, EPHEMERAL), 'error -112');
  assert.equal(
    bench.revalidates(2, STRANGER, 5000),
    false,
    'a local session cannot move to another server',
  );
  const timeoutMs = 3000;
  assert.equal(bench.forwarded(3, STRANGER, { type: OpCode.createSession, timeoutMs }), 'type -10');
  assert.equal(bench.forwarded(3, STRANGER, EPHEMERAL), 'type 1');
  assert.equal(
    bench.forwarded(2, STRANGER, EPHEMERAL),
    'error -118',
    'the upgraded session belongs to server 3',
  );
  bench.clock.time.runFor(10_000);
  assert.deepEqual(bench.closed(), [`${STRANGER} at 4000`]);
  assert.equal(
    bench.forwarded(3, STRANGER, WRITE),
    'error -112',
    'a write after the close is rejected',
  );
});

test('revalidating a closing session fails only once the close is committed', () => {
  const bench = new LeaderBench();
  bench.history(SHORT, 2000);
  bench.lead(true);
  bench.clock.time.runFor(10_000);
  assert.deepEqual(bench.closed(), [`${SHORT} at 3000`]);
  bench.revalidates(2, SHORT, 2000);
  bench.revalidates(3, SHORT, 2000);
  // The next leader might lack that proposal, and then the session would survive.
  assert.deepEqual(bench.sent, []);
  bench.commit();
  const answer = { type: 'revalidated', session: SHORT, isValid: false, lastZxid: 0 };
  assert.deepEqual(bench.sent, [answer, answer]);
  assert.equal(bench.revalidates(2, SHORT, 2000), false);
});

test('a session can move while its upgrade is in flight', () => {
  const bench = new LeaderBench(true);
  bench.lead(true);
  bench.forwarded(3, STRANGER, { type: OpCode.createSession, timeoutMs: 3000 });
  assert.equal(bench.tree.sessions.has(STRANGER), false);
  assert.equal(bench.revalidates(2, STRANGER, 3000), true);
});
