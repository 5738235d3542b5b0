/**
 * Decides when refused logins end a session. Each board has its own users, so one server's refusal
 * does not mean that the others refuse too. An instance lasts until a server admits the client.
 */
import { LoginError } from './client-error.ts';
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
    if (hosts.every((host) => this.attempts.get(formatHostPort(host)))) return true;
    return nowMs >= this.retryUntilMs && this.findUntried(hosts) === undefined;
  }
}
