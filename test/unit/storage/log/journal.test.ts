/** Group commit, ordering, limits and failure handling of an open journal. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { makeZxid } from '../../../../node/core/zxid.ts';
import { DiskFullError } from '../../../../node/storage/log/errors.ts';
import { END_MARK_BYTES } from '../../../../node/storage/log/journal/end-mark.ts';
import {
  type BatchReport,
  largeRecordBytes,
} from '../../../../node/storage/log/journal/journal.ts';
import { readJournal } from '../../../../node/storage/log/journal/journal-reader.ts';
import {
  ALLOCATION_RATIO,
  isSnapshotDue,
  LOG_BYTES_MIN,
} from '../../../../node/storage/log/snapshots/retention.ts';
import {
  appendNow,
  JOURNAL,
  options,
  recover,
  segmentPaths,
  snapshotNow,
  txn,
  txns,
  zxidsOf,
} from '../../../helpers/storage/log-journal.ts';
import { SimDisk } from '../../../helpers/storage/sim-disk.ts';

test('appends made during a flush form one batch with one flush', () => {
  const disk = new SimDisk();
  const reports: BatchReport[] = [];
  const { journal } = recover(disk, { onBatch: (report) => reports.push(report) });
  const order: number[] = [];
  const append = (counter: number): void => {
    journal.append([txn(1, counter)], 0, () => order.push(counter));
  };
  append(1);
  const flushes = disk.flushes;
  for (let counter = 2; counter <= 50; counter += 1) append(counter);
  assert.deepEqual(order, []);
  disk.runNext();
  assert.deepEqual(order, [1]);
  disk.run();
  assert.deepEqual(
    order,
    Array.from({ length: 50 }, (_, i) => i + 1),
  );
  assert.equal(disk.flushes - flushes, 2);
  assert.deepEqual(
    reports.map((report) => report.records),
    [1, 49],
  );
  assert.equal(zxidsOf(recover(disk)).length, 50);
});

test('a large batch of small records does not count as large records', () => {
  const { journal } = recover(new SimDisk());
  const before = largeRecordBytes();
  const small = Array.from({ length: 100 }, (_, i) => txn(1, i + 1, 200));
  journal.append([...small, txn(1, 101, 10_000)], 0, () => {});
  assert.equal(Math.round((largeRecordBytes() - before) / 1000), 10);
});

test('a batch report has the queue length and the wait times', () => {
  const disk = new SimDisk();
  const reports: BatchReport[] = [];
  const { journal } = recover(disk, {
    batchBytesMax: 1000,
    onBatch: (report) => reports.push(report),
  });
  journal.append([txn(1, 1)], 0, () => {});
  journal.append(txns(1, 2, 3), 0, () => {});
  journal.append([txn(1, 4, 600)], 0, () => {});
  journal.append([txn(1, 5, 600)], 0, () => {});
  disk.run();
  const actual = reports.map(({ queuedRecords, records, appends }) => [
    ...[queuedRecords, records, appends.length],
  ]);
  assert.deepEqual(actual, [
    [1, 1, 1],
    [4, 3, 2],
    [1, 1, 1],
  ]);
  for (const { appends, startedAtMs, durableAtMs, flushMs } of reports) {
    for (const { appendedAtMs } of appends) assert.ok(appendedAtMs <= startedAtMs);
    assert.ok(flushMs > 0 && durableAtMs - flushMs >= startedAtMs);
  }
  const [first, second] = reports;
  assert.ok(first !== undefined && second !== undefined);
  assert.ok((second.appends[0]?.appendedAtMs ?? 0) > (first.appends[0]?.appendedAtMs ?? 0));
  assert.ok(second.startedAtMs >= first.durableAtMs);
});

test('the next batch is submitted before the previous one is acknowledged', () => {
  const disk = new SimDisk();
  const { journal } = recover(disk);
  let pending = -1;
  journal.append([txn(1, 1)], 0, () => {
    pending = disk.pending;
  });
  journal.append([txn(1, 2)], 0, () => {});
  disk.run();
  assert.equal(pending, 1);
});

test('appends to an idle journal wait for the end of the event-loop iteration', () => {
  const disk = new SimDisk();
  const deferred: (() => void)[] = [];
  const { journal } = recover(disk, { defer: (run) => deferred.push(run) });
  for (let counter = 1; counter <= 5; counter += 1) {
    journal.append([txn(1, counter)], 0, () => {});
  }
  assert.equal(disk.pending, 0);
  assert.equal(deferred.length, 1);
  const flushes = disk.flushes;
  deferred[0]?.();
  disk.run();
  assert.equal(disk.flushes - flushes, 1);
});

test('a batch is capped in bytes, and an append is never split', () => {
  const disk = new SimDisk();
  const sizes: number[] = [];
  const { journal } = recover(disk, {
    batchBytesMax: 1000,
    onBatch: (report) => sizes.push(report.records),
  });
  journal.append([txn(1, 1)], 0, () => {});
  journal.append(txns(1, 2, 3), 0, () => {});
  journal.append([txn(1, 4, 600)], 0, () => {});
  journal.append([txn(1, 5, 600)], 0, () => {});
  journal.append(txns(1, 6, 40), 0, () => {});
  journal.append([txn(1, 41)], 0, () => {});
  assert.ok(journal.queuedBytes > 4000);
  disk.run();
  assert.equal(journal.queuedBytes, 0);
  assert.deepEqual(sizes, [1, 3, 1, 35, 1]);
  assert.equal(zxidsOf(recover(disk)).length, 41);
});

for (const [step, operation] of [
  ['write', 1],
  ['flush', 2],
] as const) {
  test(`a failed ${step} is reported once and never retried`, () => {
    const disk = new SimDisk();
    const failures: Error[] = [];
    const { journal } = recover(disk, { onFailed: (error) => failures.push(error) });
    let durableCount = 0;
    disk.failAt(disk.operations + operation, { type: 'error', code: 'EIO' });
    for (let counter = 1; counter <= 3; counter += 1) {
      journal.append([txn(1, counter)], 0, () => {
        durableCount += 1;
      });
    }
    disk.run();
    const { operations } = disk;
    journal.append([txn(1, 4)], 0, () => {
      durableCount += 1;
    });
    let purges = 0;
    journal.purge(() => {
      purges += 1;
    });
    disk.run();
    assert.equal(purges, 1, 'purge still calls back');
    assert.equal(failures.length, 1);
    assert.equal(durableCount, 0);
    assert.equal(disk.operations, operations, 'no disk operation follows the failure');
  });
}

test('a nearly full disk is reported while the open segment still has space', () => {
  for (const hasOnFull of [true, false]) {
    const disk = new SimDisk({ capacityBytes: 2500 + END_MARK_BYTES });
    const events: string[] = [];
    const onFull = (error: Error): void => {
      assert.ok(error instanceof DiskFullError);
      events.push('full');
    };
    const { journal } = recover(disk, {
      segmentBytes: 1024,
      onFailed: (error) => events.push(error.name),
      ...(hasOnFull ? { onFull } : {}),
    });
    let durableCount = 0;
    let durableWhenFull = 0;
    for (let counter = 1; counter <= 40; counter += 1) {
      journal.append([txn(1, counter)], 0, () => {
        durableCount = counter;
      });
      disk.run();
      if (events.length === 0) durableWhenFull = counter;
    }
    assert.deepEqual(events, hasOnFull ? ['full', 'DiskFullError'] : ['DiskFullError']);
    assert.ok(durableCount >= durableWhenFull + (hasOnFull ? 3 : 0));
    assert.ok(
      !disk.listSync('/j').some((name) => name.endsWith('.tmp')),
      'no temporary file remains',
    );
    disk.kill();
    disk.clearFaults();
    assert.throws(() => recover(disk, { segmentBytes: 1024 }), DiskFullError);
    assert.equal(readJournal(options(disk))?.history.txns.length, durableCount);
  }
});

test('a startup without space for its segment writes nothing', () => {
  const disk = new SimDisk({ capacityBytes: 20_000 + END_MARK_BYTES });
  recover(disk);
  const before = disk.listSync(JOURNAL);
  const { flushes } = disk;
  assert.throws(() => recover(disk), DiskFullError);
  assert.deepEqual(disk.listSync(JOURNAL), before);
  assert.equal(disk.flushes, flushes);
});

test('a startup that exceeds a quota leaves no partial segment', () => {
  const disk = new SimDisk();
  recover(disk);
  const before = disk.listSync(JOURNAL);
  // Creating the file succeeds, and the first write fails.
  disk.failAt(disk.operations + 2, { type: 'error', code: 'EDQUOT' });
  assert.throws(() => recover(disk), DiskFullError);
  assert.deepEqual(disk.listSync(JOURNAL), before);
});

test('a full disk at the first startup throws DiskFullError', () => {
  assert.throws(() => recover(new SimDisk({ capacityBytes: 10 })), DiskFullError);
});

test('close flushes pending appends and ignores later ones', () => {
  const disk = new SimDisk();
  const { journal } = recover(disk);
  const events: string[] = [];
  journal.append([txn(1, 1)], 0, () => events.push('durable 1'));
  journal.append([txn(1, 2)], 0, () => events.push('durable 2'));
  journal.close(() => events.push('closed'));
  journal.append([txn(1, 3)], 0, () => events.push('durable 3'));
  disk.run();
  assert.deepEqual(events, ['durable 1', 'durable 2', 'closed']);
  journal.close(() => events.push('closed again'));
  assert.equal(events.at(-1), 'closed again');
  assert.equal(recover(disk).txns.length, 2);
});

test('truncations and resets below the commit point violate an invariant', () => {
  const harness = { disk: new SimDisk(), recovered: recover(new SimDisk()) };
  harness.recovered = recover(harness.disk);
  appendNow(harness, txns(1, 1, 5), makeZxid(1, 4));
  const { journal } = harness.recovered;
  const assertRejected = (zxid: number, type: 'truncate' | 'reset'): void => {
    const record =
      type === 'truncate'
        ? ({ type: 'truncate', zxid } as const)
        : ({ type: 'snapshot', zxid, isReset: true } as const);
    assert.throws(
      () => journal.append([record], 0, () => {}),
      /an appended record continues the journal/,
    );
  };
  assertRejected(makeZxid(1, 3), 'truncate');
  assertRejected(makeZxid(1, 3), 'reset');
});

test('a snapshot from a leader that failed before UPTODATE may be replaced by an older one', () => {
  const harness = { disk: new SimDisk(), recovered: recover(new SimDisk()) };
  harness.recovered = recover(harness.disk);
  appendNow(harness, txns(1, 1, 5), makeZxid(1, 4));
  const confirmed = makeZxid(1, 4);
  snapshotNow(harness, makeZxid(2, 9), true, confirmed);
  harness.recovered = recover(harness.disk);
  assert.equal(harness.recovered.committed, makeZxid(2, 9));
  assert.equal(harness.recovered.confirmed, confirmed);
  snapshotNow(harness, makeZxid(1, 5), true, confirmed);
  harness.recovered = recover(harness.disk);
  assert.equal(harness.recovered.snapshotZxid, makeZxid(1, 5));
  assert.equal(harness.recovered.confirmed, confirmed);
  // The next leader is established, so its snapshot is committed.
  appendNow(harness, [txn(1, 6)], makeZxid(1, 5));
  harness.recovered = recover(harness.disk);
  assert.equal(harness.recovered.confirmed, makeZxid(1, 5));
  const reset = { type: 'snapshot', zxid: makeZxid(1, 4), isReset: true } as const;
  const again = (): void => harness.recovered.journal.append([reset], 0, () => {});
  assert.throws(again, /an appended record continues the journal/);
});

test('a snapshot is due when the journal is large relative to the last snapshot', () => {
  const written = (writtenBytes: number) => ({ writtenBytes, allocatedBytes: 0 });
  assert.equal(isSnapshotDue(written(LOG_BYTES_MIN - 1), 0), false);
  assert.equal(isSnapshotDue(written(LOG_BYTES_MIN), 0), true);
  assert.equal(isSnapshotDue(written(LOG_BYTES_MIN), LOG_BYTES_MIN), false);
  assert.equal(isSnapshotDue(written(LOG_BYTES_MIN * 2), LOG_BYTES_MIN), true);
  const allocated = (allocatedBytes: number) => ({
    writtenBytes: 0,
    allocatedBytes,
  });
  assert.equal(isSnapshotDue(allocated(ALLOCATION_RATIO * LOG_BYTES_MIN - 1), 0), false);
  assert.equal(isSnapshotDue(allocated(ALLOCATION_RATIO * LOG_BYTES_MIN), 0), true);
});

test('the snapshot trigger counts the bytes actually written, also after a restart', () => {
  const layout = { blockBytes: 512, segmentBytes: 4096 };
  const disk = new SimDisk();
  const harness = { disk, recovered: recover(disk, layout) };
  for (let i = 1; i <= 10; i += 1) appendNow(harness, [txn(1, i)], makeZxid(1, i));
  const { sinceSnapshot } = harness.recovered.journal;
  assert.deepEqual(sinceSnapshot, { writtenBytes: 10 * 512, allocatedBytes: 4096 });
  const again = recover(disk.clone(), layout).journal.sinceSnapshot;
  // Includes the batch and the segment that the first startup wrote.
  assert.deepEqual(again, { writtenBytes: 11 * 512, allocatedBytes: 2 * 4096 });
  snapshotNow(harness, makeZxid(1, 5));
  assert.deepEqual(harness.recovered.journal.sinceSnapshot, {
    writtenBytes: 512,
    allocatedBytes: 0,
  });
  const last = recover(disk.clone(), layout).journal.sinceSnapshot;
  assert.ok(last.writtenBytes <= 512 && last.allocatedBytes === 0);
});

test('a local snapshot older than the leader snapshot is ignored', () => {
  const harness = { disk: new SimDisk(), recovered: recover(new SimDisk()) };
  harness.recovered = recover(harness.disk);
  appendNow(harness, txns(1, 1, 5), makeZxid(1, 5));
  snapshotNow(harness, makeZxid(2, 7), true);
  snapshotNow(harness, makeZxid(1, 4));
  appendNow(harness, [txn(2, 8)]);
  const recovered = recover(harness.disk);
  assert.equal(recovered.snapshotZxid, makeZxid(2, 7));
  assert.deepEqual(zxidsOf(recovered), [makeZxid(2, 8)]);
});

test('a segment rolls when the next batch does not fit', () => {
  const disk = new SimDisk();
  const harness = { disk, recovered: recover(disk, { segmentBytes: 1024 }) };
  for (let counter = 1; counter <= 40; counter += 1) appendNow(harness, [txn(1, counter)]);
  const paths = segmentPaths(disk);
  assert.ok(paths.length > 3);
  for (const path of paths) assert.equal(disk.peek(path).length, 1024);
  assert.equal(paths.length, harness.recovered.journal.segmentCount);
});

test('an abandoned journal stops writing and runs no callbacks', () => {
  for (const completedWrites of [0, 1]) {
    const disk = new SimDisk();
    const { journal } = recover(disk);
    const acknowledged: number[] = [];
    journal.append([txn(1, 1)], 0, () => acknowledged.push(1));
    journal.append([txn(1, 2)], 0, () => acknowledged.push(2));
    for (let i = 0; i < completedWrites; i += 1) disk.runNext();
    journal.abandon();
    // Only operations that were already submitted may still run.
    const submitted = disk.pending;
    const before = disk.operations;
    disk.run();
    journal.append([txn(1, 3)], 0, () => acknowledged.push(3));
    disk.run();
    // A durable write counts as two operations: the write and the flush.
    assert.ok(
      disk.operations - before <= 2 * submitted,
      `${disk.operations - before} after ${completedWrites}`,
    );
    assert.deepEqual(acknowledged, completedWrites === 0 ? [] : [1]);
  }
});
