/** Finds the file system that a path is on, or would be created on. */
import fs from 'node:fs';
import path from 'node:path';

/** The type as shown by `mount`, such as `exfat`; `unknown` without /proc. */
export function detectFileSystem(file: string): string {
  try {
    const realPath = path.join(fs.realpathSync(findExistingAncestor(path.resolve(file))), '/');
    const mounts = fs.readFileSync('/proc/self/mounts', 'utf8').trim().split('\n');
    const ancestorMounts = mounts
      .map((line) => line.split(' '))
      .map(([, point = '', type]) => ({ point: point.replaceAll('\\040', ' '), type }))
      .filter(({ point }) => realPath.startsWith(path.join(point, '/')));
    return ancestorMounts.sort((a, b) => a.point.length - b.point.length).at(-1)?.type ?? 'unknown';
  } catch {
    return 'unknown';
  }
}

/** `file` or its nearest ancestor that this user can see. */
export function findExistingAncestor(file: string): string {
  const parent = path.dirname(file);
  return fs.existsSync(file) || parent === file ? file : findExistingAncestor(parent);
}
