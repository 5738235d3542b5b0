/** One session of a client. Its lease (see lease.ts) and znode listeners end with the session. */

import { SessionId } from '../../core/session-id.ts';
import { SESSION_TIMING } from '../../core/session-timing.ts';
import type { ZooKeeperClientOptions } from '../session/client-options.ts';
import type { Watcher } from '../session/watch-registry.ts';
import { ZooKeeperClient } from '../session/zookeeper-client.ts';
import { Lease } from './lease.ts';

/** The events for a znode listener. `expired` and `closed` mean that the session has ended. */
export type ZnodeEvent = 'changed' | 'deleted' | 'expired' | 'closed';

export class Session {
  readonly client: ZooKeeperClient;
  readonly lease: Lease;
  endReason: 'expired' | 'closed' | undefined;
  endedAtMs: number | undefined;
  private readonly listeners = new Map<string, Set<(event: ZnodeEvent) => void>>();

  constructor(options: ZooKeeperClientOptions) {
    this.client = new ZooKeeperClient({
      ...options,
      expiresWithoutContact: true,
      // Followers report a session's activity to the leader with a delay. Ping as often as a lease
      // sends probes, even while no lease is held, or a new lease could outlast the session.
      pingsPerTimeout: 1 / SESSION_TIMING.library.renewal,
    });
    this.lease = new Lease(this.client);
  }

  get id(): string | null {
    const id = SessionId.fromBigInt(this.client.sessionId);
    return id.isNone ? null : id.toString();
  }

  get isConnected(): boolean {
    const { state } = this.client;
    return state === 'CONNECTED' || state === 'CONNECTEDREADONLY';
  }

  /** Shared by all one-shot watches, so that an abandoned wait leaves no closure behind. */
  readonly watcher: Watcher = ({ type, path }) => {
    const event = type === 'NodeDeleted' ? 'deleted' : 'changed';
    for (const listener of this.listeners.get(path) ?? []) listener(event);
  };

  /** Listens to what `watcher` receives for the path. Returns a function that stops listening. */
  listen(path: string, listener: (event: ZnodeEvent) => void): () => void {
    const listeners = this.listeners.get(path) ?? new Set();
    this.listeners.set(path, listeners.add(listener));
    return () => {
      if (listeners.delete(listener) && listeners.size === 0) this.listeners.delete(path);
    };
  }

  end(reason: 'expired' | 'closed'): void {
    this.endReason ??= reason;
    this.endedAtMs ??= this.client.env.nowMs();
    for (const listeners of this.listeners.values()) {
      for (const listener of listeners) listener(reason);
    }
  }
}
