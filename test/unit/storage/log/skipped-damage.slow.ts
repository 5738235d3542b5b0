/** Recovery skips damage if and only if it can prove that nothing it needs is missing. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Prng } from '../../../../node/core/prng.ts';
import { makeZxid } from '../../../../node/core/zxid.ts';
import { JournalDamagedError } from '../../../../node/storage/log/errors.ts';
import { readJournal } from '../../../../node/storage/log/journal/journal-reader.ts';
import { RecordType } from '../../../../node/storage/log/journal/record.ts';
import { openSegment, scanSegment } from '../../../../node/storage/log/journal/segment-reader.ts';
import {
  appendNow,
  JOURNAL,
  options,
  recover,
  segmentPaths,
  snapshotNow,
  snapshotPath,
  summary,
  txn,
} from '../../../helpers/storage/log-journal.ts';
import { checkStable, recoverSmall, Workload } from '../../../helpers/storage/log-workload.ts';
import { SimCrash, SimDisk } from '../../../helpers/storage/sim-disk.ts';
import { simError } from '../../../helpers/storage/sim-file.ts';

const SMALL = { segmentBytes: 2048 };
const SNAPSHOT = makeZxid(1, 30);

type Edit = (bytes: Buffer) => Uint8Array;

function change(disk: SimDisk, file: string, edit: Edit): SimDisk {
  const copy = disk.clone();
  copy.poke(file, edit(Buffer.from(copy.peek(file))));
  return copy;
}

function flip(offset: number): Edit {
  return (bytes) => bytes.fill((bytes[offset] ?? 0) ^ 4, offset, offset + 1);
}

function segmentFiles(disk: SimDisk): string[] {
  return disk.listSync(JOURNAL).flatMap((it) => (it.endsWith('.seg') ? `${JOURNAL}/${it}` : []));
}

/** The snapshot covers whole segments and a part of one. `later` transactions follow it. */
function build(later: number, end: 'kill' | 'stop'): SimDisk {
  const disk = new SimDisk();
  const harness = { disk, recovered: recover(disk, SMALL) };
  const { journal } = harness.recovered;
  appendNow(harness, [{ type: 'epoch', epoch: 1, base: 0 }]);
  appendNow(harness, [{ type: 'vote', hasVote: true }]);
  for (let counter = 1; counter <= 30 + later; counter += 1) {
    appendNow(harness, [txn(1, counter)], makeZxid(1, counter - 1));
    if (counter === 29) appendNow(harness, [{ type: 'promise', epoch: 7 }]);
    if (counter === 30) snapshotNow(harness, SNAPSHOT);
  }
  if (end === 'stop') journal.close(() => {});
  else journal.mark(() => journal.seal(0));
  disk.run();
  disk.kill();
  return disk;
}

/** Null if the start is refused. Otherwise, this and the next start find everything. */
function start(disk: SimDisk, intact: SimDisk, context: string): number | null {
  const expected = readJournal(options(intact));
  try {
    assert.deepEqual(readJournal(options(disk))?.state, expected?.state, context);
  } catch (error) {
    if (error instanceof JournalDamagedError) return null;
    throw error;
  }
  const recovered = recover(disk, SMALL);
  assert.deepEqual(summary(recovered), summary(recover(intact.clone(), SMALL)), context);
  checkStable(disk, recovered, 1);
  return recovered.skippedDamage.length;
}

for (const [later, end] of [
  [2, 'kill'],
  [2, 'stop'],
  [21, 'kill'],
  [21, 'stop'],
] as const) {
  test(`only the ${later} transactions after the snapshot are needed, after a ${end}`, () => {
    const disk = build(later, end);
    const history = readJournal(options(disk))?.history ?? assert.fail();
    assert.ok(history.hasVote && history.promisedEpoch === 7 && history.txns.length === later);
    let isCovered = true;
    for (const file of segmentFiles(disk)) {
      const segment = openSegment(file, disk.peek(file));
      const { records } = scanSegment(segment, null);
      const hasTxns = records.some(({ type }) => type === RecordType.txn);
      // The chain of segments cannot be followed past a damaged head.
      const headEnd = isCovered || !hasTxns ? 0 : (records[1]?.end ?? 0);
      const header = { ...segment.headerRecord, type: RecordType.header, payload: null };
      for (const { type, offset, payload } of [header, ...records]) {
        const isTxn = payload !== null && type === RecordType.txn;
        const isNeeded = isTxn && Buffer.from(payload).readBigUInt64BE(12) > SNAPSHOT;
        isCovered &&= !isNeeded;
        const context = `${file} at ${offset}`;
        const reports = start(change(disk, file, flip(offset + 17)), disk, context);
        if (isNeeded) assert.equal(reports, null, context);
        else if (isCovered) assert.equal(reports, 1, context);
        else if (offset >= headEnd) assert.notEqual(reports, null, context);
      }
    }
  });
}

test('a covered segment may be missing, empty, garbled or unreadable', () => {
  const disk = build(2, 'kill');
  const file = segmentPaths(disk)[1] ?? '';
  const missing = disk.clone();
  missing.removeSync(file);
  assert.equal(start(missing, disk, 'missing'), 1);
  for (const edit of [() => Buffer.alloc(0), (it: Buffer) => it.fill(0xa5)]) {
    const changed = change(disk, file, edit);
    assert.equal(start(changed, disk, 'changed'), 1);
    assert.ok(changed.listSync(JOURNAL).some((it) => file.endsWith(it.replace('.damaged', ''))));
    assert.deepEqual(recover(changed, SMALL).skippedDamage, []);
  }
  const unreadable = disk.clone();
  const readFile = unreadable.readFileSync.bind(unreadable);
  unreadable.readFileSync = (path) => {
    if (path === file) throw simError('EIO', path);
    return readFile(path);
  };
  assert.equal(start(unreadable, disk, 'unreadable'), 1);
});

test('a covered segment is needed once the snapshot is damaged too', () => {
  const disk = build(2, 'kill');
  const withoutSnapshot = change(disk, snapshotPath(SNAPSHOT), flip(30));
  assert.equal(recover(withoutSnapshot.clone(), SMALL).txns.length, 32);
  const both = change(withoutSnapshot, segmentPaths(disk)[1] ?? '', (it) => it.fill(0, 600, 900));
  assert.throws(() => recover(both, SMALL), JournalDamagedError);
});

test('power loss at any step of a start that skips damage loses nothing', () => {
  const disk = build(2, 'kill');
  const expected = summary(recover(disk.clone(), SMALL));
  for (const file of segmentFiles(disk)) {
    for (let step = 1, hasCrashed = true; hasCrashed; step += 1) {
      const copy = change(disk, file, flip(20));
      copy.failAt(step, { type: 'crash' });
      try {
        recover(copy, SMALL);
        hasCrashed = false;
      } catch (error) {
        if (!(error instanceof SimCrash)) throw error;
      }
      copy.powerCut(new Prng(step));
      assert.deepEqual(summary(recover(copy, SMALL)), expected, `${file}, step ${step}`);
    }
  }
});

test('no damage changes the history of a journal with truncations and leader snapshots', () => {
  const outcomes = { refused: 0, skipped: 0 };
  for (let seed = 1; seed <= 40; seed += 1) {
    const disk = new SimDisk();
    new Workload(disk, seed).run(25);
    const expected = readJournal(options(disk))?.state;
    const expectedSummary = summary(recoverSmall(disk.clone()));
    const prng = new Prng(seed);
    for (let round = 0; round < 60; round += 1) {
      const file = prng.pick(segmentFiles(disk));
      const { length } = disk.peek(file);
      const from = prng.below(length);
      const to = Math.min(length, from + prng.pick([8, 64, 512]));
      const edits: Edit[] = [
        flip(from),
        (it) => it.fill(0, from, to),
        (it) => it.subarray(0, from),
      ];
      const copy = change(disk, file, prng.pick(edits));
      const context = `seed ${seed}, round ${round}`;
      try {
        assert.deepEqual(readJournal(options(copy))?.state, expected, context);
      } catch (error) {
        if (!(error instanceof JournalDamagedError)) throw error;
        outcomes.refused += 1;
        continue;
      }
      const recovered = recoverSmall(copy);
      assert.deepEqual(summary(recovered), expectedSummary, context);
      checkStable(copy, recovered, round);
      if (recovered.skippedDamage.length > 0) outcomes.skipped += 1;
    }
  }
  assert.ok(outcomes.refused > 50 && outcomes.skipped > 500, JSON.stringify(outcomes));
});
