/**
 * Keeps replaced snapshots for `picket history` and `picket revert`, by renaming them, and deletes
 * them by age and space. The server never reads them, and no failure here affects it.
 */
import path from 'node:path';
import type { Cancel, Clock } from '../../core/clock.ts';
import type { Log } from '../../core/log-sink.ts';
import { errorCode } from '../../core/system-error.ts';
import type { EnsembleId } from '../../core/zab/identity.ts';
import { makeZxid, type Zxid } from '../../core/zxid.ts';
import type { Disk, Done } from '../log/disk.ts';
import { keptDirectoryOf, keptName } from '../log/snapshots/kept-names.ts';
import { KEPT_SHARE, readKept, releaseKept, reserveBytes } from '../log/snapshots/kept-space.ts';
import { hasClockJumped, thin } from '../log/snapshots/kept-thinning.ts';
import { snapshotName } from '../log/snapshots/snapshot-format.ts';

/** Another program may fill the disk. A check is one system call, without I/O. */
const SPACE_CHECK_MS = 10_000;
const SWEEP_MS = 3_600_000;
/** While a jump of the clock hides the ages, the oldest file is deleted at this interval. */
const BLIND_EXPIRY_MS = 12 * SWEEP_MS;

export interface SnapshotKeeperOptions {
  readonly disk: Disk;
  readonly snapshotDirectory: string;
  readonly days: number;
  readonly segmentBytes: number;
  readonly clock: Clock;
  readonly log: Log;
}

export class SnapshotKeeper {
  private readonly options: SnapshotKeeperOptions;
  private snapshotBytes = (): number => 0;
  private owner: { readonly id: string; readonly firstZxid: Zxid } | null = null;
  /** Whether each current snapshot may be kept. Any other file may be an abandoned copy. */
  private readonly verdicts = new Map<Zxid, boolean>();
  /** When the tree had the state of each snapshot that this process has written. */
  private readonly timesMs = new Map<Zxid, number>();
  private cancelTimer: Cancel | null = null;
  private sweptAtMs = 0;
  private blindSinceMs: number | null = null;
  private hasFiles = false;
  private isStopped = false;
  private hasWarned = false;

  constructor(options: SnapshotKeeperOptions) {
    this.options = options;
  }

  /** The size of the newest snapshot determines how much space stays free. */
  start(snapshotBytes: () => number): void {
    this.snapshotBytes = snapshotBytes;
    this.sweep();
  }

  /**
   * Nothing is kept without a settled id, because it could be taken for a later ensemble's state.
   * Snapshots from before the id's epoch, or up to `formerZxid`, are a predecessor's.
   */
  setEnsemble(ensemble: EnsembleId | null, formerZxid: Zxid = 0): void {
    if (this.owner !== null || !ensemble?.isSettled) return;
    const firstZxid = Math.max(makeZxid(ensemble.epoch, 0), formerZxid + 1);
    this.owner = { id: ensemble.id, firstZxid };
  }

  /** These snapshots hold committed states of this server's history. */
  approve(zxids: readonly Zxid[]): void {
    if (this.owner === null) return;
    for (const zxid of zxids) if (!this.verdicts.has(zxid)) this.verdicts.set(zxid, true);
  }

  /** These snapshots are damaged or diverged. This overrides any approval. */
  reject(zxids: readonly Zxid[]): void {
    for (const zxid of zxids) this.verdicts.set(zxid, false);
  }

  /** Call when a snapshot begins, and call the result once it is written. */
  stamp(zxid: Zxid): () => void {
    const timeMs = this.options.clock.wallMs();
    return () => {
      this.timesMs.set(zxid, timeMs);
      // For the next process.
      this.options.disk.setModified?.(this.fileOf(zxid), timeMs);
    };
  }

  /** Takes an obsolete snapshot out of its directory, or else leaves it to `remove`. */
  retire(zxid: Zxid, isDamaged: boolean, remove: (done: Done) => void, done: Done): void {
    const { disk, snapshotDirectory, days } = this.options;
    const { owner } = this;
    const isApproved = this.verdicts.get(zxid) === true && !isDamaged;
    const file = this.fileOf(zxid);
    const timeMs = this.timesMs.get(zxid) ?? disk.statSync(file)?.modifiedMs ?? 0;
    this.verdicts.delete(zxid);
    this.timesMs.delete(zxid);
    if (days === 0 || !isApproved || owner === null || zxid < owner.firstZxid) return remove(done);
    if (this.shortageBytes() > 0 && !this.hasFiles) return remove(done);
    const directory = keptDirectoryOf(snapshotDirectory);
    const target = path.join(directory, keptName({ zxid, timeMs, ensembleId: owner.id }));
    const giveUp = (problem: string): void => {
      if (this.isStopped) return done(null);
      this.warn(problem);
      remove(done);
    };
    const rename: Done = (mkdirError) => {
      if (mkdirError !== null) return giveUp(mkdirError.message);
      if (this.isStopped) return done(null);
      disk.rename(file, target, (error) => {
        if (error !== null) return giveUp(error.message);
        if (this.isStopped) return done(null);
        disk.syncDirectory(directory, () => {
          done(null);
          this.sweep();
        });
      });
    };
    const found = disk.statSync(directory);
    if (found === null) disk.makeDirectory(directory, rename);
    else if (found.isDirectory) rename(null);
    else giveUp('it is not a directory');
  }

  /** Restores the reserve, plus `extraBytes`. It blocks only if the disk is nearly full. */
  makeSpace(extraBytes = 0): void {
    if (!this.hasFiles || this.isStopped) return;
    const { disk, snapshotDirectory, log } = this.options;
    const bytes = releaseKept(disk, snapshotDirectory, this.shortageBytes() + extraBytes);
    if (bytes > 0) log.info('deleted old snapshots to free disk space', { bytes });
  }

  stop(): void {
    this.isStopped = true;
    this.cancelTimer?.();
  }

  /** Deletes what is no longer wanted, and keeps watch while any file remains. */
  private sweep(): void {
    if (this.isStopped) return;
    const { disk, snapshotDirectory, days, clock } = this.options;
    const all = readKept(disk, snapshotDirectory);
    this.hasFiles = all.length > 0;
    this.sweptAtMs = clock.monotonicMs();
    if (!this.hasFiles) return;
    const own = all.filter(({ ensembleId }) => this.owner === null || ensembleId === this.owner.id);
    const totalBytes = disk.totalBytesSync(snapshotDirectory);
    const limits = { nowMs: clock.wallMs(), days, bytesMax: KEPT_SHARE * totalBytes };
    const kept = thin(own, limits);
    const newest = kept.at(-1);
    if (newest === undefined || !hasClockJumped(newest, limits)) this.blindSinceMs = null;
    // The first goes at the next sweep, or a board that runs only in class would keep them all.
    else if (this.blindSinceMs === null)
      this.blindSinceMs = this.sweptAtMs - BLIND_EXPIRY_MS + SWEEP_MS;
    else if (this.sweptAtMs - this.blindSinceMs >= BLIND_EXPIRY_MS) {
      this.blindSinceMs = this.sweptAtMs;
      kept.shift();
    }
    this.removeEach(all.flatMap((it) => (kept.includes(it) ? [] : it.file)));
    this.cancelTimer ??= clock.after(SPACE_CHECK_MS, () => this.check(), 'coarse');
  }

  private check(): void {
    const { clock } = this.options;
    this.cancelTimer = null;
    if (clock.monotonicMs() - this.sweptAtMs >= SWEEP_MS) return this.sweep();
    this.makeSpace();
    this.cancelTimer = clock.after(SPACE_CHECK_MS, () => this.check(), 'coarse');
  }

  /** One at a time, so that the journal never waits for a thread. */
  private removeEach([file, ...rest]: readonly string[]): void {
    if (this.isStopped) return;
    if (file === undefined) return this.makeSpace();
    this.options.disk.remove(file, (error) => {
      if (error !== null && errorCode(error) !== 'ENOENT') this.warn(error.message);
      this.removeEach(rest);
    });
  }

  private shortageBytes(): number {
    const { disk, snapshotDirectory, segmentBytes } = this.options;
    const sizes = { snapshotBytes: this.snapshotBytes(), segmentBytes };
    const totalBytes = disk.totalBytesSync(snapshotDirectory);
    return reserveBytes(totalBytes, sizes) - disk.freeBytesSync(snapshotDirectory);
  }

  private fileOf(zxid: Zxid): string {
    return path.join(this.options.snapshotDirectory, snapshotName(zxid));
  }

  private warn(problem: string): void {
    if (this.hasWarned) return;
    this.hasWarned = true;
    const directory = keptDirectoryOf(this.options.snapshotDirectory);
    this.options.log.warn(`cannot keep old snapshots in ${directory}; delete it`, { problem });
  }
}
