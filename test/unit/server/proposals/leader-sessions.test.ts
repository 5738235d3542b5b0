/**
 * The leader's handling of sessions: those in the tree when it starts, those that move, and unknown
 * ones that are local to a learner.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OpCode } from '../../../../node/core/request/op-code.ts';
import { CreateMode } from '../../../../node/core/request/requests.ts';
import { NO_SESSION, SessionId } from '../../../../node/core/session-id.ts';
import { createRequest, LeaderHarness } from '../../../helpers/tree/leader-bench.ts';

const SHORT = new SessionId(0x02000000, 1);
const LONG = new SessionId(0x02000000, 2);
const UNKNOWN_SESSION = new SessionId(0x03000000, 1);
const WRITE = createRequest('/a', CreateMode.persistentSequential);
const EPHEMERAL = createRequest('/e', CreateMode.ephemeralSequential);

const rejectionOf = (session: SessionId) => ({
  type: 'revalidated',
  session,
  isValid: false,
  lastZxid: 0,
});

test('a new leader gives every session in the tree its full timeout, and little more', () => {
  const harness = new LeaderHarness();
  harness.restoreSession(SHORT, 2000);
  harness.restoreSession(LONG, 5000);
  // The election takes longer than either session's timeout.
  harness.clock.time.runFor(60_000);
  harness.lead();
  harness.clock.time.runFor(2000);
  assert.deepEqual(harness.closedSessions(), []);
  harness.clock.time.runFor(10_000);
  assert.deepEqual(harness.closedSessions(), [`${SHORT} at 62025`, `${LONG} at 65025`]);
});

test("the first server to forward a session's write owns it, until the client moves", () => {
  const harness = new LeaderHarness();
  harness.restoreSession(SHORT, 5000);
  harness.lead();
  assert.equal(harness.forward(2, SHORT, WRITE), 'type 1');
  assert.equal(harness.forward(3, SHORT, WRITE), 'error -118');
  assert.equal(harness.revalidate(3, SHORT, 5000), true);
  assert.equal(harness.forward(3, SHORT, WRITE), 'type 1');
  assert.equal(harness.forward(2, SHORT, WRITE), 'error -118');
});

test('a queued write from an earlier connection fails, even if the session has returned', () => {
  const harness = new LeaderHarness();
  harness.restoreSession(LONG, 5000);
  const service = harness.lead();
  assert.equal(harness.forward(3, LONG, WRITE), 'type 1');
  harness.journalBacklogBytes = Number.POSITIVE_INFINITY;
  harness.forward(2, LONG, WRITE);
  harness.revalidate(2, LONG, 5000);
  harness.journalBacklogBytes = 0;
  service.journalFlushed();
  harness.clock.time.runFor(0);
  assert.deepEqual(harness.proposed[1]?.txn, { type: OpCode.error, err: -118 });
});

test('a session gets a tick and a half more after a late ping, or while the servers see delays', () => {
  for (const [gapMs, riseMs, graceMs] of [
    [1600, 0, 375],
    [2500, 0, 1500],
    [1600, 900, 1500],
  ] as const) {
    const harness = new LeaderHarness();
    harness.restoreSession(LONG, 5000);
    harness.heartbeatRiseMs = riseMs;
    const service = harness.lead();
    for (const waitMs of [gapMs, 1000]) {
      harness.clock.time.runFor(waitMs);
      service.touch(LONG, 5000);
    }
    harness.clock.time.runFor(10_000);
    assert.deepEqual(harness.closedSessions(), [`${LONG} at ${gapMs + 6025 + graceMs}`]);
  }
});

test('sessions are extended once by a long pause of the leader, and not by a short one', () => {
  for (const [pausedMs, expiresAtMs] of [
    [400, 5025],
    [3000, 8025],
  ] as const) {
    const harness = new LeaderHarness();
    harness.restoreSession(LONG, 5000);
    harness.lead();
    harness.clock.time.runFor(1000);
    harness.clock.time.nowMs += 500 + pausedMs;
    harness.clock.time.runFor(10_000);
    assert.deepEqual(harness.closedSessions(), [`${LONG} at ${expiresAtMs}`]);
  }
});

test('a handshake with a shorter timeout does not bring the expiry forward', () => {
  const harness = new LeaderHarness();
  harness.restoreSession(LONG, 5000);
  harness.lead();
  harness.revalidate(2, LONG, 2000);
  harness.clock.time.runFor(4900);
  assert.deepEqual(harness.closedSessions(), []);
});

test('an unknown session can write only if local sessions are enabled', () => {
  const globalOnly = new LeaderHarness();
  globalOnly.lead();
  assert.equal(globalOnly.forward(3, UNKNOWN_SESSION, WRITE), 'error -112');
  const harness = new LeaderHarness(true);
  const service = harness.lead();
  assert.equal(harness.forward(3, UNKNOWN_SESSION, WRITE), 'type 1');
  assert.equal(harness.forward(3, UNKNOWN_SESSION, EPHEMERAL), 'error -112');
  harness.revalidate(2, UNKNOWN_SESSION, 5000);
  service.syncDone(1);
  const rejection = rejectionOf(UNKNOWN_SESSION);
  assert.deepEqual(harness.sent, [rejection], 'a local session cannot move to another server');
  const timeoutMs = 3000;
  assert.equal(
    harness.forward(3, UNKNOWN_SESSION, { type: OpCode.createSession, timeoutMs }),
    'type -10',
  );
  assert.equal(harness.forward(3, UNKNOWN_SESSION, EPHEMERAL), 'type 1');
  assert.equal(
    harness.forward(2, UNKNOWN_SESSION, EPHEMERAL),
    'error -118',
    'the upgraded session belongs to server 3',
  );
  harness.clock.time.runFor(10_000);
  assert.deepEqual(harness.closedSessions(), [`${UNKNOWN_SESSION} at 3025`]);
  assert.equal(
    harness.forward(3, UNKNOWN_SESSION, WRITE),
    'error -112',
    'a write after the close is rejected',
  );
});

test('revalidating a closing session fails only once the close is committed', () => {
  const harness = new LeaderHarness();
  harness.restoreSession(SHORT, 2000);
  const service = harness.lead(true);
  harness.clock.time.runFor(10_000);
  assert.deepEqual(harness.closedSessions(), [`${SHORT} at 2025`]);
  harness.revalidate(2, SHORT, 2000);
  harness.revalidate(3, SHORT, 2000);
  // The next leader might lack that proposal, and then the session would survive.
  assert.deepEqual(harness.sent, []);
  harness.commit();
  assert.deepEqual(harness.sent, [rejectionOf(SHORT), rejectionOf(SHORT)]);
  harness.revalidate(2, SHORT, 2000);
  service.syncDone(1);
  assert.deepEqual(harness.sent.slice(2), [rejectionOf(SHORT)], 'it stays closed');
});

test('an unknown session is rejected only once a quorum has confirmed the leader', () => {
  const harness = new LeaderHarness();
  const service = harness.lead();
  assert.equal(harness.revalidate(2, UNKNOWN_SESSION, 2000), undefined);
  assert.equal(harness.syncs.length, 1);
  service.syncDone(1);
  assert.deepEqual(harness.sent, [rejectionOf(UNKNOWN_SESSION)]);
});

test('a session can move while its upgrade is in flight', () => {
  const harness = new LeaderHarness(true);
  harness.lead(true);
  harness.forward(3, UNKNOWN_SESSION, { type: OpCode.createSession, timeoutMs: 3000 });
  assert.equal(harness.tree.sessions.has(UNKNOWN_SESSION), false);
  assert.equal(harness.revalidate(2, UNKNOWN_SESSION, 3000), true);
});

test('a renewal grants a full timeout, and is answered once a quorum has confirmed it', () => {
  const harness = new LeaderHarness();
  harness.restoreSession(SHORT, 2000);
  const service = harness.lead(true);
  harness.clock.time.runFor(500);
  service.fromLearner(2, 2, { type: 'renew', session: SHORT, id: 7 });
  assert.deepEqual([harness.sent, harness.syncs], [[], []]);
  service.syncDone(1);
  assert.deepEqual(harness.sent, [{ type: 'renewed', session: SHORT, id: 7, isValid: true }]);
  harness.clock.time.runFor(10_000);
  assert.deepEqual(harness.closedSessions(), [`${SHORT} at 2900`]);
});

test('a session is resumed only once a quorum has confirmed the leader', () => {
  const harness = new LeaderHarness();
  harness.restoreSession(LONG, 5000);
  const service = harness.lead();
  service.fromLearner(2, 2, { type: 'revalidate', session: LONG, timeoutMs: 5000 });
  assert.deepEqual(harness.sent, []);
  harness.confirm();
  assert.deepEqual(harness.sent, [{ ...rejectionOf(LONG), isValid: true }]);
});

test("a learner's touches need a quorum, and a leader that has not stopped", () => {
  const harness = new LeaderHarness();
  const service = harness.lead();
  const report = { type: 'renew', session: NO_SESSION, id: 0 } as const;
  service.fromLearner(2, 2, report);
  assert.deepEqual(harness.sent, []);
  service.stop();
  service.fromLearner(2, 2, report);
  harness.confirm();
  assert.deepEqual(harness.sent, [{ ...report, type: 'renewed', isValid: false }]);
});

test("the leader's own touches are confirmed only by a later round of pings", () => {
  const harness = new LeaderHarness();
  const service = harness.lead();
  const confirmed: string[] = [];
  for (const name of ['first', 'second', 'third'])
    service.confirmTouch({ onTouchSent: () => () => confirmed.push(name) });
  assert.deepEqual([confirmed, service.pendingSyncs], [[], 0], 'no client has asked for a sync');
  harness.confirm();
  assert.deepEqual(confirmed, ['first']);
  harness.confirm();
  assert.deepEqual(confirmed, ['first', 'second', 'third']);
});

test('a session is not renewed if it is unknown, or if its expiry waits for the disks', () => {
  const harness = new LeaderHarness();
  harness.restoreSession(SHORT, 2000);
  harness.restoreSession(LONG, 5000);
  const service = harness.lead(true);
  harness.clock.time.runFor(10_000);
  assert.deepEqual(harness.closedSessions(), [`${SHORT} at 2025`], 'the other expiry is queued');
  for (const session of [SHORT, LONG, UNKNOWN_SESSION]) {
    service.fromLearner(2, 2, { type: 'renew', session, id: 7 });
    assert.deepEqual(harness.sent.pop(), { type: 'renewed', session, id: 7, isValid: false });
  }
});
