/** When a server takes snapshots, and how it stores a leader's data. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { MetricsRegistry } from '../../../../node/common/metrics/metrics.ts';
import { ErrorCode } from '../../../../node/core/request/error-code.ts';
import { OpCode } from '../../../../node/core/request/op-code.ts';
import { DataTree } from '../../../../node/core/tree/data-tree.ts';
import type { TxnRecord } from '../../../../node/core/zab/journal-record.ts';
import { makeZxid } from '../../../../node/core/zxid.ts';
import { snapshotName } from '../../../../node/storage/log/snapshots/snapshot-format.ts';
import { HASH_KEY } from '../../../../node/storage/replica/hash-key.ts';
import { Store, type StoreOptions } from '../../../../node/storage/replica/store.ts';
import { quietLog } from '../../../helpers/mqtt/mqtt.ts';
import { VirtualClock } from '../../../helpers/sim/virtual-time.ts';
import { txn } from '../../../helpers/storage/log-journal.ts';
import { SimDisk } from '../../../helpers/storage/sim-disk.ts';
import { create, header, TreeDriver } from '../../../helpers/tree/tree-driver.ts';

const SNAPSHOTS = '/data/snapshots';
const ZNODES = 3000;

class TestServer {
  readonly disk: SimDisk;
  readonly clock = new VirtualClock();
  readonly tree = new DataTree(HASH_KEY);
  readonly store: Store;
  private counter = 0;

  constructor(
    options: Pick<StoreOptions, 'snapshotLogBytesMin' | 'onProgress'> = {},
    disk = new SimDisk(),
  ) {
    this.disk = disk;
    const onFailure = (error: Error): void => assert.fail(error);
    this.store = Store.open({
      snapshotLogBytesMin: 512 * 1024,
      ...options,
      disk: this.disk,
      dataDir: '/data',
      dataLogDir: '/data',
      sid: 1,
      journal: { segmentBytes: 4 * 1024 * 1024, isPacked: false, flushIntervalMs: 0 },
      log: quietLog,
      onDurable: () => {},
      onFailed: onFailure,
      onFull: onFailure,
      onSnapshotFailed: onFailure,
      metrics: new MetricsRegistry(),
      newSeed: undefined,
      defer: (run) => run(),
      timers: this.clock,
    }).store;
    const driver = new TreeDriver(this.tree);
    for (let i = 1; i <= ZNODES; i += 1) driver.write(create(`/n${i}`));
  }

  /** By default, logs enough to trigger a snapshot. */
  log(txns = 17, txnBytes = 64 * 1024): void {
    const records: TxnRecord[] = [];
    for (let i = 0; i < txns; i += 1) {
      this.counter += 1;
      records.push(txn(1, this.counter, txnBytes));
    }
    const committed = records.at(-1)?.zxid ?? 0;
    this.tree.apply(header(committed), { type: OpCode.error, err: ErrorCode.noNode });
    this.store.append({ records, committed, token: this.counter });
    this.disk.run();
  }

  /** Simulates a commit and runs all resulting work. */
  commit(): void {
    this.store.snapshotIfDue(this.tree, () => this.tree.lastZxid);
    this.run();
  }

  /** Starts to store and adopt a leader's tree. */
  copy(tree: DataTree, onProgress: (share: number) => void = () => {}): () => void {
    return this.store.writeCopy(tree, onProgress, (error) => {
      assert.ifError(error);
      const records = [{ type: 'snapshot', zxid: tree.lastZxid, isReset: true }] as const;
      this.store.append({ records, committed: 0, token: ++this.counter });
    });
  }

  run(): void {
    do this.disk.run();
    while (this.clock.time.runNext(Number.POSITIVE_INFINITY));
  }

  get snapshots(): readonly string[] {
    return this.disk.listSync(SNAPSHOTS).filter((name) => !name.endsWith('.start'));
  }
}

function leaderTree(epoch: number, megabytes = 0): DataTree {
  const driver = new TreeDriver(new DataTree(HASH_KEY));
  for (let i = 0; i < 2 * megabytes; i += 1)
    driver.write({ ...create(`/n${i}`), data: randomBytes(500_000) });
  driver.tree.advanceTo(makeZxid(epoch, 1));
  return driver.tree;
}

const fileOf = (epoch: number): string => snapshotName(makeZxid(epoch, 1));

test('a snapshot is taken once enough has been logged, not at startup', () => {
  const server = new TestServer({ snapshotLogBytesMin: undefined });
  server.commit();
  assert.deepEqual(server.snapshots, []);
  server.log(17, 1024 * 1024);
  server.commit();
  assert.equal(server.snapshots.length, 1);
  assert.ok(server.clock.time.nowMs > 0, 'the snapshot was rate-limited');
});

test('the rate limit ends as soon as space runs low, also after a slice of large values', () => {
  const server = new TestServer();
  const { time } = server.clock;
  server.store.writeThrottled(leaderTree(1, 4), () => {});
  while (time.nowMs < 100) {
    server.disk.run();
    assert.ok(time.runNext(Number.POSITIVE_INFINITY));
  }
  Object.assign(server.disk, { freeBytesSync: () => 8_000_000 });
  server.run();
  assert.deepEqual(server.snapshots, [fileOf(1)]);
  assert.ok(time.nowMs < 200, `${time.nowMs} ms`);
});

test('a snapshot that an abandoned copy has aborted is taken again', () => {
  const server = new TestServer();
  server.log();
  server.store.snapshotIfDue(server.tree, () => server.tree.lastZxid);
  server.disk.run();
  assert.equal(server.snapshots.length, 1, 'the temporary file exists');
  const cancel = server.copy(leaderTree(2));
  cancel();
  server.run();
  assert.deepEqual(server.snapshots, []);
  server.commit();
  assert.match(server.snapshots.join(), /^[0-9a-f]{16}\.snap$/);
});

test('the size of the last snapshot determines when the next one is due', () => {
  const server = new TestServer({ snapshotLogBytesMin: 1 });
  server.log(1, 100);
  server.commit();
  server.log(1, 100);
  server.commit();
  assert.equal(server.snapshots.length, 1, 'one more block triggers no snapshot');
  server.log();
  server.commit();
  assert.equal(server.snapshots.length, 2);
});

test('closing the store aborts its snapshot immediately and stops all writes', () => {
  const server = new TestServer();
  server.log();
  server.store.snapshotIfDue(server.tree, () => server.tree.lastZxid);
  server.disk.run();
  assert.equal(server.snapshots.length, 1, 'the file is waiting for the throttle');
  let operationsAtEnd = 0;
  server.store.close(() => {
    operationsAtEnd = server.disk.operations;
  });
  // No time passes.
  server.disk.run();
  assert.equal(server.disk.operations, operationsAtEnd);
  assert.deepEqual(server.snapshots, []);
  assert.equal(server.clock.time.nowMs, 0);
});

test('writeTree does not call back if the store is closed first', () => {
  const server = new TestServer();
  server.store.writeTree(server.tree, () => assert.fail('unexpected callback'));
  let isClosed = false;
  server.store.close(() => {
    isClosed = true;
  });
  server.disk.run();
  assert.ok(isClosed);
  assert.deepEqual(server.snapshots, []);
});

test('what is logged during a snapshot counts toward the next one', () => {
  const server = new TestServer();
  server.log();
  server.store.snapshotIfDue(server.tree, () => server.tree.lastZxid);
  server.log();
  server.run();
  assert.equal(server.snapshots.at(-1), snapshotName(server.tree.lastZxid));
});

test('a copy reports its progress while it is written and read back', () => {
  const server = new TestServer();
  const shares: number[] = [];
  server.copy(leaderTree(2, 6), (share) => shares.push(share));
  server.run();
  const steps = new Set(shares).size;
  assert.ok(steps >= 4 && shares.length >= steps + 5, `${shares}`);
});

test('an abandoned copy stops being written', () => {
  const server = new TestServer();
  let reports = 0;
  const cancel = server.copy(leaderTree(2, 6), () => {
    reports += 1;
    cancel();
  });
  server.run();
  assert.deepEqual([reports, server.snapshots], [1, []]);
});

test('a copy that is abandoned at its last step is deleted, unless a start needs the file', () => {
  const server = new TestServer();
  server.copy(leaderTree(2));
  server.run();
  for (const epoch of [3, 2]) {
    server.disk.onRenamed = server.copy(leaderTree(epoch));
    server.run();
    assert.deepEqual(server.snapshots, [fileOf(2)]);
  }
});

test('a copy aborts a regular snapshot, and replaces earlier ones once its record is durable', (t) => {
  const server = new TestServer();
  server.log();
  server.commit();
  server.log();
  const log = t.mock.method(server.store, 'log');
  server.store.snapshotIfDue(server.tree, () => 0);
  const remove = server.disk.remove.bind(server.disk);
  t.mock.method(server.disk, 'remove', (...[file, done]: Parameters<typeof remove>) => {
    assert.equal(server.store.journal.isWriting, false);
    remove(file, done);
  });
  server.copy(leaderTree(2));
  server.run();
  assert.equal(log.mock.callCount(), 0, 'the regular snapshot is not recorded');
  assert.deepEqual(server.snapshots, [fileOf(2)]);
  assert.ok(server.store.canSnapshot);
});

test('a start deletes the copies that were never adopted', () => {
  const server = new TestServer();
  server.copy(leaderTree(3));
  server.run();
  for (const epoch of [2, 4]) server.store.writeTree(leaderTree(epoch), assert.ifError);
  server.run();
  assert.equal(server.snapshots.length, 3);
  assert.deepEqual(new TestServer({}, server.disk).snapshots, [fileOf(3)]);
});

test('a long DIFF reports its progress', () => {
  const reports: string[] = [];
  const server = new TestServer({
    onProgress: (token, share) => reports.push(`${token} ${share}`),
  });
  const txns = [1, 2, 3].map((counter) => txn(1, counter, 1_000_000));
  server.store.append({
    records: [...txns, { type: 'promise', epoch: 2 }],
    committed: 0,
    token: 7,
  });
  server.run();
  assert.deepEqual(reports, ['7 0.25', '7 0.5']);
});
