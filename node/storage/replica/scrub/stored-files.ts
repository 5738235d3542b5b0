/** Lists the files that a restart would read, and checks them while the server changes them. */
import path from 'node:path';
import { CborError } from '../../../common/formats/cbor.ts';
import { errorCode, errorMessage } from '../../../core/system-error.ts';
import type { Zxid } from '../../../core/zxid.ts';
import type { Disk } from '../../log/disk.ts';
import { JournalDamagedError } from '../../log/errors.ts';
import { END_MARK_NAME } from '../../log/journal/end-mark.ts';
import { segmentName } from '../../log/journal/segment-header.ts';
import type { StoredSegment } from '../../log/journal/segment-writer.ts';
import { type DataDirs, journalDirectoryOf, snapshotDirectoryOf } from '../../log/layout.ts';
import { snapshotName } from '../../log/snapshots/snapshot-format.ts';
import type { Store } from '../store.ts';
import { DeviceReader, MismatchError } from './device-reader.ts';
import type { FrozenFiles } from './dry-run.ts';
import { checkSegment, checkSnapshot } from './file-checks.ts';
import type { Task } from './task.ts';

export type StoredFile =
  | ({ readonly kind: 'segment'; readonly path: string } & StoredSegment)
  | { readonly kind: 'snapshot'; readonly path: string; readonly zxid: Zxid };

/** Node.js has no names for the errors of a corrupt file system, EBADMSG and EUCLEAN. */
const DAMAGE_CODE = /^(EIO|ENODATA|EILSEQ|ENOENT|Unknown system error -(74|117))$/;

export function isDamageCode(error: unknown): boolean {
  return DAMAGE_CODE.test(errorCode(error));
}

export class StoredFiles {
  private readonly disk: Disk;
  private readonly dirs: DataDirs;
  private readonly store: Store;
  private readonly pause: () => Task;

  constructor(disk: Disk, dirs: DataDirs, store: Store, pause: () => Task) {
    this.disk = disk;
    this.dirs = dirs;
    this.store = store;
    this.pause = pause;
  }

  list(): StoredFile[] {
    const { storedSegments, storedSnapshots } = this.store.journal;
    const segments = storedSegments.map((segment): StoredFile => {
      const file = path.join(journalDirectoryOf(this.dirs), segmentName(segment.seq));
      return { kind: 'segment', path: file, ...segment };
    });
    return [...storedSnapshots.map((zxid) => this.snapshot(zxid)), ...segments];
  }

  snapshot(zxid: Zxid): StoredFile {
    const file = path.join(snapshotDirectoryOf(this.dirs), snapshotName(zxid));
    return { kind: 'snapshot', path: file, zxid };
  }

  /**
   * Returns the damage that a second read confirms, or null. Throws system errors that say nothing
   * about the data, such as EMFILE or EACCES.
   */
  *findDamage(file: StoredFile): Task<string | null> {
    if ((yield* this.read(file)) === null) return null;
    for (;;) {
      const generation = this.store.snapshotGeneration;
      const damage = yield* this.read(file);
      if (damage === null || file.kind === 'segment') return damage;
      // A leader's snapshot of the same zxid may have replaced the file between two chunks.
      if (generation !== null && generation === this.store.snapshotGeneration) return damage;
      if (!this.includes(file)) return damage;
    }
  }

  /** Changes when a segment is purged or a snapshot is added. */
  get signature(): string {
    const files = this.list();
    const snapshots = files.filter(({ kind }) => kind === 'snapshot');
    return [...snapshots, files[snapshots.length]].map((it) => it?.path).join();
  }

  /** Empty if the mark is missing or unreadable. */
  *readEndMark(): Task<Buffer> {
    const file = path.join(snapshotDirectoryOf(this.dirs), END_MARK_NAME);
    try {
      return Buffer.from(yield* new DeviceReader(this.disk, file, this.pause).peek());
    } catch (error) {
      if (isDamageCode(error)) return Buffer.alloc(0);
      throw error;
    }
  }

  *freeze(sid: number): Task<FrozenFiles> {
    const endMark = yield* this.readEndMark();
    const { dataDir, dataLogDir } = this.dirs;
    const stored = this.list();
    const paths = [journalDirectoryOf(this.dirs), snapshotDirectoryOf(this.dirs)].flatMap((it) =>
      this.disk.listSync(it).map((name) => path.join(it, name)),
    );
    const ends = stored.flatMap((it) =>
      it.kind === 'segment' && !it.isSealed ? [[it.path, it.end] as const] : [],
    );
    return { sid, dataDir, dataLogDir, paths, ends: new Map(ends), endMark };
  }

  includes(file: StoredFile): boolean {
    return this.list().some((it) => it.path === file.path);
  }

  private *read(file: StoredFile): Task<string | null> {
    const reader = new DeviceReader(this.disk, file.path, this.pause);
    try {
      yield* file.kind === 'segment'
        ? checkSegment(reader, file)
        : checkSnapshot(reader, file.zxid);
      return null;
    } catch (error) {
      if (error instanceof JournalDamagedError) return `expected ${error.expected}`;
      const isMismatch = error instanceof MismatchError || error instanceof CborError;
      if (isMismatch || isDamageCode(error)) return errorMessage(error);
      throw error;
    }
  }
}
