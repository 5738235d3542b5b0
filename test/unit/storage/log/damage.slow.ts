/**
 * Flips, zeroes or truncates every byte of a small journal. Recovery must either report damage or
 * find everything that the journal proves durable; it must never continue with less.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { makeZxid, type Zxid } from '../../../../node/core/zxid.ts';
import { JournalDamagedError } from '../../../../node/storage/log/errors.ts';
import { RecordType, recordBytes } from '../../../../node/storage/log/journal/record.ts';
import { MARK_PAYLOAD_BYTES } from '../../../../node/storage/log/journal/record-body.ts';
import type { Recovered } from '../../../../node/storage/log/journal/recovery.ts';
import {
  openSegment,
  type ScannedSegment,
  scanSegment,
} from '../../../../node/storage/log/journal/segment-reader.ts';
import {
  appendNow,
  recover,
  SNAPSHOTS,
  segmentPaths,
  snapshotFiles,
  snapshotNow,
  summary,
  txn,
  txns,
  zxidsOf,
} from '../../../helpers/storage/log-journal.ts';
import { SimDisk } from '../../../helpers/storage/sim-disk.ts';

const at = makeZxid;
const MARK_BYTES = recordBytes(MARK_PAYLOAD_BYTES);

interface Span {
  readonly from: number;
  readonly to: number;
}

interface Journal {
  readonly disk: SimDisk;
  /** The segments in use, oldest first. */
  readonly paths: readonly string[];
  /** The byte ranges of each file's records. The rest is padding or stale data. */
  readonly records: ReadonlyMap<string, readonly Span[]>;
  /** All transactions, and those before the last batch, which a later batch proves durable. */
  readonly all: readonly Zxid[];
  readonly proven: readonly Zxid[];
  /** The offset of the last batch in the last segment. */
  readonly lastBatch: number;
}

/** Builds a journal of at least three recycled segments, the last with three batches. */
function buildJournal(): Journal {
  const disk = new SimDisk();
  const harness = { disk, recovered: recover(disk, { segmentBytes: 1216 }) };
  appendNow(harness, [{ type: 'promise', epoch: 1 }]);
  appendNow(harness, [{ type: 'epoch', epoch: 1, base: 0 }]);
  let last = 0;
  const append = (count: number): void => {
    appendNow(harness, txns(1, last + 1, last + count), at(1, last));
    last += count;
  };
  for (let i = 0; i < 60; i += 1) {
    append(1);
    if (i % 6 !== 5) continue;
    snapshotNow(harness, at(1, last));
    harness.recovered.journal.purge();
    disk.run();
  }
  while (last < 62 || countBatches(disk) !== 1) append(1);
  append(2);
  const proven = zxidsOf(recover(disk.clone()));
  const lastBatch = scanLast(disk).end;
  append(3);
  const paths = segmentPaths(disk);
  const records = new Map(
    paths.map((path, i) => [path, findRecordSpans(disk, path, paths[i + 1])]),
  );
  return { disk, paths, records, all: zxidsOf(recover(disk.clone())), proven, lastBatch };
}

function scanLast(disk: SimDisk): ScannedSegment {
  const path = segmentPaths(disk).at(-1) ?? '';
  return scanSegment(openSegment(path, disk.peek(path)), null);
}

function countBatches(disk: SimDisk): number {
  return scanLast(disk).batch;
}

function findRecordSpans(disk: SimDisk, path: string, next: string | undefined): Span[] {
  const segment = openSegment(path, disk.peek(path));
  const seal = next === undefined ? null : openSegment(next, disk.peek(next)).begin?.previous;
  const { records } = scanSegment(segment, seal ?? null);
  return [segment.headerRecord, ...records].map(({ offset, end }) => ({ from: offset, to: end }));
}

const intact = buildJournal();
const intactSummary = summary(recover(intact.disk.clone()));

/** Recovers the journal with one file changed. Returns null if recovery reports damage. */
function recoverChanged(path: string, change: (content: Buffer) => Uint8Array): Recovered | null {
  const content = intact.disk.peek(path);
  intact.disk.poke(path, change(Buffer.from(content)));
  const disk = intact.disk.clone();
  intact.disk.poke(path, content);
  try {
    return recover(disk);
  } catch (error) {
    if (error instanceof JournalDamagedError) return null;
    throw error;
  }
}

/**
 * Asserts that a change is reported as damage unless it touches only the last batch or no record.
 * If recovery continues after such a report, nothing may be missing.
 */
function assertOutcome(
  path: string,
  description: string,
  { from, to }: Span,
  recovered: Recovered | null,
): void {
  const spans = intact.records.get(path) ?? [];
  const touched = spans.filter((span) => span.from < to && from < span.to);
  const context = `${description} at ${from} of ${path}`;
  const isLast = path === intact.paths.at(-1);
  const isProven = touched.some((span) => !isLast || span.from < intact.lastBatch);
  if (isProven) {
    if (recovered === null) return;
    assert.ok(recovered.skippedDamage.length > 0, `${context} goes unnoticed`);
    return assert.deepEqual(summary(recovered), intactSummary, context);
  }
  assert.ok(recovered !== null, context);
  const actual = zxidsOf(recovered);
  assert.deepEqual(actual, intact.all.slice(0, actual.length), context);
  assert.ok(actual.length >= intact.proven.length, `${context} loses what is proven`);
  if (touched.length === 0) assert.equal(actual.length, intact.all.length, context);
  assert.equal(recovered.promisedEpoch, 1);
}

/** Visits every byte of the records, and a sample of the other bytes. */
function forEachByte(body: (path: string, offset: number, length: number) => void): void {
  for (const path of intact.paths) {
    const { length } = intact.disk.peek(path);
    const spans = intact.records.get(path) ?? [];
    for (let offset = 0; offset < length; offset += 1) {
      const isRecord = spans.some(({ from, to }) => from <= offset && offset < to);
      if (isRecord || offset % 7 === 0) body(path, offset, length);
    }
  }
}

test('the test journal has the expected shape', () => {
  assert.ok(intact.paths.length >= 3);
  assert.equal(intact.all.length, intact.proven.length + 3);
  // Stale records from the file's previous use follow the last record.
  const path = intact.paths.at(-1) ?? '';
  const end = intact.records.get(path)?.at(-1)?.to ?? 0;
  const stale = intact.disk.peek(path).subarray(end);
  assert.ok(stale.filter((byte) => byte !== 0).length > 100);
});

for (const mask of [0x01, 0x80, 0xff]) {
  test(`flipping any byte by 0x${mask.toString(16)} never loses proven data silently`, () => {
    forEachByte((path, from) => {
      const recovered = recoverChanged(path, (content) => {
        content.writeUInt8(content.readUInt8(from) ^ mask, from);
        return content;
      });
      assertOutcome(path, 'a flipped byte', { from, to: from + 1 }, recovered);
    });
  });
}

for (const runLength of [1, 8, 64, 512]) {
  test(`any ${runLength} bytes zeroed never look like the end of the log`, () => {
    forEachByte((path, from, length) => {
      const to = Math.min(from + runLength, length);
      const before = Buffer.from(intact.disk.peek(path));
      const changed = [...before.subarray(from, to).keys()].filter((i) => before[from + i] !== 0);
      const [first, last] = [changed[0], changed.at(-1)];
      if (first === undefined || last === undefined) return;
      // Skip ranges that span the last two batches: no later batch then proves the first durable.
      const isLast = path === intact.paths.at(-1);
      if (isLast && from < intact.lastBatch && to > intact.lastBatch) return;
      const recovered = recoverChanged(path, (content) => content.fill(0, from, to));
      assertOutcome(
        path,
        `${runLength} zeroed bytes`,
        { from: from + first, to: from + last + 1 },
        recovered,
      );
    });
  });
}

test('a sealed segment truncated anywhere is damage', () => {
  for (const path of intact.paths.slice(0, -1)) {
    const end = intact.records.get(path)?.at(-1)?.to ?? 0;
    for (let length = 0; length < end; length += 1) {
      const recovered = recoverChanged(path, (content) => content.subarray(0, length));
      assertOutcome(path, 'a cut', { from: length, to: end }, recovered);
    }
  }
});

test('a segment file that has shrunk is refused, unless it still shows where the journal ends', () => {
  const path = intact.paths.at(-1) ?? '';
  const { end } = scanLast(intact.disk);
  for (let to = intact.lastBatch; to < intact.disk.peek(path).length; to += 1) {
    const recovered = recoverChanged(path, (content) => content.subarray(0, to));
    assert.equal(recovered === null, to < end + MARK_BYTES, `${to} bytes`);
    if (recovered === null) continue;
    assert.deepEqual([zxidsOf(recovered), recovered.skippedDamage.length], [intact.all, 1]);
  }
});

test('a last batch that ends early is a torn tail', () => {
  const path = intact.paths.at(-1) ?? '';
  const end = intact.records.get(path)?.at(-1)?.to ?? 0;
  for (let to = intact.lastBatch; to < end; to += 1) {
    const recovered = recoverChanged(path, (content) => content.fill(0, to));
    assert.ok(recovered !== null);
    // A tear is undetectable without a complete mark, or if only zeros were lost.
    const isTorn = intact.disk
      .peek(path)
      .subarray(to, end)
      .some((byte) => byte !== 0);
    assert.equal(recovered.tornBytesDropped > 0, isTorn && to >= intact.lastBatch + MARK_BYTES);
    assertOutcome(path, 'a cut', { from: to, to: end }, recovered);
  }
});

test('a missing segment is damage, unless a snapshot has made it unnecessary', () => {
  const [first = '', ...others] = intact.paths;
  for (const path of others.slice(0, -1)) {
    const disk = intact.disk.clone();
    disk.removeSync(path);
    assert.throws(() => recover(disk), JournalDamagedError, path);
  }
  const disk = intact.disk.clone();
  disk.removeSync(first);
  assert.deepEqual(zxidsOf(recover(disk)), intact.all);
  const swapped = intact.disk.clone();
  swapped.poke(intact.paths[1] ?? '', swapped.peek(first));
  assert.throws(() => recover(swapped), JournalDamagedError);
});

test('a batch whose sectors arrived in any order is a torn tail', () => {
  const path = intact.paths.at(-1) ?? '';
  const end = intact.records.get(path)?.at(-1)?.to ?? 0;
  // Zero the first record after the last batch's mark; the others stay valid.
  const hole = intact.lastBatch + 32;
  const recovered = recoverChanged(path, (bytes) => bytes.fill(0, hole, hole + 40));
  assert.ok(recovered !== null);
  assert.deepEqual(zxidsOf(recovered), intact.proven);
  assert.equal(recovered.tornBytesDropped, end - hole);
  // Zero the mark too.
  const unmarked = recoverChanged(path, (bytes) => bytes.fill(0, hole - 32, hole + 40));
  assert.ok(unmarked !== null);
  assert.deepEqual(zxidsOf(unmarked), intact.proven);
});

test('damage to records that recovery copied is never mistaken for a torn tail', () => {
  const disk = intact.disk.clone();
  recover(disk);
  const path = segmentPaths(disk).at(-1) ?? '';
  assert.ok(!intact.paths.includes(path));
  const content = Buffer.from(disk.peek(path));
  const spans = findRecordSpans(disk, path, undefined);
  assert.ok(spans.length > 5, 'the segment has a header, mark, begin record and transactions');
  for (const { from, to } of spans) {
    for (let offset = from; offset < to; offset += 1) {
      const flipped = Buffer.from(content);
      flipped.writeUInt8(flipped.readUInt8(offset) ^ 1, offset);
      disk.poke(path, flipped);
      assert.throws(() => recover(disk.clone()), JournalDamagedError, `byte ${offset}`);
      disk.poke(path, content.subarray(0, offset));
      assert.throws(() => recover(disk.clone()), JournalDamagedError, `cut at ${offset}`);
    }
  }
});

test('reordered records are damage even though each checksum is valid', () => {
  const disk = new SimDisk();
  const harness = { disk, recovered: recover(disk) };
  const [path = ''] = segmentPaths(disk);
  appendNow(harness, [{ type: 'promise', epoch: 5 }, txn(1, 1)]);
  appendNow(harness, [txn(1, 2)]);
  const content = Buffer.from(disk.peek(path));
  const { records } = scanSegment(openSegment(path, content), null);
  const at = records.findIndex(({ type }) => type === RecordType.promise);
  const [promise, second] = records.slice(at);
  assert.ok(promise !== undefined && second?.type === RecordType.txn);
  const swapped = [second, promise].map(({ offset, end }) => content.subarray(offset, end));
  const [before, after] = [content.subarray(0, promise.offset), content.subarray(second.end)];
  disk.poke(path, Buffer.concat([before, ...swapped, after]));
  assert.throws(() => recover(disk), /a record chained to the previous one/);
});

test('corruption in a batch is damage if even one record of a later torn batch survives', () => {
  const path = intact.paths.at(-1) ?? '';
  const recovered = recoverChanged(path, (bytes) => {
    bytes.fill(0, intact.lastBatch, intact.lastBatch + 100);
    return bytes.fill(0, intact.lastBatch - 20, intact.lastBatch - 10);
  });
  assert.equal(recovered, null);
});

test('bytes after the end of a sealed segment are ignored', () => {
  // Anything torn there was dropped or copied; the seal defines the end of the segment.
  const path = intact.paths[0] ?? '';
  const recovered = recoverChanged(path, (content) =>
    Buffer.concat([content, Buffer.alloc(99, 7)]),
  );
  assert.ok(recovered !== null);
  assert.deepEqual(zxidsOf(recovered), intact.all);
});

test('invalid records are rejected on append', () => {
  const disk = new SimDisk();
  const harness = { disk, recovered: recover(disk) };
  assert.throws(
    () => harness.recovered.journal.append([txn(1, 1), txn(1, 3)], 0, () => {}),
    /an appended record continues the journal/,
  );
  assert.throws(
    () =>
      harness.recovered.journal.append([{ type: 'txn', zxid: 5, txn: txn(1, 2).txn }], 0, () => {}),
    /continues the journal|zxid matches its header/,
  );
});

test('the error has the file, the offset, what was expected and the remedy', () => {
  const disk = intact.disk.clone();
  const path = intact.paths[1] ?? '';
  // Without the newest snapshot, the start needs this segment.
  disk.removeSync(`${SNAPSHOTS}/${snapshotFiles(disk).at(-1)}`);
  const content = Buffer.from(disk.peek(path));
  content.fill(0, 701, 1000).writeUInt8(content.readUInt8(700) ^ 1, 700);
  disk.poke(path, content);
  assert.throws(
    () => recover(disk),
    (error) => {
      assert.ok(error instanceof JournalDamagedError);
      assert.equal(error.file, path);
      assert.ok(error.offset > 500 && error.offset <= 700);
      assert.match(error.message, /[0-9a-f]{16}\.seg at byte \d+: expected a record/);
      assert.match(error.message, /must not vote.*copies everything from the leader/);
      return true;
    },
  );
  assert.deepEqual(
    Buffer.from(disk.peek(path)),
    content,
    'recovery does not modify the damaged file',
  );
});
