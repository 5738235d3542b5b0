/** The types of `picket-zk/mqtt`. */

/** The part of an MQTT.js client that `followTree` uses. */
export interface MqttClientLike {
  readonly connected: boolean;
  readonly disconnecting?: boolean;
  on(event: 'connect', listener: () => void): unknown;
  on(event: 'message', listener: (topic: string, payload: Uint8Array) => void): unknown;
  removeListener(event: 'connect', listener: () => void): unknown;
  removeListener(event: 'message', listener: (topic: string, payload: Uint8Array) => void): unknown;
  subscribe(
    filters: Record<string, { qos: 0 | 1 | 2 }>,
    onDone: (error: Error | null) => void,
  ): unknown;
  unsubscribe(filters: string[], onDone: () => void): unknown;
  publish(topic: string, payload: string, onDone: () => void): unknown;
}

export interface Znode {
  readonly path: string;
  /** The transaction that last wrote the data, in hexadecimal. */
  readonly zxid: string;
  readonly version: number;
  /** Null if the znode has no data, or if it is omitted. */
  readonly data: string | null;
  /** Set if the data is not text. */
  readonly encoding?: 'base64';
  readonly dataOmitted?: true;
  readonly reason?: 'acl' | 'size';
  /** Set if the data is omitted because of its size. */
  readonly dataLength?: number;
}

export type Change = {
  readonly path: string;
  readonly zxid: string;
  /** Orders the changes of one transaction. */
  readonly index: number;
  /** Unix milliseconds. */
  readonly time: number;
  readonly session: string;
} & (
  | ({ readonly event: 'created' | 'changed' } & Znode)
  | { readonly event: 'deleted'; readonly data?: undefined }
);

/** A place in the stream of events. Without `index`, it is the end of the transaction. */
export interface Position {
  readonly stream: string;
  readonly zxid: string;
  readonly index?: number;
  readonly eventZxid?: string;
}

/** The missed changes are no longer available, or the ensemble's history may have been replaced. */
export type ReloadReason = 'tooOld' | 'otherStream';

/** A change that was found by comparing states. It can stand for any number of events. */
export type Difference = {
  /** `initial`: the first state. `acl`: the data has become private or public. Else a reload. */
  readonly difference: 'initial' | 'acl' | ReloadReason;
  readonly path: string;
  /** For a deletion, the zxid of the state that lacks the znode. */
  readonly zxid: string;
} & (
  | ({ readonly event: 'created' | 'changed' } & Znode)
  | { readonly event: 'deleted'; readonly data?: undefined }
);

export type TreeChange = (Change & { readonly difference?: undefined }) | Difference;

export interface FollowOptions {
  /** The root of the subtree, which need not exist. Default: `/`. */
  readonly path?: string | undefined;
  /** The servers' `picket.mqtt.topic`. Default: `picket`. */
  readonly topic?: string | undefined;
  /** The preferred size of a reply, from 512 to the default of 65,536. */
  readonly pageBytes?: number | undefined;
  /** Gets the whole subtree: first without `reload`, and again whenever changes were missed. */
  readonly onState?: (znodes: ReadonlyMap<string, Znode>, reload?: ReloadReason) => void;
  /** Gets each change after the last state, once and in order. It is not awaited. */
  readonly onChange?: (change: Change) => void;
  /** Gets the reason why the state may be stale, and undefined when that ends. Default: a warning. */
  readonly onStatus?: (problem: string | undefined) => void;
}

export interface FollowedTree {
  /** By path: the last state, with all changes reported since. Empty until the first state. */
  readonly znodes: ReadonlyMap<string, Znode>;
  /** Undefined while the state is being loaded. */
  readonly position: Position | undefined;
  /**
   * Yields the current state as `created` changes, and then each change in order, at the caller's
   * pace. Applied to an empty map, they always result in the subtree. Each call is independent.
   * Ends with `close()` or the client's `end()`. Throws if a refused login stops the client.
   */
  changes(): AsyncIterableIterator<TreeChange>;
  /** Unsubscribes, ends all iterations, and leaves the client connected. */
  close(): void;
}
