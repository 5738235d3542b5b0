/** Lists the files that a restart would read, and checks them while the server changes them. */
import path from 'node:path';
import { errorCode, errorMessage } from '../../core/system-error.ts';
import type { Zxid } from '../../core/zxid.ts';
import { CborError } from '../../formats/cbor.ts';
import type { Disk } from '../../log/disk.ts';
import { JournalDamagedError } from '../../log/errors.ts';
import { segmentName } from '../../log/journal/segment-header.ts';
import type { StoredSegment } from '../../log/journal/segment-writer.ts';
import { type DataDirs, journalDirectoryOf, snapshotDirectoryOf } from '../../log/layout.ts';
import { snapshotName } from '../../log/snapshots/snapshot-format.ts';
import type { Store } from '../store.ts';
import { DeviceReader, MismatchError } from './device-reader.ts';
import { checkSegment, checkSnapshot } from './file-checks.ts';
import type { Task } from './task.ts';

export type StoredFile =
  | ({ readonly kind: 'segment'; readonly path: string } & StoredSegment)
  | { readonly kind: 'snapshot'; readonly path: string; readonly zxid: Zxid };

export interface FileDamage {
  readonly problem: string;
  /** The device reports an error. A start then exits, and does not repair the data. */
  readonly isUnreadable: boolean;
}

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
  *findDamage(file: StoredFile): Task<FileDamage | null> {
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

  /** Whether recovery would reject the data, if the `damaged` files are all that is wrong. */
  stopsStart(damaged: readonly StoredFile[]): boolean {
    const isIntact = ({ path }: StoredFile): boolean => damaged.every((it) => it.path !== path);
    if (damaged.some(({ kind }) => kind === 'segment')) return true;
    return damaged.length > 0 && !this.list().some((it) => it.kind === 'snapshot' && isIntact(it));
  }

  includes(file: StoredFile): boolean {
    return this.list().some((it) => it.path === file.path);
  }

  private *read(file: StoredFile): Task<FileDamage | null> {
    const reader = new DeviceReader(this.disk, file.path, this.pause);
    try {
      yield* file.kind === 'segment'
        ? checkSegment(reader, file)
        : checkSnapshot(reader, file.zxid);
      return null;
    } catch (error) {
      if (error instanceof JournalDamagedError)
        return { problem: `expected ${error.expected}`, isUnreadable: false };
      const isMismatch = error instanceof MismatchError || error instanceof CborError;
      if (!isMismatch && !isDamageCode(error)) throw error;
      const isUnreadable = !isMismatch && errorCode(error) !== 'ENOENT';
      return { problem: errorMessage(error), isUnreadable };
    }
  }
}
