/**
 * One of a server's two watch tables (data and child): maps paths to watchers and modes. It is
 * indexed in both directions. A trigger visits only the watchers of the path (and of its ancestors,
 * if there are recursive watches), and closing a connection visits only its watches.
 *
 * Most paths have a single watcher in standard mode. The table stores that watcher directly,
 * because a map per path would use more memory than everything else.
 */
import { invariant } from '../../invariant.ts';
import { PathTrie } from './path-trie.ts';
import type { WatchBudget } from './watch-budget.ts';

/** Bit flags. A watcher can watch a path in several modes and still gets one event per change. */
export const WatchMode = { standard: 1, persistent: 2, recursive: 4 } as const;
export type WatchMode = (typeof WatchMode)[keyof typeof WatchMode];

/** The watchers of a path. Not used for a single watcher in standard mode. */
class Watchers<W> {
  readonly path: string;
  readonly modes = new Map<W, number>();

  constructor(path: string) {
    this.path = path;
  }
}

export class WatchIndex<W> {
  private readonly byPath = new Map<string, W | Watchers<W>>();
  private readonly byWatcher = new Map<W, Set<string>>();
  private total = 0;
  /** The recursively watched paths, and their numbers of watchers. */
  private readonly recursivePaths = new PathTrie();
  private readonly recursiveCounts = new Map<string, number>();
  private readonly budget: WatchBudget<W>;

  constructor(budget: WatchBudget<W>) {
    this.budget = budget;
  }

  /** Number of (path, watcher) pairs. */
  get count(): number {
    return this.total;
  }

  get pathCount(): number {
    return this.byPath.size;
  }

  get watcherCount(): number {
    return this.byWatcher.size;
  }

  countOf(watcher: W): number {
    return this.byWatcher.get(watcher)?.size ?? 0;
  }

  /** Returns false, and changes nothing, if the watch exceeds the budget. */
  add(path: string, watcher: W, mode: WatchMode): boolean {
    const previousModes = this.modesOf(path, watcher);
    if (previousModes === 0) {
      if (!this.budget.charge(watcher, path, !this.byPath.has(path))) return false;
      this.total += 1;
    }
    if (mode === WatchMode.recursive && !has(previousModes, mode)) this.countRecursive(path, 1);
    if ((previousModes | mode) === previousModes) return true;
    const sharedPath = this.setModes(path, watcher, previousModes | mode);
    let paths = this.byWatcher.get(watcher);
    if (paths === undefined) {
      paths = new Set();
      this.byWatcher.set(watcher, paths);
    }
    paths.add(sharedPath);
    return true;
  }

  /** For reports: every path with its watchers in any mode, oldest path first. */
  *entriesByPath(): IterableIterator<readonly [string, Iterable<W>]> {
    for (const [path, watching] of this.byPath) {
      yield [path, watching instanceof Watchers ? watching.modes.keys() : [watching]];
    }
  }

  entriesByWatcher(): IterableIterator<readonly [W, Iterable<string>]> {
    return this.byWatcher.entries();
  }

  /** Returns the watchers to notify of a change at `path`, and removes its standard watches. */
  trigger(path: string): ReadonlySet<W> {
    const triggered = new Set<W>();
    for (const [watcher, mode] of this.watchersOf(path)) {
      triggered.add(watcher);
      if (has(mode, WatchMode.standard)) this.drop(path, watcher, mode & ~WatchMode.standard);
    }
    if (this.recursivePaths.size > 0) this.addRecursiveWatchers(path, triggered);
    return triggered;
  }

  has(path: string, watcher: W, modes: number): boolean {
    return (this.modesOf(path, watcher) & modes) !== 0;
  }

  /** Removes the watches of `watcher` on `path` in `modes` (bits). False if there were none. */
  removeModes(path: string, watcher: W, modes: number): boolean {
    const previousModes = this.modesOf(path, watcher);
    if ((previousModes & modes) === 0) return false;
    this.drop(path, watcher, previousModes & ~modes);
    return true;
  }

  /** Removes up to `limit` watches of a closed connection. Returns the number removed. */
  remove(watcher: W, limit: number): number {
    let removed = 0;
    for (const path of this.byWatcher.get(watcher) ?? []) {
      if (removed >= limit) break;
      this.drop(path, watcher, 0);
      removed += 1;
    }
    return removed;
  }

  private addRecursiveWatchers(path: string, triggered: Set<W>): void {
    for (const ancestor of this.recursivePaths.ancestorsOf(path)) {
      for (const [watcher, mode] of this.watchersOf(ancestor)) {
        if (has(mode, WatchMode.recursive)) triggered.add(watcher);
      }
    }
  }

  private countRecursive(path: string, diff: number): void {
    const count = (this.recursiveCounts.get(path) ?? 0) + diff;
    if (count === 0) {
      this.recursiveCounts.delete(path);
      this.recursivePaths.delete(path);
      return;
    }
    this.recursiveCounts.set(path, count);
    if (count === diff) this.recursivePaths.add(path);
  }

  private watchersOf(path: string): Iterable<readonly [W, number]> {
    const watching = this.byPath.get(path);
    if (watching === undefined) return [];
    return watching instanceof Watchers ? watching.modes : [[watching, WatchMode.standard]];
  }

  /** Returns 0 if `watcher` does not watch `path`. */
  private modesOf(path: string, watcher: W): number {
    const watching = this.byPath.get(path);
    if (watching instanceof Watchers) return watching.modes.get(watcher) ?? 0;
    return watching === watcher ? WatchMode.standard : 0;
  }

  /** Returns the path string for the caller to keep: the table's copy, if any, to save memory. */
  private setModes(path: string, watcher: W, modes: number): string {
    const watching = this.byPath.get(path);
    if (watching instanceof Watchers) {
      watching.modes.set(watcher, modes);
      return watching.path;
    }
    if (watching === undefined && modes === WatchMode.standard) {
      this.byPath.set(path, watcher);
      return path;
    }
    const watchers = new Watchers<W>(path);
    if (watching !== undefined) watchers.modes.set(watching, WatchMode.standard);
    watchers.modes.set(watcher, modes);
    this.byPath.set(path, watchers);
    return path;
  }

  /** Reduces the modes in which `watcher` watches `path` to `remainingModes`. */
  private drop(path: string, watcher: W, remainingModes: number): void {
    const paths = this.byWatcher.get(watcher);
    const mode = this.modesOf(path, watcher);
    invariant(paths !== undefined && mode !== 0, 'the two directions of a watch table agree', {
      path,
    });
    if (has(mode & ~remainingModes, WatchMode.recursive)) this.countRecursive(path, -1);
    if (remainingModes !== 0) {
      this.setModes(path, watcher, remainingModes);
      return;
    }
    const watching = this.byPath.get(path);
    const isLast = !(watching instanceof Watchers) || watching.modes.size === 1;
    if (isLast) this.byPath.delete(path);
    else watching.modes.delete(watcher);
    paths.delete(path);
    if (paths.size === 0) this.byWatcher.delete(watcher);
    this.total -= 1;
    this.budget.release(watcher, path, isLast);
  }
}

function has(modes: number, mode: WatchMode): boolean {
  return (modes & mode) !== 0;
}
