/**
 * The memory that the watches of a peer take, for each watcher and in all. A client may watch paths
 * that do not exist, so nothing else limits how many watches it sets, and how long their paths are.
 */
import { invariant } from '../../invariant.ts';
import { PATH_LENGTH_MAX } from '../path.ts';

export interface WatchLimits {
  /** Watches of one connection; beyond, it can set no further one. */
  readonly connectionWatchBytesMax: number;
  /** Watches of all connections together; beyond, nobody can. */
  readonly watchBytesMax: number;
}

/**
 * An entry in either direction. Measured with the path and its text: 120 bytes for each of 486,000
 * watches on as many paths, and 72 where a hundred connections watch the same.
 */
export const WATCH_BYTES = 80;
/** What is kept once for a path, beside its text, however many watch it. */
export const WATCHED_PATH_BYTES = 32;

export class WatchBudget<W> {
  readonly limits: WatchLimits;
  private readonly taken = new Map<W, number>();
  private total = 0;

  constructor(limits: WatchLimits) {
    this.limits = limits;
  }

  get bytes(): number {
    return this.total;
  }

  /**
   * False when there is no room for one more watch of `watcher`: then nothing is taken. `isFirst`:
   * nobody else watches the path. Later watchers are charged for the path, too, because each of
   * them may be the last that keeps it.
   */
  take(watcher: W, path: string, isFirst: boolean): boolean {
    if (path.length > PATH_LENGTH_MAX) return false;
    const pathBytes = bytesOf(path);
    const own = (this.taken.get(watcher) ?? 0) + WATCH_BYTES + pathBytes;
    if (own > this.limits.connectionWatchBytesMax) return false;
    const more = WATCH_BYTES + (isFirst ? pathBytes : 0);
    if (this.total + more > this.limits.watchBytesMax) return false;
    this.taken.set(watcher, own);
    this.total += more;
    return true;
  }

  /** `isLast`: nobody watches the path any more. */
  give(watcher: W, path: string, isLast: boolean): void {
    const pathBytes = bytesOf(path);
    const rest = (this.taken.get(watcher) ?? 0) - WATCH_BYTES - pathBytes;
    invariant(rest >= 0, 'a watch gives back what it took', { path, rest });
    if (rest === 0) this.taken.delete(watcher);
    else this.taken.set(watcher, rest);
    this.total -= WATCH_BYTES + (isLast ? pathBytes : 0);
  }
}

/** A text takes two bytes a character where one of them is not ASCII. */
function bytesOf(path: string): number {
  const isWide = NOT_ASCII.test(path);
  return WATCHED_PATH_BYTES + path.length * (isWide ? 2 : 1);
}

const NOT_ASCII = /[^\0-\x7f]/;
