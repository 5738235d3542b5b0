/** The client of `bench-field` and `bench-scale`, which outlasts faults, and its requests. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { hasCode } from '../../../node/client/session/client-error.ts';
import { ZooKeeperClient } from '../../../node/client/session/zookeeper-client.ts';
import type { SessionEvent } from '../../../node/client/session/zookeeper-session.ts';
import { ErrorCode } from '../../../node/core/request/error-code.ts';
import { epochOf } from '../../../node/core/zxid.ts';

/** Longer than any condition lasts. */
const RETRY_MS_MAX = 360_000;

/** A client that tries its servers in order, and replaces an expired session. */
export class FieldClient {
  readonly events: SessionEvent[] = [];
  private readonly connectString: string;
  private readonly sessionTimeoutMs: number;
  private client: ZooKeeperClient;
  private isClosed = false;

  constructor(connectString: string, sessionTimeoutMs = 10_000) {
    this.connectString = connectString;
    this.sessionTimeoutMs = sessionTimeoutMs;
    this.client = this.openSession();
  }

  /** Retries after a lost connection or session. Undefined if closed first, or after a limit. */
  async call<T>(request: (client: ZooKeeperClient) => Promise<T>): Promise<T | undefined> {
    const deadlineMs = performance.now() + RETRY_MS_MAX;
    while (!this.isClosed && performance.now() < deadlineMs) {
      if (this.client.state === 'CLOSED') this.client = this.openSession();
      try {
        await this.client.connect();
        return await request(this.client);
      } catch (error) {
        if (!hasCode(error, ErrorCode.connectionLoss) && !hasCode(error, ErrorCode.sessionExpired))
          throw error;
      }
    }
    return undefined;
  }

  close(): void {
    this.isClosed = true;
    this.client.detach();
  }

  private openSession(): ZooKeeperClient {
    return new ZooKeeperClient({
      connectString: this.connectString,
      sessionTimeoutMs: this.sessionTimeoutMs,
      shuffle: (hosts) => [...hosts],
      onState: (event) => this.events.push(event),
    });
  }
}

export function read(client: FieldClient) {
  return client.call((it) => it.getData('/'));
}

/** Returns the epoch of the write. */
export async function write(client: FieldClient): Promise<number> {
  const stat = await client.call((it) => it.setData('/', randomBytes(100)));
  assert.ok(stat, 'the ensemble accepts no writes');
  return epochOf(stat.mzxid);
}

/** Returns how long the slowest call took. */
export async function repeat(
  clients: readonly FieldClient[],
  forMs: number,
  intervalMs: number,
  call: (client: FieldClient) => Promise<unknown>,
): Promise<number> {
  const endMs = performance.now() + forMs;
  let slowestMs = 0;
  const loops = clients.map(async (client) => {
    while (performance.now() < endMs) {
      await delay(intervalMs);
      const startMs = performance.now();
      await call(client);
      slowestMs = Math.max(slowestMs, performance.now() - startMs);
    }
  });
  await Promise.all(loops);
  return slowestMs;
}

export function countEvents(
  clients: readonly FieldClient[],
  event: 'Disconnected' | 'Expired',
): number {
  return clients.flatMap(({ events }) => events).filter((it) => it === event).length;
}
