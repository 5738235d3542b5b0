/**
 * Sessions and ephemerals as they once went wrong, in ZooKeeper or elsewhere: told to the leader's
 * service, on virtual time. Where it takes a restart, see boards.test.ts.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OpCode } from '../../node/core/request/op-code.ts';
import { CreateMode } from '../../node/core/request/requests.ts';
import { SessionId } from '../../node/core/session-id.ts';
import { TreeImage } from '../../node/core/tree/tree-image.ts';
import { createOf, LeaderBench } from '../helpers/tree/leader-bench.ts';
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
const EPHEMERAL = createOf('/lock', CreateMode.ephemeral);
const NEXT_EPHEMERAL = createOf('/late', CreateMode.ephemeral);
const CLOSE_SESSION = { type: OpCode.closeSession } as const;

test('an ephemeral that is created while its session closes stays for ever', () => {
  // ZOOKEEPER-1208, 2355, 3102, 3471, 2926. The end of the session listed what it owned when it was
  // applied or when it was asked for, and a create on its way fell between the two.
  const bench = new LeaderBench();
  bench.history(CLIENT, TIMEOUT_MS);
  bench.lead(true);
  assert.equal(bench.forwarded(2, CLIENT, EPHEMERAL), `type ${OpCode.create}`);
  assert.equal(bench.forwarded(2, CLIENT, CLOSE_SESSION), `type ${OpCode.closeSession}`);
  const txn = bench.proposed.at(-1)?.txn;
  assert.deepEqual(txn?.type === OpCode.closeSession ? txn.paths : null, ['/lock']);
  assert.equal(bench.forwarded(2, CLIENT, NEXT_EPHEMERAL), 'error -112');
});

test('a delayed request of the old connection still writes, or locks the new owner out', () => {
  // ZOOKEEPER-484, 710, 907, 2886. The session has moved to server 3; what server 2 had read before
  // comes last, and must neither be carried out nor take the session back.
  const bench = new LeaderBench();
  bench.history(CLIENT, TIMEOUT_MS);
  bench.lead();
  assert.equal(bench.forwarded(2, CLIENT, EPHEMERAL), `type ${OpCode.create}`);
  assert.equal(bench.revalidates(3, CLIENT, TIMEOUT_MS), true);
  assert.equal(bench.forwarded(2, CLIENT, NEXT_EPHEMERAL), 'error -118');
  assert.equal(bench.forwarded(3, CLIENT, NEXT_EPHEMERAL), `type ${OpCode.create}`);
});

test('ephemerals of a session that has ended come back with a snapshot', () => {
  // ZOOKEEPER-1367. A server was synchronised while sessions came and went, and its session table
  // was made from another moment than its tree: ephemerals without a session stayed.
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
  // The next leader knows of the one session that is left, and of no other.
  const bench = new LeaderBench(false, tree);
  bench.lead();
  bench.clock.time.runFor(20_000);
  assert.deepEqual(bench.closed(), [`${OTHER_SESSION} at 5000`]);
  assert.equal(tree.ephemeralsCount, 0);
});

test('a leader that could not run ends the sessions of clients that were heard elsewhere', () => {
  // A slow card or a hot processor: the leader stands still for longer than a session lasts. The
  // clients have been heard by their servers, which say so when the leader asks, and not before.
  const bench = new LeaderBench();
  bench.history(CLIENT, TIMEOUT_MS);
  bench.lead();
  bench.clock.time.runFor(2000);
  bench.clock.time.nowMs += 60_000;
  bench.clock.time.runFor(1000);
  assert.deepEqual(bench.closed(), []);
  // What was left of its time it has now.
  bench.clock.time.runFor(5000);
  assert.deepEqual(bench.closed(), [`${CLIENT} at 64500`]);
});

test('a leader that was stuck ends all sessions when another leads', () => {
  // etcd 15247, 12528, 13527. A deposed leader whose disk came back revoked the leases that it had
  // not heard of, through its successor.
  const bench = new LeaderBench();
  bench.history(CLIENT, TIMEOUT_MS);
  const service = bench.lead();
  bench.clock.time.runFor(2000);
  service.end();
  bench.clock.time.runFor(60_000);
  assert.deepEqual(bench.closed(), []);
});
