/**
 * Tracks the ages of transient znodes (containers and TTL znodes), which determine their expiry.
 * Every server does this, because any may become the leader. The ages are saved in the snapshot
 * directory. To limit flash wear, the file is written rarely, and only if such znodes exist. If the
 * process is killed, the ages revert to the last save, so the znodes expire correspondingly later.
 */

import path from 'node:path';
import type { Clock, Pauses } from '../../core/clock.ts';
import type { Log } from '../../core/log-sink.ts';
import { errorMessage } from '../../core/system-error.ts';
import type { DataTree } from '../../core/tree/data-tree.ts';
import { TxnAges } from '../../core/tree/txn-ages.ts';
import type { Zxid } from '../../core/zxid.ts';
import type { Disk } from '../log/disk.ts';
import { AGES_NAME, loadAges, type SavedAges, saveAges } from '../log/snapshots/ages-file.ts';
import type { Replica } from './replica.ts';
import { ServedTime } from './served-time.ts';

export interface TransientAgesOptions {
  readonly disk: Disk;
  /** The snapshot directory. */
  readonly directory: string;
  readonly replica: Replica;
  readonly clock: Clock;
  readonly pauses: Pauses;
  readonly tickTimeMs: number;
  readonly log: Log;
}

/** The first save interval. It doubles, so at most half of the serving time is ever unsaved. */
const FIRST_SAVE_MS = 10_000;
/** The longest interval, and therefore the most time that a crash can lose. */
const SAVE_INTERVAL_MAX_MS = 3_600_000;

/** Number of znodes compared to decide whether two trees share a history. */
const SAMPLES_MAX = 1000;

export class TransientAges {
  private readonly options: TransientAgesOptions;
  private readonly ages: TxnAges;
  private readonly servedTime: ServedTime;
  private saveIntervalMs = FIRST_SAVE_MS;
  private nextSaveMs: number;
  /** The file was written for another tree, whose zxids may denote other transactions. */
  private isFileStale = false;
  private isSaving = false;
  private onSaved: (() => void) | null = null;
  private isAbandoned = false;

  /** Loads the saved ages synchronously. */
  constructor(options: TransientAgesOptions) {
    this.options = options;
    const saved = loadSavedAges(options);
    this.ages = new TxnAges(saved?.points);
    this.servedTime = new ServedTime({
      clock: options.clock,
      pauses: options.pauses,
      servedMs: saved?.nowMs ?? 0,
      intervalMs: options.tickTimeMs,
      onSample: () => this.saveIfDue(),
    });
    this.nextSaveMs = this.servedTime.nowMs + FIRST_SAVE_MS;
    // Transactions after the last save start at age 0. Saved ages beyond the tree's last zxid are
    // kept, because at startup the tree has only the transactions known to be committed.
    this.onApplied();
  }

  /** A lower bound for the time since the transaction was applied. */
  ageOf(zxid: Zxid): number {
    return this.ages.ageOf(zxid, this.servedTime.nowMs);
  }

  /** Call this after transactions have been applied to the tree. */
  onApplied(): void {
    this.ages.applied(this.options.replica.tree.lastZxid, this.servedTime.nowMs);
  }

  /** Ages advance only while the server is serving. */
  setServing(isServing: boolean): void {
    if (isServing) this.servedTime.begin();
    else this.servedTime.end();
  }

  /** Call this after a leader's tree has replaced `oldTree`. */
  onTreeReplaced(oldTree: DataTree): void {
    const { tree } = this.options.replica;
    this.ages.truncate(sharesHistory(oldTree, tree) ? tree.lastZxid : 0);
    this.onApplied();
    this.isFileStale = true;
    this.nextSaveMs = 0;
  }

  /** For a clean shutdown. `done` runs once the ages are saved or the save has failed. */
  close(done: () => void): void {
    this.servedTime.end();
    if (this.isSaving && !this.isAbandoned) this.onSaved = () => this.save(done);
    else this.save(done);
  }

  /** For a halted server: stops all writes. */
  abandon(): void {
    this.isAbandoned = true;
    this.servedTime.end();
  }

  private saveIfDue(): void {
    const { nowMs } = this.servedTime;
    if (nowMs < this.nextSaveMs) return;
    this.nextSaveMs = nowMs + this.saveIntervalMs;
    this.saveIntervalMs = Math.min(2 * this.saveIntervalMs, SAVE_INTERVAL_MAX_MS);
    this.save(() => undefined);
  }

  private save(done: () => void): void {
    const { disk, directory, replica, log } = this.options;
    const hasTransients = replica.tree.transientNodes().next().done !== true;
    const needsSave = hasTransients || this.isFileStale;
    if (this.isSaving || this.isAbandoned || !needsSave) return done();
    this.isSaving = true;
    this.isFileStale = false;
    const saved = { nowMs: this.servedTime.nowMs, points: this.ages.points };
    saveAges(
      disk,
      directory,
      saved,
      () => this.isAbandoned,
      (error) => {
        this.isSaving = false;
        if (error !== null) {
          const text = 'cannot save the ages of TTL znodes; they may live longer after a restart';
          log.warn(text, { error: error.message });
        }
        done();
        const { onSaved } = this;
        this.onSaved = null;
        onSaved?.();
      },
    );
  }
}

function loadSavedAges({ disk, directory, log }: TransientAgesOptions): SavedAges | null {
  try {
    return loadAges(disk, directory);
  } catch (error) {
    const file = path.join(directory, AGES_NAME);
    const message = errorMessage(error);
    log.warn(`cannot read ${file}: the ages of TTL znodes restart from zero`, { error: message });
    return null;
  }
}

/**
 * Whether `oldTree` is an earlier state of `newTree`, judging by containers and TTL znodes. After a
 * server moves to another ensemble, the same zxids denote other transactions.
 */
function sharesHistory(oldTree: DataTree, newTree: DataTree): boolean {
  let samples = 0;
  for (const { path: name, mzxid, mtime } of newTree.transientNodes()) {
    if (mzxid > oldTree.lastZxid) continue;
    const oldNode = oldTree.get(name);
    if (oldNode?.mzxid !== mzxid || oldNode.mtime !== mtime) return false;
    samples += 1;
    if (samples === SAMPLES_MAX) break;
  }
  return true;
}
