/** Finds the file system that a path is on, or would be created on. */
import fs from 'node:fs';
import path from 'node:path';

/** The type as shown by `mount`, such as `exfat`; `unknown` without /proc. */
export function fileSystemOf(file: string): string {
  try {
    const real = path.join(fs.realpathSync(nearestExisting(path.resolve(file))), '/');
    const mounts = fs.readFileSync('/proc/self/mounts', 'utf8').trim().split('\n');
    const above = mounts
      .map((line) => line.split(' '))
      .map(([, point = '', type]) => ({ point: point.replaceAll('\\040', ' '), type }))
      .filter(({ point }) => real.startsWith(path.join(point, '/')));
    return above.sort((a, b) => a.point.length - b.point.length).at(-1)?.type ?? 'unknown';
  } catch {
    return 'unknown';
  }
}

/** `file` or its nearest ancestor that this user can see. */
export function nearestExisting(file: string): string {
  const parent = path.dirname(file);
  return fs.existsSync(file) || parent === file ? file : nearestExisting(parent);
}
