/**
 * A local copy of a subtree. It sets a recursive watch first and loads afterwards, so that no
 * change is missed. After every reconnection, it rereads the whole subtree (a "walk").
 *
 * What it reads is staged until no path is outdated. A server sends all events of a transaction
 * before any reply that shows its effects, so the copy is then one state of the subtree.
 */

import type { Cancel } from '../../../core/clock.ts';
import { ErrorCode } from '../../../core/request/error-code.ts';
import { childPath, nameOf, parentOf } from '../../../core/tree/path.ts';
import { hasCode } from '../../session/client-error.ts';
import type { Environment } from '../../session/environment.ts';
import { RetryDelay } from '../../session/retry-delay.ts';
import type { ZooKeeperClient } from '../../session/zookeeper-client.ts';
import type { Cache, CacheChange, Stream, StreamOptions, WatchEvent, Znode } from '../api.ts';
import { checkOptions, checkPath, STREAM_RULES } from '../arguments.ts';
import { type Deadline, NO_DEADLINE, until } from '../deadline.ts';
import { PicketError, withCallerStack } from '../errors.ts';
import { readChildren, readZnode } from '../reads.ts';
import { isSameWrite } from '../records.ts';
import { LatestStream } from '../stream.ts';
import type { Watches } from '../watches.ts';

/** Limits the concurrent reads, so that loading does not starve the application's requests. */
const READS_MAX = 256;
/** Changes are applied after this many rounds of reads, even if the subtree keeps changing. */
const STAGED_ROUNDS_MAX = 8;

export class SubtreeCache implements Cache {
  readonly #watches: Watches;
  private readonly root: string;
  private readonly znodes = new Map<string, Znode>();
  private readonly byParent = new Map<string, Map<string, Znode>>();
  /** Paths to read, and whether to descend into their children. */
  private readonly outdated = new Map<string, boolean>();
  /** Changes that have been read, but not applied. */
  private readonly staged = new Map<string, Znode | null>();
  /** The paths that the current walk has queued or read. Cleared when the walk is applied. */
  private readonly walked = new Set<string>();
  private readonly listeners = new Set<(change: CacheChange) => void>();
  private readonly streams = new Set<{ end(): void }>();
  private readonly retryDelay = new RetryDelay();
  private readonly loaded: Promise<void>;
  /** Settles `loaded`; undefined afterwards. */
  private loading: { resolve(): void; reject(error: unknown): void } | undefined;
  private unsubscribe: () => void;
  private cancelRetry: Cancel | undefined;
  /** The number of paths in `outdated` or being read that belong to a walk. */
  private pendingWalks = 0;
  private isWatching = false;
  private isReading = false;
  private isClosed = false;

  static async open(watches: Watches, root: string, deadline: Deadline): Promise<SubtreeCache> {
    const cache = new SubtreeCache(watches, root);
    try {
      await until(deadline, cache.loaded, root);
      return cache;
    } catch (error) {
      await cache.close();
      throw withCallerStack(error);
    }
  }

  private constructor(watches: Watches, root: string) {
    this.#watches = watches;
    this.root = root;
    this.loaded = new Promise((resolve, reject) => {
      this.loading = { resolve, reject };
    });
    watches.connection.listeners.add(this.onConnectionChange);
    this.unsubscribe = this.subscribe();
  }

  get env(): Environment {
    return this.#watches.connection.env;
  }

  get isStale(): boolean {
    return !this.isWatching || this.walked.size > 0;
  }

  get(path: string): Znode | null {
    checkPath(path);
    return this.znodes.get(path) ?? null;
  }

  children(path: string): Znode[] {
    checkPath(path);
    return [...(this.byParent.get(path)?.values() ?? [])].sort(byPath);
  }

  all(): Znode[] {
    return [...this.znodes.values()].sort(byPath);
  }

  changes(options?: StreamOptions): Stream<CacheChange> {
    const stream = this.stream<CacheChange>(options, ({ path, previous, current }) => {
      const change = {
        path,
        previous: (stream.unread.get(path) ?? { previous }).previous,
        current,
      };
      if (change.previous === null && current === null) stream.unread.delete(path);
      else stream.put(change, path);
    });
    for (const current of this.all()) {
      stream.put({ path: current.path, previous: null, current }, current.path);
    }
    return stream;
  }

  /** A stream that ends with the cache. `listener` is called for each change until then. */
  stream<T>(
    options: StreamOptions | undefined,
    listener: (change: CacheChange) => void,
  ): LatestStream<T> {
    checkOptions(options, STREAM_RULES);
    const stream = new LatestStream<T>(this.#watches.connection, options?.signal);
    this.listeners.add(listener);
    this.streams.add(stream);
    stream.onEnd(() => {
      this.listeners.delete(listener);
      this.streams.delete(stream);
    });
    if (this.isClosed) stream.end();
    return stream;
  }

  async close(): Promise<void> {
    this.isClosed = true;
    this.isWatching = false;
    this.#watches.connection.listeners.delete(this.onConnectionChange);
    this.cancelRetry?.();
    this.unsubscribe();
    for (const stream of this.streams) stream.end();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  private readonly onConnectionChange = (): void => {
    this.isWatching = false;
    const { state, failure } = this.#watches.connection;
    if (state === 'closed') this.loading?.reject(failure ?? new PicketError('Closed'));
  };

  private subscribe(): () => void {
    return this.#watches.subscribe(this.root, {
      isRecursive: true,
      onEvent: (event) => this.onEvent(event),
      onError: (error) => this.onError(error),
    });
  }

  private onEvent({ type, path }: WatchEvent): void {
    if (type === 'resync') {
      this.isWatching = true;
      this.walked.clear();
      // Also read every cached path: a deleted znode no longer appears in any child list.
      const known = [...this.znodes.keys(), ...this.staged.keys()];
      for (const each of [path, ...known]) this.markOutdated(each, true);
    } else {
      this.markOutdated(path, false);
    }
    if (!this.isReading) void this.readOutdated();
  }

  private onError(error: unknown): void {
    const { connection } = this.#watches;
    this.isWatching = false;
    if (this.loading !== undefined) return this.loading.reject(error);
    if (this.isClosed || connection.state === 'closed') return;
    connection.report(error);
    this.cancelRetry?.();
    const retry = (): void => {
      const unsubscribe = this.unsubscribe;
      this.unsubscribe = this.subscribe();
      unsubscribe();
    };
    const delayMs = this.retryDelay.nextMs(connection.env.nowMs());
    this.cancelRetry = connection.env.after(delayMs, retry, 'background');
  }

  private markOutdated(path: string, isWalk: boolean): void {
    if (isWalk) this.walked.add(path);
    if (this.outdated.get(path)) return;
    this.outdated.set(path, isWalk);
    if (isWalk) this.pendingWalks += 1;
  }

  private async readOutdated(): Promise<void> {
    this.isReading = true;
    // Events that arrived with this one are already queued as microtasks.
    await Promise.resolve();
    let rounds = 0;
    while (this.outdated.size > 0 && !this.isClosed) {
      try {
        await this.readRound();
      } catch (error) {
        this.outdated.clear();
        this.pendingWalks = 0;
        this.onError(error);
        this.applyStaged();
      }
      // Without the watch, events may have been missed, and a walk will follow.
      if (!this.isWatching || this.pendingWalks > 0) continue;
      rounds += 1;
      if (this.outdated.size > 0 && rounds < STAGED_ROUNDS_MAX) continue;
      rounds = 0;
      this.applyStaged();
      this.walked.clear();
      this.retryDelay.reset();
      this.loading?.resolve();
      this.loading = undefined;
    }
    this.isReading = false;
  }

  /** Reads the paths that are outdated when it starts. */
  private async readRound(): Promise<void> {
    const paths = [...this.outdated.keys()];
    for (let start = 0; start < paths.length && !this.isClosed; start += READS_MAX) {
      const reads = paths.slice(start, start + READS_MAX).map((path) => {
        const isWalk = this.outdated.get(path) === true;
        this.outdated.delete(path);
        return this.refresh(path, isWalk);
      });
      const failed = (await Promise.allSettled(reads)).find((it) => it.status === 'rejected');
      if (failed !== undefined) throw failed.reason;
    }
  }

  private applyStaged(): void {
    for (const [path, znode] of this.staged) this.store(path, znode);
    this.staged.clear();
  }

  private async refresh(path: string, isWalk: boolean): Promise<void> {
    const read = async (client: ZooKeeperClient): Promise<[Znode | null, string[]]> => {
      try {
        const znode = await readZnode(client, path);
        const hasChildren = znode !== null && znode.stat.numChildren > 0;
        return [znode, isWalk && hasChildren ? await readChildren(client, path) : []];
      } catch (error) {
        // Treat an unreadable znode as absent, except for the root during the initial load: there
        // the likely cause is a missing login, which must be reported.
        const isExpected = path !== this.root || this.loading === undefined;
        if (isExpected && hasCode(error, ErrorCode.noAuth)) return [null, []];
        throw error;
      }
    };
    const [znode, names] = await this.#watches.connection.read(path, NO_DEADLINE, read);
    for (const name of names) {
      const child = childPath(path, name);
      if (!this.walked.has(child)) this.markOutdated(child, true);
    }
    // An unchanged znode is stored at once, so that a walk does not hold the subtree twice.
    if (isSameWrite(znode, this.znodes.get(path) ?? null)) {
      this.staged.delete(path);
      this.store(path, znode);
    } else {
      this.staged.set(path, znode);
    }
    if (isWalk) this.pendingWalks -= 1;
  }

  private store(path: string, current: Znode | null): void {
    const previous = this.znodes.get(path) ?? null;
    const parent = parentOf(path);
    const siblings = this.byParent.get(parent) ?? new Map<string, Znode>();
    if (current === null) {
      this.znodes.delete(path);
      siblings.delete(path);
    } else {
      this.znodes.set(path, current);
      if (path !== '/') siblings.set(path, current);
    }
    if (siblings.size === 0) this.byParent.delete(parent);
    else this.byParent.set(parent, siblings);
    if (isSameWrite(previous, current)) return;
    for (const listener of this.listeners) listener({ path, previous, current });
  }
}

/** Yields the children of a znode by name, now and after each change. */
export function watchMembers(
  watches: Watches,
  path: string,
  signal: AbortSignal | undefined,
): Stream<ReadonlyMap<string, Znode>> {
  const stream = new LatestStream<ReadonlyMap<string, Znode>>(watches.connection, signal);
  const ended = new AbortController();
  stream.onEnd(() => ended.abort());
  const follow = async (): Promise<void> => {
    const cache = await SubtreeCache.open(watches, path, { ...NO_DEADLINE, signal: ended.signal });
    stream.onEnd(() => void cache.close());
    for await (const members of watchChildZnodes(cache, path, undefined, (it) => it)) {
      stream.put(new Map(members.map((znode) => [nameOf(znode.path), znode])));
    }
  };
  follow().catch((error) => stream.end(error));
  return stream;
}

/** Yields `convert(children)` now and after changes; once for each batch of changes. */
export function watchChildZnodes<T>(
  cache: SubtreeCache,
  path: string,
  options: StreamOptions | undefined,
  convert: (children: Znode[]) => T,
): Stream<T> {
  let isScheduled = false;
  const publish = (): void => {
    isScheduled = false;
    stream.put(convert(cache.children(path)));
  };
  const stream = cache.stream<T>(options, (change) => {
    if (isScheduled || parentOf(change.path) !== path) return;
    isScheduled = true;
    cache.env.afterIteration(publish);
  });
  publish();
  return stream;
}

function byPath(a: Znode, b: Znode): number {
  return a.path < b.path ? -1 : 1;
}
