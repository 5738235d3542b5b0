/**
 * Gives a real process a fake board. In its mount namespace, test files replace `/sys` and the
 * board-related parts of `/proc`, and its fault records go to a test directory instead of `/run`.
 */
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { type BoardKind, BoardTree } from './board-tree.ts';

/** In memory, like `/run`. */
export const TMPFS_DIR = '/dev/shm';

/** The process needs the rest of `/proc` unchanged. */
const MOUNTS = [
  'mount --make-rprivate /',
  'mount --bind "$1/sys" /sys',
  'for own in fs pressure; do',
  '[ ! -d "$1/proc/$own" ] || mount --bind "$1/proc/$own" "/proc/$own" || exit',
  'done',
  'shift',
  'exec "$@"',
].join('\n');

/** zoo.cfg lines with which this machine's real load cannot degrade a fake board. */
export const FAKE_SIGNALS_ONLY: readonly string[] = ['pauses', 'flushes', 'memory'].map(
  (signal) => `picket.fault.${signal}=off`,
);

/** Returns the reason why fake boards are unavailable on this machine, or undefined. */
export function mountedBoardsSkipReason(): string | undefined {
  const { status } = spawnSync('unshare', ['-m', 'mount', '--make-rprivate', '/']);
  return status === 0 ? undefined : 'needs root, to mount files over /sys';
}

export class MountedBoard {
  /** The files that the process sees; the test may change them at any time. */
  readonly tree: BoardTree;
  /** The environment of the process. */
  readonly env: { readonly RUNTIME_DIRECTORY: string };

  constructor(kind: BoardKind = 'pi4') {
    this.tree = new BoardTree(kind, TMPFS_DIR);
    this.env = { RUNTIME_DIRECTORY: path.join(this.tree.root, 'run') };
  }

  setTemperature(celsius: number): void {
    this.tree.setTemperature(celsius);
  }

  /** The command prefix that runs a program on this board. */
  get commandPrefix(): readonly string[] {
    return ['unshare', '-m', 'sh', '-c', MOUNTS, 'sh', this.tree.root];
  }

  remove(): void {
    fs.rmSync(this.tree.root, { recursive: true, force: true });
  }
}
