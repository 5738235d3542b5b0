/**
 * Regression tests for known session and ephemeral bugs in ZooKeeper and other systems, run against
 * the leader service on virtual time. Those that need a restart are in boards.test.ts.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LIMITS } from '../../node/core/limits.ts';
import { OpCode } from '../../node/core/request/op-code.ts';
import { CreateMode } from '../../node/core/request/requests.ts';
import { SessionId } from '../../node/core/session-id.ts';
import { TreeImage } from '../../node/core/tree/tree-image.ts';
import { createRequest, LeaderHarness } from '../helpers/tree/leader-bench.ts';
import {
  CLOSE,
  create,
  header,
  OTHER_SESSION,
  SESSION,
  TreeDriver,
} from '../helpers/tree/tree-driver.ts';

const CLIENT = new SessionId(0x02000000, 1);
const TIMEOUT_MS = 4000;
const EPHEMERAL = createRequest('/lock', CreateMode.ephemeral);
const NEXT_EPHEMERAL = createRequest('/late', CreateMode.ephemeral);
const CLOSE_SESSION = { type: OpCode.closeSession } as const;
const SYNC = { type: OpCode.sync, path: '/' } as const;

test('an ephemeral created while its session closes does not outlive the session', () => {
  // ZOOKEEPER-1208, 2355, 3102, 3471, 2926. closeSession listed the session's ephemerals either
  // when it was requested or when it was applied, and missed an in-flight create between the two.
  const bench = new LeaderHarness();
  bench.restoreSession(CLIENT, TIMEOUT_MS);
  bench.lead(true);
  assert.equal(bench.forward(2, CLIENT, EPHEMERAL), `type ${OpCode.create}`);
  assert.equal(bench.forward(2, CLIENT, CLOSE_SESSION), `type ${OpCode.closeSession}`);
  const txn = bench.proposed.at(-1)?.txn;
  assert.deepEqual(txn?.type === OpCode.closeSession ? txn.paths : null, ['/lock']);
  assert.equal(bench.forward(2, CLIENT, NEXT_EPHEMERAL), 'error -112');
});

test('a delayed request from the old connection neither writes nor locks out the new owner', () => {
  // ZOOKEEPER-484, 710, 907, 2886. The session has moved to server 3. A request that server 2 read
  // earlier arrives last, and must neither be executed nor move the session back.
  const bench = new LeaderHarness();
  bench.restoreSession(CLIENT, TIMEOUT_MS);
  bench.lead();
  assert.equal(bench.forward(2, CLIENT, EPHEMERAL), `type ${OpCode.create}`);
  assert.equal(bench.revalidate(3, CLIENT, TIMEOUT_MS), true);
  assert.equal(bench.forward(2, CLIENT, NEXT_EPHEMERAL), 'error -118');
  assert.equal(bench.forward(3, CLIENT, NEXT_EPHEMERAL), `type ${OpCode.create}`);
});

test('a snapshot does not restore the ephemerals of a closed session', () => {
  // ZOOKEEPER-1367. A server was synchronized while sessions opened and closed. Its session table
  // and its tree came from different points in time, which left ephemerals without a session.
  const driver = new TreeDriver();
  for (const session of [SESSION, OTHER_SESSION]) {
    driver.write({ type: OpCode.createSession, timeoutMs: TIMEOUT_MS }, { session });
  }
  driver.write(create('/ends', CreateMode.ephemeral));
  driver.write(create('/stays', CreateMode.ephemeral), { session: OTHER_SESSION });
  const walk = driver.tree.startWalk();
  driver.write(CLOSE);
  const image = new TreeImage();
  for (const { id, timeoutMs } of walk.sessions) image.addSession(id, timeoutMs);
  for (const node of walk.next(100)) image.addNode(node);
  const tree = image.finish(walk.zxid);
  tree.apply(header(driver.tree.lastZxid), { type: OpCode.closeSession, paths: ['/ends'] });
  assert.deepEqual(tree.ephemeralsOf(SESSION), []);
  assert.equal(tree.get('/ends'), undefined);
  // The next leader tracks only the remaining session.
  const bench = new LeaderHarness(false, tree);
  bench.lead();
  bench.clock.time.runFor(20_000);
  assert.deepEqual(bench.closedSessions(), [`${OTHER_SESSION} at 4025`]);
  assert.equal(tree.ephemeralsCount, 0);
});

test('a stalled leader does not expire sessions that were active on other servers', () => {
  // A slow SD card or a throttled CPU stalls the leader for longer than the session timeout. The
  // clients' servers did receive heartbeats, but only report them when the leader pings.
  const bench = new LeaderHarness();
  bench.restoreSession(CLIENT, TIMEOUT_MS);
  bench.lead();
  bench.clock.time.runFor(2000);
  bench.clock.time.nowMs += 60_000;
  bench.clock.time.runFor(1000);
  assert.deepEqual(bench.closedSessions(), []);
  // The session keeps the rest of its timeout.
  bench.clock.time.runFor(5000);
  assert.deepEqual(bench.closedSessions(), [`${CLIENT} at 63525`]);
});

test('a deposed leader does not expire sessions', () => {
  // etcd 15247, 12528, 13527. A leader with a stalled disk was deposed and missed lease renewals.
  // When its disk recovered, it revoked those leases through its successor.
  const bench = new LeaderHarness();
  bench.restoreSession(CLIENT, TIMEOUT_MS);
  const service = bench.lead();
  bench.clock.time.runFor(2000);
  service.stop();
  bench.clock.time.runFor(60_000);
  assert.deepEqual(bench.closedSessions(), []);
});

test('a sync gives its session a full timeout, and does not shorten a renegotiated one', () => {
  const bench = new LeaderHarness();
  const other = new SessionId(0x02000000, 2);
  for (const session of [CLIENT, other]) bench.restoreSession(session, TIMEOUT_MS);
  bench.lead();
  bench.clock.time.runFor(3000);
  bench.revalidate(2, other, 10_000);
  for (const session of [CLIENT, other]) bench.forward(2, session, SYNC);
  bench.clock.time.runFor(20_000);
  assert.deepEqual(bench.closedSessions(), [`${CLIENT} at 8525`, `${other} at 13400`]);
});

test('a session whose expiry is still queued is closed once, before its sync', () => {
  const bench = new LeaderHarness();
  // More sessions expire together than the leader closes in one batch.
  const sessions = Array.from({ length: 300 }, (_, i) => new SessionId(0x01000000, i + 1));
  for (const session of [...sessions, CLIENT]) bench.restoreSession(session, TIMEOUT_MS);
  bench.lead(true);
  bench.clock.time.runFor(5000);
  const closes = (): number =>
    bench.closedSessions().filter((text) => text.startsWith(`${CLIENT} `)).length;
  assert.equal(closes(), 0);
  bench.forward(2, CLIENT, SYNC);
  assert.deepEqual([closes(), bench.syncs], [1, [bench.proposed.length]]);
  for (const proposal of [...bench.proposed]) bench.commit(proposal);
  bench.clock.time.runFor(1000);
  assert.deepEqual([closes(), bench.closedSessions().length], [1, sessions.length + 1]);
});

test('a learner is disconnected if too many syncs wait for a quorum', () => {
  const bench = new LeaderHarness();
  const service = bench.lead();
  for (let i = 1; i < LIMITS.pendingSyncsMax; i += 1) service.sync(CLIENT);
  for (const sid of [2, 3]) bench.forward(sid, CLIENT, SYNC);
  assert.deepEqual([service.pendingSyncs, bench.disconnected], [LIMITS.pendingSyncsMax, [3]]);
});
