/**
 * A lease that adds nothing to the tree, so that any leader grants it when the tree is full. It is
 * held while the version of /zookeeper is odd (see `isLeased`). Its holder keeps raising the
 * version by two, and anyone may end a lease whose version stands still.
 */

import { type Client, isError, type Transaction } from '../../../client/library/index.ts';
import { isLeased, LEASE_PATH } from '../../../core/boards/restart-turn.ts';
import { invariant } from '../../../core/invariant.ts';

const RENEWAL_INTERVAL_MS = 10_000;
export const CALL = { timeoutMs: 5000 };

export class VersionLease {
  private readonly client: Client;
  private readonly timeoutMs: number;
  /** The znode as this command last saw it. Every write is conditional on that version. */
  private seen: { version: number; data: Uint8Array; atMs: number } | undefined;
  private renewals: NodeJS.Timeout | undefined;
  private lastWrite: Promise<unknown> = Promise.resolve();

  constructor(client: Client, timeoutMs: number) {
    this.client = client;
    this.timeoutMs = timeoutMs;
  }

  /** Whether this command has taken it. `renew` finds out whether it was lost since. */
  get isTaken(): boolean {
    return this.renewals !== undefined;
  }

  async isHeldByOther(): Promise<boolean> {
    const znode = this.isTaken ? null : await this.client.get(LEASE_PATH, { ...CALL, sync: true });
    if (znode === null) return false;
    const { version } = znode.stat;
    if (this.seen?.version !== version)
      this.seen = { version, data: znode.data, atMs: performance.now() };
    if (!isLeased(znode.stat)) return false;
    if (performance.now() - this.seen.atMs <= this.timeoutMs) return true;
    await this.advance(1);
    return false;
  }

  /** False if another command was faster. */
  async take(): Promise<boolean> {
    try {
      if (await this.isHeldByOther()) return false;
      await this.advance((this.seen?.version ?? 0) % 2 === 0 ? 1 : 2);
    } catch (error) {
      if (isError(error, 'BadVersion')) return false;
      throw error;
    }
    this.renewals = setInterval(() => void this.renew().catch(ignoreFailure), RENEWAL_INTERVAL_MS);
    return true;
  }

  /** Also commits `change`. Rejects with BadVersion if the lease was lost. */
  renew(change?: Transaction): Promise<void> {
    return this.advance(2, change);
  }

  async release(): Promise<void> {
    if (!this.isTaken) return;
    this.letExpire();
    await this.advance(1).catch(ignoreFailure);
  }

  letExpire(): void {
    clearInterval(this.renewals);
    this.renewals = undefined;
  }

  private advance(steps: number, change = this.client.transaction()): Promise<void> {
    const write = this.lastWrite.then(async () => {
      invariant(this.seen !== undefined, 'a lease is read before it is written');
      const { version, data } = this.seen;
      for (let step = 0; step < steps; step += 1)
        change.set(LEASE_PATH, data, { version: version + step });
      await change.commit(CALL);
      this.seen = { version: version + steps, data, atMs: performance.now() };
    });
    this.lastWrite = write.catch(ignoreFailure);
    return write;
  }
}

export function ignoreFailure(error: unknown): void {
  if (!isError(error)) throw error;
}
