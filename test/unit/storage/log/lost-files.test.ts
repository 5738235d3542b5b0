/** Recovery detects missing, truncated and outdated journal files. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { makeZxid } from '../../../../node/core/zxid.ts';
import { JournalDamagedError, OldJournalError } from '../../../../node/storage/log/errors.ts';
import {
  appendNow,
  JOURNAL,
  recover,
  segmentPaths,
  snapshotNow,
  txns,
  zxidsOf,
} from '../../../helpers/storage/log-journal.ts';
import { SimDisk } from '../../../helpers/storage/sim-disk.ts';

const at = makeZxid;

function cloneWithJournal(disk: SimDisk, other: SimDisk): SimDisk {
  const mixed = disk.clone();
  for (const name of mixed.listSync(JOURNAL)) mixed.removeSync(`${JOURNAL}/${name}`);
  for (const name of other.listSync(JOURNAL)) {
    mixed.openSync(`${JOURNAL}/${name}`, 'create').closeSync();
    mixed.poke(`${JOURNAL}/${name}`, other.peek(`${JOURNAL}/${name}`));
  }
  return mixed;
}

test('a missing newest segment is not mistaken for the end of the journal', () => {
  const disk = new SimDisk();
  const harness = { disk, recovered: recover(disk, { segmentBytes: 1024 }) };
  const assertLossDetected = (): void => {
    const copy = disk.clone();
    copy.removeSync(segmentPaths(copy).at(-1) ?? '');
    assert.throws(() => recover(copy), /the next segment, because this one is sealed/);
  };
  for (let i = 1; i <= 40; i += 1) {
    appendNow(harness, txns(1, i, i));
    if (segmentPaths(disk).length > 1) assertLossDetected();
  }
  assert.ok(segmentPaths(disk).length > 3);
  for (let start = 0; start < 3; start += 1) {
    appendNow(
      { disk, recovered: recover(disk, { segmentBytes: 1024 }) },
      txns(1, 41 + start, 41 + start),
    );
    assertLossDetected();
  }
});

test('a journal restored from an older copy is rejected', () => {
  const disk = new SimDisk();
  const harness = { disk, recovered: recover(disk, { segmentBytes: 1024 }) };
  let last = 0;
  const append = (count: number): void => {
    appendNow(harness, txns(1, last + 1, last + count), at(1, last));
    last += count;
  };
  const copies: SimDisk[] = [disk.clone()];
  for (let i = 0; i < 30; i += 1) {
    append(1);
    copies.push(disk.clone());
  }
  snapshotNow(harness, at(1, last));
  assert.equal(recover(disk.clone()).snapshotZxid, at(1, last));
  for (const [i, copy] of copies.entries()) {
    const mixed = cloneWithJournal(disk, copy);
    // The last copy contains everything in the snapshot.
    if (i === copies.length - 1) recover(mixed);
    else assert.throws(() => recover(mixed), OldJournalError, `copy ${i}`);
  }
});

test('a journal from before the last startup is rejected even without a snapshot', () => {
  const disk = new SimDisk();
  const run = (counter: number): void => {
    const harness = { disk, recovered: recover(disk) };
    appendNow(harness, txns(1, counter, counter));
    harness.recovered.journal.close(() => {});
    disk.run();
  };
  run(1);
  const copy = disk.clone();
  run(2);
  assert.equal(zxidsOf(recover(disk.clone())).length, 2);
  assert.throws(() => recover(cloneWithJournal(disk, copy)), OldJournalError);
});

test('after a clean shutdown, losing the end of any file is detected', () => {
  const disk = new SimDisk();
  const harness = { disk, recovered: recover(disk, { segmentBytes: 4096 }) };
  for (let i = 1; i <= 10; i += 1) appendNow(harness, txns(1, i, i));
  harness.recovered.journal.close(() => {});
  disk.run();
  const allZxids = zxidsOf(recover(disk.clone()));
  assert.equal(allZxids.length, 10);
  for (const path of segmentPaths(disk)) {
    const content = disk.peek(path);
    for (let from = 0; from < content.length; from += 64) {
      const copy = disk.clone();
      copy.poke(path, Buffer.from(content).fill(0, from));
      try {
        assert.deepEqual(zxidsOf(recover(copy)), allZxids, `${path} from ${from}`);
      } catch (error) {
        if (!(error instanceof JournalDamagedError)) throw error;
      }
    }
  }
});
