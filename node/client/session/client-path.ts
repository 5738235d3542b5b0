/**
 * Client-side path validation and chroot handling. The error messages are those of ZooKeeper's Java
 * client, because users search for them.
 */

const SLASH = 0x2f;

/** Returns why the path is invalid, or undefined. `isSequential`: the server will append digits. */
export function pathProblem(path: string, isSequential = false): string | undefined {
  const fullPath = isSequential ? `${path}1` : path;
  if (fullPath.length === 0) return 'Path length must be > 0';
  if (!fullPath.startsWith('/')) return 'Path must start with / character';
  if (fullPath.length === 1) return undefined;
  if (fullPath.endsWith('/')) return 'Path must not end with / character';
  let start = 1;
  for (let index = 1; index <= fullPath.length; index += 1) {
    const unit = index < fullPath.length ? fullPath.charCodeAt(index) : SLASH;
    const isEnd = unit === SLASH;
    const cause = isEnd
      ? segmentProblem(fullPath.slice(start, index), index)
      : characterProblem(unit, index);
    if (cause !== undefined) return `Invalid path string "${fullPath}" caused by ${cause}`;
    if (isEnd) start = index + 1;
  }
  return undefined;
}

export function prependChroot(chroot: string, path: string): string {
  if (chroot === '') return path;
  return path === '/' ? chroot : chroot + path;
}

/** Removes the chroot prefix. A path outside the chroot, which no server sends, is unchanged. */
export function stripChroot(chroot: string, path: string): string {
  if (chroot === '') return path;
  if (path === chroot) return '/';
  return path.startsWith(`${chroot}/`) ? path.slice(chroot.length) : path;
}

function segmentProblem(segment: string, end: number): string | undefined {
  if (segment === '') return `empty node name specified @${end}`;
  const isRelative = segment === '.' || segment === '..';
  return isRelative ? `relative paths not allowed @${end - 1}` : undefined;
}

function characterProblem(unit: number, index: number): string | undefined {
  if (unit === 0) return `null character not allowed @${index}`;
  const isControl = (unit >= 0x01 && unit <= 0x1f) || (unit >= 0x7f && unit <= 0x9f);
  const isReserved = (unit >= 0xd800 && unit <= 0xf8ff) || unit >= 0xfff0;
  return isControl || isReserved ? `invalid character @${index}` : undefined;
}
