/**
 * The library's public types. They refer to nothing else in Picket or in Node.js, so that the
 * package's declarations stand alone.
 */
/// <reference lib="esnext.disposable" preserve="true" />

/** The data of a znode. A string is stored as UTF-8. */
export type Data = string | Uint8Array;

/** Converts between a znode's bytes and a value. `text`, `bytes` and `json()` are built in. */
export interface Codec<T> {
  encode(value: T): Data;
  decode(data: Uint8Array): T;
}

export interface Stat {
  /** The zxids of the creation, the last change of data, and the last change of children. */
  readonly czxid: number;
  readonly mzxid: number;
  readonly pzxid: number;
  /** Milliseconds since 1970, by the leader's clock. */
  readonly ctime: number;
  readonly mtime: number;
  /** The number of changes to the data, the children and the ACL. */
  readonly version: number;
  readonly cversion: number;
  readonly aversion: number;
  /** The id of the owning session, such as `0x1000a3f20000`. Null unless the znode is ephemeral. */
  readonly ephemeralOwner: string | null;
  readonly dataLength: number;
  readonly numChildren: number;
}

export interface Znode {
  readonly path: string;
  readonly data: Uint8Array;
  readonly stat: Stat;
  text(): string;
  json(): unknown;
}

export interface Identity {
  readonly scheme: string;
  readonly id: string;
}

/** Scheme `auth` with an empty id stands for this client's logins. */
export interface AclEntry extends Identity {
  /** Letters of `cdrwa`: create, delete, read, write, admin. */
  readonly perms: string;
}

export type Acl = readonly AclEntry[];

export type Login =
  | { readonly user: string; readonly password: string }
  | { readonly scheme: string; readonly credentials: Data };

/** PEM text, or its bytes. */
export type Pem = string | Uint8Array;

/** As in `tls.connect` of Node.js. The server's certificate is always verified. */
export interface TlsOptions {
  /** The CAs that sign the servers' certificates. Default: the public CAs of Node.js. */
  readonly ca?: Pem | readonly Pem[] | undefined;
  /** The client's certificate chain and key. A combined PEM can be passed as each of them. */
  readonly cert?: Pem | undefined;
  readonly key?: Pem | undefined;
  readonly passphrase?: string | undefined;
  /** The name that every server's certificate must have. Default: the server's host. */
  readonly servername?: string | undefined;
  /** Replaces the check of the host name. It returns an error to reject the server. */
  checkServerIdentity?(host: string, certificate: object): Error | undefined;
  readonly minVersion?: 'TLSv1.2' | 'TLSv1.3' | undefined;
  readonly maxVersion?: 'TLSv1.2' | 'TLSv1.3' | undefined;
  readonly ciphers?: string | undefined;
}

/** A resource that stays active until it is closed. Works with `await using`. */
export interface Closeable extends AsyncDisposable {
  close(): Promise<void>;
}

/**
 * Values for `for await`. A slow reader skips to the newest state. The loop ends when the stream or
 * the client is closed or the signal aborts; leaving the loop closes the stream.
 */
export interface Stream<T> extends AsyncIterableIterator<T>, Closeable {}

export interface StreamOptions {
  readonly signal?: AbortSignal | undefined;
}

export interface CallOptions {
  /** Cancels the call. It does not undo a write that has been sent. */
  readonly signal?: AbortSignal | undefined;
  /** Includes the time without a connection. Default: the client's `timeoutMs`. */
  readonly timeoutMs?: number | undefined;
}

export interface ConnectOptions extends CallOptions {
  /** The limit for connecting, and the default for every call. Default: 15,000. */
  readonly timeoutMs?: number | undefined;
  /** Default: 10,000. The server may grant another value. */
  readonly sessionTimeoutMs?: number | undefined;
  readonly login?: Login | readonly Login[] | undefined;
  /** A SASL DIGEST-MD5 login, for the ACL scheme `sasl` and servers that require one. */
  readonly sasl?: { readonly user: string; readonly password: string } | undefined;
  /** `true` is short for `{}`. A function is called for each connection, to renew certificates. */
  readonly tls?: boolean | TlsOptions | (() => TlsOptions | Promise<TlsOptions>) | undefined;
  /** The ACL of every znode that is created without one. */
  readonly acl?: Acl | undefined;
  /** Also use a server that has lost its quorum, for reads. */
  readonly allowReadOnly?: boolean | undefined;
  /** Also connect to the members in /zookeeper/config after a reconfiguration. Default: true. */
  readonly learnServers?: boolean | undefined;
  /**
   * For ensembles with ZooKeeper servers: leave a silent server early even while a write is
   * unanswered. That write then fails with the outcome `unknown`.
   */
  readonly failoverDuringWrites?: boolean | undefined;
  /** Must not exceed the servers' `jute.maxbuffer`. Default: 1,048,575, as on a server. */
  readonly requestBytesMax?: number | undefined;
  /** Receives errors of background work that will be retried. Default: a process warning. */
  readonly onError?: ((error: Error) => void) | undefined;
}

export interface ReadOptions extends CallOptions {
  /** Catch up with the leader first, so that the result includes every completed write. */
  readonly sync?: boolean | undefined;
}

export interface VersionOptions extends CallOptions {
  /** Fail with BadVersion unless the znode has this version. */
  readonly version?: number | undefined;
}

export interface DeleteOptions extends VersionOptions {
  /** Also delete the descendants. This is not atomic, and progress renews the timeout. */
  readonly recursive?: boolean | undefined;
  /** Fail with NotEmpty instead of deleting another session's ephemeral descendant. */
  readonly keepEphemerals?: boolean | undefined;
}

export interface AclOptions extends CallOptions {
  /** The ACL of new znodes. Default: the client's `acl`, or that of the nearest ancestor. */
  readonly acl?: Acl | undefined;
}

export interface UpdateOptions extends AclOptions {
  /** Fail with LockLost, without writing, if this lock's znode no longer exists. */
  readonly guard?: Pick<Lock, 'path'> | undefined;
}

export interface RecipeOptions extends AclOptions {
  /**
   * Create missing ancestors as containers, like the recipe's path itself. Each is then deleted,
   * with its data and ACL, after its last child.
   */
  readonly containerAncestors?: boolean | undefined;
}

export interface ZnodeKind {
  /** Deleted when the session ends. */
  readonly ephemeral?: boolean | undefined;
  /** The server appends a ten-digit counter to the name. */
  readonly sequential?: boolean | undefined;
  /** Deleted once its last child has been deleted. */
  readonly container?: boolean | undefined;
  /** Deleted once it is childless and unchanged for this long. */
  readonly ttlMs?: number | undefined;
  /** Default: the client's `acl`, or else the parent's. */
  readonly acl?: Acl | undefined;
}

export interface CreateOptions extends ZnodeKind, CallOptions {
  /** Also create missing ancestors. */
  readonly parents?: boolean | undefined;
  /**
   * Prefix a sequential name with `_c_<UUID>-`, so that the znode can be found after a lost reply.
   * Default: true.
   */
  readonly protected?: boolean | undefined;
}

export interface Created {
  /** Includes the prefix and counter of a sequential znode. */
  readonly path: string;
  readonly stat: Stat;
}

/** Writes that take effect together or not at all. */
export interface Transaction {
  /** Fails the transaction with LockLost if the lock's znode no longer exists. */
  guard(lock: Pick<Lock, 'path'>): this;
  /** Fails the transaction unless the znode exists, with this version if one is given. */
  check(path: string, options?: Pick<VersionOptions, 'version'>): this;
  create(path: string, data?: Data, options?: ZnodeKind): this;
  set(path: string, data: Data, options?: Pick<VersionOptions, 'version'>): this;
  delete(path: string, options?: Pick<VersionOptions, 'version'>): this;
  /** One result for each operation. The result of a `set` always has a `stat`. */
  commit(options?: CallOptions): Promise<{ path: string; stat: Stat | null }[]>;
}

export interface Entry<T> {
  readonly value: T;
  readonly stat: Stat;
}

export interface ValueWatchOptions extends StreamOptions {
  /** Receives the errors of the codec, and the stream continues. Default: the stream throws. */
  readonly onError?: ((error: Error) => void) | undefined;
}

/**
 * One znode with a codec. Null means that the znode does not exist. A write with `acl` fails with
 * InvalidACL if the existing znode's ACL admits other readers; it never changes that ACL.
 */
export interface TypedNode<T> {
  readonly path: string;
  get(options?: ReadOptions): Promise<Entry<T> | null>;
  /** Without `version`, creates the znode and its ancestors if necessary. */
  set(value: T, options?: VersionOptions & AclOptions): Promise<Stat>;
  /** Atomic read-modify-write. `change` runs again if another client wrote in between. */
  update(
    change: (value: T | undefined) => T | Promise<T>,
    options?: UpdateOptions,
  ): Promise<Entry<T>>;
  /** Yields the current state, then each later one. */
  watch(options?: ValueWatchOptions): Stream<Entry<T> | null>;
}

export interface WatchEvent {
  /** `resync`: the watch has been set or restored, and earlier events may have been missed. */
  readonly type: 'created' | 'changed' | 'deleted' | 'children' | 'resync';
  readonly path: string;
}

export interface ContenderOptions extends RecipeOptions {
  /** Cancels the wait for the lock. If the lock is already held, aborts `lock.signal` instead. */
  readonly signal?: AbortSignal | undefined;
  /** How long to wait for the lock. Default: no limit. */
  readonly timeoutMs?: number | undefined;
  /** Reject with NotAvailable instead of waiting. */
  readonly ifAvailable?: boolean | undefined;
  /** Identifies this contender to others. Default: the host name. */
  readonly id?: string | undefined;
}

export interface LockOptions extends ContenderOptions {
  /**
   * Only `shared` holders can hold the lock together. `exclusive` (the default) and `write` behave
   * alike, but name their znodes like Curator's mutex and its read-write lock, respectively.
   */
  readonly mode?: 'exclusive' | 'shared' | 'write' | undefined;
}

/**
 * An unhealthy contender lets healthy ones go first. If it leads and a healthy one waits, its
 * `signal` aborts, but it stays the leader until its callback has settled or it calls `release`.
 */
export interface LeadOptions extends ContenderOptions {
  /** Count as unhealthy while the member board that this runs on is degraded or halted. */
  readonly boardHealth?: boolean | undefined;
  /** Fails if it throws, returns false or null, or times out, which aborts its `signal`. */
  readonly check?: ((call: { isLeader: boolean; signal: AbortSignal }) => unknown) | undefined;
  /** The pause between checks. Default: 5,000. */
  readonly checkIntervalMs?: number | undefined;
  /** Default: 5,000. */
  readonly checkTimeoutMs?: number | undefined;
  /** Receives a sentence whenever this contender stands back, steps down, stays or recovers. */
  readonly onHealth?: ((message: string) => void) | undefined;
}

export interface SemaphoreOptions extends ContenderOptions {
  /** The number of simultaneous holders. All contenders must agree on it. */
  readonly permits: number;
}

export interface OncePerOptions extends Omit<ContenderOptions, 'ifAvailable'> {
  /** From 100 ms to 31 days. All callers must agree on it. */
  readonly periodMs: number;
  /** How long to wait for the lock. Default: a quarter period, at least two session timeouts. */
  readonly timeoutMs?: number | undefined;
}

/** A held lock, semaphore permit or leadership. */
export interface Lock extends AsyncDisposable {
  /** The holder's own znode. */
  readonly path: string;
  /** The fencing token: greater than that of every holder that this one had to wait for. */
  readonly token: number;
  /**
   * Aborts before anyone else can acquire the lock, unless this process is paused. A lost lock is
   * never regained.
   */
  readonly signal: AbortSignal;
  /** Checks the clock on each access, so it is accurate even after the event loop was blocked. */
  readonly isHeld: boolean;
  /** The time until `signal` aborts if the ensemble does not confirm the session again first. */
  readonly remainingMs: number;
  /** Without a connection, the deletion continues in the background. */
  release(): Promise<void>;
}

/**
 * With a callback, holds the lock until the callback settles, and rejects with LockLost if it was
 * lost in the meantime. Without one, resolves to the lock. If that is lost as `in-doubt`, it
 * releases itself a sixth of the session timeout later, but only once the holder has read `signal`,
 * `isHeld` or `remainingMs`, or contends again. Leadership always does. Locks are not reentrant.
 */
export interface Acquire<Options> {
  (path: string, options?: Options): Promise<Lock>;
  <T>(path: string, work: (lock: Lock) => T | Promise<T>): Promise<T>;
  <T>(path: string, options: Options, work: (lock: Lock) => T | Promise<T>): Promise<T>;
}

export interface Contender {
  readonly id: string;
  readonly path: string;
  readonly token: number;
}

/** An ephemeral znode that is recreated after a session expires. `close` deletes it. */
export interface Registration<T> extends Closeable {
  readonly id: string;
  readonly path: string;
  update(value: T, options?: CallOptions): Promise<void>;
}

export interface CacheChange {
  readonly path: string;
  /** What this stream last reported for the path; null if nothing. */
  readonly previous: Znode | null;
  /** Null if the znode was deleted. */
  readonly current: Znode | null;
}

/**
 * A local copy of a subtree that converges on the ensemble's. It omits unreadable znodes, and may
 * omit their descendants. A `stat` is not refreshed when only the children or the ACL change.
 * Changes whose events arrive together, like those of a transaction, are applied together.
 */
export interface Cache extends Closeable {
  /** True from a lost connection until the copy has been compared with the ensemble again. */
  readonly isStale: boolean;
  get(path: string): Znode | null;
  /** Sorted by name. */
  children(path: string): Znode[];
  /** The root and all descendants, sorted by path. */
  all(): Znode[];
  /** Yields every current znode, then the changes. */
  changes(options?: StreamOptions): Stream<CacheChange>;
}

export interface InstanceDetails {
  readonly address: string;
  readonly port: number;
  /** If set, the instance's URL uses https and this port. */
  readonly sslPort?: number | undefined;
  /** Stored in the payload class of Spring Cloud ZooKeeper. */
  readonly metadata?: Readonly<Record<string, string>> | undefined;
  /** Instead of `metadata`. Java readers must be able to load the class. */
  readonly payload?: { readonly '@class': string; readonly [field: string]: unknown } | undefined;
}

export interface RegisterOptions extends RecipeOptions {
  /** Default: a random UUID. An instance with the same id is replaced. */
  readonly id?: string | undefined;
  /** Default: `/services`, as in Spring Cloud ZooKeeper. */
  readonly basePath?: string | undefined;
  /**
   * The ACL of a missing base path, which does not get `acl` because other services share it.
   * Default: the client's `acl` (except for `/services`), or that of the nearest ancestor.
   */
  readonly basePathAcl?: Acl | undefined;
}

export interface ServiceOptions extends CallOptions {
  /** Default: `round-robin`. `sticky` keeps one instance until it leaves or fails. */
  readonly choose?: 'round-robin' | 'random' | 'sticky' | undefined;
  readonly basePath?: string | undefined;
}

export interface Instance {
  readonly id: string;
  readonly url: string;
  readonly address: string;
  readonly port: number | null;
  readonly metadata: Readonly<Record<string, string>>;
  readonly payload: unknown;
}

/** The enabled instances of a service. Keeps the last known ones while disconnected. */
export interface Service extends Closeable {
  readonly isStale: boolean;
  instances(): Instance[];
  /** Throws NoInstance if there is none. */
  pick(): Instance;
  /** Calls `work` once with a picked instance, and reports a failure if it throws. */
  use<T>(work: (instance: Instance) => T | Promise<T>): Promise<T>;
  /** After two failures, an instance is avoided for 30 seconds if there are others. */
  reportFailure(instance: Instance): void;
  watch(options?: StreamOptions): Stream<Instance[]>;
}

export type ClientState = 'connected' | 'read-only' | 'disconnected' | 'closed';

export interface Status {
  readonly state: ClientState;
  /** Changes when a session has expired. Null until the next one is open. */
  readonly sessionId: string | null;
  /** `host:port` of the connected server. */
  readonly server: string | null;
}

export interface Reconfiguration {
  /** `server.N=...` lines to add. */
  readonly add?: readonly string[] | undefined;
  /** Server ids to remove. */
  readonly remove?: readonly number[] | undefined;
  /** All `server.N=...` lines, instead of `add` and `remove`. */
  readonly members?: readonly string[] | undefined;
  /** Fail with BadVersion unless the current configuration has this version. */
  readonly version?: number | undefined;
}

/** A connection to an ensemble. It reconnects, and opens a new session after expiry. */
export interface Client extends Status, Closeable {
  /**
   * Before closing the session, aborts the signal of each held lock and waits up to a sixth of the
   * session timeout for the locks' callbacks to settle.
   */
  close(): Promise<void>;
  /** The session timeout that the server has granted. */
  readonly sessionTimeoutMs: number;
  /** Yields the current status, then each later one. */
  watchStatus(options?: StreamOptions): Stream<Status>;
  /** Adds a login to this and all later sessions. If the server rejects it, the client closes. */
  login(login: Login, options?: CallOptions): Promise<void>;
  whoAmI(options?: CallOptions): Promise<Identity[]>;

  /** Null if the znode does not exist. */
  get(path: string, options?: ReadOptions): Promise<Znode | null>;
  /** Reads several znodes from one state of the tree. */
  getMany(paths: readonly string[], options?: ReadOptions): Promise<(Znode | null)[]>;
  stat(path: string, options?: ReadOptions): Promise<Stat | null>;
  /** Sorted names. */
  children(path: string, options?: ReadOptions): Promise<string[]>;
  countDescendants(path: string, options?: ReadOptions): Promise<number>;
  /** The paths of this session's ephemeral znodes that start with `prefix`. */
  ephemerals(prefix?: string, options?: CallOptions): Promise<string[]>;
  getAcl(path: string, options?: ReadOptions): Promise<{ acl: Acl; stat: Stat }>;
  sync(options?: CallOptions): Promise<void>;

  create(path: string, data?: Data, options?: CreateOptions): Promise<Created>;
  /** The znode must exist; `node(path).set()` also creates it. */
  set(path: string, data: Data, options?: VersionOptions): Promise<Stat>;
  /** Resolves to false if the znode did not exist. */
  delete(path: string, options?: DeleteOptions): Promise<boolean>;
  /** `version` is compared with `aversion`. */
  setAcl(path: string, acl: Acl, options?: VersionOptions): Promise<Stat>;
  transaction(): Transaction;
  /** The ensemble's membership, as in zoo.cfg. */
  getConfig(options?: ReadOptions): Promise<Znode>;
  reconfig(change: Reconfiguration, options?: CallOptions): Promise<Znode>;

  node(path: string): TypedNode<string>;
  node<T>(path: string, codec: Codec<T>): TypedNode<T>;
  /** Yields the sorted names now and after each change; an empty list if the znode is missing. */
  watchChildren(path: string, options?: StreamOptions): Stream<string[]>;
  /** The events of a persistent watch, starting with `resync`. */
  watchEvents(
    path: string,
    options?: StreamOptions & { readonly recursive?: boolean | undefined },
  ): Stream<WatchEvent>;
  /** Resolves once the subtree is loaded. */
  cache(path: string, options?: CallOptions): Promise<Cache>;

  readonly lock: Acquire<LockOptions>;
  /** Waits to become the leader. After losing leadership, call it again to rejoin the election. */
  readonly lead: Acquire<LeadOptions>;
  semaphore(path: string, options: SemaphoreOptions): Promise<Lock>;
  semaphore<T>(
    path: string,
    options: SemaphoreOptions,
    work: (lock: Lock) => T | Promise<T>,
  ): Promise<T>;
  /**
   * Runs `work` under the lock, unless a call has already started in this period. Resolves to
   * whether it ran. A period is used up even if `work` fails.
   */
  oncePer(path: string, options: OncePerOptions, work: (lock: Lock) => unknown): Promise<boolean>;
  /** The contenders of a lock or election in order, holder first. Not for semaphores. */
  contenders(path: string, options?: ReadOptions): Promise<Contender[]>;
  /** Yields the current leader or holder, then each later one; null while there is none. */
  watchLeader(path: string, options?: StreamOptions): Stream<Contender | null>;

  /** Joins a group. A member with the same id is replaced. */
  join(path: string, id: string, data?: Data, options?: RecipeOptions): Promise<Registration<Data>>;
  /** Yields the members by id, now and after each change. */
  watchMembers(path: string, options?: StreamOptions): Stream<ReadonlyMap<string, Znode>>;

  register(
    service: string,
    details: InstanceDetails,
    options?: RegisterOptions,
  ): Promise<Registration<InstanceDetails>>;
  /** Resolves once the instances are loaded. */
  service(service: string, options?: ServiceOptions): Promise<Service>;
}
