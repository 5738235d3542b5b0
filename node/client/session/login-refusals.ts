/**
 * Decides when refusals end a session. Servers can differ in the users and addresses that they
 * know, so one's refusal does not mean that the others refuse too. An instance lasts until a server
 * admits the client.
 */
import { isThisMachine } from '../../common/config/local-names.ts';
import { LoginError, RefusedError } from './client-error.ts';
import { formatHostPort, type HostPort } from './connect-string.ts';

export class LoginRefusals {
  /** The first refusal. */
  readonly error: LoginError;
  private readonly retryUntilMs: number;
  /** The servers that were tried from the first refusal on, and whether each has refused. */
  private readonly attempts = new Map<string, boolean>();

  /** A server that has failed for another reason is tried again until `retryUntilMs`. */
  constructor(error: LoginError, retryUntilMs: number) {
    this.error = error;
    this.retryUntilMs = retryUntilMs;
  }

  record(server: string, reason: Error): void {
    this.attempts.set(server, reason instanceof LoginError);
  }

  findUntried(hosts: readonly HostPort[]): HostPort | undefined {
    return hosts.find((host) => !this.attempts.has(formatHostPort(host)));
  }

  isFinal(hosts: readonly HostPort[], nowMs: number): boolean {
    const others = hosts.filter((host) => !this.attempts.get(formatHostPort(host)));
    if (others.length === 0) return true;
    // A board's own server admits its programs once it has started, whatever its address is now.
    if (this.error instanceof RefusedError && others.some(({ host }) => isThisMachine(host)))
      return false;
    return nowMs >= this.retryUntilMs && this.findUntried(hosts) === undefined;
  }
}
