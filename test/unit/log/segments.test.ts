/** What fixed segments that are used again promise: to the medium, and to whoever reads them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { makeZxid } from '../../../node/core/zxid.ts';
import { DiskFullError, MediumForgetsError } from '../../../node/log/errors.ts';
import { RecordType } from '../../../node/log/journal/record.ts';
import { openSegment, scanSegment } from '../../../node/log/journal/segment-reader.ts';
import {
  appendNow,
  JOURNAL,
  recover,
  segmentPaths,
  snapshotNow,
  txn,
  txns,
  zxidsOf,
} from '../../helpers/storage/log-journal.ts';
import { SimDisk } from '../../helpers/storage/sim-disk.ts';

const at = makeZxid;

/** Where the batches of the open segment begin. */
function marksOf(disk: SimDisk): number[] {
  const path = segmentPaths(disk).at(-1) ?? '';
  const { records } = scanSegment(openSegment(path, disk.peek(path)), null);
  return records.filter(({ type }) => type === RecordType.mark).map(({ offset }) => offset);
}

test('a block that holds what was acknowledged is not written again, unless packing is on', () => {
  const shape = { blockBytes: 4096, segmentBytes: 32_768 };
  for (const isPacked of [false, true]) {
    const disk = new SimDisk();
    const on = { disk, recovered: recover(disk, { ...shape, isPacked }) };
    for (let i = 1; i <= 2; i += 1) appendNow(on, [txn(1, i)]);
    const [begin = 0, first = 0, second = 0] = marksOf(disk);
    assert.equal(begin, 4096, 'the header is alone in its block');
    if (isPacked) assert.ok(second < 8192, `${second}`);
    else assert.deepEqual([first, second], [8192, 12_288]);
    assert.equal(zxidsOf(recover(disk)).length, 2);
  }
});

test('in the long run files are used again: none is made and none removed', () => {
  const disk = new SimDisk();
  const on = { disk, recovered: recover(disk, { segmentBytes: 1024 }) };
  const inodes = new Set<string>();
  let last = 0;
  for (let round = 0; round < 20; round += 1) {
    for (let i = 0; i < 20; i += 1) {
      last += 1;
      appendNow(on, [txn(1, last)], at(1, last));
    }
    snapshotNow(on, at(1, last));
    on.recovered.journal.purge();
    disk.run();
    if (round > 10) inodes.add(`${disk.listSync(JOURNAL).length}`);
  }
  assert.equal(inodes.size, 1, [...inodes].join());
  assert.equal(recover(disk).snapshotZxid, at(1, last));
});

test('going on to the next segment costs a waiting write no flush', () => {
  const disk = new SimDisk();
  const on = { disk, recovered: recover(disk, { segmentBytes: 1024 }) };
  for (let i = 1; i <= 40; i += 1) {
    let isDurable = false;
    const { flushes } = disk;
    on.recovered.journal.append([txn(1, i)], 0, () => {
      isDurable = true;
    });
    // Closing the old file is all that may come before it.
    for (let n = 0; n < 2 && !isDurable; n += 1) disk.runNext();
    assert.ok(isDurable, `transaction ${i}`);
    assert.equal(disk.flushes - flushes, 1);
    disk.run();
  }
  assert.ok(on.recovered.journal.segmentCount > 3);
});

test('a card that takes writes and keeps none ends the peer, at the start and later', () => {
  const disk = new SimDisk();
  recover(disk);
  disk.isForgetful = true;
  assert.throws(() => recover(disk), MediumForgetsError);
  disk.isForgetful = false;
  const failures: Error[] = [];
  const onFailed = (error: Error): void => {
    failures.push(error);
  };
  const { journal } = recover(disk, { segmentBytes: 1024, onFailed });
  disk.isForgetful = true;
  for (let i = 1; i <= 20; i += 1) {
    journal.append([txn(1, i)], 0, () => undefined);
    disk.run();
  }
  assert.equal(failures.length, 1);
  assert.ok(failures[0] instanceof MediumForgetsError);
  assert.match(failures[0].message, /Replace it/);
});

test('flushes keep their distance under load, and a lone write does not wait', () => {
  const disk = new SimDisk();
  const delays: number[] = [];
  const waiting: (() => void)[] = [];
  const { journal } = recover(disk, {
    flushIntervalMs: 1000,
    after: (delayMs, run) => {
      delays.push(delayMs);
      waiting.push(run);
    },
  });
  const durable: number[] = [];
  for (let i = 1; i <= 3; i += 1) journal.append([txn(1, i)], 0, () => durable.push(i));
  disk.run();
  assert.deepEqual(durable, [1], 'the first goes at once');
  assert.equal(delays.length, 1);
  assert.ok((delays[0] ?? 0) > 0 && (delays[0] ?? 0) <= 1000);
  // The end does not wait.
  journal.close(() => durable.push(0));
  disk.run();
  assert.deepEqual(durable, [1, 2, 3, 0]);
  for (const run of waiting) run();
  assert.equal(disk.pending, 0);
});

test('stale bytes that look like endless records cost a recovery nothing', () => {
  // A client may have written them. Without the mask over a record's length and type, a checksum
  // over half a megabyte would be due at each of half a million places.
  const disk = new SimDisk();
  const shape = { blockBytes: 4096, segmentBytes: 4 * 1024 * 1024 };
  const on = { disk, recovered: recover(disk, shape) };
  appendNow(on, txns(1, 1, 3));
  const path = segmentPaths(disk).at(-1) ?? '';
  const content = Buffer.from(disk.peek(path));
  const { end } = scanSegment(openSegment(path, content), null);
  const record = Buffer.from([0x00, 0x08, 0, 0, RecordType.txn, 0, 0, 2]);
  content.fill(record, end);
  disk.poke(path, content);
  const before = process.cpuUsage().user;
  assert.equal(zxidsOf(recover(disk, shape)).length, 3);
  assert.ok(process.cpuUsage().user - before < 5_000_000, 'microseconds');
});

test('a segment that has been begun and torn proves the end of the one before', () => {
  // The first batch of a segment is written when the last one of the segment before is flushed.
  const disk = new SimDisk();
  const on = { disk, recovered: recover(disk, { segmentBytes: 2048, blockBytes: 512 }) };
  let i = 0;
  while (on.recovered.journal.segmentCount < 3) {
    i += 1;
    appendNow(on, txns(1, 3 * i - 2, 3 * i));
  }
  const [, before = '', open = ''] = segmentPaths(disk);
  const content = Buffer.from(disk.peek(open));
  const { records } = scanSegment(openSegment(open, content), null);
  const begin = records.find(({ type }) => type === RecordType.begin);
  assert.ok(begin !== undefined);
  // Torn: the begin is gone, and transactions behind it read back.
  disk.poke(open, content.fill(0, begin.offset, begin.end));
  assert.throws(() => recover(disk.clone()), /the segment after this one/, 'it had been flushed');
  disk.poke(before, Buffer.from(disk.peek(before)).fill(0, 1536));
  assert.equal(zxidsOf(recover(disk.clone())).length, 3 * (i - 1));
  const sealed = Buffer.from(disk.peek(before));
  const last = scanSegment(openSegment(before, sealed), null).records.at(-1);
  assert.ok(last !== undefined);
  disk.poke(before, sealed.fill(0, last.offset, last.end));
  assert.throws(() => recover(disk), /flushed before the next segment was begun/);
});

test('under heavy load a new file grows with the batches, and is full when it is used again', () => {
  const disk = new SimDisk();
  const shape = { segmentBytes: 8192, blockBytes: 64 };
  const on = { disk, recovered: recover(disk, shape) };
  const sizes = new Set<number>();
  let last = 0;
  for (let i = 0; i < 60; i += 1) {
    appendNow(on, txns(1, last + 1, last + 12), at(1, last));
    last += 12;
    for (const path of segmentPaths(disk)) sizes.add(disk.peek(path).length);
    if (i % 20 !== 19) continue;
    snapshotNow(on, at(1, last));
    on.recovered.journal.purge();
    disk.run();
  }
  assert.ok(sizes.size > 5, 'files were seen to grow');
  const files = disk.listSync(JOURNAL).map((name) => `${JOURNAL}/${name}`);
  const sealed = files.filter((file) => file < (segmentPaths(disk).at(-1) ?? ''));
  for (const file of sealed) assert.equal(disk.peek(file).length, 8192, file);
  assert.ok(files.some((file) => file.endsWith('.spare')) && sealed.length > 1);
  assert.equal(recover(disk, shape).committed, at(1, last));
});

test('what recovery keeps of a segment is its transactions, not the memory it was read into', () => {
  const disk = new SimDisk();
  const shape = { segmentBytes: 1024 * 1024, blockBytes: 4096 };
  const on = { disk, recovered: recover(disk, shape) };
  for (let i = 1; i <= 20; i += 1) appendNow(on, [txn(1, i)]);
  const buffers = new Set(recover(disk, shape).txns.map(({ txn: bytes }) => bytes.buffer));
  const bytes = [...buffers].reduce((sum, buffer) => sum + buffer.byteLength, 0);
  assert.ok(bytes < 20 * 100, `${bytes} bytes for 20 transactions`);
});

test('a journal that fails while it closes has ended, too', () => {
  // A peer with a full medium stopped in good order, ran out of room on the way, and never ended.
  const disk = new SimDisk();
  const events: string[] = [];
  const { journal } = recover(disk, { onFailed: () => events.push('failed') });
  journal.append([txn(1, 1)], 0, () => events.push('durable'));
  journal.close(() => events.push('closed'));
  disk.failNext({ type: 'error', code: 'ENOSPC' });
  disk.run();
  assert.deepEqual(events, ['failed', 'closed']);
});

test('a file that had not grown to its size when the peer died is not taken for a full one', () => {
  // With a hole in it, it would be used again as if all its blocks had been written.
  const disk = new SimDisk();
  const shape = { segmentBytes: 65_536, blockBytes: 64 };
  const on = { disk, recovered: recover(disk, shape) };
  let last = 0;
  const open = (): string => segmentPaths(disk).at(-1) ?? '';
  while (disk.peek(open()).length >= shape.segmentBytes) {
    appendNow(on, txns(1, last + 1, last + 20), at(1, last));
    last += 20;
  }
  const grown = open();
  // More than one batch, or the next start takes its place.
  appendNow(on, txns(1, last + 1, last + 20), at(1, last));
  recover(disk, shape);
  assert.notEqual(open(), grown);
  assert.ok(disk.peek(grown).length < shape.segmentBytes);
});

test('large writes find a full medium before one of them fails, and all of them are kept', () => {
  const disk = new SimDisk({ capacityBytes: 200_000 });
  const shape = { segmentBytes: 16_384, blockBytes: 64 };
  let isFull = false;
  const onFull = (error: Error): void => {
    assert.ok(error instanceof DiskFullError);
    isFull = true;
  };
  const on = { disk, recovered: recover(disk, { ...shape, onFull }) };
  let last = 0;
  while (!isFull) {
    appendNow(on, txns(1, last + 1, last + 20), at(1, last));
    last += 20;
  }
  let isClosed = false;
  on.recovered.journal.close(() => {
    isClosed = true;
  });
  disk.run();
  assert.ok(isClosed);
  assert.equal(zxidsOf(recover(disk, shape)).length, last);
});
