/** The membership in the journal. */
import assert from 'node:assert/strict';
import path from 'node:path';
import { test } from 'node:test';
import { Prng } from '../../../../node/core/prng.ts';
import { CONFIG_PATH } from '../../../../node/core/tree/special-znodes.ts';
import { makeZxid } from '../../../../node/core/zxid.ts';
import { findJournal, readSegment } from '../../../../node/storage/log/journal/journal-files.ts';
import { readJournalSummary } from '../../../../node/storage/log/journal/journal-reader.ts';
import { readPicketData } from '../../../../node/storage/offline/picket-data.ts';
import { REPO_DIR } from '../../../helpers/servers/picket.ts';
import {
  appendNow,
  JOURNAL,
  recover,
  SID,
  SNAPSHOTS,
  snapshotNow,
  txn,
  zxidsOf,
} from '../../../helpers/storage/log-journal.ts';
import { SimCrash, SimDisk } from '../../../helpers/storage/sim-disk.ts';

const PENDING = 'server.1=a:1:2:participant\nversion=100000002';
const MEMBERS = { committed: null, pending: PENDING, isUnlogged: true } as const;
const RECORD = { type: 'members', members: MEMBERS } as const;

function segmentsOf(disk: SimDisk) {
  return findJournal(disk, JOURNAL, SID).seqs.map((seq) => readSegment(disk, JOURNAL, seq));
}

/** A journal whose first segment has one transaction of this size. */
function setUp(bodyBytes: number) {
  const disk = new SimDisk();
  const harness = { disk, recovered: recover(disk) };
  appendNow(harness, [txn(1, 1, bodyBytes)]);
  return harness;
}

test('a crash keeps the members if it keeps the transaction after them', () => {
  for (let step = 1, isDurable = false; !isDurable; step += 1) {
    const { disk, recovered } = setUp(100);
    disk.failAt(disk.operations + step, { type: 'crash' });
    try {
      recovered.journal.append([RECORD, txn(1, 2)], 0, () => {
        isDurable = true;
      });
      disk.run();
    } catch (error) {
      if (!(error instanceof SimCrash)) throw error;
    }
    disk.clearFaults();
    disk.powerCut(new Prng(step));
    const after = recover(disk);
    if (isDurable || zxidsOf(after).length === 2) assert.deepEqual(after.members, MEMBERS);
    for (const { header } of segmentsOf(disk)) assert.equal(header.version, 3);
  }
});

test('the members outlive the segment of their record', () => {
  const harness = setUp(100);
  appendNow(harness, [RECORD]);
  const { seq } = harness.recovered.journal.end;
  for (let counter = 2; counter <= 8; counter += 1) {
    appendNow(harness, [txn(1, counter, 10_000)]);
    snapshotNow(harness, makeZxid(1, counter));
  }
  harness.recovered.journal.purge();
  harness.disk.run();
  assert.ok(segmentsOf(harness.disk).every(({ header }) => header.seq > seq));
  assert.deepEqual(readJournalSummary(harness.disk, JOURNAL, SNAPSHOTS)?.members, MEMBERS);
  assert.deepEqual(recover(harness.disk).members, MEMBERS);
});

test('the fixture of version 3 is read', () => {
  const dataDir = path.join(REPO_DIR, 'test/fixtures/journal-of-version-3');
  const { history, tree } = readPicketData({ dataDir, dataLogDir: dataDir });
  const { committed, pending } = history.members ?? {};
  assert.match(committed ?? '', /^server\.1=.*\nserver\.2=.*\nserver\.4=.*\nversion=\w{9,}$/);
  assert.match(pending ?? '', /^server\.1=.*\nserver\.4=.*\nversion=\w{9,}$/);
  assert.equal(Buffer.from(tree.get(CONFIG_PATH)?.data ?? []).toString(), pending);
});
