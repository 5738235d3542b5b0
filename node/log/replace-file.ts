/** Atomically replaces a small file: after power loss, either the old or the new version exists. */
import path from 'node:path';
import type { Done } from './disk.ts';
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
