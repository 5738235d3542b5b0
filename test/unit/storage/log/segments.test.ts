/** Guarantees of fixed-size, recycled segments for the disk and for readers. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { makeZxid } from '../../../../node/core/zxid.ts';
import { DiskFullError, WritesDroppedError } from '../../../../node/storage/log/errors.ts';
import { RecordType } from '../../../../node/storage/log/journal/record.ts';
import { openSegment, scanSegment } from '../../../../node/storage/log/journal/segment-reader.ts';
import {
  appendNow,
  JOURNAL,
  recover,
  segmentPaths,
  snapshotNow,
  txn,
  txns,
  zxidsOf,
} from '../../../helpers/storage/log-journal.ts';
import { SimDisk } from '../../../helpers/storage/sim-disk.ts';

const at = makeZxid;

/** The offsets of the batches in the open segment. */
function findBatchOffsets(disk: SimDisk): number[] {
  const path = segmentPaths(disk).at(-1) ?? '';
  const { records } = scanSegment(openSegment(path, disk.peek(path)), null);
  return records.filter(({ type }) => type === RecordType.mark).map(({ offset }) => offset);
}

test('a block with acknowledged data is not rewritten unless packing is on', () => {
  const layout = { blockBytes: 4096, segmentBytes: 32_768 };
  for (const isPacked of [false, true]) {
    const disk = new SimDisk();
    const harness = { disk, recovered: recover(disk, { ...layout, isPacked }) };
    for (let i = 1; i <= 2; i += 1) appendNow(harness, [txn(1, i)]);
    const [begin = 0, first = 0, second = 0] = findBatchOffsets(disk);
    assert.equal(begin, 4096, 'the header is alone in its block');
    if (isPacked) assert.ok(second < 8192, `${second}`);
    else assert.deepEqual([first, second], [8192, 12_288]);
    assert.equal(zxidsOf(recover(disk)).length, 2);
  }
});

test('in steady state, files are recycled instead of created and removed', () => {
  const disk = new SimDisk();
  const harness = { disk, recovered: recover(disk, { segmentBytes: 1024 }) };
  const fileCounts = new Set<string>();
  let last = 0;
  for (let round = 0; round < 20; round += 1) {
    for (let i = 0; i < 20; i += 1) {
      last += 1;
      appendNow(harness, [txn(1, last)], at(1, last));
    }
    snapshotNow(harness, at(1, last));
    harness.recovered.journal.purge();
    disk.run();
    if (round > 10) fileCounts.add(`${disk.listSync(JOURNAL).length}`);
  }
  assert.equal(fileCounts.size, 1, [...fileCounts].join());
  assert.equal(recover(disk).snapshotZxid, at(1, last));
});

test('a segment is not recycled before the next one has a durable batch', () => {
  const disk = new SimDisk();
  const { journal } = recover(disk, { segmentBytes: 1024 });
  // Without transactions, every segment but the open one is obsolete.
  for (let epoch = 1; epoch <= 40; epoch += 1)
    journal.append([{ type: 'promise', epoch }], 0, () => {});
  while (journal.segmentCount === 1) assert.ok(disk.runNext());
  const { pending } = disk;
  journal.purge();
  assert.equal(disk.pending, pending, 'a rename could overtake the write of the batch');
});

test('rolling to the next segment adds no flush to a waiting write', () => {
  const disk = new SimDisk();
  const harness = { disk, recovered: recover(disk, { segmentBytes: 1024 }) };
  for (let i = 1; i <= 40; i += 1) {
    let isDurable = false;
    const { flushes } = disk;
    harness.recovered.journal.append([txn(1, i)], 0, () => {
      isDurable = true;
    });
    // Allow one disk operation before the write: closing the old file.
    for (let n = 0; n < 2 && !isDurable; n += 1) disk.runNext();
    assert.ok(isDurable, `transaction ${i}`);
    assert.equal(disk.flushes - flushes, 1);
    disk.run();
  }
  assert.ok(harness.recovered.journal.segmentCount > 3);
});

test('a card that drops writes stops the server, at startup and later', () => {
  const disk = new SimDisk();
  recover(disk);
  disk.dropsWrites = true;
  assert.throws(() => recover(disk), WritesDroppedError);
  disk.dropsWrites = false;
  const failures: Error[] = [];
  const onFailed = (error: Error): void => {
    failures.push(error);
  };
  const { journal } = recover(disk, { segmentBytes: 1024, onFailed });
  disk.dropsWrites = true;
  for (let i = 1; i <= 20; i += 1) {
    journal.append([txn(1, i)], 0, () => undefined);
    disk.run();
  }
  assert.equal(failures.length, 1);
  assert.ok(failures[0] instanceof WritesDroppedError);
  assert.match(failures[0].message, /Replace the disk/);
});

test('flushes are spaced out under load, and an isolated write does not wait', () => {
  const disk = new SimDisk();
  const delays: number[] = [];
  const timers: (() => void)[] = [];
  const { journal } = recover(disk, {
    flushIntervalMs: 1000,
    after: (delayMs, run) => {
      delays.push(delayMs);
      timers.push(run);
    },
  });
  const durable: number[] = [];
  for (let i = 1; i <= 3; i += 1) journal.append([txn(1, i)], 0, () => durable.push(i));
  disk.run();
  assert.deepEqual(durable, [1], 'the first write does not wait');
  assert.equal(delays.length, 1);
  assert.ok((delays[0] ?? 0) > 0 && (delays[0] ?? 0) <= 1000);
  // Closing does not wait for the interval.
  journal.close(() => durable.push(0));
  disk.run();
  assert.deepEqual(durable, [1, 2, 3, 0]);
  for (const run of timers) run();
  assert.equal(disk.pending, 0);
});

test('stale bytes that look like long records do not slow down recovery', () => {
  // A client may have written these bytes. Without the mask on a record's length and type, each of
  // half a million offsets would need a checksum over half a megabyte.
  const disk = new SimDisk();
  const layout = { blockBytes: 4096, segmentBytes: 4 * 1024 * 1024 };
  const harness = { disk, recovered: recover(disk, layout) };
  appendNow(harness, txns(1, 1, 3));
  const path = segmentPaths(disk).at(-1) ?? '';
  const content = Buffer.from(disk.peek(path));
  const { end } = scanSegment(openSegment(path, content), null);
  const record = Buffer.from([0x00, 0x08, 0, 0, RecordType.txn, 0, 0, 2]);
  content.fill(record, end);
  disk.poke(path, content);
  const before = process.cpuUsage().user;
  assert.equal(zxidsOf(recover(disk, layout)).length, 3);
  assert.ok(
    process.cpuUsage().user - before < 5_000_000,
    'recovery takes less than 5 s of CPU time',
  );
});

test('a torn first batch proves that the previous segment was flushed', () => {
  // A segment's first batch is written only after the previous segment's last batch is flushed.
  const disk = new SimDisk();
  const harness = { disk, recovered: recover(disk, { segmentBytes: 2048, blockBytes: 512 }) };
  let i = 0;
  while (harness.recovered.journal.segmentCount < 3) {
    i += 1;
    appendNow(harness, txns(1, 3 * i - 2, 3 * i));
  }
  const [, before = '', open = ''] = segmentPaths(disk);
  const content = Buffer.from(disk.peek(open));
  const { records } = scanSegment(openSegment(open, content), null);
  const begin = records.find(({ type }) => type === RecordType.begin);
  assert.ok(begin !== undefined);
  // Tear the begin record, and leave the transactions after it valid.
  disk.poke(open, content.fill(0, begin.offset, begin.end));
  assert.throws(
    () => recover(disk.clone()),
    /the next segment, because/,
    'the previous segment is sealed',
  );
  disk.poke(before, Buffer.from(disk.peek(before)).fill(0, 1536));
  assert.equal(zxidsOf(recover(disk.clone())).length, 3 * (i - 1));
  const sealed = Buffer.from(disk.peek(before));
  const last = scanSegment(openSegment(before, sealed), null).records.at(-1);
  assert.ok(last !== undefined);
  disk.poke(before, sealed.fill(0, last.offset, last.end));
  assert.throws(() => recover(disk), /flushed before the next segment was started/);
});

test('under heavy load a new file grows with its batches, and is full size when recycled', () => {
  const disk = new SimDisk();
  const layout = { segmentBytes: 8192, blockBytes: 64 };
  const harness = { disk, recovered: recover(disk, layout) };
  const sizes = new Set<number>();
  let last = 0;
  for (let i = 0; i < 60; i += 1) {
    appendNow(harness, txns(1, last + 1, last + 12), at(1, last));
    last += 12;
    for (const path of segmentPaths(disk)) sizes.add(disk.peek(path).length);
    if (i % 20 !== 19) continue;
    snapshotNow(harness, at(1, last));
    harness.recovered.journal.purge();
    disk.run();
  }
  assert.ok(sizes.size > 5, 'the file sizes increase over time');
  const files = disk.listSync(JOURNAL).map((name) => `${JOURNAL}/${name}`);
  const sealed = files.filter((file) => file < (segmentPaths(disk).at(-1) ?? ''));
  for (const file of sealed) assert.equal(disk.peek(file).length, 8192, file);
  assert.ok(files.some((file) => file.endsWith('.spare')) && sealed.length > 1);
  assert.equal(recover(disk, layout).committed, at(1, last));
});

test('recovery keeps the transactions but not the segment buffer', () => {
  const disk = new SimDisk();
  const layout = { segmentBytes: 1024 * 1024, blockBytes: 4096 };
  const harness = { disk, recovered: recover(disk, layout) };
  for (let i = 1; i <= 20; i += 1) appendNow(harness, [txn(1, i)]);
  const buffers = new Set(recover(disk, layout).txns.map(({ txn: bytes }) => bytes.buffer));
  const bytes = [...buffers].reduce((sum, buffer) => sum + buffer.byteLength, 0);
  assert.ok(bytes < 20 * 100, `${bytes} bytes for 20 transactions`);
});

test('close completes even if the journal fails while closing', () => {
  // Regression: a server that ran out of disk space during a clean shutdown never exited.
  const disk = new SimDisk();
  const events: string[] = [];
  const { journal } = recover(disk, { onFailed: () => events.push('failed') });
  journal.append([txn(1, 1)], 0, () => events.push('durable'));
  journal.close(() => events.push('closed'));
  disk.failNext({ type: 'error', code: 'ENOSPC' });
  disk.run();
  assert.deepEqual(events, ['failed', 'closed']);
});

test('a file that was still growing at a crash is not extended to full size', () => {
  // A sparse file would later be recycled as if all its blocks were allocated.
  const disk = new SimDisk();
  const layout = { segmentBytes: 65_536, blockBytes: 64 };
  const harness = { disk, recovered: recover(disk, layout) };
  let last = 0;
  const open = (): string => segmentPaths(disk).at(-1) ?? '';
  while (disk.peek(open()).length >= layout.segmentBytes) {
    appendNow(harness, txns(1, last + 1, last + 20), at(1, last));
    last += 20;
  }
  const growingFile = open();
  // Write a second batch, or the next startup would replace the segment.
  appendNow(harness, txns(1, last + 1, last + 20), at(1, last));
  recover(disk, layout);
  assert.notEqual(open(), growingFile);
  assert.ok(disk.peek(growingFile).length < layout.segmentBytes);
});

test('a full disk is detected before a large write fails, and no write is lost', () => {
  const disk = new SimDisk({ capacityBytes: 200_000 });
  const layout = { segmentBytes: 16_384, blockBytes: 64 };
  let isFull = false;
  const onFull = (error: Error): void => {
    assert.ok(error instanceof DiskFullError);
    isFull = true;
  };
  const harness = { disk, recovered: recover(disk, { ...layout, onFull }) };
  let last = 0;
  while (!isFull) {
    appendNow(harness, txns(1, last + 1, last + 20), at(1, last));
    last += 20;
  }
  let isClosed = false;
  harness.recovered.journal.close(() => {
    isClosed = true;
  });
  disk.run();
  assert.ok(isClosed);
  assert.equal(zxidsOf(recover(disk, layout)).length, last);
});
