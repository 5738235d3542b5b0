/**
 * The load generator's client interface: one connection that sends requests and reports their
 * completion. It has no clock and no request schedule, so the same generator can drive servers with
 * other protocols.
 *
 * Requests are handled as counts, not individually. Requests that are sent together mostly complete
 * together, and per-request work would take CPU time from servers on the same machine.
 */

export interface LoadClient {
  /** Queues `count` requests for the next flush. Their scheduled time `dueMs` goes to `done`. */
  send(count: number, dueMs: number): void;
  /** Sends the queued requests in one write. */
  flush(): void;
  /** Closes the session and the connection. Resolves when the server has confirmed it. */
  close(): Promise<void>;
}

export interface LoadEvents {
  ready(): void;
  /** `count` operations completed. `error` is the name of their error, or null on success. */
  done(count: number, dueMs: number, error: string | null): void;
  /** The connection has capacity for `count` more requests; send them in `batchDone`. */
  free(count: number): void;
  /** All received responses have been reported: send more requests and flush. */
  batchDone(): void;
  /** The connection and its outstanding requests are lost. Not called after `close`. */
  lost(reason: Error): void;
}

/** Opens the connection immediately. `attempt` counts the reconnects of connection `index`. */
export type OpenLoadClient = (index: number, attempt: number, events: LoadEvents) => LoadClient;

/** Picks the item for connection `n`, round-robin. `items` must not be empty. */
export function roundRobin<T>(items: readonly T[], n: number): T {
  const item = items[n % items.length];
  if (item === undefined) throw new Error('cannot pick from an empty list');
  return item;
}
