/** TTL znode ages across pauses, restarts and tree replacements. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OpCode } from '../../../node/core/request/op-code.ts';
import { CreateMode } from '../../../node/core/request/requests.ts';
import type { DataTree } from '../../../node/core/tree/data-tree.ts';
import { Replica } from '../../../node/replica/replica.ts';
import { TransientAges } from '../../../node/replica/transient-ages.ts';
import { VirtualClock } from '../../helpers/sim/virtual-time.ts';
import { SimDisk } from '../../helpers/storage/sim-disk.ts';
import { copyOf, create, TreeDriver } from '../../helpers/tree/tree-driver.ts';

const DIRECTORY = '/data/snapshots';
const TICK_MS = 2000;
const SECOND = 1000;
const HOUR = 3_600_000;

/** A server without the protocol: it starts, serves, writes and stops. */
class Peer {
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
    this.ages = new TransientAges({
      disk: this.disk,
      directory: DIRECTORY,
      replica: this.replica,
      clock: this.clock,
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
  lease(path: string): number {
    const request = { ...create(path, CreateMode.persistentWithTtl), ttlMs: 1 };
    this.driver.write({ ...request, type: OpCode.createTtl });
    this.ages.applied();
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

  take(tree: DataTree): void {
    const before = this.replica.tree;
    this.driver = new TreeDriver(tree);
    this.replica.replace(tree);
    this.ages.treeReplaced(before);
  }
}

test('ages persist across a shutdown, and downtime does not count', () => {
  const peer = new Peer();
  const first = peer.lease('/first');
  for (let night = 1; night <= 3; night += 1) {
    peer.serve(20 * HOUR);
    assert.equal(peer.ages.ageOf(first), night * 20 * HOUR);
    peer.stop();
    peer.start();
  }
  const second = peer.lease('/second');
  peer.serve(HOUR);
  assert.equal(peer.ages.ageOf(first), 61 * HOUR);
  assert.equal(peer.ages.ageOf(second), HOUR);
});

test('a kill loses at most half of the time served since startup, and at most an hour', () => {
  for (const ranMs of [21 * SECOND, 5 * 60 * SECOND, HOUR, 9 * HOUR]) {
    const peer = new Peer();
    const first = peer.lease('/first');
    for (let kills = 1; kills <= 5; kills += 1) {
      const beforeMs = peer.ages.ageOf(first);
      peer.serve(ranMs);
      peer.kill();
      peer.start();
      const lostMs = beforeMs + ranMs - peer.ages.ageOf(first);
      assert.ok(lostMs >= 0, 'a restart never increases an age');
      assert.ok(lostMs <= Math.min(HOUR, ranMs / 2 + TICK_MS), `${lostMs} of ${ranMs} ms`);
    }
  }
});

test('the file is written rarely, and never without containers or TTL znodes', () => {
  const peer = new Peer();
  peer.driver.write(create('/plain'));
  peer.serve(100 * HOUR);
  peer.stop();
  assert.equal(peer.disk.flushes, 0);
  peer.start();
  peer.lease('/lease');
  peer.serve(100 * HOUR);
  assert.ok(peer.disk.flushes >= 100 && peer.disk.flushes <= 110, `${peer.disk.flushes} flushes`);
});

test('transactions after the last save count as new', () => {
  const peer = new Peer();
  const first = peer.lease('/first');
  peer.serve(11 * SECOND);
  const second = peer.lease('/second');
  peer.serve(5 * SECOND);
  peer.kill();
  peer.start();
  peer.serve(3 * SECOND);
  assert.equal(peer.ages.ageOf(first), 13 * SECOND);
  assert.equal(peer.ages.ageOf(second), 3 * SECOND);
});

test('time without a quorum or with the process paused does not count', () => {
  const peer = new Peer();
  const first = peer.lease('/first');
  peer.serve(10 * SECOND);
  peer.ages.setServing(false);
  peer.serve(HOUR);
  assert.equal(peer.ages.ageOf(first), 10 * SECOND);
  peer.ages.setServing(true);
  peer.serve(10 * SECOND);
  peer.clock.time.nowMs += HOUR;
  assert.equal(peer.ages.ageOf(first), 20 * SECOND + 2 * TICK_MS);
});

test('a damaged file resets the ages with a warning', () => {
  const peer = new Peer();
  const first = peer.lease('/first');
  peer.serve(HOUR);
  peer.stop();
  peer.disk.poke(`${DIRECTORY}/ages`, Buffer.from('no ages'));
  peer.start();
  assert.match(peer.warnings.join(), /^cannot read \/data\/snapshots\/ages/);
  peer.serve(SECOND);
  assert.equal(peer.ages.ageOf(first), SECOND);
  peer.stop();
  peer.start();
  assert.equal(peer.warnings.length, 1, 'the next shutdown rewrote the file');
});

test('a shutdown waits for a save in progress and then saves again', () => {
  const peer = new Peer();
  const first = peer.lease('/first');
  while (peer.disk.pending === 0) peer.clock.time.runNext(HOUR);
  peer.clock.time.runFor(SECOND);
  peer.stop();
  const ageMs = peer.ages.ageOf(first);
  assert.equal(ageMs, 11 * SECOND);
  peer.start();
  assert.equal(peer.ages.ageOf(first), ageMs);
});

test("a leader's tree keeps the ages of known znodes, and new ones start at zero", () => {
  const peer = new Peer();
  const known = peer.lease('/known');
  peer.serve(HOUR);
  const leader = new Peer();
  leader.driver = new TreeDriver(copyOf(peer.driver.tree));
  const unknown = leader.lease('/unknown');
  peer.take(copyOf(leader.driver.tree));
  peer.serve(SECOND);
  assert.equal(peer.ages.ageOf(known), HOUR + SECOND);
  assert.equal(peer.ages.ageOf(unknown), SECOND);
});

test('a tree from another ensemble does not inherit ages', () => {
  const foreignTree = (zxid: number): DataTree => {
    const other = new TreeDriver();
    while (other.tree.lastZxid < zxid - 1) other.write(create(`/n${other.tree.lastZxid}`));
    const peer = new Peer();
    peer.driver = other;
    peer.lease('/lease');
    return other.tree;
  };
  const peer = new Peer();
  for (let i = 0; i < 10; i += 1) peer.lease(`/own${i}`);
  peer.serve(HOUR);
  peer.take(foreignTree(5));
  assert.equal(peer.ages.ageOf(5), 0);
  peer.serve(SECOND);
  assert.equal(peer.ages.ageOf(peer.lease('/more')), 0, 'a reused zxid has no age');
});

test('the file is rewritten when its tree is replaced', () => {
  const peer = new Peer();
  for (let i = 0; i < 10; i += 1) peer.lease(`/own${i}`);
  peer.serve(HOUR);
  const other = new TreeDriver();
  other.write(create('/plain'));
  peer.take(other.tree);
  peer.serve(TICK_MS);
  peer.kill();
  peer.start();
  const lease = peer.lease('/lease');
  peer.serve(SECOND);
  assert.equal(peer.ages.ageOf(lease), SECOND);
});
