/** Tools read the journal while the server concurrently writes, purges and recycles segments. */
import assert from 'node:assert/strict';
import { beforeEach, test } from 'node:test';
import { stableReport } from '../../../node/cli/log/stable-report.ts';
import type { DataReport } from '../../../node/cli/log/verify.ts';
import { makeZxid } from '../../../node/core/zxid.ts';
import { JournalDamagedError } from '../../../node/log/errors.ts';
import { findJournal, readSegments } from '../../../node/log/journal/journal-files.ts';
import type { Recovered } from '../../../node/log/journal/recovery.ts';
import { segmentName } from '../../../node/log/journal/segment-header.ts';
import { openSegment, scanSegment } from '../../../node/log/journal/segment-reader.ts';
import {
  appendNow,
  JOURNAL,
  recover,
  segmentPaths,
  snapshotNow,
  txn,
} from '../../helpers/storage/log-journal.ts';
import { SimDisk } from '../../helpers/storage/sim-disk.ts';

let disk: SimDisk;
let recovered: Recovered;
let last: number;

beforeEach(() => {
  disk = new SimDisk();
  recovered = recover(disk, { segmentBytes: 1024 });
  last = 0;
  write(40);
});

function write(count: number): void {
  for (let i = 0; i < count; i += 1) {
    last += 1;
    appendNow({ disk, recovered }, [txn(1, last)], makeZxid(1, last));
  }
}

/** Purges all existing segments and reuses most of their files. */
function recycleAll(): void {
  for (let i = 0; i < 2; i += 1) {
    write(10);
    snapshotNow({ disk, recovered }, makeZxid(1, last));
  }
  recovered.journal.purge();
  disk.run();
  write(30);
}

/** Runs `act` just before `file` is first opened or read. */
function whenRead(file: string, act: () => void): void {
  let isDue = true;
  const once = (name: string): void => {
    if (name !== file || !isDue) return;
    isDue = false;
    act();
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

function seqsNow(): readonly number[] {
  return findJournal(disk, JOURNAL, null).seqs;
}

test('segments purged during a read are reported as purged, not damaged', () => {
  const before = seqsNow();
  const found: [number, boolean][] = [];
  for (const { seq, segment, seal } of readSegments(disk, JOURNAL)) {
    if (segment !== null) scanSegment(segment, seal);
    found.push([seq, segment !== null]);
    if (found.length === 1) recycleAll();
  }
  assert.ok(before.length > 3);
  assert.ok(seqsNow().every((seq) => !before.includes(seq)));
  assert.deepEqual(
    found,
    before.map((seq, i) => [seq, i === 0]),
  );
});

test('a file that is recycled while it is being read is treated as purged', () => {
  const [first = 0, ...others] = seqsNow();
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
  const found = [...readSegments(disk, JOURNAL)];
  assert.deepEqual(
    found.map(({ seq, segment }) => [seq, segment]),
    [first, ...others].map((seq) => [seq, null]),
  );
});

test('findJournal works while segments are being purged and created', () => {
  const before = segmentPaths(disk);
  for (const file of [before[1], before.at(-1)]) {
    whenRead(file ?? '', recycleAll);
    const { seqs } = findJournal(disk, JOURNAL, null);
    assert.deepEqual(seqs, seqsNow(), file);
  }
});

test('batches written while the open segment is being read leave no hole', () => {
  disk = new SimDisk();
  recovered = recover(disk);
  last = 0;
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
  const [found] = [...readSegments(disk, JOURNAL)];
  assert.ok(found?.segment);
  const { batch } = scanSegment(found.segment, found.seal);
  assert.ok(batch > 5 && batch < last, `${batch} of ${last}`);
});

test('tools also report a missing middle segment as damage', () => {
  const [, second = ''] = segmentPaths(disk);
  disk.removeSync(second);
  assert.throws(() => [...readSegments(disk, JOURNAL)], JournalDamagedError);
});

function reportOf(problem: string | null): DataReport {
  return { files: [], state: problem === null ? 'whole' : 'damaged', canStart: true, problem };
}

test('damage is reported only when two consecutive passes agree', () => {
  const moving = Array.from({ length: 50 }, (_, i) => `segment ${i}`);
  for (const [problems, verdict] of [
    [[null], null],
    [[...moving, null], null],
    [[...moving, 'rot', 'rot'], 'rot'],
  ] as const) {
    const left = [...problems];
    const report = stableReport(
      () => reportOf(left.shift() ?? null),
      () => false,
    );
    assert.equal(report?.problem, verdict);
    assert.deepEqual(left, []);
  }
  const gone = Object.assign(new Error('gone'), { code: 'ENOENT' });
  const failing = (): never => {
    throw gone;
  };
  assert.throws(() => stableReport(failing, () => false), gone);
  let reading = 0;
  const busy = (): DataReport => {
    reading += 1;
    return reportOf(`segment ${reading}`);
  };
  assert.equal(
    stableReport(busy, () => reading === 20),
    null,
    'the report is null if no two passes agree',
  );
});
