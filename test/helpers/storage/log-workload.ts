/**
 * A seeded journal workload (appends, commits, epochs, truncations, snapshots, resets, purges, end
 * marks and seals, with completions at any time) and a reference model that folds a plain list of
 * records. After a crash, the recovered state must match the model for some prefix that includes
 * every acknowledged record.
 */
import assert from 'node:assert/strict';
import { Prng } from '../../../node/core/prng.ts';
import type { JournalRecord } from '../../../node/core/zab/journal-record.ts';
import { epochOf, makeZxid, type Zxid } from '../../../node/core/zxid.ts';
import type { Journal } from '../../../node/storage/log/journal/journal.ts';
import { type Recovered, recoverJournal } from '../../../node/storage/log/journal/recovery.ts';
import { loadSnapshot } from '../../../node/storage/log/snapshots/snapshot-reader.ts';
import { writeSnapshot } from '../../../node/storage/log/snapshots/snapshot-writer.ts';
import {
  createSnapshotSource,
  node,
  options,
  SID,
  SNAPSHOTS,
  summary,
  txnBytes,
} from './log-journal.ts';
import { SimCrash, type SimDisk } from './sim-disk.ts';

const SMALL = { segmentBytes: 1536, batchBytesMax: 700 };
/** Blocks smaller than a sector, whole sectors, and sectors that are written more than once. */
const LAYOUTS = [
  { blockBytes: 64 },
  { blockBytes: 512, segmentBytes: 4096 },
  { blockBytes: 512, segmentBytes: 2048, isPacked: true },
];

/** The layout may change between restarts. */
export function recoverSmall(
  disk: SimDisk,
  onFailed: (error: Error) => void = (error) => assert.fail(error),
  seed = 0,
): Recovered {
  const layout = LAYOUTS[seed % LAYOUTS.length];
  const hasCrashedEarly = Math.floor(seed / LAYOUTS.length) % 2 === 1;
  return recoverJournal(options(disk, { ...SMALL, ...layout, hasCrashedEarly, onFailed }));
}

export class Workload {
  private readonly disk: SimDisk;
  private readonly prng: Prng;
  private readonly records: JournalRecord[] = [];
  /** Records that have been acknowledged as durable. */
  private acknowledged = 0;
  private acknowledgedCommit: Zxid = 0;
  private zxids: Zxid[] = [];
  private base: Zxid = 0;
  private committed: Zxid = 0;
  private epoch = 0;
  private isSnapshotting = false;
  private isMarking = false;
  private readonly seed: number;
  /** An operation failed and the server halted, so nothing more may be acknowledged. */
  private hasHalted = false;

  constructor(disk: SimDisk, seed: number) {
    this.disk = disk;
    this.seed = seed;
    this.prng = new Prng(seed);
  }

  /** Runs until it finishes, the disk crashes or an operation fails. */
  run(steps: number): void {
    const halt = (): void => {
      assert.equal(this.hasHalted, false, 'a failure is reported once');
      this.hasHalted = true;
    };
    try {
      const { journal } = recoverSmall(this.disk, halt, this.seed);
      this.joinEpoch(journal, false);
      for (let i = 0; i < steps && !this.disk.hasCrashed && !this.hasHalted; i += 1) {
        this.step(journal);
        for (let n = this.prng.below(6); n > 0; n -= 1) this.disk.runNext();
      }
      if (!this.disk.hasCrashed) journal.close(() => {});
      this.disk.run();
    } catch (error) {
      if (!(error instanceof SimCrash)) throw error;
    }
  }

  /** Asserts that recovery found every acknowledged record, and nothing that was not written. */
  check(recovered: Recovered, context: string): void {
    const actual = JSON.stringify(this.toComparable(recovered));
    const candidates: string[] = [];
    for (let n = this.acknowledged; n <= this.records.length; n += 1) {
      candidates.push(JSON.stringify(this.computeModel(n, recovered.snapshotZxid)));
    }
    assert.ok(
      candidates.includes(actual),
      `${context}: recovered ${actual}\nfrom ${this.acknowledged} acknowledged of ` +
        `${this.records.length} records; acknowledged was ${candidates[0]}`,
    );
    assert.deepEqual(recovered.skippedDamage, [], `${context}: false damage`);
    assert.ok(recovered.committed >= this.acknowledgedCommit, `${context}: a commit is forgotten`);
    for (const entry of recovered.txns) {
      assert.deepEqual(Buffer.from(entry.txn), Buffer.from(txnBytes(entry.zxid)), context);
    }
    if (recovered.snapshotZxid === 0) return;
    const paths: string[] = [];
    loadSnapshot(this.disk, SNAPSHOTS, recovered.snapshotZxid, {
      addSession: () => {},
      addNode: (loaded) => paths.push(loaded.path),
    });
    assert.deepEqual(paths, ['/', `/n${recovered.snapshotZxid}`], context);
  }

  private step(journal: Journal): void {
    if (this.prng.oneIn(4)) this.mark(journal);
    const roll = this.prng.below(20);
    if (roll < 13) this.appendTxns(journal, 1 + this.prng.below(4));
    else if (roll === 13) this.joinEpoch(journal, true);
    else if (roll < 18) this.snapshot(journal, false);
    else if (roll === 18) this.snapshot(journal, true);
    else journal.purge();
  }

  private mark(journal: Journal): void {
    if (this.isMarking) return;
    this.isMarking = true;
    journal.mark(() => {
      this.isMarking = false;
      journal.seal(this.committed);
    });
    // Only an idle journal is sealed.
    if (this.prng.oneIn(2)) this.disk.run();
  }

  private get last(): Zxid {
    return this.zxids.at(-1) ?? this.base;
  }

  private appendTxns(journal: Journal, count: number): void {
    const records: JournalRecord[] = [];
    for (let i = 0; i < count; i += 1) records.push(this.nextTxn());
    const committable = this.zxids.filter((zxid) => zxid >= this.committed);
    if (committable.length > 0) this.committed = this.prng.pick(committable);
    this.append(journal, records);
  }

  private nextTxn(): JournalRecord {
    const isSame = epochOf(this.last) === this.epoch;
    const zxid = isSame ? this.last + 1 : makeZxid(this.epoch, 1);
    this.zxids.push(zxid);
    return { type: 'txn', zxid, txn: txnBytes(zxid) };
  }

  private joinEpoch(journal: Journal, truncates: boolean): void {
    this.epoch += 1 + this.prng.below(2);
    this.append(journal, [{ type: 'promise', epoch: this.epoch }]);
    const records: JournalRecord[] = [];
    if (truncates) {
      const truncateZxid = this.prng.pick([this.committed, this.last]);
      this.zxids = this.zxids.filter((zxid) => zxid <= truncateZxid);
      records.push({ type: 'truncate', zxid: truncateZxid });
    }
    records.push({ type: 'epoch', epoch: this.epoch, base: this.last }, this.nextTxn());
    this.append(journal, records);
  }

  private snapshot(journal: Journal, isReset: boolean): void {
    if (this.isSnapshotting || (this.committed === 0 && !isReset)) return;
    this.isSnapshotting = true;
    const zxid = isReset ? makeZxid(this.epoch, (this.last % 2 ** 32) + 20) : this.committed;
    const source = createSnapshotSource(zxid, [node('/', 0), node(`/n${zxid}`, zxid)]);
    const append = (): void => {
      this.isSnapshotting = false;
      if (isReset) {
        this.zxids = [];
        this.base = zxid;
        this.committed = zxid;
      }
      this.append(journal, [{ type: 'snapshot', zxid, isReset }]);
      if (!isReset && this.prng.oneIn(2)) journal.purge();
    };
    // A server appends nothing while it installs a leader's snapshot.
    let isDone = false;
    writeSnapshot(this.disk, SNAPSHOTS, SID, source, (error) => {
      isDone = true;
      if (error === null) return append();
      this.hasHalted = true;
      journal.abandon();
    });
    while (isReset && !isDone && this.disk.runNext()) {
      // Run until the reset snapshot is durable.
    }
  }

  private append(journal: Journal, records: readonly JournalRecord[]): void {
    this.records.push(...records);
    const total = this.records.length;
    const { committed } = this;
    journal.append(records, committed, () => {
      assert.equal(this.hasHalted, false, 'nothing is acknowledged after a failure');
      assert.ok(total > this.acknowledged, 'acknowledgements come in order');
      this.acknowledged = total;
      this.acknowledgedCommit = Math.max(this.acknowledgedCommit, committed);
    });
  }

  /** The state after the first `count` records, relative to a snapshot. */
  private computeModel(count: number, snapshotZxid: Zxid): unknown {
    let zxids: Zxid[] = [];
    let promised = 0;
    let current = 0;
    let snapshots: Zxid[] = [0];
    for (const record of this.records.slice(0, count)) {
      if (record.type === 'txn') zxids.push(record.zxid);
      if (record.type === 'promise') promised = record.epoch;
      if (record.type === 'epoch') current = record.epoch;
      if (record.type === 'truncate') zxids = zxids.filter((zxid) => zxid <= record.zxid);
      if (record.type === 'snapshot' && record.isReset) {
        zxids = [];
        snapshots = [record.zxid];
      } else if (record.type === 'snapshot') snapshots.push(record.zxid);
    }
    const isBase = snapshots.includes(snapshotZxid);
    return { promised, current, isBase, txns: zxids.filter((zxid) => zxid > snapshotZxid) };
  }

  private toComparable(recovered: Recovered): unknown {
    return {
      promised: recovered.promisedEpoch,
      current: recovered.currentEpoch,
      isBase: true,
      txns: recovered.txns.map((entry) => entry.zxid),
    };
  }
}

/** Asserts that repeated recovery gives the same result, after power loss and after a kill. */
export function checkStable(disk: SimDisk, recovered: Recovered, seed: number): void {
  const expected = summary(recovered);
  disk.powerCut(new Prng(seed));
  assert.deepEqual(summary(recoverSmall(disk)), expected);
  disk.kill();
  assert.deepEqual(summary(recoverSmall(disk)), expected);
}
