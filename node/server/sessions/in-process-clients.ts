/**
 * In-process clients, through which the web UI, the service registry and MQTT requests act on
 * behalf of others. Each identity gets a `ZooKeeperClient`, with a separate session, over an
 * in-process connection. That connection passes through the client port, so ordering, ACLs, limits,
 * statistics and resending work as for any other.
 *
 * An in-process connection uses the requester's address and credentials, never the server's:
 * otherwise an ACL for `ip:127.0.0.1` would be open to the whole network. Reads cause no journal
 * writes, because the session stays local until its first write.
 *
 * Call `clientFor` for each operation and do not keep the client. An unused session is closed after
 * an idle timeout, or earlier if its slot is needed, and its watches and ephemerals are removed.
 */

import { isIP } from 'node:net';
import { ZooKeeperError } from '../../client/session/client-error.ts';
import {
  SESSION_TIMEOUT_MS_DEFAULT,
  type ZooKeeperClientOptions,
} from '../../client/session/client-options.ts';
import { ZooKeeperClient } from '../../client/session/zookeeper-client.ts';
import type { Cancel, Timers } from '../../core/clock.ts';
import { ErrorCode } from '../../core/request/error-code.ts';
import { SessionId } from '../../core/session-id.ts';
import type { ClientPort } from '../net/client/client-port.ts';
import { unmapIpv4 } from '../net/java-address.ts';

/**
 * The contents of an auth packet, for example `digest` and `user:password`. For `sasl` and `x509`,
 * `auth` is a name that the caller of `clientFor` has verified: the server trusts it.
 */
export interface Credentials {
  readonly scheme: string;
  readonly auth: string;
}

export interface Identity {
  /** The source IP address; a placeholder if it is unknown, as behind a proxy or a broker. */
  readonly address: string;
  /** The request's credentials; empty if it is anonymous. */
  readonly auth: readonly Credentials[];
  /** Whether the user, password or address that admitted the requester has been removed. */
  readonly isRevoked?: (() => boolean) | undefined;
}

/** A client without the methods that change its identity or lifetime. */
export type InProcessClient = Omit<
  ZooKeeperClient,
  'connect' | 'close' | 'detach' | 'reconnect' | 'addAuth'
>;

export interface InProcessClientsOptions {
  readonly port: Pick<ClientPort, 'connectOnBehalfOf' | 'claimPlace'>;
  readonly clientsMax: number;
  readonly timers: Timers;
  /** True for a global session while the server is read-only and therefore refuses it. */
  readonly isRefused: (session: SessionId) => boolean;
}

interface Entry {
  readonly address: string;
  readonly client: ZooKeeperClient;
  /** When `clientFor` last returned it. */
  lastUsedAtMs: number;
  /** That of its last requester. */
  isRevoked?: Identity['isRevoked'];
}

/** How long an unused session is kept. */
const IDLE_MS = 5 * 60_000;
/** How long a stopping server waits for in-process sessions to close gracefully. */
const CLOSE_TIMEOUT_MS = 1_000;
/** Appears in the client's error messages in place of a server's host name. */
const CONNECT_STRING = 'in-process';

export class InProcessClients {
  private readonly options: InProcessClientsOptions;
  /** Keyed by identity, least recently used first. */
  private readonly entries = new Map<string, Entry>();
  private readonly unsharedClients = new Set<ZooKeeperClient>();
  private cancelSweep: Cancel | null = null;
  private isClosed = false;

  constructor(options: InProcessClientsOptions) {
    this.options = options;
  }

  get size(): number {
    return this.entries.size;
  }

  /**
   * The client for this identity. Throws ZooKeeperError: BadArguments for an invalid address,
   * NoAuth if it is revoked, ThrottledOp at a client limit, ConnectionLoss if the server stops.
   *
   * A read waits for its session's earlier writes, and therefore for the leader. Reads that must
   * not wait should set `use` to `reading`, which selects a second session for the same identity.
   */
  clientFor(identity: Identity, use: 'any' | 'reading' = 'any'): InProcessClient {
    const { auth, isRevoked } = identity;
    const normalized = this.validate(identity);
    const key = JSON.stringify([normalized, use, ...auth.map((each) => [each.scheme, each.auth])]);
    const existing = this.entries.get(key);
    this.entries.delete(key);
    // A write makes a session global, and a read-only server refuses global sessions. Replace such
    // a session with a new, local one, so that the identity can still read without a quorum.
    if (
      existing !== undefined &&
      this.options.isRefused(SessionId.fromBigInt(existing.client.sessionId))
    ) {
      existing.client.detach();
    }
    const entry =
      existing === undefined || isClosedOrFailed(existing.client)
        ? this.newEntry(normalized, auth)
        : existing;
    entry.lastUsedAtMs = this.options.timers.nowMs();
    entry.isRevoked = isRevoked;
    this.entries.set(key, entry);
    if (this.cancelSweep === null) this.scheduleSweep(IDLE_MS);
    return entry.client;
  }

  /**
   * A client with its own session. It cannot connect without a quorum. The caller must close it and
   * limit the number of such clients. Throws like `clientFor`.
   */
  dedicatedClient(
    identity: Identity,
    sessionTimeoutMs = SESSION_TIMEOUT_MS_DEFAULT,
  ): ZooKeeperClient {
    const onState = (): void => {
      if (isClosedOrFailed(client)) this.unsharedClients.delete(client);
    };
    const client = this.newClient(this.validate(identity), identity.auth, {
      sessionTimeoutMs,
      onState,
    });
    this.unsharedClients.add(client);
    return client;
  }

  /** A busy session may be serving its user's new password, so it is left to the idle timeout. */
  closeRevoked(): void {
    for (const [key, { client, isRevoked }] of [...this.entries])
      if (isRevoked?.() && !client.isBusy) this.closeEntry(key);
  }

  /**
   * Closes all sessions; global ones are closed through the leader, if there is one. Always
   * resolves promptly, and leaves nothing that keeps the process alive.
   */
  async close(): Promise<void> {
    this.isClosed = true;
    this.cancelSweep?.();
    this.cancelSweep = null;
    for (const client of this.unsharedClients) client.detach();
    const clients = Array.from(this.entries.values(), ({ client }) => client);
    this.entries.clear();
    if (clients.length === 0) return;
    await new Promise<void>((resolve) => {
      const cancel = this.options.timers.after(CLOSE_TIMEOUT_MS, resolve);
      void Promise.all(clients.map((client) => client.close())).then(() => {
        cancel();
        resolve();
      });
    });
  }

  /** Returns the normalized address. */
  private validate({ address, isRevoked }: Identity): string {
    if (isRevoked?.()) throw createError(ErrorCode.noAuth, 'the requester is no longer admitted');
    if (this.isClosed) throw createError(ErrorCode.connectionLoss, 'this server is stopping');
    if (isIP(address) === 0) {
      const reason = `'${address}' is not an IP address: pass the request's source address`;
      throw createError(ErrorCode.badArguments, reason);
    }
    return unmapIpv4(address);
  }

  private newEntry(address: string, auth: readonly Credentials[]): Entry {
    if (this.entries.size >= this.options.clientsMax) this.evict();
    return {
      address,
      client: this.newClient(address, auth, { canBeReadOnly: true }),
      lastUsedAtMs: 0,
    };
  }

  private newClient(
    address: string,
    auth: readonly Credentials[],
    options: Partial<ZooKeeperClientOptions>,
  ): ZooKeeperClient {
    const { port } = this.options;
    const problem = port.claimPlace(address);
    if (problem !== null) throw createError(ErrorCode.throttledOp, `${address}: ${problem}`);
    const client = new ZooKeeperClient({
      connectString: CONNECT_STRING,
      dial: () => port.connectOnBehalfOf(address),
      ...options,
    });
    // Errors are ignored here: the caller's next request fails with the same error.
    for (const { scheme, auth: secret } of auth) client.addAuth(scheme, secret).catch(ignore);
    client.connect().catch(ignore);
    return client;
  }

  /** Evicts the least recently used idle client of the address that has the most clients. */
  private evict(): void {
    const counts = new Map<string, number>();
    for (const { address } of this.entries.values()) {
      counts.set(address, (counts.get(address) ?? 0) + 1);
    }
    let victim: string | null = null;
    let largestCount = 0;
    for (const [key, { address, client }] of this.entries) {
      const count = counts.get(address) ?? 0;
      if (client.isBusy || count <= largestCount) continue;
      largestCount = count;
      victim = key;
    }
    if (victim !== null) return this.closeEntry(victim);
    const reason = `all ${this.entries.size} in-process clients are busy; try again later`;
    throw createError(ErrorCode.throttledOp, reason);
  }

  private closeEntry(key: string): void {
    const entry = this.entries.get(key);
    this.entries.delete(key);
    void entry?.client.close();
  }

  private scheduleSweep(delayMs: number): void {
    this.cancelSweep = this.options.timers.after(delayMs, () => this.sweep());
  }

  private sweep(): void {
    this.cancelSweep = null;
    const nowMs = this.options.timers.nowMs();
    for (const [key, { client, lastUsedAtMs }] of [...this.entries]) {
      const remainingMs = lastUsedAtMs + IDLE_MS - nowMs;
      if (remainingMs > 0) return this.scheduleSweep(remainingMs);
      // A busy client is checked again by the next sweep.
      if (!client.isBusy) this.closeEntry(key);
    }
    if (this.entries.size > 0) this.scheduleSweep(IDLE_MS);
  }
}

/** True if the session has expired or authentication has failed. */
function isClosedOrFailed({ state }: ZooKeeperClient): boolean {
  return state === 'CLOSED' || state === 'AUTH_FAILED';
}

function createError(code: ErrorCode, reason: string): ZooKeeperError {
  return new ZooKeeperError(code, undefined, { cause: new Error(reason) });
}

function ignore(): void {}
