/** Recovery of undamaged journals. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeCbor, encodeCbor } from '../../../../node/common/formats/cbor.ts';
import { Prng } from '../../../../node/core/prng.ts';
import { makeZxid } from '../../../../node/core/zxid.ts';
import { ForeignJournalError, JournalDamagedError } from '../../../../node/storage/log/errors.ts';
import { EMPTY_STATE } from '../../../../node/storage/log/journal/fold.ts';
import {
  decodeSegmentBegin,
  encodeSegmentBegin,
} from '../../../../node/storage/log/journal/segment-header.ts';
import {
  appendNow,
  JOURNAL,
  recover,
  segmentPaths,
  snapshotFiles,
  snapshotNow,
  snapshotPath,
  summary,
  txn,
  txnBytes,
  txns,
  zxidsOf,
} from '../../../helpers/storage/log-journal.ts';
import { SimDisk } from '../../../helpers/storage/sim-disk.ts';

const at = makeZxid;

function openJournal(segmentBytes?: number) {
  const disk = new SimDisk();
  const recovered = recover(disk, segmentBytes === undefined ? {} : { segmentBytes });
  return { disk, recovered };
}

test('the first startup reports a new, empty journal', () => {
  const { disk, recovered } = openJournal();
  assert.equal(recovered.isNew, true);
  assert.equal(recovered.snapshotZxid, 0);
  assert.deepEqual(recovered.txns, []);
  const second = recover(disk);
  assert.equal(second.isNew, false);
  assert.deepEqual(summary(second), summary(recovered));
});

test('a new journal has no vote, and a vote record persists across segments and restarts', () => {
  const harness = openJournal(1024);
  assert.equal(harness.recovered.hasVote, false);
  appendNow(harness, [{ type: 'vote', hasVote: true }]);
  for (let i = 1; i <= 20; i += 1) appendNow(harness, [txn(1, i, 50)]);
  assert.ok(segmentPaths(harness.disk).length > 1);
  harness.recovered = recover(harness.disk);
  assert.equal(harness.recovered.hasVote, true);
  appendNow(harness, [{ type: 'vote', hasVote: false }]);
  assert.equal(recover(harness.disk).hasVote, false);
});

test('a journal that predates the hasVote field has a vote', () => {
  const begin = encodeSegmentBegin({ previous: null, state: { ...EMPTY_STATE, hasVote: false } });
  const fields = Object(decodeCbor(begin));
  assert.equal(decodeSegmentBegin(begin).state.hasVote, false);
  delete fields.state.hasVote;
  assert.equal(decodeSegmentBegin(encodeCbor(fields)).state.hasVote, true);
});

test('transactions are recovered byte for byte, with epochs and commits', () => {
  const harness = openJournal();
  appendNow(harness, [{ type: 'promise', epoch: 1 }]);
  appendNow(harness, [{ type: 'epoch', epoch: 1, base: 0 }]);
  appendNow(harness, txns(1, 1, 3), 0);
  appendNow(harness, [txn(1, 4, 0), txn(1, 5, 5000)], at(1, 2));
  const recovered = recover(harness.disk);
  assert.deepEqual(zxidsOf(recovered), [at(1, 1), at(1, 2), at(1, 3), at(1, 4), at(1, 5)]);
  assert.deepEqual(recovered.txns[0]?.txn, txnBytes(at(1, 1)));
  assert.deepEqual(recovered.txns[4]?.txn, txnBytes(at(1, 5), 5000));
  assert.equal(recovered.promisedEpoch, 1);
  assert.equal(recovered.currentEpoch, 1);
  assert.deepEqual(recovered.epochs, [{ epoch: 1, base: 0 }]);
  assert.equal(recovered.committed, at(1, 2));
  assert.equal(recovered.tornBytesDropped, 0);
});

test('a commit recorded in the same batch as its transaction is recovered', () => {
  const harness = openJournal();
  appendNow(harness, txns(1, 1, 2), at(1, 1));
  appendNow(harness, txns(1, 3, 3), at(1, 3));
  assert.equal(recover(harness.disk).committed, at(1, 3));
});

test('the journal continues after recovery, across many restarts and segments', () => {
  const harness = { disk: new SimDisk(), recovered: recover(new SimDisk()) };
  for (let i = 1; i <= 30; i += 1) {
    harness.recovered = recover(harness.disk, { segmentBytes: 700 });
    assert.equal(harness.recovered.txns.length, (i - 1) * 2);
    appendNow(harness, [txn(1, i * 2 - 1)], at(1, Math.max(0, i * 2 - 2)));
    appendNow(harness, [txn(1, i * 2)], at(1, i * 2 - 1));
    if (i % 3 === 0) harness.disk.kill();
    else harness.disk.powerCut(new Prng(i));
  }
  const recovered = recover(harness.disk);
  assert.equal(recovered.txns.length, 60);
  assert.equal(recovered.committed, at(1, 59));
});

test('restarts that append nothing leave no files behind', () => {
  const harness = openJournal();
  appendNow(harness, txns(1, 1, 3));
  recover(harness.disk);
  const files = harness.disk.listSync(JOURNAL).length;
  for (let i = 0; i < 5; i += 1) {
    harness.disk.powerCut(new Prng(i));
    assert.equal(recover(harness.disk).txns.length, 3);
    assert.equal(harness.disk.listSync(JOURNAL).length, files + 1, 'only one spare file is added');
  }
});

test('a tail recovered from the page cache after a kill survives power loss', () => {
  // The write is only in the page cache: unflushed and unacknowledged, but recovery reads it.
  const harness = openJournal();
  harness.recovered.journal.append(txns(1, 1, 4), 0, () => assert.fail('no flush has run'));
  harness.disk.failNext({ type: 'crash' });
  harness.disk.run();
  harness.disk.kill();
  const first = recover(harness.disk);
  assert.equal(first.txns.length, 4);
  harness.disk.powerCut(new Prng(5));
  assert.deepEqual(summary(recover(harness.disk)), summary(first));
});

test('records recovered after a failed flush survive power loss', () => {
  // The kernel has marked the pages clean, so only copying the records makes them durable.
  for (let seed = 0; seed < 10; seed += 1) {
    const disk = new SimDisk();
    let failures = 0;
    const onFailed = (): void => {
      failures += 1;
    };
    const { journal } = recover(disk, { onFailed });
    journal.append(txns(1, 1, 4), 0, () => assert.fail('the flush has failed'));
    // The write succeeds, and its flush fails.
    disk.failAt(disk.operations + 2, { type: 'error', code: 'EIO' });
    disk.run();
    assert.equal(failures, 1);
    disk.kill();
    const first = recover(disk);
    assert.equal(first.txns.length, 4);
    disk.powerCut(new Prng(seed));
    assert.deepEqual(summary(recover(disk)), summary(first));
  }
});

test('a batch never spans segments, and an oversized one gets a segment to itself', () => {
  const harness = openJournal(1024);
  appendNow(harness, txns(1, 1, 2));
  appendNow(harness, [txn(1, 3, 5000)]);
  appendNow(harness, txns(1, 4, 6));
  const sizes = segmentPaths(harness.disk).map((path) => harness.disk.peek(path).length);
  assert.equal(sizes.length, 3);
  assert.ok((sizes[1] ?? 0) > 5000);
  assert.ok((sizes[0] ?? 0) === 1024 && (sizes[2] ?? 0) <= 1024);
  const recovered = recover(harness.disk, { segmentBytes: 1024 });
  assert.equal(recovered.txns.length, 6);
});

test('a truncation drops everything above it, in any segment', () => {
  const harness = openJournal(500);
  appendNow(harness, [{ type: 'promise', epoch: 4 }]);
  appendNow(harness, [{ type: 'epoch', epoch: 4, base: 0 }]);
  for (let i = 1; i <= 12; i += 1) appendNow(harness, [txn(4, i)], at(4, Math.min(i - 1, 5)));
  appendNow(harness, [{ type: 'promise', epoch: 6 }], at(4, 5));
  const joinRecords = [
    { type: 'truncate', zxid: at(4, 7) } as const,
    txn(5, 1),
    { type: 'epoch', epoch: 6, base: at(5, 1) } as const,
  ];
  appendNow(harness, joinRecords, at(4, 7));
  appendNow(harness, [txn(6, 1)], at(5, 1));
  const recovered = recover(harness.disk);
  const expected = [...txns(4, 1, 7), txn(5, 1), txn(6, 1)].map((record) => record.zxid);
  assert.deepEqual(zxidsOf(recovered), expected);
  assert.deepEqual(recovered.epochs, [
    { epoch: 4, base: 0 },
    { epoch: 6, base: at(5, 1) },
  ]);
  assert.equal(recovered.promisedEpoch, 6);
  assert.equal(recovered.currentEpoch, 6);
  assert.equal(recovered.committed, at(5, 1));
});

test('a truncation can go back to zxid 0, past a joined epoch', () => {
  const harness = openJournal();
  appendNow(harness, [{ type: 'epoch', epoch: 1, base: 0 }, ...txns(1, 1, 2)]);
  appendNow(harness, [{ type: 'epoch', epoch: 2, base: at(1, 2) }, txn(2, 1)]);
  appendNow(harness, [{ type: 'truncate', zxid: 0 }, txn(3, 1)]);
  const recovered = recover(harness.disk);
  assert.deepEqual(zxidsOf(recovered), [at(3, 1)]);
  assert.deepEqual(recovered.epochs, [{ epoch: 1, base: 0 }]);
  assert.equal(recovered.currentEpoch, 2, 'a truncation does not lower the current epoch');
});

test('a snapshot from the leader replaces the history', () => {
  const harness = openJournal();
  appendNow(harness, [{ type: 'epoch', epoch: 1, base: 0 }, ...txns(1, 1, 5)], at(1, 2));
  appendNow(harness, [{ type: 'promise', epoch: 9 }]);
  snapshotNow(harness, at(8, 40), true);
  appendNow(harness, [txn(8, 41), { type: 'epoch', epoch: 9, base: at(8, 41) }], at(8, 41));
  appendNow(harness, [txn(9, 1)], at(8, 41));
  const recovered = recover(harness.disk);
  assert.equal(recovered.snapshotZxid, at(8, 40));
  assert.deepEqual(zxidsOf(recovered), [at(8, 41), at(9, 1)]);
  assert.deepEqual(recovered.epochs, [{ epoch: 9, base: at(8, 41) }]);
  assert.equal(recovered.committed, at(8, 41));
  assert.equal(recovered.currentEpoch, 9);
});

test('recovery reports damage if the snapshot from the leader is missing', () => {
  const harness = openJournal();
  appendNow(harness, txns(1, 1, 5), at(1, 2));
  snapshotNow(harness, at(8, 40), true);
  harness.disk.removeSync(snapshotPath(at(8, 40)));
  assert.throws(() => recover(harness.disk), JournalDamagedError);
});

test('recovery starts from the newest valid snapshot, or else replays the whole journal', () => {
  const harness = openJournal();
  appendNow(harness, txns(1, 1, 4), at(1, 4));
  snapshotNow(harness, at(1, 4));
  appendNow(harness, txns(1, 5, 8), at(1, 8));
  snapshotNow(harness, at(1, 8));
  appendNow(harness, txns(1, 9, 10), at(1, 9));
  const newest = recover(harness.disk);
  assert.equal(newest.snapshotZxid, at(1, 8));
  assert.deepEqual(zxidsOf(newest), [at(1, 9), at(1, 10)]);

  const content = Buffer.from(harness.disk.peek(snapshotPath(at(1, 8))));
  content.writeUInt8(content.readUInt8(60) ^ 4, 60);
  harness.disk.poke(snapshotPath(at(1, 8)), content);
  const older = recover(harness.disk);
  assert.equal(older.snapshotZxid, at(1, 4));
  assert.equal(older.txns.length, 6);
  assert.equal(older.damagedSnapshots.length, 1);
  assert.match(older.damagedSnapshots[0] ?? '', /0000000100000008\.snap/);

  harness.disk.poke(snapshotPath(at(1, 4)), new Uint8Array());
  const withoutSnapshot = recover(harness.disk);
  assert.equal(withoutSnapshot.snapshotZxid, 0);
  assert.equal(withoutSnapshot.txns.length, 10);
});

test('a snapshot whose record never became durable does not count', () => {
  const harness = openJournal();
  appendNow(harness, txns(1, 1, 4), at(1, 4));
  snapshotNow(harness, at(1, 4));
  // Simulate a crash between the rename and the record.
  harness.disk.openSync(snapshotPath(at(1, 9)), 'create').closeSync();
  const recovered = recover(harness.disk);
  assert.equal(recovered.snapshotZxid, at(1, 4));
  assert.deepEqual(recovered.damagedSnapshots, []);
});

test('purge keeps what the two newest snapshots need', () => {
  const harness = openJournal(1024);
  for (let i = 1; i <= 40; i += 1) {
    appendNow(harness, [txn(1, i)], at(1, i - 1));
    if (i % 10 === 0) snapshotNow(harness, at(1, i));
  }
  const before = segmentPaths(harness.disk).length;
  let isDone = false;
  harness.recovered.journal.purge(() => {
    isDone = true;
  });
  harness.disk.run();
  assert.ok(isDone);
  const after = segmentPaths(harness.disk).length;
  assert.ok(after < before / 2 + 1, `${after} of ${before} segments are left`);
  assert.equal(after, harness.recovered.journal.segmentCount);
  const names = snapshotFiles(harness.disk);
  assert.deepEqual(names, ['000000010000001e.snap', '0000000100000028.snap']);
  assert.equal(recover(harness.disk).snapshotZxid, at(1, 40));
  harness.disk.poke(snapshotPath(at(1, 40)), new Uint8Array());
  const older = recover(harness.disk);
  assert.equal(older.snapshotZxid, at(1, 30));
  assert.equal(older.txns.length, 10);
  harness.disk.poke(snapshotPath(at(1, 30)), new Uint8Array());
  assert.throws(() => recover(harness.disk), JournalDamagedError, 'the start of the log is purged');
});

test('purge removes nothing while there is only one snapshot', () => {
  const harness = openJournal(1024);
  for (let i = 1; i <= 20; i += 1) appendNow(harness, [txn(1, i)], at(1, i));
  snapshotNow(harness, at(1, 20));
  const before = segmentPaths(harness.disk);
  harness.recovered.journal.purge();
  harness.disk.run();
  assert.deepEqual(segmentPaths(harness.disk), before);
});

test('recovery works after purging a segment with truncated transactions', () => {
  const harness = openJournal(300);
  for (let i = 1; i <= 9; i += 1) appendNow(harness, [txn(4, i)], at(4, 3));
  // The open segment starts above zxid (4,5), to which the history is truncated.
  appendNow(harness, [{ type: 'truncate', zxid: at(4, 5) }, ...txns(5, 1, 2)], at(4, 5));
  for (let i = 3; i <= 9; i += 1) appendNow(harness, [txn(5, i)], at(5, i - 1));
  snapshotNow(harness, at(5, 6));
  snapshotNow(harness, at(5, 8));
  harness.recovered.journal.purge();
  harness.disk.run();
  assert.ok(!segmentPaths(harness.disk).includes('/j/0000000000000001.seg'));
  const recovered = recover(harness.disk);
  assert.equal(recovered.snapshotZxid, at(5, 8));
  assert.deepEqual(zxidsOf(recovered), [at(5, 9)]);
});

test('the disk of another server is refused', () => {
  const harness = openJournal();
  assert.throws(() => recover(harness.disk, { sid: 7 }), ForeignJournalError);
});

test('snapshots without a journal are damage, not a first startup', () => {
  const harness = openJournal();
  appendNow(harness, txns(1, 1, 2), at(1, 2));
  snapshotNow(harness, at(1, 2));
  for (const path of segmentPaths(harness.disk)) harness.disk.removeSync(path);
  assert.throws(() => recover(harness.disk), JournalDamagedError);
});

test('temporary files left by a crash are removed', () => {
  const harness = openJournal();
  harness.disk.openSync(`${JOURNAL}/0000000000000002.seg.tmp`, 'create').closeSync();
  recover(harness.disk);
  assert.deepEqual(harness.disk.listSync(JOURNAL), [
    '0000000000000001.spare',
    '0000000000000002.seg',
  ]);
});

// Small transactions sometimes fill a segment to its last block; large ones make the file grow.
for (const bodyBytes of [21, 900]) {
  test(`after a clean shutdown, losing a ${bodyBytes}-byte transaction is detected`, () => {
    for (let count = 1; count <= 40; count += 1) {
      const harness = openJournal(4096);
      for (let i = 1; i <= count; i += 1) appendNow(harness, [txn(1, i, bodyBytes)]);
      harness.recovered.journal.close(() => undefined);
      harness.disk.run();
      assert.equal(recover(harness.disk.clone()).txns.length, count);
      const lastTxnBytes = Buffer.from(txnBytes(at(1, count), bodyBytes));
      const file = segmentPaths(harness.disk).findLast(
        (path) => Buffer.from(harness.disk.peek(path)).indexOf(lastTxnBytes) > 0,
      );
      assert.ok(file !== undefined);
      const bytes = Buffer.from(harness.disk.peek(file));
      const last = bytes.indexOf(lastTxnBytes);
      harness.disk.poke(file, bytes.subarray(0, last));
      assert.throws(() => recover(harness.disk.clone()), JournalDamagedError, `${count}, cut`);
      bytes[last + 30] = 1 ^ (bytes[last + 30] ?? 0);
      harness.disk.poke(file, bytes);
      assert.throws(() => recover(harness.disk), JournalDamagedError, `${count}, flipped`);
    }
  });
}

test('a full disk does not prevent a clean shutdown', () => {
  for (const bodyBytes of [21, 900]) {
    for (let count = 1; count <= 40; count += 1) {
      const harness = openJournal(4096);
      for (let i = 1; i <= count; i += 1) appendNow(harness, [txn(1, i, bodyBytes)]);
      harness.disk.isFull = true;
      let isClosed = false;
      harness.recovered.journal.close(() => {
        isClosed = true;
      });
      harness.disk.run();
      assert.ok(isClosed);
      harness.disk.isFull = false;
      assert.equal(recover(harness.disk).txns.length, count);
    }
  }
});
