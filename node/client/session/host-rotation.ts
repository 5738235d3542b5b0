/**
 * Chooses the next server to try, and the backoff before the attempt. The first round has no
 * backoff, so failover is immediate. After each failed round the backoff doubles, up to one second.
 * Half of it is random jitter, so that clients do not all reconnect together after an outage.
 */
import type { HostPort } from './connect-string.ts';

const BACKOFF_MS_MIN = 100;
const BACKOFF_MS_MAX = 1_000;

export interface ConnectAttempt {
  readonly host: HostPort;
  readonly delayMs: number;
}

export class HostRotation {
  hosts: readonly HostPort[];
  private readonly random: () => number;
  private index = -1;
  private failures = 0;
  private preferredHost: HostPort | undefined;

  /** `hosts` must not be empty, and is tried in order. `random` returns a number in [0, 1). */
  constructor(hosts: readonly HostPort[], random: () => number) {
    this.hosts = hosts;
    this.random = random;
  }

  next(): ConnectAttempt {
    const { preferredHost } = this;
    this.preferredHost = undefined;
    if (preferredHost !== undefined) return { host: preferredHost, delayMs: 0 };
    this.index = (this.index + 1) % this.hosts.length;
    const host = this.hosts[this.index];
    if (host === undefined) throw new Error('the list of hosts is empty');
    const failedRounds = Math.floor(this.failures / this.hosts.length);
    this.failures += 1;
    return { host, delayMs: failedRounds === 0 ? 0 : this.computeBackoffMs(failedRounds) };
  }

  /** Continues with the first of `hosts`, which must not be empty. */
  replace(hosts: readonly HostPort[]): void {
    this.hosts = hosts;
    this.index = -1;
  }

  /** Makes the next attempt go to `host`, without a backoff, and the rotation continue from there. */
  prefer(host: HostPort): void {
    if (this.hosts.includes(host)) this.index = this.hosts.indexOf(host);
    this.preferredHost = host;
  }

  /** Resets the backoff. The session calls this after a connection has been stable. */
  reset(): void {
    this.failures = 0;
  }

  private computeBackoffMs(failedRounds: number): number {
    const maxMs = Math.min(BACKOFF_MS_MAX, BACKOFF_MS_MIN * 2 ** Math.min(failedRounds - 1, 10));
    return Math.ceil(maxMs / 2 + (maxMs / 2) * this.random());
  }
}

/** The default order of servers (Fisher-Yates). */
export function shuffleItems<T>(items: readonly T[], random = Math.random): T[] {
  const result = [...items];
  for (let i = result.length - 1; i > 0; i -= 1) {
    const j = Math.floor(random() * (i + 1));
    const [a, b] = [result[i], result[j]];
    if (a !== undefined && b !== undefined) [result[i], result[j]] = [b, a];
  }
  return result;
}
