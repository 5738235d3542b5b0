/** The SASL users that clients can log in as. Only a server with a JAAS file loads this module. */
import { createHash, timingSafeEqual } from 'node:crypto';
import type { JaasFile } from '../../common/config/jaas.ts';
import type { PeerConfig } from '../../common/config/peer-config.ts';
import { CLIENT_SERVICE, DigestMd5Server, SaslError } from '../../common/formats/digest-md5.ts';

/** The reply to one token. `user` is set by the step that completes the login. */
export type SaslStep =
  | { readonly token: Buffer; readonly user?: string }
  | { readonly failure: string; readonly user?: string | undefined };

/** One connection's login. As in ZooKeeper, a connection gets a single attempt. */
export type SaslExchange = (token: Uint8Array) => SaslStep;

/** The first byte of a Kerberos client's first token (RFC 2743). */
const GSSAPI_TAG = 0x60;

export class SaslUserTable {
  readonly #users: Map<string, string>;
  readonly #listeners = new Set<{ readonly user: string; readonly action: () => void }>();

  /** Null if the file has no section for clients. Throws JaasError. */
  static read(jaas: JaasFile, config: Pick<PeerConfig, 'sasl' | 'logins'>): SaslUserTable | null {
    if (!jaas.has(config.sasl.serverSection)) return null;
    const users = new Map(jaas.users(config.sasl.serverSection));
    const superPassword = config.logins.superPassword?.reveal();
    if (superPassword !== undefined && users.has('super')) users.set('super', superPassword);
    return new SaslUserTable(users);
  }

  private constructor(users: Map<string, string>) {
    this.#users = users;
  }

  get size(): number {
    return this.#users.size;
  }

  /**
   * Takes over the users of `next`, also for logins in progress. Returns those who are gone or have
   * another password.
   */
  update(next: SaslUserTable | null): Set<string> {
    const users = next === null ? new Map<string, string>() : next.#users;
    const revoked = new Set(
      [...this.#users].flatMap(([user, password]) => (users.get(user) === password ? [] : user)),
    );
    this.#users.clear();
    for (const [user, password] of users) this.#users.set(user, password);
    for (const { user, action } of this.#listeners) if (revoked.has(user)) action();
    return revoked;
  }

  /** Calls `action` when `update` revokes this user's login. Returns a function that cancels it. */
  onRevoked(user: string, action: () => void): () => void {
    const listener = { user, action };
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  startExchange(): SaslExchange {
    const server = new DigestMd5Server(CLIENT_SERVICE, this.#users);
    let tokenCount = 0;
    return (token) => {
      tokenCount += 1;
      if (token[0] === GSSAPI_TAG)
        return { failure: 'the client must use DIGEST-MD5, not Kerberos' };
      // The first token is normally empty. As in Java, its content is ignored.
      if (tokenCount === 1) return { token: server.challenge() };
      try {
        return server.verify(token);
      } catch (error) {
        if (!(error instanceof SaslError)) throw error;
        return { failure: error.message, user: error.user };
      }
    };
  }

  hasUser(user: string): boolean {
    return this.#users.get(user) !== undefined;
  }

  /** Checks a plaintext password, as sent in an HTTP login. */
  hasLogin(user: string, password: string): boolean {
    const hash = (text: string): Buffer => createHash('sha256').update(text).digest();
    const expected = this.#users.get(user);
    return timingSafeEqual(hash(expected ?? ''), hash(password)) && expected !== undefined;
  }
}
