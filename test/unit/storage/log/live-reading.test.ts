/** Tools read the journal while the server concurrently writes, purges and recycles segments. */
import assert from 'node:assert/strict';
import { beforeEach, test } from 'node:test';
import { makeZxid } from '../../../../node/core/zxid.ts';
import { JournalDamagedError } from '../../../../node/storage/log/errors.ts';
import { findJournal, readSegments } from '../../../../node/storage/log/journal/journal-files.ts';
import type { Recovered } from '../../../../node/storage/log/journal/recovery.ts';
import { segmentName } from '../../../../node/storage/log/journal/segment-header.ts';
import { openSegment, scanSegment } from '../../../../node/storage/log/journal/segment-reader.ts';
import { readStableReport } from '../../../../node/tools/cli/log/stable-report.ts';
import type { DataReport } from '../../../../node/tools/cli/log/verify.ts';
import {
  appendNow,
  JOURNAL,
  recover,
  segmentPaths,
  snapshotNow,
  txn,
} from '../../../helpers/storage/log-journal.ts';
import { SimDisk } from '../../../helpers/storage/sim-disk.ts';

let disk: SimDisk;
let recovered: Recovered;
let lastCounter: number;

beforeEach(() => {
  disk = new SimDisk();
  recovered = recover(disk, { segmentBytes: 1024 });
  lastCounter = 0;
  write(40);
});

function write(count: number): void {
  for (let i = 0; i < count; i += 1) {
    lastCounter += 1;
    appendNow({ disk, recovered }, [txn(1, lastCounter)], makeZxid(1, lastCounter));
  }
}

/** Purges all existing segments and reuses most of their files. */
function recycleAll(): void {
  for (let i = 0; i < 2; i += 1) {
    write(10);
    snapshotNow({ disk, recovered }, makeZxid(1, lastCounter));
  }
  recovered.journal.purge();
  disk.run();
  write(30);
}

/** Runs `action` just before `file` is first opened or read. */
function beforeFirstRead(file: string, action: () => void): void {
  let isArmed = true;
  const once = (name: string): void => {
    if (name !== file || !isArmed) return;
    isArmed = false;
    action();
  };
  const { openSync, readFileSync } = disk;
  disk.openSync = (name, mode) => {
    if (mode === 'read') once(name);
    return openSync.call(disk, name, mode);
  };
  disk.readFileSync = (name) => {
    once(name);
    return readFileSync.call(disk, name);
  };
}

function listSeqs(): readonly number[] {
  return findJournal(disk, JOURNAL, null).seqs;
}

test('segments purged during a read are reported as purged, not damaged', () => {
  const before = listSeqs();
  const actual: [number, boolean][] = [];
  for (const { seq, segment, seal } of readSegments(disk, JOURNAL)) {
    if (segment !== null) scanSegment(segment, seal);
    actual.push([seq, segment !== null]);
    if (actual.length === 1) recycleAll();
  }
  assert.ok(before.length > 3);
  assert.ok(listSeqs().every((seq) => !before.includes(seq)));
  assert.deepEqual(
    actual,
    before.map((seq, i) => [seq, i === 0]),
  );
});

test('a file that is recycled while it is being read is treated as purged', () => {
  const [first = 0, ...others] = listSeqs();
  const file = `${JOURNAL}/${segmentName(first)}`;
  const { readFileSync } = disk;
  disk.readFileSync = (name) => {
    if (name !== file) return readFileSync.call(disk, name);
    const opened = disk.openSync(name, 'read');
    recycleAll();
    const bytes = Buffer.alloc(1024);
    opened.readSync(bytes, 0);
    return bytes;
  };
  const actual = [...readSegments(disk, JOURNAL)];
  assert.deepEqual(
    actual.map(({ seq, segment }) => [seq, segment]),
    [first, ...others].map((seq) => [seq, null]),
  );
});

test('findJournal works while segments are being purged and created', () => {
  const before = segmentPaths(disk);
  for (const file of [before[1], before.at(-1)]) {
    beforeFirstRead(file ?? '', recycleAll);
    const { seqs } = findJournal(disk, JOURNAL, null);
    assert.deepEqual(seqs, listSeqs(), file);
  }
});

test('batches written while the open segment is being read leave no hole', () => {
  disk = new SimDisk();
  recovered = recover(disk);
  lastCounter = 0;
  write(5);
  const [file = ''] = segmentPaths(disk);
  const { openSync, readFileSync } = disk;
  disk.readFileSync = (name) => {
    const before = Buffer.from(readFileSync.call(disk, name));
    write(1);
    const { end } = scanSegment(openSegment(file, disk.peek(file)), null);
    write(1);
    return Buffer.concat([before.subarray(0, end), disk.peek(file).subarray(end)]);
  };
  disk.openSync = (name, mode) => {
    const opened = openSync.call(disk, name, mode);
    const readSync = opened.readSync.bind(opened);
    opened.readSync = (target, offset) => {
      if (target.length <= 4096) write(12);
      return readSync(target, offset);
    };
    return opened;
  };
  const [actual] = [...readSegments(disk, JOURNAL)];
  assert.ok(actual?.segment);
  const { batch } = scanSegment(actual.segment, actual.seal);
  assert.ok(batch > 5 && batch < lastCounter, `${batch} of ${lastCounter}`);
});

test('tools also report a missing middle segment as damage', () => {
  const [, second = ''] = segmentPaths(disk);
  disk.removeSync(second);
  assert.throws(() => [...readSegments(disk, JOURNAL)], JournalDamagedError);
});

function createReport(problem: string | null): DataReport {
  return { files: [], state: problem === null ? 'whole' : 'damaged', canStart: true, problem };
}

test('damage is reported only when two consecutive passes agree', () => {
  const changingProblems = Array.from({ length: 50 }, (_, i) => `segment ${i}`);
  for (const [problems, expectedProblem] of [
    [[null], null],
    [[...changingProblems, null], null],
    [[...changingProblems, 'rot', 'rot'], 'rot'],
  ] as const) {
    const remaining = [...problems];
    const report = readStableReport(
      () => createReport(remaining.shift() ?? null),
      () => false,
    );
    assert.equal(report?.problem, expectedProblem);
    assert.deepEqual(remaining, []);
  }
  const enoent = Object.assign(new Error('gone'), { code: 'ENOENT' });
  const throwEnoent = (): never => {
    throw enoent;
  };
  assert.throws(() => readStableReport(throwEnoent, () => false), enoent);
  let passes = 0;
  const readChanging = (): DataReport => {
    passes += 1;
    return createReport(`segment ${passes}`);
  };
  assert.equal(
    readStableReport(readChanging, () => passes === 20),
    null,
    'the report is null if no two passes agree',
  );
});
