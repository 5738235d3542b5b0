/**
 * Checks that this server is in contact with the leader. A partitioned learner takes seconds to
 * notice the partition. In that time, it could confirm a lease renewal that never reaches the
 * leader. Registry requests therefore wait for a `sync`, which needs the leader but writes nothing.
 * Concurrent requests share one `sync`.
 */
import type { ZooKeeperClient } from '../../client/session/zookeeper-client.ts';
import { LAGGING_REFUSAL } from '../../core/zab/leader/catch-up.ts';
import { HttpError } from '../http/http-error.ts';
import type { PeerRuntime } from '../runtime/peer-runtime.ts';
import type { InProcessClients } from '../sessions/in-process-clients.ts';

/** How long requests wait for an election. Elections normally take less. */
const ELECTION_MS = 3000;
const POLL_MS = 100;
/** A renewal can rely on a successful `sync` that started within this time. */
const RECENT_MS = 500;
/** The longest that a lookup waits for the leader: slightly stale data is better than none. */
const CATCH_UP_MS = 250;

export class LeaderContact {
  private readonly runtime: PeerRuntime;
  private readonly inProcessClients: InProcessClients;
  /** A separate session, because a `sync` delays later reads in the same session. */
  private client: ZooKeeperClient | null = null;
  private currentSync: Promise<unknown> = Promise.resolve();
  private nextSync: Promise<void> | null = null;
  private confirmedAtMs = Number.NEGATIVE_INFINITY;

  constructor(runtime: PeerRuntime, inProcessClients: InProcessClients) {
    this.runtime = runtime;
    this.inProcessClients = inProcessClients;
  }

  get isRecent(): boolean {
    return this.runtime.role !== 'looking' && performance.now() - this.confirmedAtMs < RECENT_MS;
  }

  /** Runs `work`. Rejects with 503 as soon as this server loses its quorum or lags. */
  whileServing<T>(work: () => Promise<T>): Promise<T> {
    if (this.isUnavailable) return Promise.reject(this.refusal());
    return new Promise((resolve, reject) => {
      const result = work();
      const timer = setInterval(
        () => this.isUnavailable && reject(this.refusal()),
        POLL_MS,
      ).unref();
      result.finally(() => clearInterval(timer)).then(resolve, reject);
    });
  }

  /** Resolves when the local tree contains everything committed before the call. */
  sync(): Promise<void> {
    if (this.nextSync !== null) return this.nextSync;
    const nextSync = this.currentSync.then(() => {
      this.nextSync = null;
      return this.syncWithLeader();
    });
    this.nextSync = nextSync;
    this.currentSync = nextSync.catch(() => undefined);
    return nextSync;
  }

  /** Like `sync`, but always resolves within CATCH_UP_MS. */
  catchUp(): Promise<void> {
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, CATCH_UP_MS);
      const done = (): void => {
        clearTimeout(timer);
        resolve();
      };
      this.sync().then(done, done);
    });
  }

  private get isUnavailable(): boolean {
    const { role, roleMs, clients, peer } = this.runtime;
    if (peer.isLagging) return true;
    return role === 'looking' && (roleMs > ELECTION_MS || clients.isReadOnly);
  }

  private async syncWithLeader(): Promise<void> {
    const startedAtMs = performance.now();
    if (this.client === null || this.client.state === 'CLOSED') {
      this.client = this.inProcessClients.dedicatedClient({ address: '0.0.0.0', auth: [] });
    }
    await this.client.sync('/');
    this.confirmedAtMs = startedAtMs;
  }

  private refusal(): HttpError {
    if (this.runtime.peer.isLagging) return new HttpError(503, LAGGING_REFUSAL);
    return new HttpError(503, 'This server has no quorum; try another server.');
  }
}
