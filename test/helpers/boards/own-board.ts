/**
 * Gives a real process a board of its own: in its mount namespace, the kernel's files in `/sys` and
 * those of `/proc` that speak of a board are files of the test, and so is what it remembers in
 * `/run`.
 */
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { type BoardKind, BoardTree } from './board-tree.ts';

/** In memory, as `/run` is. */
const MEMORY = '/dev/shm';

/** A process needs the rest of `/proc` for itself. */
const MOUNTS = [
  'mount --make-rprivate /',
  'mount --bind "$1/sys" /sys',
  'for own in fs pressure; do',
  '[ ! -d "$1/proc/$own" ] || mount --bind "$1/proc/$own" "/proc/$own" || exit',
  'done',
  'shift',
  'exec "$@"',
].join('\n');

/** Why no process can have a board of its own here, or undefined. */
export function ownBoardsMissing(): string | undefined {
  const { status } = spawnSync('unshare', ['-m', 'mount', '--make-rprivate', '/']);
  return status === 0 ? undefined : 'needs root, to mount files over /sys';
}

export class OwnBoard {
  /** What the process sees; the test may change it at any time. */
  readonly tree: BoardTree;
  /** The environment of the process. */
  readonly env: { readonly RUNTIME_DIRECTORY: string };

  constructor(kind: BoardKind = 'pi4') {
    this.tree = new BoardTree(kind, MEMORY);
    this.env = { RUNTIME_DIRECTORY: path.join(this.tree.root, 'run') };
  }

  heat(celsius: number): void {
    this.tree.heat(celsius);
  }

  /** What starts a command on this board. */
  get within(): readonly string[] {
    return ['unshare', '-m', 'sh', '-c', MOUNTS, 'sh', this.tree.root];
  }

  remove(): void {
    fs.rmSync(this.tree.root, { recursive: true, force: true });
  }
}
