/** TTL znode ages across pauses, restarts and tree replacements. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OpCode } from '../../../../node/core/request/op-code.ts';
import { CreateMode } from '../../../../node/core/request/requests.ts';
import type { DataTree } from '../../../../node/core/tree/data-tree.ts';
import { PauseMonitor } from '../../../../node/server/runtime/pause-monitor.ts';
import { Replica } from '../../../../node/storage/replica/replica.ts';
import { TransientAges } from '../../../../node/storage/replica/transient-ages.ts';
import { VirtualClock } from '../../../helpers/sim/virtual-time.ts';
import { SimDisk } from '../../../helpers/storage/sim-disk.ts';
import { cloneTree, create, TreeDriver } from '../../../helpers/tree/tree-driver.ts';

const DIRECTORY = '/data/snapshots';
const TICK_MS = 2000;
const SECOND = 1000;
const HOUR = 3_600_000;

/** A server without the protocol: it starts, serves, writes and stops. */
class TestServer {
  readonly disk = new SimDisk();
  readonly warnings: string[] = [];
  driver = new TreeDriver();
  clock = new VirtualClock();
  replica = new Replica(this.driver.tree, null);
  ages: TransientAges;

  constructor() {
    this.disk.makeDirectorySync(DIRECTORY);
    this.ages = this.start();
  }

  /** Simulates a new process, with a new monotonic clock and the current tree. */
  start(): TransientAges {
    this.clock = new VirtualClock();
    this.replica = new Replica(this.driver.tree, null);
    const pauses = new PauseMonitor(this.clock);
    pauses.start(() => undefined);
    this.ages = new TransientAges({
      disk: this.disk,
      directory: DIRECTORY,
      replica: this.replica,
      clock: this.clock,
      pauses,
      tickTimeMs: TICK_MS,
      log: {
        debug() {},
        info() {},
        warn: (text) => this.warnings.push(text),
        error: (text) => assert.fail(text),
      },
    });
    this.ages.setServing(true);
    return this.ages;
  }

  /** Creates a TTL znode and returns its zxid. */
  createTtlNode(path: string): number {
    const request = { ...create(path, CreateMode.persistentWithTtl), ttlMs: 1 };
    this.driver.write({ ...request, type: OpCode.createTtl });
    this.ages.onApplied();
    return this.driver.tree.lastZxid;
  }

  serve(ms: number): void {
    const endMs = this.clock.monotonicMs() + ms;
    while (this.clock.time.runNext(endMs)) this.disk.run();
    this.clock.time.runFor(endMs - this.clock.monotonicMs());
  }

  /** A clean shutdown. */
  stop(): void {
    let isDone = false;
    this.ages.close(() => {
      isDone = true;
    });
    this.disk.run();
    assert.ok(isDone);
  }

  kill(): void {
    this.disk.kill();
  }

  replaceTree(tree: DataTree): void {
    const before = this.replica.tree;
    this.driver = new TreeDriver(tree);
    this.replica.replace(tree);
    this.ages.onTreeReplaced(before);
  }
}

test('ages persist across a shutdown, and downtime does not count', () => {
  const server = new TestServer();
  const first = server.createTtlNode('/first');
  for (let restarts = 1; restarts <= 3; restarts += 1) {
    server.serve(20 * HOUR);
    assert.equal(server.ages.ageOf(first), restarts * 20 * HOUR);
    server.stop();
    server.start();
  }
  const second = server.createTtlNode('/second');
  server.serve(HOUR);
  assert.equal(server.ages.ageOf(first), 61 * HOUR);
  assert.equal(server.ages.ageOf(second), HOUR);
});

test('a kill loses at most half of the time served since startup, and at most an hour', () => {
  for (const uptimeMs of [21 * SECOND, 5 * 60 * SECOND, HOUR, 9 * HOUR]) {
    const server = new TestServer();
    const first = server.createTtlNode('/first');
    for (let kills = 1; kills <= 5; kills += 1) {
      const beforeMs = server.ages.ageOf(first);
      server.serve(uptimeMs);
      server.kill();
      server.start();
      const lostMs = beforeMs + uptimeMs - server.ages.ageOf(first);
      assert.ok(lostMs >= 0, 'a restart never increases an age');
      assert.ok(lostMs <= Math.min(HOUR, uptimeMs / 2 + TICK_MS), `${lostMs} of ${uptimeMs} ms`);
    }
  }
});

test('the file is written rarely, and never without containers or TTL znodes', () => {
  const server = new TestServer();
  server.driver.write(create('/plain'));
  server.serve(100 * HOUR);
  server.stop();
  assert.equal(server.disk.flushes, 0);
  server.start();
  server.createTtlNode('/lease');
  server.serve(100 * HOUR);
  assert.ok(
    server.disk.flushes >= 100 && server.disk.flushes <= 110,
    `${server.disk.flushes} flushes`,
  );
});

test('transactions after the last save count as new', () => {
  const server = new TestServer();
  const first = server.createTtlNode('/first');
  server.serve(11 * SECOND);
  const second = server.createTtlNode('/second');
  server.serve(5 * SECOND);
  server.kill();
  server.start();
  server.serve(3 * SECOND);
  assert.equal(server.ages.ageOf(first), 13 * SECOND);
  assert.equal(server.ages.ageOf(second), 3 * SECOND);
});

test('time without a quorum or with the process paused does not count', () => {
  const server = new TestServer();
  const first = server.createTtlNode('/first');
  server.serve(10 * SECOND);
  server.ages.setServing(false);
  server.serve(HOUR);
  assert.equal(server.ages.ageOf(first), 10 * SECOND);
  server.ages.setServing(true);
  server.serve(10 * SECOND);
  server.clock.time.nowMs += HOUR;
  assert.equal(server.ages.ageOf(first), 20.5 * SECOND, 'a pause begins at the next timer');
});

test('a damaged file resets the ages with a warning', () => {
  const server = new TestServer();
  const first = server.createTtlNode('/first');
  server.serve(HOUR);
  server.stop();
  server.disk.poke(`${DIRECTORY}/ages`, Buffer.from('no ages'));
  server.start();
  assert.match(server.warnings.join(), /^cannot read \/data\/snapshots\/ages/);
  server.serve(SECOND);
  assert.equal(server.ages.ageOf(first), SECOND);
  server.stop();
  server.start();
  assert.equal(server.warnings.length, 1, 'the next shutdown rewrote the file');
});

test('a shutdown waits for a save in progress and then saves again', () => {
  const server = new TestServer();
  const first = server.createTtlNode('/first');
  while (server.disk.pending === 0) server.clock.time.runNext(HOUR);
  server.clock.time.runFor(SECOND);
  server.stop();
  const ageMs = server.ages.ageOf(first);
  assert.equal(ageMs, 11 * SECOND);
  server.start();
  assert.equal(server.ages.ageOf(first), ageMs);
});

test("a leader's tree keeps the ages of known znodes, and new ones start at zero", () => {
  const server = new TestServer();
  const known = server.createTtlNode('/known');
  server.serve(HOUR);
  const leader = new TestServer();
  leader.driver = new TreeDriver(cloneTree(server.driver.tree));
  const unknown = leader.createTtlNode('/unknown');
  server.replaceTree(cloneTree(leader.driver.tree));
  server.serve(SECOND);
  assert.equal(server.ages.ageOf(known), HOUR + SECOND);
  assert.equal(server.ages.ageOf(unknown), SECOND);
});

test('a tree from another ensemble does not inherit ages', () => {
  const createForeignTree = (zxid: number): DataTree => {
    const other = new TreeDriver();
    while (other.tree.lastZxid < zxid - 1) other.write(create(`/n${other.tree.lastZxid}`));
    const server = new TestServer();
    server.driver = other;
    server.createTtlNode('/lease');
    return other.tree;
  };
  const server = new TestServer();
  for (let i = 0; i < 10; i += 1) server.createTtlNode(`/own${i}`);
  server.serve(HOUR);
  server.replaceTree(createForeignTree(5));
  assert.equal(server.ages.ageOf(5), 0);
  server.serve(SECOND);
  assert.equal(server.ages.ageOf(server.createTtlNode('/more')), 0, 'a reused zxid has no age');
});

test('the file is rewritten when its tree is replaced', () => {
  const server = new TestServer();
  for (let i = 0; i < 10; i += 1) server.createTtlNode(`/own${i}`);
  server.serve(HOUR);
  const other = new TreeDriver();
  other.write(create('/plain'));
  server.replaceTree(other.tree);
  server.serve(TICK_MS);
  server.kill();
  server.start();
  const lease = server.createTtlNode('/lease');
  server.serve(SECOND);
  assert.equal(server.ages.ageOf(lease), SECOND);
});
