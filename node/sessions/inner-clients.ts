/**
 * The one way in for parts of this process that act for somebody else: a web page, a registry,
 * requests over MQTT. Each identity gets the product's own client, over a connection within the
 * process, with a session of its own. It passes the client port like every other connection, so
 * order, ACLs, limits, statistics and resending are the same.
 *
 * An inner connection shows the address and the credentials of whoever asked, never those of this
 * peer: an ACL for `ip:127.0.0.1` would otherwise be open to the whole network. Looking leaves no
 * trace in any journal, for the session is local to this peer until its first write.
 *
 * Call `clientFor` again for each piece of work, and keep no client: a session that nobody has
 * asked for is closed after a while, or earlier where another needs its place, and its watches and
 * ephemerals go with it.
 */

import { isIP } from 'node:net';
import { ZooKeeperError } from '../client/client-error.ts';
import {
  SESSION_TIMEOUT_MS_DEFAULT,
  type ZooKeeperClientOptions,
} from '../client/client-options.ts';
import { ZooKeeperClient } from '../client/zookeeper-client.ts';
import type { Cancel, Timers } from '../core/clock.ts';
import { ErrorCode } from '../core/request/error-code.ts';
import { SessionId } from '../core/session-id.ts';
import type { ClientPort } from '../net/client/client-port.ts';
import { plainAddress } from '../net/java-address.ts';

/** What an auth packet says: `digest` and `user:password`, say. */
export interface Credentials {
  readonly scheme: string;
  readonly auth: string;
}

export interface Identity {
  /**
   * The IP address that the request came from; 0.0.0.0 where it is unknown, as for a message that
   * came through an MQTT broker.
   */
  readonly address: string;
  /** What the request has brought to prove who it is from; empty for a stranger. */
  readonly auth: readonly Credentials[];
}

/** Without the calls that change for whom the client acts, or how long it lasts. */
export type InnerClient = Omit<ZooKeeperClient, 'connect' | 'close' | 'detach' | 'addAuth'>;

export interface InnerClientsOptions {
  readonly port: Pick<ClientPort, 'connectFor' | 'refusalOf'>;
  readonly clientsMax: number;
  readonly timers: Timers;
  /** True for a global session while the peer is read-only: the port refuses it then. */
  readonly isShutOut: (session: SessionId) => boolean;
}

interface Entry {
  readonly address: string;
  readonly client: ZooKeeperClient;
  /** When `clientFor` last returned it. */
  askedAtMs: number;
}

/** How long a session is kept that nobody asks for. */
const IDLE_MS = 5 * 60_000;
/** How long a peer that stops waits for its inner sessions to end in good order. */
const GOODBYE_MS = 1_000;
/** Stands in the client's errors where others name the host of their server. */
const CONNECT_STRING = 'inner';

export class InnerClients {
  private readonly options: InnerClientsOptions;
  /** By identity; the entry that nobody has asked for the longest comes first. */
  private readonly entries = new Map<string, Entry>();
  private readonly separate = new Set<ZooKeeperClient>();
  private cancelSweep: Cancel | null = null;
  private isClosed = false;

  constructor(options: InnerClientsOptions) {
    this.options = options;
  }

  get size(): number {
    return this.entries.size;
  }

  /**
   * The client of this identity. Throws ZooKeeperError: BadArguments for an address that is none,
   * ThrottledOp where a limit has no room for a further client, ConnectionLoss when the peer stops.
   *
   * A read waits for the earlier writes of its session, and so for the leader. Reads that must not
   * wait take the identity's second client, `reading`.
   */
  clientFor({ address, auth }: Identity, use: 'any' | 'reading' = 'any'): InnerClient {
    const plain = this.admitted(address);
    const key = JSON.stringify([plain, use, ...auth.map((each) => [each.scheme, each.auth])]);
    const known = this.entries.get(key);
    this.entries.delete(key);
    // An identity that has written needs a new, local session to read without a quorum.
    if (
      known !== undefined &&
      this.options.isShutOut(SessionId.fromBigInt(known.client.sessionId))
    ) {
      known.client.detach();
    }
    const entry =
      known === undefined || hasEnded(known.client) ? this.newEntry(plain, auth) : known;
    entry.askedAtMs = this.options.timers.nowMs();
    this.entries.set(key, entry);
    if (this.cancelSweep === null) this.scheduleSweep(IDLE_MS);
    return entry.client;
  }

  /**
   * A client whose session is shared with nobody, and which needs a quorum. The caller ends it, and
   * limits how many there are. Throws as `clientFor` does.
   */
  separateClient(
    { address, auth }: Identity,
    sessionTimeoutMs = SESSION_TIMEOUT_MS_DEFAULT,
  ): ZooKeeperClient {
    const onState = (): void => {
      if (hasEnded(client)) this.separate.delete(client);
    };
    const client = this.newClient(this.admitted(address), auth, { sessionTimeoutMs, onState });
    this.separate.add(client);
    return client;
  }

  /**
   * Ends every session; the leader, if there is one, hears of the end of global sessions. Resolves
   * soon in any case, and leaves nothing that would keep the process alive.
   */
  async close(): Promise<void> {
    this.isClosed = true;
    this.cancelSweep?.();
    this.cancelSweep = null;
    for (const client of this.separate) client.detach();
    const clients = Array.from(this.entries.values(), ({ client }) => client);
    this.entries.clear();
    if (clients.length === 0) return;
    await new Promise<void>((resolve) => {
      const cancel = this.options.timers.after(GOODBYE_MS, resolve);
      void Promise.all(clients.map((client) => client.close())).then(() => {
        cancel();
        resolve();
      });
    });
  }

  private admitted(address: string): string {
    if (this.isClosed) throw refusal(ErrorCode.connectionLoss, 'this peer stops');
    if (isIP(address) === 0) {
      const reason = `'${address}' is no IP address: name the one that the request came from`;
      throw refusal(ErrorCode.badArguments, reason);
    }
    return plainAddress(address);
  }

  private newEntry(address: string, auth: readonly Credentials[]): Entry {
    if (this.entries.size >= this.options.clientsMax) this.makeRoom();
    return {
      address,
      client: this.newClient(address, auth, { canBeReadOnly: true }),
      askedAtMs: 0,
    };
  }

  private newClient(
    address: string,
    auth: readonly Credentials[],
    options: Partial<ZooKeeperClientOptions>,
  ): ZooKeeperClient {
    const { port } = this.options;
    const problem = port.refusalOf(address);
    if (problem !== null) throw refusal(ErrorCode.throttledOp, `${address}: ${problem}`);
    const client = new ZooKeeperClient({
      connectString: CONNECT_STRING,
      dial: () => port.connectFor(address),
      ...options,
    });
    // The next request of the caller fails with the same error.
    for (const { scheme, auth: secret } of auth) client.addAuth(scheme, secret).catch(ignore);
    client.connect().catch(ignore);
    return client;
  }

  /** Ends the client that has been idle the longest, of the address that has the most clients. */
  private makeRoom(): void {
    const counts = new Map<string, number>();
    for (const { address } of this.entries.values()) {
      counts.set(address, (counts.get(address) ?? 0) + 1);
    }
    let victim: string | null = null;
    let most = 0;
    for (const [key, { address, client }] of this.entries) {
      const count = counts.get(address) ?? 0;
      if (client.isBusy || count <= most) continue;
      most = count;
      victim = key;
    }
    if (victim !== null) return this.end(victim);
    const reason = `${this.entries.size} clients within this peer are at work; ask again later`;
    throw refusal(ErrorCode.throttledOp, reason);
  }

  private end(key: string): void {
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
    for (const [key, { client, askedAtMs }] of [...this.entries]) {
      const leftMs = askedAtMs + IDLE_MS - nowMs;
      if (leftMs > 0) return this.scheduleSweep(leftMs);
      // A busy client is looked at again by the next sweep.
      if (!client.isBusy) this.end(key);
    }
    if (this.entries.size > 0) this.scheduleSweep(IDLE_MS);
  }
}

/** Its session has expired, or what should have proven the identity proves nothing. */
function hasEnded({ state }: ZooKeeperClient): boolean {
  return state === 'CLOSED' || state === 'AUTH_FAILED';
}

function refusal(code: ErrorCode, reason: string): ZooKeeperError {
  return new ZooKeeperError(code, undefined, { cause: new Error(reason) });
}

function ignore(): void {}
