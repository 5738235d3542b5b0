/**
 * Predicts a start by running recovery's own reader on what the device holds. Only the reader knows
 * which damage it can skip. It blocks, so a real server runs it in a worker thread.
 */
import path from 'node:path';
import { errorCode } from '../../../core/system-error.ts';
import type { Disk, DiskFile } from '../../log/disk.ts';
import { JournalDamagedError, SnapshotDamagedError, StorageError } from '../../log/errors.ts';
import { END_MARK_NAME } from '../../log/journal/end-mark.ts';
import { readJournal } from '../../log/journal/journal-reader.ts';
import { DISCARDING_SINK } from '../../log/journal/replay.ts';
import { type DataDirs, journalDirectoryOf, snapshotDirectoryOf } from '../../log/layout.ts';

/** The files at one moment, so that later appends do not look like damage. */
export interface FrozenFiles extends DataDirs {
  readonly sid: number;
  readonly paths: readonly string[];
  /** The durable end of each segment that is not sealed. */
  readonly ends: ReadonlyMap<string, number>;
  /** Read before the ends, which it must not exceed. Empty if it is unreadable. */
  readonly endMark: Uint8Array;
}

/** `damaged`: a start fails in a way that the other servers could repair. */
export type StartVerdict = 'starts' | 'damaged' | 'fails';
export type DryRun = (files: FrozenFiles, done: (verdict: StartVerdict) => void) => void;

const WINDOW_BYTES = 1024 * 1024;

export function dryRun(device: Disk, files: FrozenFiles): StartVerdict {
  const [directory, snapshotDirectory] = [journalDirectoryOf(files), snapshotDirectoryOf(files)];
  const disk = viewOf(device, files);
  try {
    const location = { disk, directory, snapshotDirectory, sid: files.sid };
    return readJournal(location, DISCARDING_SINK) === null ? 'fails' : 'starts';
  } catch (error) {
    if (error instanceof JournalDamagedError || error instanceof SnapshotDamagedError)
      return 'damaged';
    if (error instanceof StorageError || /^E[A-Z]+$|^Unknown/.test(errorCode(error)))
      return 'fails';
    throw error;
  }
}

/** Replaces the methods with which recovery reads. */
function viewOf(device: Disk, { paths, ends, endMark }: FrozenFiles): Disk {
  const openSync = (file: string): Pick<DiskFile, 'path' | 'readSync' | 'closeSync'> => {
    let window: { start: number; bytes: Uint8Array } | null = null;
    const readSync = (target: Uint8Array, offset: number): number => {
      let length = 0;
      while (length < target.length) {
        const start = offset + length - ((offset + length) % WINDOW_BYTES);
        if (window?.start !== start)
          window = { start, bytes: device.readDirectSync(file, start, WINDOW_BYTES) };
        const part = window.bytes
          .subarray(offset + length - start)
          .subarray(0, target.length - length);
        if (part.length === 0) break;
        target.set(part, length);
        length += part.length;
      }
      const end = ends.get(file) ?? offset + length;
      target.subarray(Math.max(0, end - offset), length).fill(0);
      return length;
    };
    device.openSync(file, 'read').closeSync();
    return { path: file, readSync, closeSync: () => undefined };
  };
  const readFileSync = (file: string): Uint8Array => {
    if (path.basename(file) === END_MARK_NAME) return endMark;
    const handle = openSync(file);
    const parts: Buffer[] = [];
    while (parts.every(({ length }) => length === WINDOW_BYTES)) {
      const part = Buffer.allocUnsafeSlow(WINDOW_BYTES);
      parts.push(part.subarray(0, handle.readSync(part, parts.length * WINDOW_BYTES)));
    }
    return Buffer.concat(parts);
  };
  const listSync = (directory: string): string[] =>
    paths.filter((it) => path.dirname(it) === directory).map((it) => path.basename(it));
  return Object.assign(Object.create(device), { openSync, readFileSync, listSync });
}
