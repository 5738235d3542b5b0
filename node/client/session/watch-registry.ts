/**
 * A client's watches, by server path and kind. The server drops watches when a connection closes,
 * so the client restores them with setWatches after reconnecting. The server then immediately fires
 * one-shot watches whose znodes have changed. Persistent watches get no events for changes made
 * while disconnected.
 */
import type { WatcherType } from '../../core/request/requests.ts';

export type WatchEventType =
  | 'None'
  | 'NodeCreated'
  | 'NodeDeleted'
  | 'NodeDataChanged'
  | 'NodeChildrenChanged'
  | WatchRemovedType;

/** Events that the client generates for removed watchers. */
export type WatchRemovedType = 'DataWatchRemoved' | 'ChildWatchRemoved' | 'PersistentWatchRemoved';

export interface WatchEvent {
  readonly type: WatchEventType;
  readonly path: string;
}

export type Watcher = (event: WatchEvent) => void;

/** `exist` is a one-shot watch on a znode that does not exist. */
export type WatchKind = 'data' | 'exist' | 'child' | 'persistent' | 'recursive';

/** Selects the watches to remove, using the names of the protocol's `WatcherType`. */
export type WatchGroup = keyof typeof WatcherType;

export interface WatchPaths {
  readonly dataWatches: string[];
  readonly existWatches: string[];
  readonly childWatches: string[];
  readonly persistentWatches: string[];
  readonly recursiveWatches: string[];
}

export interface RemovedWatchers {
  readonly type: WatchRemovedType;
  readonly watchers: readonly Watcher[];
}

const KINDS: readonly WatchKind[] = ['data', 'exist', 'child', 'persistent', 'recursive'];
const LIST_NAMES = {
  data: 'dataWatches',
  exist: 'existWatches',
  child: 'childWatches',
  persistent: 'persistentWatches',
  recursive: 'recursiveWatches',
} as const;
const DATA_AND_EXIST: readonly WatchKind[] = ['data', 'exist'];
/** The one-shot watches that each event triggers. */
const TRIGGERED_KINDS: ReadonlyMap<WatchEventType, readonly WatchKind[]> = new Map([
  ['NodeCreated', DATA_AND_EXIST],
  ['NodeDataChanged', DATA_AND_EXIST],
  ['NodeDeleted', [...DATA_AND_EXIST, 'child']],
  ['NodeChildrenChanged', ['child']],
]);
const GROUPS: Readonly<Record<WatchGroup, readonly WatchKind[]>> = {
  children: ['child'],
  data: DATA_AND_EXIST,
  any: KINDS,
  persistent: ['persistent'],
  persistentRecursive: ['recursive'],
};
const REMOVAL_EVENTS: Readonly<Record<WatchKind, WatchRemovedType>> = {
  data: 'DataWatchRemoved',
  exist: 'DataWatchRemoved',
  child: 'ChildWatchRemoved',
  persistent: 'PersistentWatchRemoved',
  recursive: 'PersistentWatchRemoved',
};

type Watchers = Map<string, Set<Watcher>>;

export class WatchRegistry {
  private readonly watchers: Readonly<Record<WatchKind, Watchers>> = {
    data: new Map(),
    exist: new Map(),
    child: new Map(),
    persistent: new Map(),
    recursive: new Map(),
  };

  /** Duplicates for the same path and kind are ignored. */
  add(kind: WatchKind, path: string, watcher: Watcher): void {
    const set = this.watchers[kind].get(path);
    if (set === undefined) this.watchers[kind].set(path, new Set([watcher]));
    else set.add(watcher);
  }

  /** Returns the watchers that the event fires, each once, and removes the one-shot ones. */
  take({ type, path }: WatchEvent): Watcher[] {
    const fired = new Set<Watcher>();
    for (const kind of TRIGGERED_KINDS.get(type) ?? []) {
      collect(this.watchers[kind], path, fired);
      this.watchers[kind].delete(path);
    }
    collect(this.watchers.persistent, path, fired);
    // A recursive watch gets an event for each descendant, so NodeChildrenChanged is redundant.
    if (type !== 'NodeChildrenChanged' && this.watchers.recursive.size > 0) {
      for (const each of pathAndAncestors(path)) collect(this.watchers.recursive, each, fired);
    }
    return [...fired];
  }

  /** Whether the path has a watch of that group, optionally for a specific watcher. */
  has(group: WatchGroup, path: string, watcher?: Watcher): boolean {
    return GROUPS[group].some((kind) => {
      const set = this.watchers[kind].get(path);
      return set !== undefined && (watcher === undefined || set.has(watcher));
    });
  }

  /** Removes one watcher, or all. Returns them grouped by the event that they should receive. */
  remove(group: WatchGroup, path: string, watcher?: Watcher): RemovedWatchers[] {
    const removed = new Map<WatchRemovedType, Set<Watcher>>();
    for (const kind of GROUPS[group]) {
      const set = this.watchers[kind].get(path);
      for (const candidate of set === undefined ? [] : [...set]) {
        if (watcher !== undefined && candidate !== watcher) continue;
        set?.delete(candidate);
        const type = REMOVAL_EVENTS[kind];
        removed.set(type, (removed.get(type) ?? new Set()).add(candidate));
      }
      if (set?.size === 0) this.watchers[kind].delete(path);
    }
    return [...removed].map(([type, watchers]) => ({ type, watchers: [...watchers] }));
  }

  clear(): void {
    for (const map of Object.values(this.watchers)) map.clear();
  }

  /** All watched paths, in batches of up to about `bytesMax`. */
  batches(bytesMax: number): WatchPaths[] {
    const batches: WatchPaths[] = [];
    let bytes = Number.POSITIVE_INFINITY;
    for (const kind of KINDS) {
      for (const path of this.watchers[kind].keys()) {
        const size = 4 + Buffer.byteLength(path);
        if (bytes + size > bytesMax) {
          batches.push(emptyPaths());
          bytes = 0;
        }
        batches.at(-1)?.[LIST_NAMES[kind]].push(path);
        bytes += size;
      }
    }
    return batches;
  }
}

function collect(watchers: Watchers, path: string, target: Set<Watcher>): void {
  for (const watcher of watchers.get(path) ?? []) target.add(watcher);
}

function pathAndAncestors(path: string): string[] {
  const paths: string[] = [];
  for (let current = path; current !== ''; current = current.slice(0, current.lastIndexOf('/')))
    paths.push(current);
  if (path !== '/') paths.push('/');
  return paths;
}

function emptyPaths(): WatchPaths {
  return {
    dataWatches: [],
    existWatches: [],
    childWatches: [],
    persistentWatches: [],
    recursiveWatches: [],
  };
}
