/**
 * The number of ext4 errors since boot. A read-only file system also counts as an error. The
 * kernel's counter persists across reboots until the next fsck, so older errors are ignored.
 */
import path from 'node:path';
import type { BlockDevice } from '../flash-device.ts';
import { readMemoryFile, readMemoryNumber, readNumber, readText } from '../kernel-files.ts';
import { known, type SourceLookup, unknown, unsupported } from './source.ts';

export async function findFileSystem(
  root: string,
  disk: BlockDevice | null,
  wallMs: () => number,
): Promise<SourceLookup> {
  if (disk === null) return unsupported('the journal is not on a block device');
  const { partition } = disk;
  const counters = path.join(root, 'sys/fs/ext4', partition);
  const countFile = path.join(counters, 'errors_count');
  const initialCount = await readNumber(countFile);
  if (initialCount === null)
    return unsupported(`${partition} is not ext4, and only ext4 counts errors`);
  const lastError = await readNumber(path.join(counters, 'last_error_time'));
  const isRecent = (lastError ?? 0) * 1000 >= (await readBootTimeMs(root, wallMs));
  const baseline = isRecent ? 0 : initialCount;
  return {
    intervalMs: 5000,
    read: async () => {
      const count = readMemoryNumber(countFile);
      const readOnly = isReadOnly(root, disk);
      if (count === null || readOnly === null) return unknown();
      // Clamp at 0, because fsck resets the counter.
      const errors = Math.max(0, count - baseline);
      const countText = errors === 1 ? '1 new error' : `${errors || 'no'} new errors`;
      const text = `${partition}, ${countText}`;
      if (!readOnly) return known(errors, text);
      return known(Math.max(1, errors), `${text}, read-only`);
    },
  };
}

/** Null if the file system is not ext4. */
export function isReadOnly(root: string, disk: BlockDevice): boolean | null {
  const options = readMemoryFile(path.join(root, 'proc/fs/ext4', disk.partition, 'options'));
  // After an error, newer kernels keep `rw` and add `emergency_ro`.
  return options === null ? null : /^(?:ro|emergency_ro)$/m.test(options);
}

/** The wall-clock time of the boot; infinity if unknown. */
async function readBootTimeMs(root: string, wallMs: () => number): Promise<number> {
  const [seconds] = (await readText(path.join(root, 'proc/uptime')))?.split(' ') ?? [];
  return seconds === undefined ? Number.POSITIVE_INFINITY : wallMs() - Number(seconds) * 1000;
}
