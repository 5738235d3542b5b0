/**
 * Slowly rereads the files that a start needs from the device, so that damage is found while the
 * server still has its data in memory. It reports damage and what it means for a restart and, with
 * `picket.repair`, rewrites the files (rewrite.ts). A pass that finds no damage writes nothing.
 */
import path from 'node:path';
import type { PeerConfig } from '../../../common/config/peer-config.ts';
import { CborError } from '../../../common/formats/cbor.ts';
import type { DataStatus, RestartOutcome } from '../../../core/boards/self-care.ts';
import type { Cancel, Timers } from '../../../core/clock.ts';
import type { Log } from '../../../core/log-sink.ts';
import { errorCode, errorMessage } from '../../../core/system-error.ts';
import {
  describeRepairCount,
  listDamagedFiles,
  REPAIRS_MAX,
  readRepairCount,
  repairMarkerOf,
  TOO_MANY_REPAIRS,
} from '../../log/damaged-files.ts';
import type { Disk, Done } from '../../log/disk.ts';
import { decodeEndMark } from '../../log/journal/end-mark.ts';
import { journalDirectoryOf, snapshotDirectoryOf } from '../../log/layout.ts';
import type { StateFile } from '../state-file.ts';
import { type DryRun, dryRun, type StartVerdict } from './dry-run.ts';
import { type RewriteContext, rewrite } from './rewrite.ts';
import { listSmallFiles, type SmallFile } from './small-files.ts';
import { type StoredFile, StoredFiles } from './stored-files.ts';
import { call, runTask, sleep, type Task } from './task.ts';

/** zoo.cfg and the cluster key as they are now. Their owner is the operator, who may edit them. */
export interface StartSettings {
  readonly isValid: boolean;
  readonly isRepairEnabled: boolean;
}

export interface ScrubberOptions extends Pick<RewriteContext, 'store' | 'servedTree'> {
  readonly config: Pick<
    PeerConfig,
    'sid' | 'file' | 'mode' | 'servers' | 'isObserver' | 'dataDir' | 'dataLogDir' | 'repair'
  >;
  /** The small files that the server changes while it runs. */
  readonly stateFiles: readonly StateFile[];
  readonly readSettings?: (() => StartSettings) | undefined;
  /** Default: in this thread. */
  readonly dryRun?: DryRun | undefined;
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
const RECHECK_MS = 5000;
/** The key takes effect while the server runs, because it might not survive a restart. */
const REPAIR_IS_OFF =
  'picket.repair is off; set picket.repair=true in its zoo.cfg, without a restart';
const INVALID_SETTINGS =
  'its zoo.cfg or a file named there is invalid; run picket check on its board';

export class Scrubber {
  private readonly options: ScrubberOptions;
  private readonly files: StoredFiles;
  private readonly smallFiles: readonly SmallFile[];
  private readonly scale: number;
  private settings: StartSettings;
  /** What a start would make of the segments and snapshots, and the files that this holds for. */
  private forecast: { readonly verdict: StartVerdict; readonly key: string } | null = null;
  private isStopped = false;
  private cancel: Cancel | null = null;
  private isUrgent: boolean;
  private isRepairing = false;
  /** Why no repair may begin, as of the last check. */
  private refusal: string | null = null;
  /** Why the damage is not being repaired; empty if nothing prevents it. */
  private obstacle = '';
  private repairs = 0;
  private scrubs = 0;

  constructor(options: ScrubberOptions) {
    const { config, disk, store } = options;
    this.options = options;
    this.files = new StoredFiles(disk, config, store, () => this.pause());
    this.smallFiles = listSmallFiles(disk, config, options.stateFiles);
    this.settings = { isValid: true, isRepairEnabled: config.repair.isEnabled };
    this.scale = Math.min(1, config.repair.scrubIntervalMs / DAY_MS);
    this.isUrgent = store.hasSkippedSnapshot || store.hasSkippedDamage;
  }

  get status(): DataStatus {
    const { repairs, scrubs, obstacle, onRestart } = this;
    const rest = { ...(onRestart && { onRestart }), repairs, scrubs };
    const file = this.allDamaged.at(-1);
    // A copy from the leader can remove the damage while a rewrite is postponed.
    if (file === undefined ? this.isRepairing : obstacle === '')
      return { state: 'repairing', reason: 'damaged files are being rewritten', ...rest };
    if (file === undefined && this.settings.isValid)
      return { state: 'intact', reason: '', ...rest };
    if (file === undefined) return { state: 'damaged', reason: INVALID_SETTINGS, ...rest };
    const needsBackup = onRestart && this.otherVoters === 0 && obstacle !== REPAIR_IS_OFF;
    const advice = needsBackup ? '; take a backup before you stop this server' : '';
    return { state: 'damaged', reason: `${describe(file)}, and ${obstacle}${advice}`, ...rest };
  }

  start(): void {
    if (this.options.config.repair.scrubIntervalMs > 0) this.cancel ??= runTask(this.run());
  }

  stop(): void {
    this.isStopped = true;
    this.cancel?.();
  }

  /** Damage ends when the file is purged, with or without a repair. */
  private get damagedFiles(): StoredFile[] {
    const { damaged } = this.options.store.journal.remover;
    return damaged.size === 0 ? [] : this.files.list().filter(({ path }) => damaged.has(path));
  }

  private get allDamaged(): (SmallFile | StoredFile)[] {
    return [...this.smallFiles.filter(({ damage }) => damage !== null), ...this.damagedFiles];
  }

  private get otherVoters(): number {
    const { servers, sid } = this.options.config;
    return servers.filter((it) => it.sid !== sid && it.role === 'participant').length;
  }

  /** Mirrors the conditions of a repair at startup (repair/damage-survey.ts). */
  private get onRestart(): RestartOutcome | undefined {
    const { smallFiles, settings, damagedFiles } = this;
    if (!settings.isValid || smallFiles.some(({ damage }) => damage?.stopsStart)) return 'fails';
    const verdict = damagedFiles.length === 0 ? 'starts' : this.forecast?.verdict;
    if (verdict === 'starts') return undefined;
    const hasSource = this.otherVoters >= (this.options.config.isObserver ? 1 : 2);
    const isIdentified = smallFiles.every(({ damage }) => damage === null);
    const mayRepair = verdict === 'damaged' && settings.isRepairEnabled && this.refusal === null;
    return mayRepair && hasSource && isIdentified ? 'repairs' : 'fails';
  }

  private *run(): Task {
    const { config, clock } = this.options;
    // The first pass is early, because a board may be restarted more often than the interval.
    const slot = this.isUrgent ? 0 : 1 + (config.sid % STAGGER_SLOTS);
    yield* sleep(clock, slot * STAGGER_MS * this.scale);
    for (;;) {
      yield* this.attempt(this.scrub());
      let leftMs = config.repair.scrubIntervalMs;
      for (; leftMs > RECHECK_MS && this.status.state === 'damaged'; leftMs -= RECHECK_MS) {
        yield* sleep(clock, RECHECK_MS);
        yield* this.attempt(this.recheck());
      }
      yield* sleep(clock, leftMs);
    }
  }

  private *attempt(task: Task): Task {
    try {
      yield* task;
    } catch (error) {
      if (!/^E[A-Z]+$|^Unknown/.test(errorCode(error))) throw error;
      const fields = { error: errorMessage(error) };
      this.options.log.warn('could not check the stored data for damage', fields);
      if (this.allDamaged.length > 0)
        this.setObstacle(this.refusal ?? 'the repair was interrupted');
    }
    this.isUrgent = false;
  }

  private *scrub(): Task {
    const { damaged } = this.options.store.journal.remover;
    // A damaged file may have got worse since the last pass.
    this.forecast &&= { ...this.forecast, key: '' };
    yield* this.checkSmallFiles(this.smallFiles);
    for (const file of this.files.list()) {
      const problem = yield* this.files.findDamage(file);
      if (problem === null) damaged.delete(file.path);
      if (problem !== null && this.damagedFiles.length === 0 && this.files.includes(file))
        yield* this.updateForecast([file]);
      // The file may have been purged or recycled during the reads.
      if (problem === null || !this.files.includes(file) || damaged.has(file.path)) continue;
      damaged.set(file.path, 'delete');
      this.report(file, problem);
    }
    yield* this.checkEndMark();
    yield* this.updateForecast(this.damagedFiles);
    this.scrubs += 1;
    yield* this.repair();
  }

  /** Reads all the data at full speed, so it runs once per pass, unless the files change. */
  private *updateForecast(damaged: readonly StoredFile[]): Task {
    const { config, disk } = this.options;
    const run: DryRun = this.options.dryRun ?? ((files, done) => done(dryRun(disk, files)));
    while (damaged.length > 0) {
      const { signature } = this.files;
      const key = `${signature} ${damaged.map((it) => it.path)}`;
      if (key === this.forecast?.key) return;
      const files = yield* this.files.freeze(config.sid);
      const [verdict] = yield* call<[StartVerdict]>((done) => run(files, done));
      if (signature === this.files.signature) this.forecast = { verdict, key };
    }
  }

  /** A start does not need the mark, but without it, damage at the journal's end goes unnoticed. */
  private *checkEndMark(): Task {
    for (let reads = 0; reads < 2; reads += 1) {
      try {
        return void decodeEndMark(yield* this.files.readEndMark());
      } catch (error) {
        if (!(error instanceof CborError)) throw error;
      }
    }
    this.options.log.warn("the journal's end mark is damaged; writing it again");
    this.options.store.requestEndMark();
  }

  /** Notices an operator's remedy. It never repeats a repair that has failed. */
  private *recheck(): Task {
    yield* this.checkSmallFiles(this.smallFiles.filter(({ damage }) => damage !== null));
    yield* this.updateForecast(this.damagedFiles);
    if (this.refusal === null && this.allDamaged.length > 0) return;
    this.isUrgent = true;
    yield* this.repair();
  }

  private *checkSmallFiles(files: readonly SmallFile[]): Task {
    const { config, readSettings, log } = this.options;
    const settings = readSettings?.() ?? this.settings;
    for (const file of files) {
      const wasIntact = file.damage === null;
      yield* file.check(() => this.pause());
      if (wasIntact && file.damage !== null) this.report(file, file.damage.problem);
    }
    // A damaged myid also makes zoo.cfg invalid.
    const isExplained = this.smallFiles.some(({ damage }) => damage?.stopsStart);
    if (this.settings.isValid && !settings.isValid && !isExplained)
      log.error(`a restart would fail: ${INVALID_SETTINGS}`, { file: config.file });
    this.settings = settings;
  }

  private report(file: SmallFile | StoredFile, problem: string): void {
    const isFirst = this.allDamaged.length === 1;
    const fields = { ...(isFirst && { event: 'damaged' }), file: file.path, problem };
    this.options.log.error(`${describe(file)} on disk; the data in memory is not affected`, fields);
    this.updateRefusal();
    this.isUrgent = this.refusal === null;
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
    if (this.allDamaged.length === 0) return this.setObstacle('');
    this.updateRefusal();
    if (this.refusal !== null) return;
    for (const file of this.damagedFiles.length > 0 ? listDamagedFiles(disk, config) : []) {
      yield* this.write((done) => disk.remove(file, done));
    }
    while (store.isLowOnSpace) {
      this.setObstacle('the disk has too little free space for a repair');
      yield* sleep(clock, STAGGER_MS * this.scale + WAIT_MS);
      if (this.allDamaged.length === 0) return this.setObstacle('');
    }
    for (const { path } of this.damagedFiles) store.journal.remover.damaged.set(path, 'keep');
    this.obstacle = '';
    this.isRepairing = true;
    try {
      const smallFiles = this.smallFiles.filter(({ damage }) => damage !== null);
      for (const file of smallFiles)
        yield* this.write((done) => file.rewrite(() => this.isStopped, done));
      yield* this.checkSmallFiles(smallFiles);
      const context = { ...this.options, files: this.files, wait: () => sleep(clock, WAIT_MS) };
      for (let i = 0; i < REWRITES_MAX && this.damagedFiles.length > 0; i += 1) {
        if (!(yield* rewrite(context))) break;
      }
      // Counted last, so that a power loss does not make one repair count twice.
      yield* this.countRepair();
      if (this.allDamaged.length > 0)
        return this.setObstacle('a repair has failed; replace the disk');
      this.obstacle = '';
      this.repairs += 1;
      const count = describeRepairCount(disk, config);
      log.warn(`repaired the damaged data from memory (${count})`, { event: 'repaired' });
    } finally {
      this.isRepairing = false;
    }
  }

  private updateRefusal(): void {
    this.refusal = this.findRefusal();
    this.setObstacle(this.refusal ?? '');
  }

  private findRefusal(): string | null {
    const { config, disk } = this.options;
    if (!config.repair.isEnabled && !this.settings.isRepairEnabled) return REPAIR_IS_OFF;
    const directories = [journalDirectoryOf(config), snapshotDirectoryOf(config)];
    if (directories.some((directory) => disk.listSync(directory).length === 0)) {
      return 'a data directory is empty or missing; check that its disk is mounted';
    }
    return readRepairCount(disk, config) >= REPAIRS_MAX ? TOO_MANY_REPAIRS : null;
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

function describe(file: SmallFile | StoredFile): string {
  if (file.kind === 'small') return `the ${path.basename(file.path)} file is damaged`;
  return file.kind === 'segment' ? 'the journal is damaged' : 'a snapshot is damaged';
}
