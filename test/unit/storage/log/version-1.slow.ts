/** The version 1 journal of release 0.1.0: growing files, each with its state in the header. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { Prng } from '../../../../node/core/prng.ts';
import { epochOf } from '../../../../node/core/zxid.ts';
import { JournalDamagedError } from '../../../../node/storage/log/errors.ts';
import { readJournal } from '../../../../node/storage/log/journal/journal-reader.ts';
import type { Recovered } from '../../../../node/storage/log/journal/recovery.ts';
import { REPO_DIR } from '../../../helpers/servers/picket.ts';
import {
  appendNow,
  JOURNAL,
  options,
  recover,
  SNAPSHOTS,
  segmentPaths,
  snapshotNow,
  txnBytes,
  zxidsOf,
} from '../../../helpers/storage/log-journal.ts';
import { SimDisk } from '../../../helpers/storage/sim-disk.ts';

const FIXTURE = path.join(REPO_DIR, 'test/fixtures/journal-of-version-1');
const expected: unknown = JSON.parse(fs.readFileSync(path.join(FIXTURE, 'expected.json'), 'utf8'));

function loadFixture(): SimDisk {
  const disk = new SimDisk();
  for (const [folder, directory] of [
    ['journal', JOURNAL],
    ['snapshots', SNAPSHOTS],
  ] as const) {
    disk.makeDirectorySync(directory);
    for (const name of fs.readdirSync(path.join(FIXTURE, folder))) {
      disk.openSync(`${directory}/${name}`, 'create').closeSync();
      disk.poke(`${directory}/${name}`, fs.readFileSync(path.join(FIXTURE, folder, name)));
    }
    disk.syncDirectorySync(directory);
  }
  return disk;
}

function summarize(recovered: Recovered): unknown {
  const { promisedEpoch, currentEpoch, epochs, committed, snapshotZxid, txns } = recovered;
  for (const { zxid, txn } of txns) assert.deepEqual(Buffer.from(txn), Buffer.from(txnBytes(zxid)));
  const zxids = zxidsOf(recovered);
  return { promisedEpoch, currentEpoch, epochs, committed, snapshotZxid, txns: zxids };
}

test('a version 1 journal reads as it did in 0.1.0, also after power loss', () => {
  const disk = loadFixture();
  assert.deepEqual(summarize(recover(disk)), expected);
  for (let start = 1; start < 5; start += 1) {
    disk.powerCut(new Prng(start));
    assert.deepEqual(summarize(recover(disk)), expected);
  }
});

test('the journal continues in the new format, and old files are purged after snapshots', () => {
  const disk = loadFixture();
  const oldSegments = segmentPaths(disk);
  const harness = { disk, recovered: recover(disk, { segmentBytes: 1024 }) };
  let last = harness.recovered.journal.last;
  for (let i = 1; i <= 40; i += 1) {
    last += 1;
    appendNow(harness, [{ type: 'txn', zxid: last, txn: txnBytes(last) }], last - 1);
    if (i % 15 === 0) snapshotNow(harness, last);
  }
  harness.recovered.journal.purge();
  disk.run();
  assert.deepEqual(
    segmentPaths(disk).filter((file) => oldSegments.includes(file)),
    [],
  );
  // Spares of another size cannot be reused, so they are deleted when a segment is needed.
  for (let i = 1; i <= 40; i += 1) {
    last += 1;
    appendNow(harness, [{ type: 'txn', zxid: last, txn: txnBytes(last) }], last - 1);
  }
  const sizes = disk.listSync(JOURNAL).map((name) => disk.peek(`${JOURNAL}/${name}`).length);
  assert.deepEqual([...new Set(sizes)], [1024]);
  const recovered = recover(disk);
  assert.equal(recovered.txns.at(-1)?.zxid, last);
  assert.equal(epochOf(last), recovered.currentEpoch);
});

test('damage in a version 1 journal is still detected', () => {
  const disk = loadFixture();
  const { txns } = readJournal(options(disk))?.history ?? assert.fail();
  for (const file of segmentPaths(disk).slice(0, -1)) {
    const content = Buffer.from(disk.peek(file));
    for (let offset = 0; offset < content.length; offset += 5) {
      const flipped = Buffer.from(content);
      flipped.writeUInt8(flipped.readUInt8(offset) ^ 1, offset);
      disk.poke(file, flipped);
      try {
        const { history } = readJournal(options(disk)) ?? assert.fail();
        assert.equal(history.skippedDamage[0]?.file, file, `${offset}`);
        assert.deepEqual(history.txns, txns, `${file}, ${offset}`);
      } catch (error) {
        if (!(error instanceof JournalDamagedError)) throw error;
      }
    }
    disk.poke(file, content);
  }
  assert.equal(txns.length, 21);
});
