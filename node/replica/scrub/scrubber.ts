/**
 * Slowly rereads the snapshots and the journal from the device, so that damage is found while the
 * server still has its data in memory. It reports damage and, with `picket.repair`, rewrites the
 * files (rewrite.ts). A pass that finds no damage writes nothing.
 */
import type { PeerConfig } from '../../config/peer-config.ts';
import type { DataStatus } from '../../core/boards/self-care.ts';
import type { Cancel, Timers } from '../../core/clock.ts';
import type { Log } from '../../core/log-sink.ts';
import { errorCode, errorMessage } from '../../core/system-error.ts';
import {
  describeRepairCount,
  listDamagedFiles,
  REPAIRS_MAX,
  readRepairCount,
  repairMarkerOf,
  TOO_MANY_REPAIRS,
} from '../../log/damaged-files.ts';
import type { Disk, Done } from '../../log/disk.ts';
import { journalDirectoryOf, snapshotDirectoryOf } from '../../log/layout.ts';
import { type RewriteContext, rewrite } from './rewrite.ts';
import { type StoredFile, StoredFiles } from './stored-files.ts';
import { call, runTask, sleep, type Task } from './task.ts';

export interface ScrubberOptions extends Pick<RewriteContext, 'store' | 'servedTree'> {
  readonly config: Pick<PeerConfig, 'sid' | 'dataDir' | 'dataLogDir' | 'repair'>;
  readonly disk: Disk;
  readonly clock: Timers;
  readonly log: Log;
}

const DAY_MS = 86_400_000;
/** These two delays shrink in proportion if the interval is shorter than a day. */
const READ_PAUSE_MS = 250;
const STAGGER_MS = 600_000;
const STAGGER_SLOTS = 7;
/** Once damage is known, reads are as fast as snapshot writes. */
const URGENT_READ_PAUSE_MS = 16;
/** A read waits this many more pauses for an idle journal, so constant load cannot stop a pass. */
const YIELDS_MAX = 4;
const WAIT_MS = 100;
/** After the first rewrite, a damaged snapshot may still be the one to fall back on. */
const REWRITES_MAX = 2;

export class Scrubber {
  private readonly options: ScrubberOptions;
  private readonly files: StoredFiles;
  private readonly scale: number;
  private cancel: Cancel | null = null;
  private isUrgent: boolean;
  private isRepairing = false;
  /** Why the damage is not being repaired; empty if nothing prevents it. */
  private obstacle = '';
  private repairs = 0;
  private scrubs = 0;

  constructor(options: ScrubberOptions) {
    const { config, disk, store } = options;
    this.options = options;
    this.files = new StoredFiles(disk, config, store, () => this.pause());
    this.scale = Math.min(1, config.repair.scrubIntervalMs / DAY_MS);
    this.isUrgent = store.hasSkippedSnapshot && config.repair.isEnabled;
  }

  get status(): DataStatus {
    const { repairs, scrubs, obstacle } = this;
    if (this.isRepairing && obstacle === '') {
      return { state: 'repairing', reason: 'damaged files are being rewritten', repairs, scrubs };
    }
    const file = this.damagedFiles.at(-1);
    if (file === undefined) return { state: 'intact', reason: '', repairs, scrubs };
    const reason =
      obstacle === '' ? describeDamage(file) : `${describeDamage(file)}, and ${obstacle}`;
    return { state: 'damaged', reason, repairs, scrubs };
  }

  start(): void {
    if (this.options.config.repair.scrubIntervalMs > 0) this.cancel ??= runTask(this.run());
  }

  stop(): void {
    this.cancel?.();
  }

  /** Damage ends when the file is purged, with or without a repair. */
  private get damagedFiles(): StoredFile[] {
    const { damaged } = this.options.store.journal.remover;
    return damaged.size === 0 ? [] : this.files.list().filter(({ path }) => damaged.has(path));
  }

  private *run(): Task {
    const { config, clock, log } = this.options;
    // The first pass is early, because a board may be restarted more often than the interval.
    const slot = this.isUrgent ? 0 : 1 + (config.sid % STAGGER_SLOTS);
    yield* sleep(clock, slot * STAGGER_MS * this.scale);
    for (;;) {
      try {
        yield* this.scrub();
        if (this.damagedFiles.length > 0) yield* this.repair();
        else this.setObstacle('');
      } catch (error) {
        if (!/^E[A-Z]+$|^Unknown/.test(errorCode(error))) throw error;
        log.warn('could not check the stored data for damage', { error: errorMessage(error) });
      }
      this.isUrgent = false;
      yield* sleep(clock, config.repair.scrubIntervalMs);
    }
  }

  private *scrub(): Task {
    const { config, store, log } = this.options;
    const { damaged } = store.journal.remover;
    for (const file of this.files.list()) {
      const problem = yield* this.files.findDamage(file);
      if (problem === null) damaged.delete(file.path);
      // The file may have been purged or recycled during the reads.
      if (problem === null || !this.files.includes(file) || damaged.has(file.path)) continue;
      const isFirst = this.damagedFiles.length === 0;
      damaged.set(file.path, 'delete');
      this.isUrgent = config.repair.isEnabled;
      const fields = { ...(isFirst && { event: 'damaged' }), file: file.path, problem };
      log.error(`${describeDamage(file)} on disk; the data in memory is not affected`, fields);
    }
    this.scrubs += 1;
  }

  private *pause(): Task {
    const { clock, store } = this.options;
    const pauseMs = Math.max(1, READ_PAUSE_MS * this.scale);
    if (this.isUrgent) return yield* sleep(clock, Math.min(pauseMs, URGENT_READ_PAUSE_MS));
    yield* sleep(clock, pauseMs);
    for (let i = 0; i < YIELDS_MAX && store.journal.isWriting; i += 1) yield* sleep(clock, pauseMs);
  }

  private *repair(): Task {
    const { config, disk, clock, store, log } = this.options;
    const refusal = this.findRefusal();
    if (refusal !== null) return this.setObstacle(refusal);
    for (const file of listDamagedFiles(disk, config)) {
      yield* this.write((done) => disk.remove(file, done));
    }
    while (store.isLowOnSpace) {
      this.setObstacle('the disk has too little free space for a repair');
      yield* sleep(clock, STAGGER_MS * this.scale + WAIT_MS);
      if (this.damagedFiles.length === 0) return this.setObstacle('');
    }
    for (const { path } of this.damagedFiles) store.journal.remover.damaged.set(path, 'keep');
    this.obstacle = '';
    this.isRepairing = true;
    try {
      const context = { ...this.options, files: this.files, wait: () => this.wait() };
      for (let i = 0; i < REWRITES_MAX && this.damagedFiles.length > 0; i += 1) {
        if (!(yield* rewrite(context))) break;
      }
      // Counted last, so that a power loss does not make one repair count twice.
      yield* this.countRepair();
      if (this.damagedFiles.length > 0)
        return this.setObstacle('a repair has failed; replace the disk');
      this.obstacle = '';
      this.repairs += 1;
      const count = describeRepairCount(disk, config);
      log.warn(`repaired the damaged data from memory (${count})`, { event: 'repaired' });
    } finally {
      this.isRepairing = false;
    }
  }

  private findRefusal(): string | null {
    const { config, disk } = this.options;
    if (!config.repair.isEnabled) return 'picket.repair is off (docs/storage.md)';
    const directories = [journalDirectoryOf(config), snapshotDirectoryOf(config)];
    if (directories.some((directory) => disk.listSync(directory).length === 0)) {
      return 'a data directory is empty or missing; check that its disk is mounted';
    }
    return readRepairCount(disk, config) >= REPAIRS_MAX ? TOO_MANY_REPAIRS : null;
  }

  private *wait(): Task {
    const { clock, store } = this.options;
    yield* sleep(clock, WAIT_MS);
    this.setObstacle(store.areSnapshotsHeld ? 'heat or low voltage postpones the repair' : '');
  }

  private *countRepair(): Task {
    const { config, disk } = this.options;
    const marker = repairMarkerOf(config, readRepairCount(disk, config) + 1);
    yield* this.write((done) =>
      disk.open(marker, 'create', (error, file) =>
        file === null ? done(error) : file.close(done),
      ),
    );
    yield* this.write((done) => disk.syncDirectory(snapshotDirectoryOf(config), done));
  }

  /** A failure halts the server, and the task never resumes. */
  private *write(start: (done: Done) => void): Task {
    yield* call((done) =>
      start((error) => (error === null ? done() : this.options.store.fail(error))),
    );
  }

  private setObstacle(obstacle: string): void {
    if (obstacle === this.obstacle) return;
    this.obstacle = obstacle;
    if (obstacle !== '') this.options.log.warn(`the damaged data is not repaired: ${obstacle}`);
  }
}

function describeDamage({ kind }: StoredFile): string {
  return kind === 'segment' ? 'the journal is damaged' : 'a snapshot is damaged';
}
