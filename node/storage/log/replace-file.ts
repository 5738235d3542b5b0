/** Atomically replaces a small file: after power loss, either the old or the new version exists. */
import path from 'node:path';
import type { Disk, Done, Permissions } from './disk.ts';
import { type CallbackDisk, TEMPORARY_SUFFIX } from './journal/segment-pool.ts';

/**
 * Calls `done` once the file is durable, or with an error if the old file is still in place. Calls
 * for one file must not overlap, and any temporary file from an earlier process must be gone. Once
 * `isAbandoned` returns true, nothing more is written and `done` is not called.
 */
export function replaceFile(
  disk: CallbackDisk,
  target: string,
  buffers: readonly Uint8Array[],
  isAbandoned: () => boolean,
  done: Done,
): void {
  const temporary = `${target}${TEMPORARY_SUFFIX}`;
  disk.open(temporary, 'create', (openError, file) => {
    if (openError !== null || file === null) return done(openError);
    const steps: ((next: Done) => void)[] = [
      (next) => file.write(buffers, 0, next),
      (next) => file.datasync(next),
      (next) => disk.rename(temporary, target, next),
      (next) => disk.syncDirectory(path.dirname(target), next),
    ];
    const nextStep = (error: Error | null): void => {
      if (isAbandoned()) return;
      const step = steps.shift();
      if (error === null && step !== undefined) return step(nextStep);
      file.close(() => {
        if (error === null) return done(null);
        disk.remove(temporary, () => done(error));
      });
    };
    nextStep(null);
  });
}

export interface ReplaceOptions {
  readonly permissions?: Permissions;
  /** A path beside the target. A file there is deleted. */
  readonly temporary?: string;
  /** Called instead of the rename. */
  readonly publish?: (temporary: string, target: string) => void;
}

/** Blocks until the file is durable. A symlink at `target` is replaced, not followed. */
export function replaceFileSync(
  disk: Disk,
  target: string,
  text: string | Uint8Array,
  { permissions, temporary = `${target}${TEMPORARY_SUFFIX}`, publish }: ReplaceOptions = {},
): void {
  removeIfExists(disk, temporary);
  try {
    const file = disk.openSync(temporary, 'create', permissions);
    try {
      file.writeSync([typeof text === 'string' ? new TextEncoder().encode(text) : text], 0);
      file.syncSync();
    } finally {
      file.closeSync();
    }
    if (publish === undefined) disk.renameSync(temporary, target);
    else publish(temporary, target);
  } finally {
    removeIfExists(disk, temporary);
  }
  disk.syncDirectorySync(path.dirname(target));
}

export function removeIfExists(disk: Disk, file: string): void {
  if (disk.listSync(path.dirname(file)).includes(path.basename(file))) disk.removeSync(file);
}
