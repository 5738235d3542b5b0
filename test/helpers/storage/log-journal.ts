/** Journal test helpers: a simulated disk, predictable transactions and small trees. */
import assert from 'node:assert/strict';
import { Prng } from '../../../node/core/prng.ts';
import { SessionId } from '../../../node/core/session-id.ts';
import { OPEN_ACL_UNSAFE } from '../../../node/core/tree/acl/acl.ts';
import type { JournalRecord, TxnRecord } from '../../../node/core/zab/journal-record.ts';
import { makeZxid, type Zxid } from '../../../node/core/zxid.ts';
import type { JournalOptions } from '../../../node/storage/log/journal/journal.ts';
import { findJournal } from '../../../node/storage/log/journal/journal-files.ts';
import { type Recovered, recoverJournal } from '../../../node/storage/log/journal/recovery.ts';
import { segmentName } from '../../../node/storage/log/journal/segment-header.ts';
import type {
  SnapshotNode,
  SnapshotSource,
} from '../../../node/storage/log/snapshots/snapshot-format.ts';
import { snapshotName } from '../../../node/storage/log/snapshots/snapshot-format.ts';
import { writeSnapshot } from '../../../node/storage/log/snapshots/snapshot-writer.ts';
import type { SimDisk } from './sim-disk.ts';

export const JOURNAL = '/j';
export const SNAPSHOTS = '/s';
export const SID = 3;

/**
 * Checksum seeds. They never repeat, so that stale records in recycled segments do not validate.
 */
const seeds = new Prng(17);

export function options(disk: SimDisk, overrides: Partial<JournalOptions> = {}): JournalOptions {
  return {
    disk,
    directory: JOURNAL,
    snapshotDirectory: SNAPSHOTS,
    sid: SID,
    newSeed: () => seeds.next(),
    onFailed: (error) => assert.fail(error),
    defer: (run) => run(),
    // Small, because tests copy the disk and inspect every byte.
    segmentBytes: 16_384,
    blockBytes: 64,
    ...overrides,
  };
}

export function recover(disk: SimDisk, overrides: Partial<JournalOptions> = {}): Recovered {
  return recoverJournal(options(disk, overrides));
}

/** A transaction that contains its zxid and a pattern derived from it. */
export function txnBytes(zxid: Zxid, bodyBytes = 21): Uint8Array {
  const bytes = Buffer.alloc(32 + bodyBytes, (zxid % 251) + 1);
  bytes.writeBigUInt64BE(BigInt(zxid), 12);
  return bytes;
}

export function txn(epoch: number, counter: number, bodyBytes?: number): TxnRecord {
  const zxid = makeZxid(epoch, counter);
  return { type: 'txn', zxid, txn: txnBytes(zxid, bodyBytes) };
}

export function txns(epoch: number, first: number, last: number): TxnRecord[] {
  return Array.from({ length: last - first + 1 }, (_, i) => txn(epoch, first + i));
}

/** Appends the records and runs the disk until they are durable. */
export function appendNow(
  harness: { readonly disk: SimDisk; readonly recovered: Recovered },
  records: readonly JournalRecord[],
  committed: Zxid = 0,
): void {
  let isDurable = false;
  harness.recovered.journal.append(records, committed, () => {
    isDurable = true;
  });
  harness.disk.run();
  assert.ok(isDurable, 'the append became durable');
}

export function zxidsOf(recovered: Recovered): Zxid[] {
  return recovered.txns.map((entry) => entry.zxid);
}

/** The fields on which two recoveries of the same disk must agree. */
export function summary(recovered: Recovered): unknown {
  const { promisedEpoch, currentEpoch, epochs, committed, snapshotZxid, txns } = recovered;
  const bytes = txns.map((entry) => [entry.zxid, Buffer.from(entry.txn).toString('hex')]);
  return { promisedEpoch, currentEpoch, epochs, committed, snapshotZxid, txns: bytes };
}

export function node(
  path: string,
  zxid: Zxid,
  overrides: Partial<SnapshotNode> = {},
): SnapshotNode {
  return {
    path,
    data: Buffer.from(`data of ${path} at ${zxid}`),
    acl: OPEN_ACL_UNSAFE,
    czxid: zxid,
    mzxid: zxid,
    ctime: 1_790_000_000_000 + zxid,
    mtime: 1_790_000_000_001,
    version: 1,
    cversion: -1,
    aversion: 0,
    ephemeralOwner: new SessionId(0, 0),
    pzxid: zxid,
    ...overrides,
  };
}

export function createSnapshotSource(
  zxid: Zxid,
  nodes: readonly SnapshotNode[],
  sessions: readonly (readonly [SessionId, number])[] = [],
): SnapshotSource {
  let index = 0;
  return {
    zxid,
    sessions: () => sessions,
    next: (limit) => {
      const slice = nodes.slice(index, index + limit);
      index += slice.length;
      return slice;
    },
  };
}

/** Takes a snapshot of a tree of two znodes and appends its record. */
export function snapshotNow(
  harness: { readonly disk: SimDisk; readonly recovered: Recovered },
  zxid: Zxid,
  isReset = false,
  committed: Zxid = zxid,
): void {
  let isDone = false;
  const source = createSnapshotSource(zxid, [node('/', 0), node('/a', zxid)]);
  const journal = harness.recovered.journal.end;
  writeSnapshot(harness.disk, SNAPSHOTS, SID, { ...source, journal }, (error) => {
    assert.equal(error, null);
    harness.recovered.journal.append([{ type: 'snapshot', zxid, isReset }], committed, () => {
      isDone = true;
    });
  });
  harness.disk.run();
  assert.ok(isDone, 'the snapshot record became durable');
}

export function snapshotPath(zxid: Zxid): string {
  return `${SNAPSHOTS}/${snapshotName(zxid)}`;
}

/** The snapshot file names, excluding the start marker. */
export function snapshotFiles(disk: SimDisk): string[] {
  return disk.listSync(SNAPSHOTS).filter((name) => name.endsWith('.snap'));
}

/** The journal's segments, oldest first, excluding prepared and spare files. */
export function segmentPaths(disk: SimDisk): string[] {
  return findJournal(disk, JOURNAL, SID).seqs.map((seq) => `${JOURNAL}/${segmentName(seq)}`);
}
