/**
 * Persistent watches that outlive connections and sessions. Subscribers of a path share one server
 * watch, because ZooKeeper 3.8 keeps only the latest per path and session. Picket and ZooKeeper 3.9
 * keep both a plain (non-recursive) and a recursive watch. The recursive one cannot replace the
 * plain one, because it misses the creation and deletion of children that the client may not read.
 */

import { parentOf } from '../../core/tree/path.ts';
import type { WatchEventType, Watcher } from '../session/watch-registry.ts';
import type { Stream, WatchEvent } from './api.ts';
import type { Connection } from './connection.ts';
import { NO_DEADLINE } from './deadline.ts';
import { LatestStream } from './stream.ts';

export interface Subscriber {
  readonly isRecursive: boolean;
  /**
   * A `resync` event means that changes may have been missed. It is the first event, and it follows
   * each reconnection, because servers send no events for changes during a disconnection.
   */
  onEvent(event: WatchEvent): void;
  /** The server refused the watch. It is requested again on the next connection. */
  onError(error: unknown): void;
}

interface SharedWatch {
  readonly path: string;
  readonly subscribers: Set<Subscriber>;
  /** The subscribers that have received their first `resync`. */
  readonly started: Set<Subscriber>;
  readonly watcher: Watcher;
  isPlain: boolean;
  isRecursive: boolean;
  /** Settles when the latest `addWatch` request has succeeded or failed. */
  added: Promise<void>;
}

const EVENT_TYPES = new Map<WatchEventType, WatchEvent['type']>([
  ['NodeCreated', 'created'],
  ['NodeDataChanged', 'changed'],
  ['NodeDeleted', 'deleted'],
  ['NodeChildrenChanged', 'children'],
]);
/** Beyond this, the unread events of a stream are replaced by one `resync`. */
const UNREAD_EVENTS_MAX = 10_000;

export class Watches {
  readonly connection: Connection;
  private readonly watches = new Map<string, SharedWatch>();

  constructor(connection: Connection) {
    this.connection = connection;
    connection.listeners.add(() => void this.resync());
  }

  /** Sets every watch again, and sends `resync`. If disconnected, this happens on reconnection. */
  async resync(): Promise<void> {
    const { connection } = this;
    if (connection.state === 'closed' || connection.state === 'disconnected') return;
    const watches = [...this.watches.values()];
    for (const watch of watches) this.add(watch, watch.subscribers, watch.isPlain);
    await Promise.all(watches.map(({ added }) => added));
  }

  /** Returns a function that unsubscribes. */
  subscribe(path: string, subscriber: Subscriber): () => void {
    const watch = this.watches.get(path) ?? newWatch(path);
    this.watches.set(path, watch);
    watch.subscribers.add(subscriber);
    const isFirstPlain = !subscriber.isRecursive && !watch.isPlain;
    watch.isPlain ||= isFirstPlain;
    watch.isRecursive ||= subscriber.isRecursive;
    // In ZooKeeper 3.8, adding a plain watch briefly replaces the recursive one. Events can be lost
    // meanwhile, so all subscribers get a `resync`.
    if (isFirstPlain) this.add(watch, watch.subscribers, true);
    else this.add(watch, [subscriber], !watch.isRecursive);
    return () => {
      watch.started.delete(subscriber);
      if (!watch.subscribers.delete(subscriber) || watch.subscribers.size > 0) return;
      this.watches.delete(path);
      // A failure means that the watch is already gone.
      this.remove(watch).catch(() => undefined);
    };
  }

  events(path: string, isRecursive: boolean, signal: AbortSignal | undefined): Stream<WatchEvent> {
    const stream = new LatestStream<WatchEvent>(this.connection, signal);
    const onEvent = (event: WatchEvent): void => {
      if (stream.unread.size < UNREAD_EVENTS_MAX) {
        const isKeyedByType = event.type === 'resync' || event.type === 'children';
        return stream.put(event, isKeyedByType ? event.type : event.path);
      }
      stream.unread.clear();
      stream.put({ type: 'resync', path }, 'resync');
    };
    stream.onEnd(this.subscribe(path, { isRecursive, onEvent, onError: (it) => stream.end(it) }));
    return stream;
  }

  /**
   * Calls `refresh` once the watch is set, and after each event except those of type `ignored`.
   * Events during a call cause one more call. If `refresh` throws, the stream ends with that error.
   */
  follow<T>(
    path: string,
    ignored: WatchEvent['type'],
    signal: AbortSignal | undefined,
    refresh: (stream: LatestStream<T>) => Promise<void>,
  ): Stream<T> {
    const stream = new LatestStream<T>(this.connection, signal);
    const onError = (error: unknown): void => stream.end(error);
    let isQueued = false;
    let latest = Promise.resolve();
    const onEvent = ({ type }: WatchEvent): void => {
      if (type === ignored || isQueued) return;
      isQueued = true;
      const run = (): Promise<void> => {
        isQueued = false;
        return refresh(stream);
      };
      latest = latest.then(run).catch(onError);
    };
    stream.onEnd(this.subscribe(path, { isRecursive: false, onEvent, onError }));
    return stream;
  }

  private add(watch: SharedWatch, waiting: Iterable<Subscriber>, addsPlain: boolean): void {
    const { path, subscribers, watcher } = watch;
    const requesters = [...waiting];
    const current = (): Subscriber[] => requesters.filter((it) => subscribers.has(it));
    watch.added = this.connection
      .read(path, NO_DEADLINE, async (client) => {
        if (subscribers.size === 0) return;
        await Promise.all([
          addsPlain && client.addWatch(path, 'persistent', watcher),
          watch.isRecursive && client.addWatch(path, 'recursive', watcher),
        ]);
      })
      .then(
        () => {
          for (const subscriber of current()) {
            watch.started.add(subscriber);
            subscriber.onEvent({ type: 'resync', path });
          }
        },
        (error) => {
          for (const subscriber of current()) subscriber.onError(error);
        },
      );
  }

  private async remove({ path, watcher, added }: SharedWatch): Promise<void> {
    await added;
    await this.connection.read(path, NO_DEADLINE, (client) =>
      client.removeWatches(path, 'any', { watcher }),
    );
  }
}

function newWatch(root: string): SharedWatch {
  const started = new Set<Subscriber>();
  const watcher: Watcher = ({ type: wireType, path }) => {
    const type = EVENT_TYPES.get(wireType);
    if (type === undefined) return;
    for (const subscriber of started) {
      if (subscriber.isRecursive ? type !== 'children' : path === root) {
        subscriber.onEvent({ type, path });
      } else if (!subscriber.isRecursive && type !== 'changed' && parentOf(path) === root) {
        // A recursive watch sends no `children` events, so derive one from the child's event.
        subscriber.onEvent({ type: 'children', path: root });
      }
    }
  };
  return {
    path: root,
    subscribers: new Set(),
    started,
    watcher,
    isPlain: false,
    isRecursive: false,
    added: Promise.resolve(),
  };
}
