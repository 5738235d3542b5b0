/** Znode path helpers. Validation follows ZooKeeper's PathUtils, as every client library does. */
import { HASHED_LENGTH_MAX } from '../text-map.ts';

/** Why `path` is invalid, or null. A sequential path gets a suffix, so `/queue/` is valid. */
export function validatePath(path: string, isSequential: boolean): string | null {
  const fullPath = isSequential ? `${path}1` : path;
  if (fullPath.length === 0) return 'path is empty';
  if (fullPath.charCodeAt(0) !== SLASH) return 'path must start with /';
  if (fullPath.length === 1) return null;
  if (fullPath.charCodeAt(fullPath.length - 1) === SLASH) return 'path must not end with /';
  let segmentStart = 1;
  for (let i = 1; i <= fullPath.length; i += 1) {
    const c = i === fullPath.length ? SLASH : fullPath.charCodeAt(i);
    if (c === SLASH) {
      const problem = segmentProblem(fullPath, segmentStart, i);
      if (problem !== null) return problem;
      segmentStart = i + 1;
    } else if (isForbidden(c)) {
      return `path contains the forbidden character 0x${c.toString(16)} at index ${i}`;
    }
  }
  return null;
}

/**
 * Longer paths cannot be created or watched. ZooKeeper has no such limit. V8 does not hash longer
 * strings, so a Map would compare such a path with all others of the same length. Before raising
 * this limit, hash the paths in request/overlay.ts and tree/watches/watch-index.ts as text-map.ts
 * does.
 */
export const PATH_LENGTH_MAX = HASHED_LENGTH_MAX;

/** The root is its own parent. */
export function parentOf(path: string): string {
  const slash = lastSlash(path);
  return slash <= 0 ? '/' : path.slice(0, slash);
}

/** Whether `path` is `root` or one of its descendants. */
export function isInSubtree(path: string, root: string): boolean {
  if (!path.startsWith(root)) return false;
  return root === '/' || path.length === root.length || path.charCodeAt(root.length) === SLASH;
}

export function childPath(parent: string, name: string): string {
  return parent === '/' ? `/${name}` : `${parent}/${name}`;
}

/** Normalizes the path of a read: ZooKeeper treats the empty path as the root. */
export function normalizeReadPath(path: string): string {
  return path === '' ? '/' : path;
}

export function nameOf(path: string): string {
  return path.slice(lastSlash(path) + 1);
}

/** -1 if there is none. `lastIndexOf` is a call into V8's runtime, and several times slower. */
export function lastSlash(path: string): number {
  let at = path.length - 1;
  while (at >= 0 && path.charCodeAt(at) !== SLASH) at -= 1;
  return at;
}

const SLASH = 0x2f;
const DOT = 0x2e;

function segmentProblem(path: string, start: number, end: number): string | null {
  if (start === end) return `path contains an empty name at index ${start}`;
  const isDots =
    path.charCodeAt(start) === DOT &&
    (end - start === 1 || (end - start === 2 && path.charCodeAt(start + 1) === DOT));
  return isDots ? `path contains a relative name at index ${start}` : null;
}

/** Control characters, surrogates, the private use area and the specials block. */
function isForbidden(c: number): boolean {
  return c <= 0x1f || (c >= 0x7f && c <= 0x9f) || (c >= 0xd800 && c <= 0xf8ff) || c >= 0xfff0;
}
