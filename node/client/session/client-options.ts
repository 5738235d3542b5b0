/** Options for the `ZooKeeperClient` constructor and for its `create` method. */
import type { AclList } from '../../core/tree/acl/acl.ts';
import type { AbandonedSession } from './abandoned-session.ts';
import type { EarlyFailoverOptions } from './early-failover.ts';
import type { Environment } from './environment.ts';
import type { UserPassword } from './login.ts';
import type { ServerList } from './server-list.ts';
import type { TlsSource } from './tls-socket.ts';
import type { Dial } from './transport.ts';
import type { Watcher } from './watch-registry.ts';
import type { SessionEvent } from './zookeeper-session.ts';

export interface ZooKeeperClientOptions {
  /** `host:port,host:port/chroot`; see `parseConnectString`. */
  readonly connectString: string;
  /** The requested session timeout; the server may grant a different one. Default: 30 000. */
  readonly sessionTimeoutMs?: number;
  /**
   * Also accept a read-only server that has lost its quorum. Writes then fail with NotReadOnly, and
   * the client switches to a read-write server as soon as it finds one.
   */
  readonly canBeReadOnly?: boolean;
  /**
   * Count as connected only once a closed ensemble has admitted the client, and otherwise try the
   * other servers. Logins must then be added before `connect`. By default, each request fails with
   * a RefusedError until a login admits the client.
   */
  readonly awaitsAdmission?: boolean;
  readonly onState?: (event: SessionEvent) => void;
  /** Called when a connection attempt fails, before the client tries the next server. */
  readonly onConnectFailure?: (server: string, reason: Error) => void;
  /** The default watcher: called for watches that were set with `true`. */
  readonly onWatch?: Watcher;
  /** Receives exceptions from watchers and the callbacks above. Default: they are uncaught. */
  readonly onCallbackError?: (error: unknown) => void;
  /**
   * Expire the session after 4/3 of its timeout without contact, as the Java client does. By
   * default only a server can expire it, so a session survives an outage of the whole ensemble.
   */
  readonly expiresWithoutContact?: boolean;
  /** An earlier client's `abandoned`. It is closed before this client opens its session. */
  readonly abandoned?: AbandonedSession | undefined;
  /** Rejects larger requests with BadArguments. A server would close the connection instead. */
  readonly requestBytesMax?: number;
  /** How often an idle connection pings within one session timeout. Default: 3. */
  readonly pingsPerTimeout?: number;
  /** Leave a dead server before the connection times out. */
  readonly earlyFailover?: EarlyFailoverOptions;
  /**
   * If set, a write outlasts its connection where the servers support that. It gets its result from
   * the next server, or a NotAppliedError. This is called when `isReplaying` has become false.
   */
  readonly onReplayed?: () => void;
  /** Connect with TLS. `{}` trusts the CAs of Node.js and presents no client certificate. */
  readonly tls?: TlsSource | undefined;
  /** Log in with SASL DIGEST-MD5 on each connection, before any other request. */
  readonly sasl?: UserPassword | undefined;
  /** Opens a connection to a server. If set, `tls` and `sasl` are ignored: see `createDial`. */
  readonly dial?: Dial | undefined;
  /** Default: the system's clock and randomness. */
  readonly env?: Environment;
  /** If set, the client records a reconfigured ensemble's members here and also tries them. */
  readonly serverList?: ServerList | undefined;
  /** Whether the client may now leave a learned server for a named one. Default: never. */
  readonly mayReturn?: () => boolean;
  /** The order in which servers are tried. Default: random. */
  readonly shuffle?: <T>(hosts: readonly T[]) => readonly T[];
}

export interface CreateOptions {
  /** A `CreateMode`. Default: persistent. */
  readonly flags?: number;
  /** Default: OPEN_ACL_UNSAFE. */
  readonly acl?: AclList;
  /** Only for the two TTL modes. */
  readonly ttlMs?: number;
}

export const SESSION_TIMEOUT_MS_DEFAULT = 30_000;
