/**
 * Chooses the next server to try, and the backoff before the attempt. The first round has no
 * backoff, so failover is immediate. After each failed round the backoff doubles, up to one second.
 * Half of it is random jitter, so that clients do not all reconnect together after an outage.
 */
import type { HostPort } from './connect-string.ts';

const PAUSE_MS_MIN = 100;
const PAUSE_MS_MAX = 1_000;

export interface ConnectAttempt {
  readonly host: HostPort;
  readonly delayMs: number;
}

export class HostRotation {
  private readonly hosts: readonly HostPort[];
  private readonly random: () => number;
  private at = -1;
  private failures = 0;
  private preferred: HostPort | undefined;

  /** `hosts` must not be empty, and is tried in order. `random` returns a number in [0, 1). */
  constructor(hosts: readonly HostPort[], random: () => number) {
    this.hosts = hosts;
    this.random = random;
  }

  next(): ConnectAttempt {
    const { preferred } = this;
    this.preferred = undefined;
    if (preferred !== undefined) return { host: preferred, delayMs: 0 };
    this.at = (this.at + 1) % this.hosts.length;
    const host = this.hosts[this.at];
    if (host === undefined) throw new Error('the list of hosts is empty');
    const rounds = Math.floor(this.failures / this.hosts.length);
    this.failures += 1;
    return { host, delayMs: rounds === 0 ? 0 : this.pauseMs(rounds) };
  }

  /** Makes the next attempt go to `host`, without a backoff. */
  prefer(host: HostPort): void {
    this.preferred = host;
  }

  /** Resets the backoff. The session calls this after a connection has been stable. */
  reset(): void {
    this.failures = 0;
  }

  private pauseMs(rounds: number): number {
    const pauseMs = Math.min(PAUSE_MS_MAX, PAUSE_MS_MIN * 2 ** Math.min(rounds - 1, 10));
    return Math.ceil(pauseMs / 2 + (pauseMs / 2) * this.random());
  }
}
