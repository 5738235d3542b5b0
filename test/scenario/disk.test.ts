/**
 * Regression tests for known storage bugs, on the simulated disk. A scenario is run with a power
 * cut after each disk operation in turn, and the journal is then recovered.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Prng } from '../../node/core/prng.ts';
import { makeZxid, type Zxid } from '../../node/core/zxid.ts';
import { type Recovered, recoverJournal } from '../../node/storage/log/journal/recovery.ts';
import { writeSnapshot } from '../../node/storage/log/snapshots/snapshot-writer.ts';
import {
  appendNow,
  createSnapshotSource,
  JOURNAL,
  node,
  options,
  recover,
  SID,
  SNAPSHOTS,
  segmentPaths,
  snapshotFiles,
  snapshotNow,
  txn,
  txnBytes,
  txns,
  zxidsOf,
} from '../helpers/storage/log-journal.ts';
import { SimDisk } from '../helpers/storage/sim-disk.ts';

const at = makeZxid;
const SMALL_SEGMENTS = { segmentBytes: 768 };

interface JournalContext {
  readonly disk: SimDisk;
  readonly recovered: Recovered;
}

/**
 * Runs `scenario` repeatedly on copies of `disk`, cutting the power one operation later each time.
 * `check` receives the recovered state and the last step that the scenario completed.
 */
function cutPowerAfterEachOperation(
  disk: SimDisk,
  scenario: (context: JournalContext, markStep: (step: number) => void) => void,
  check: (recovered: Recovered, lastStep: number) => void,
): void {
  for (let operation = 1; ; operation += 1) {
    let hasCompleted = false;
    for (const seed of [1, 2, 3]) {
      const copy = disk.clone();
      copy.failAt(operation, { type: 'crash' });
      let lastStep = 0;
      try {
        scenario(
          { disk: copy, recovered: recoverJournal(options(copy, SMALL_SEGMENTS)) },
          (step) => {
            lastStep = step;
          },
        );
      } catch (error) {
        // `appendNow` throws if the power cut prevents the append from completing.
        if (!copy.hasCrashed) throw error;
      }
      hasCompleted = !copy.hasCrashed;
      copy.powerCut(new Prng(operation * 10 + seed));
      check(recover(copy, SMALL_SEGMENTS), lastStep);
    }
    if (hasCompleted) {
      assert.ok(operation > 3, 'the scenario has enough disk operations');
      return;
    }
  }
}

function prepareDisk(scenario: (context: JournalContext) => void): SimDisk {
  const disk = new SimDisk();
  scenario({ disk, recovered: recover(disk, SMALL_SEGMENTS) });
  return disk;
}

test('a crash between the two epoch writes neither prevents a start nor lowers an epoch', () => {
  // ZOOKEEPER-1653, 2307, 2354, 4269 and ClickHouse Keeper 113654. The epochs were stored in two
  // files, each replaced by a rename or by delete and rewrite. A crash left them inconsistent or
  // missing. Here, a `promise` record stores acceptedEpoch and an `epoch` record currentEpoch.
  const disk = prepareDisk((context) => {
    appendNow(context, [
      { type: 'promise', epoch: 1 },
      { type: 'epoch', epoch: 1, base: 0 },
    ]);
    appendNow(context, txns(1, 1, 3), at(1, 3));
  });
  cutPowerAfterEachOperation(
    disk,
    (context, markStep) => {
      appendNow(context, [{ type: 'promise', epoch: 2 }], at(1, 3));
      markStep(1);
      appendNow(context, [txn(1, 4), { type: 'epoch', epoch: 2, base: at(1, 4) }], at(1, 3));
      markStep(2);
    },
    ({ promisedEpoch, currentEpoch, txns: found }, lastStep) => {
      assert.ok(promisedEpoch >= (lastStep >= 1 ? 2 : 1));
      assert.ok(currentEpoch >= (lastStep >= 2 ? 2 : 1));
      assert.ok(currentEpoch <= promisedEpoch);
      if (currentEpoch === 2) assert.equal(found.length, 4, 'the history is written first');
    },
  );
});

test('an interrupted truncation leaves no hole in the journal', () => {
  // Seen in ZooKeeper 3.8.0, and ClickHouse Keeper 112101. The first file was truncated but the
  // later ones were not yet deleted, so transactions 1 to 3 and 6 to 10 were loaded without an
  // error.
  const disk = prepareDisk((context) => {
    for (let i = 1; i <= 10; i += 1) appendNow(context, [txn(1, i)], at(1, Math.min(i, 3)));
    assert.ok(segmentPaths(context.disk).length > 2, 'the journal has several segments');
  });
  cutPowerAfterEachOperation(
    disk,
    (context, markStep) => {
      const records = [{ type: 'truncate', zxid: at(1, 3) } as const, ...txns(2, 1, 2)];
      appendNow(context, [...records, { type: 'epoch', epoch: 2, base: at(2, 2) }], at(1, 3));
      markStep(1);
    },
    (recovered, lastStep) => {
      const all = zxidsOf(recovered);
      const kept = all.filter((zxid) => zxid < at(2, 0));
      const isConsistent = kept.length === 10 || kept.length === 3;
      assert.ok(isConsistent, `${all} is neither before nor after the truncation`);
      if (recovered.currentEpoch === 2 || lastStep === 1) {
        assert.deepEqual(all, [...range(1, 3), at(2, 1), at(2, 2)]);
      }
    },
  );
});

test('records written after a truncation are recovered', () => {
  // ZOOKEEPER-1489. The file was truncated, but writing continued at the old offset. The zeros in
  // between were read as the end of the log.
  const disk = prepareDisk((context) => {
    appendNow(context, txns(1, 1, 5), at(1, 2));
    appendNow(context, [{ type: 'truncate', zxid: at(1, 2) }], at(1, 2));
    for (let i = 1; i <= 4; i += 1) appendNow(context, [txn(2, i)], at(1, 2));
  });
  for (let start = 0; start < 3; start += 1) {
    disk.powerCut(new Prng(start));
    const recovered = recover(disk, SMALL_SEGMENTS);
    assert.deepEqual(zxidsOf(recovered), [...range(1, 2), ...range(2, 4)]);
    for (const entry of recovered.txns) assert.deepEqual(entry.txn, txnBytes(entry.zxid));
  }
});

test('a snapshot does not restore truncated transactions', () => {
  // ZOOKEEPER-1549, 1558, 4837, at the storage level. The snapshot of 1.5 was written, power failed
  // before the log recorded it, and then 1.4 and 1.5 were truncated.
  const context = { disk: new SimDisk(), recovered: recover(new SimDisk()) };
  context.recovered = recover(context.disk);
  appendNow(context, txns(1, 1, 5), at(1, 2));
  const source = createSnapshotSource(at(1, 5), [node('/', 0), node('/never', at(1, 5))]);
  writeSnapshot(context.disk, SNAPSHOTS, SID, source, (error) => assert.equal(error, null));
  context.disk.run();
  assert.deepEqual(snapshotFiles(context.disk), ['0000000100000005.snap']);
  appendNow(context, [{ type: 'truncate', zxid: at(1, 3) }, txn(2, 1)], at(1, 3));
  context.disk.powerCut(new Prng(1));
  const recovered = recover(context.disk);
  assert.equal(recovered.snapshotZxid, 0);
  assert.deepEqual(zxidsOf(recovered), [...range(1, 3), at(2, 1)]);
});

test('an empty segment left by a crash does not prevent a start', () => {
  // ZOOKEEPER-2332, 2033. Covers the first segment and each rollover.
  cutPowerAfterEachOperation(
    new SimDisk(),
    (context, markStep) => {
      for (let i = 1; i <= 12; i += 1) {
        appendNow(context, [txn(1, i)], at(1, Math.max(0, i - 1)));
        markStep(i);
      }
    },
    (recovered, lastStep) => {
      const { length } = recovered.txns;
      assert.ok(length >= lastStep, `${lastStep} were acknowledged, ${length} were recovered`);
      assert.deepEqual(zxidsOf(recovered), range(1, length));
    },
  );
});

test('a quick shutdown leaves a readable journal', () => {
  // ZOOKEEPER-1069. Shuts down at every point of the writes and segment rollovers.
  for (let shutdownPoint = 0; shutdownPoint < 60; shutdownPoint += 1) {
    const disk = new SimDisk();
    const { journal } = recover(disk, SMALL_SEGMENTS);
    let acknowledged = 0;
    let appended = 0;
    for (let i = 1; i <= 8; i += 1) {
      journal.append([txn(1, i)], 0, () => {
        acknowledged = i;
      });
      appended = i;
      if (i * 8 > shutdownPoint) break;
      for (let n = 0; n < 8; n += 1) disk.runNext();
    }
    for (let n = 0; n < shutdownPoint % 8; n += 1) disk.runNext();
    let isClosed = false;
    journal.close(() => {
      isClosed = true;
    });
    disk.run();
    assert.ok(isClosed, `moment ${shutdownPoint}`);
    disk.powerCut(new Prng(shutdownPoint));
    const found = recover(disk, SMALL_SEGMENTS);
    assert.equal(found.tornBytesDropped, 0);
    assert.equal(acknowledged, appended);
    assert.deepEqual(zxidsOf(found), range(1, appended));
  }
});

test('a full disk does not replace good snapshots with empty ones', () => {
  // ZOOKEEPER-3082, 2420, 2574, 3231, 3701. Any file with the right name counted as a snapshot.
  const journalOptions = { segmentBytes: 2048 };
  for (let bytesLeft = 0; bytesLeft <= 300; bytesLeft += 25) {
    const capacityBytes = bytesLeft + 12_096;
    const disk = new SimDisk({ capacityBytes });
    const context = { disk, recovered: recover(disk, journalOptions) };
    appendNow(context, txns(1, 1, 8), at(1, 8));
    snapshotNow(context, at(1, 4));
    snapshotNow(context, at(1, 8));
    const filler = new Uint8Array(capacityBytes - usedBytes(disk) - bytesLeft);
    disk.openSync('/j/other', 'create').writeSync([filler], 0);
    const failures: (Error | null)[] = [];
    const source = createSnapshotSource(
      at(1, 9),
      Array.from({ length: 20 }, (_, i) => node(pathOf(i), 9)),
    );
    writeSnapshot(disk, SNAPSHOTS, SID, source, (error) => failures.push(error));
    disk.run();
    assert.match(String(failures[0]), /ENOSPC|full|space/i, `${bytesLeft} bytes left`);
    context.recovered.journal.purge();
    disk.run();
    assert.deepEqual(snapshotFiles(disk), ['0000000100000004.snap', '0000000100000008.snap']);
    disk.removeSync('/j/other');
    disk.kill();
    assert.equal(recover(disk, journalOptions).snapshotZxid, at(1, 8));
  }
});

test('a server with missing snapshots refuses to start with an empty tree', () => {
  // ZOOKEEPER-2325, 3056, 3644, 3781. The log continued from a snapshot, and was treated as the
  // whole history when that snapshot was missing.
  const disk = prepareDisk((context) => {
    for (let i = 1; i <= 40; i += 1) {
      appendNow(context, [txn(1, i)], at(1, i - 1));
      if (i % 10 === 0) snapshotNow(context, at(1, i));
    }
    context.recovered.journal.purge();
    context.disk.run();
  });
  for (const name of disk.listSync(SNAPSHOTS)) disk.removeSync(`${SNAPSHOTS}/${name}`);
  assert.throws(() => recover(disk), /snapshot/);
});

function range(epoch: number, last: number): Zxid[] {
  return Array.from({ length: last }, (_, i) => at(epoch, i + 1));
}

function pathOf(i: number): string {
  return i === 0 ? '/' : `/n${i}`;
}

function usedBytes(disk: SimDisk): number {
  let bytes = 0;
  for (const directory of [JOURNAL, SNAPSHOTS]) {
    for (const name of disk.listSync(directory)) bytes += disk.peek(`${directory}/${name}`).length;
  }
  return bytes;
}
