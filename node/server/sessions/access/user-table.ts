/** The users that clients can log in as: those of the ensemble, and those of the JAAS file. */
import { timingSafeEqual } from 'node:crypto';
import type { JaasFile } from '../../../common/config/jaas.ts';
import type { PeerConfig } from '../../../common/config/peer-config.ts';
import type { StoredUser } from '../../../common/formats/access-document.ts';
import {
  CLIENT_SERVICE,
  DigestMd5Server,
  hashPassword,
  hashPasswords,
  SaslError,
  type SaslUsers,
  type UserLogin,
} from '../../../common/formats/digest-md5.ts';

/** The reply to one token. `login` is set by the step that completes the exchange. */
export type SaslStep =
  | { readonly token: Buffer; readonly login?: UserLogin }
  | { readonly failure: string; readonly user?: string | undefined };

/** One connection's login. As in ZooKeeper, a connection gets a single attempt. */
export type SaslExchange = (token: Uint8Array) => SaslStep;

/** The first byte of a Kerberos client's first token (RFC 2743). */
const GSSAPI_TAG = 0x60;

/** Null if the file has no section for clients. Throws JaasError. */
export function readJaasUsers(
  jaas: JaasFile,
  config: Pick<PeerConfig, 'sasl' | 'logins'>,
): SaslUsers | null {
  if (!jaas.has(config.sasl.serverSection)) return null;
  const users = new Map(jaas.users(config.sasl.serverSection));
  const superPassword = config.logins.superPassword?.reveal();
  if (superPassword !== undefined && users.has('super')) users.set('super', superPassword);
  return users;
}

export class UserTable {
  readonly #hashes = new Map<string, readonly string[]>();
  #newestStored = new Map<string, readonly string[]>();

  /** Also applies to exchanges in progress. */
  update(jaasUsers: SaslUsers, storedUsers: readonly StoredUser[]): void {
    this.#hashes.clear();
    for (const entry of hashPasswords(CLIENT_SERVICE, jaasUsers)) this.#hashes.set(...entry);
    for (const { name, passwords } of storedUsers) this.#hashes.set(name, passwords.flat());
    this.#newestStored = new Map(storedUsers.map((it) => [it.name, it.passwords[0] ?? []]));
  }

  hasUser(user: string): boolean {
    return this.#hashes.get(user)?.[0] !== undefined;
  }

  /** False for a user of the JAAS file. */
  isStored(user: string): boolean {
    return this.#newestStored.has(user);
  }

  /** Whether the user has a newer password. */
  isOutdated({ user, hash }: UserLogin): boolean {
    return this.#newestStored.get(user)?.includes(hash) === false;
  }

  /** False once the user or that password has been removed. */
  isValid({ user, hash }: UserLogin): boolean {
    return this.#hashes.get(user)?.includes(hash) === true;
  }

  /** Checks `user:password`, as sent in a `digest` or HTTP login. */
  findLogin(credentials: string): UserLogin | null {
    const colon = credentials.indexOf(':');
    if (colon === -1) return null;
    const [user, password] = [credentials.slice(0, colon), credentials.slice(colon + 1)];
    const [hash = ''] = hashPassword(CLIENT_SERVICE, { username: user, password });
    const isSame = (it: string): boolean => timingSafeEqual(Buffer.from(it), Buffer.from(hash));
    return this.#hashes.get(user)?.some(isSame) ? { user, hash } : null;
  }

  startExchange(): SaslExchange {
    const server = new DigestMd5Server(CLIENT_SERVICE, this.#hashes);
    let tokenCount = 0;
    return (token) => {
      tokenCount += 1;
      if (token[0] === GSSAPI_TAG)
        return { failure: 'the client must use DIGEST-MD5, not Kerberos' };
      // The first token is normally empty. As in Java, its content is ignored.
      if (tokenCount === 1) return { token: server.challenge() };
      try {
        const { token: reply, ...login } = server.verify(token);
        return { token: reply, login };
      } catch (error) {
        if (!(error instanceof SaslError)) throw error;
        return { failure: error.message, user: error.user };
      }
    };
  }
}
