/** Writes a chosen history into a real data directory, for the commands that read it back. */
import fs from 'node:fs';
import path from 'node:path';
import { encodeTxn } from '../../../node/common/jute/txns.ts';
import { JuteWriter } from '../../../node/common/jute/writer.ts';
import { OpCode } from '../../../node/core/request/op-code.ts';
import { OPEN_ACL_UNSAFE } from '../../../node/core/tree/acl/acl.ts';
import { DataTree } from '../../../node/core/tree/data-tree.ts';
import type { SingleTxn, Txn } from '../../../node/core/tree/txn.ts';
import type { JournalRecord } from '../../../node/core/zab/journal-record.ts';
import { makeZxid, type Zxid } from '../../../node/core/zxid.ts';
import { ReadScope } from '../../../node/storage/history/read-scope.ts';
import { listCurrentSnapshots } from '../../../node/storage/history/stored-states.ts';
import { Timeline } from '../../../node/storage/history/timeline.ts';
import type { Journal } from '../../../node/storage/log/journal/journal.ts';
import { recoverJournal } from '../../../node/storage/log/journal/recovery.ts';
import { OsDisk } from '../../../node/storage/log/os-disk.ts';
import { keptDirectoryOf, keptName } from '../../../node/storage/log/snapshots/kept-names.ts';
import { snapshotName } from '../../../node/storage/log/snapshots/snapshot-format.ts';
import { writeSnapshot } from '../../../node/storage/log/snapshots/snapshot-writer.ts';
import {
  formatEnsembleFile,
  type RecoveryOrigin,
  writeJournalId,
} from '../../../node/storage/replica/ensemble-file.ts';
import { tempDir } from '../system/temp-dir.ts';
import { bytes, SESSION } from '../tree/tree-driver.ts';

export const ENSEMBLE_ID = 'a'.repeat(16);
export const START_MS = Date.UTC(2025, 0, 1);

export function created(path: string, text = '', ephemeral = false): SingleTxn {
  const acl = OPEN_ACL_UNSAFE;
  return { type: OpCode.create, path, data: bytes(text), acl, ephemeral, parentCversion: -1 };
}

export function written(path: string, text: string): SingleTxn {
  return { type: OpCode.setData, path, data: bytes(text), version: 1 };
}

export function deleted(path: string): SingleTxn {
  return { type: OpCode.delete, path };
}

export class PastBoard {
  readonly dataDir = tempDir();
  readonly directories = { dataDir: this.dataDir, dataLogDir: this.dataDir };
  readonly snapshotDirectory = path.join(this.dataDir, 'snapshots');
  readonly config = path.join(this.dataDir, 'zoo.cfg');
  readonly skipped: string[] = [];
  /** The time of the next transaction, after which it advances by a minute. */
  timeMs = START_MS;
  zxid = makeZxid(1, 0);
  private readonly disk = new OsDisk();
  private readonly tree = new DataTree();
  private readonly journal: Journal;
  private readonly journalId: string;

  constructor() {
    fs.writeFileSync(this.config, `dataDir=${this.dataDir}\n`);
    this.journal = recoverJournal({
      disk: this.disk,
      directory: path.join(this.dataDir, 'journal'),
      snapshotDirectory: this.snapshotDirectory,
      sid: 1,
      segmentBytes: 256 * 1024,
      newSeed: () => this.zxid % 1000,
      onFailed: (error) => {
        throw error;
      },
    }).journal;
    this.journalId = writeJournalId(this.disk, this.directories, 'f'.repeat(32));
    this.setEnsemble(ENSEMBLE_ID);
  }

  setEnsemble(id: string, origin?: RecoveryOrigin, formerZxid = 0): void {
    const text = formatEnsembleFile(
      { id, isSettled: true, epoch: 1, formerZxid },
      this.journalId,
      origin,
    );
    fs.writeFileSync(path.join(this.dataDir, 'ensemble'), text);
  }

  async commit(txn: Txn, session = SESSION): Promise<Zxid> {
    await this.append([this.apply(txn, session)]);
    return this.zxid;
  }

  /** Logs a transaction without committing it. */
  async propose(txn: Txn): Promise<Zxid> {
    await this.append([this.encode(txn, SESSION).record]);
    return this.zxid;
  }

  /** A new leader revokes the proposals. */
  async truncate(epoch: number): Promise<void> {
    await this.append([{ type: 'truncate', zxid: this.tree.lastZxid }]);
    this.zxid = makeZxid(epoch, 0);
  }

  /** A transaction that reaches this board only as a part of the next `copy`. */
  miss(txn: Txn): Zxid {
    this.apply(txn, SESSION);
    return this.zxid;
  }

  async copy(): Promise<Zxid> {
    await this.writeSnapshot();
    await this.append([{ type: 'snapshot', zxid: this.zxid, isReset: true }]);
    return this.zxid;
  }

  /** Takes a snapshot, and drops the older ones, by default with the journal before it. */
  async compact(dropsJournal = true): Promise<Zxid> {
    if (!dropsJournal)
      for (const it of listCurrentSnapshots(this.snapshotDirectory)) fs.rmSync(it.file);
    await this.writeSnapshot();
    await this.append([{ type: 'snapshot', zxid: this.zxid, isReset: false }], true);
    if (dropsJournal) await new Promise<void>((done) => this.journal.purge(done, this.zxid));
    return this.zxid;
  }

  /** Stores the present tree as a kept snapshot, and returns its file. */
  async keep(ensembleId = ENSEMBLE_ID): Promise<string> {
    const directory = keptDirectoryOf(this.snapshotDirectory);
    const { zxid, timeMs } = this;
    const file = path.join(directory, keptName({ zxid, timeMs: timeMs - 60_000, ensembleId }));
    await this.writeSnapshot();
    fs.mkdirSync(directory, { recursive: true });
    fs.renameSync(path.join(this.snapshotDirectory, snapshotName(zxid)), file);
    return file;
  }

  read(root: string, appliedZxid = 0): Promise<Timeline> {
    return Timeline.read({
      directories: this.directories,
      scope: new ReadScope({ path: root, hasDescendants: true, hasAncestors: true }, () => {}),
      appliedZxid,
      backups: [],
      onProgress() {},
      onSkipped: (problem) => this.skipped.push(problem),
    });
  }

  private apply(txn: Txn, session: typeof SESSION): JournalRecord {
    const { header, record } = this.encode(txn, session);
    this.tree.apply(header, txn);
    return record;
  }

  private encode(txn: Txn, session: typeof SESSION) {
    this.zxid += 1;
    const header = { session, cxid: 1, zxid: this.zxid, timeMs: this.timeMs };
    this.timeMs += 60_000;
    const encoded = Buffer.from(encodeTxn(new JuteWriter(), header, txn));
    return { header, record: { type: 'txn', zxid: this.zxid, txn: encoded } as const };
  }

  private append(records: readonly JournalRecord[], startsSegment = false): Promise<void> {
    return new Promise((resolve) =>
      this.journal.append(records, this.tree.lastZxid, resolve, startsSegment),
    );
  }

  private async writeSnapshot(): Promise<void> {
    const walk = this.tree.startWalk();
    const source = { zxid: walk.zxid, sessions: () => [], next: (n: number) => walk.next(n) };
    await new Promise<void>((resolve, reject) =>
      writeSnapshot(this.disk, this.snapshotDirectory, 1, source, (error) =>
        error === null ? resolve() : reject(error),
      ),
    );
    walk.close();
    const seconds = (this.timeMs - 60_000) / 1000;
    fs.utimesSync(path.join(this.snapshotDirectory, snapshotName(walk.zxid)), seconds, seconds);
  }
}
