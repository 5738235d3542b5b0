/**
 * TypeScript client for any server that implements the ZooKeeper protocol. It never resends a write
 * after a lost connection, because only the caller can tell whether that is safe.
 *
 * Every method sends its request immediately and returns a promise. Replies arrive in request
 * order, and a watch event is delivered before any reply that could show the change. Promises
 * reject with ZooKeeperError; ConnectionLoss means that a write may or may not have taken effect.
 */

import type { JuteReader } from '../../common/jute/reader.ts';
import type { ChildPart, ReadResult } from '../../common/jute/replies.ts';
import {
  type CreatedNode,
  decodeBoardFaultReply,
  decodeChildPartReply,
  decodeCreate2Reply,
  decodeEmptyReply,
  decodeGetAclReply,
  decodeGetChildren2Reply,
  decodeGetChildrenReply,
  decodeGetDataReply,
  decodeIntReply,
  decodeMultiReadReply,
  decodeMultiReply,
  decodePathReply,
  decodePathsReply,
  decodeStatReply,
  decodeWhoAmIReply,
  type NodeAcl,
  type NodeChildren,
} from '../../common/jute/reply-decoder.ts';
import { ErrorCode } from '../../core/request/error-code.ts';
import { OpCode } from '../../core/request/op-code.ts';
import {
  CreateMode,
  type ExpectedStat,
  type MultiOp,
  type MultiReadOp,
  WatcherType,
} from '../../core/request/requests.ts';
import { SYNC_CONFIRMED_PATH, SYNC_PROBE_PATH } from '../../core/request/sync-probe.ts';
import { SESSION_TIMING } from '../../core/session-timing.ts';
import type { AclList, Id } from '../../core/tree/acl/acl.ts';
import { parentOf } from '../../core/tree/path.ts';
import type { Stat } from '../../core/tree/stat.ts';
import type { Data } from '../../core/tree/txn.ts';
import type { TxnResult } from '../../core/tree/txn-result.ts';
import type { AbandonedSession } from './abandoned-session.ts';
import { ClientCalls, checkPath, type Defer, type Watch } from './client-calls.ts';
import { hasCode, MultiError, ZooKeeperError } from './client-error.ts';
import {
  type CreateOptions,
  SESSION_TIMEOUT_MS_DEFAULT,
  type ZooKeeperClientOptions,
} from './client-options.ts';
import { parseConnectString } from './connect-string.ts';
import { createRequest, toData } from './create-request.ts';
import { createDial } from './dial.ts';
import { type Environment, SYSTEM_ENVIRONMENT } from './environment.ts';
import { shuffleItems } from './host-rotation.ts';
import { CONFIG_PATH } from './member-watch.ts';
import type { Watcher, WatchGroup } from './watch-registry.ts';
import {
  type ClientState,
  RENEWAL,
  type SessionEvent,
  ZooKeeperSession,
} from './zookeeper-session.ts';

export type { Watch } from './client-calls.ts';

export interface DataAndStat {
  readonly data: Buffer | null;
  readonly stat: Stat;
}

/** The change that `reconfig` requests. The lists are comma-separated, as in zoo.cfg. */
export interface Reconfiguration {
  /** `server.N=...` entries to add. */
  readonly joiningServers?: string;
  /** Server ids to remove. */
  readonly leavingServers?: string;
  /** All `server.N=...` entries, instead of the other two. */
  readonly newMembers?: string;
  /** Fail unless the current configuration has this version. */
  readonly configVersion?: number;
}

export class ZooKeeperClient {
  readonly env: Environment;
  private readonly session: ZooKeeperSession;
  private readonly calls: ClientCalls;
  private readonly onState: (event: SessionEvent) => void;
  private readonly connectWaiters = new Set<() => void>();

  /** Throws if the connect string is invalid. Does not connect until `connect` is called. */
  constructor(options: ZooKeeperClientOptions) {
    const { hosts, chroot } = parseConnectString(options.connectString);
    const defer = deferWith(options.onCallbackError);
    this.onState = (event) => defer(() => options.onState?.(event));
    const { onWatch, env = SYSTEM_ENVIRONMENT } = options;
    this.env = env;
    this.calls = new ClientCalls(
      () => this.session,
      chroot,
      (event) => onWatch?.(event),
      defer,
    );
    this.session = new ZooKeeperSession({
      dial:
        options.dial ?? createDial({ tls: options.tls, sasl: options.sasl, callerRetries: true }),
      hosts: options.shuffle?.(hosts) ?? shuffleItems(hosts, env.random),
      serverList: options.serverList,
      mayReturn: options.mayReturn,
      sessionTimeoutMs: options.sessionTimeoutMs ?? SESSION_TIMEOUT_MS_DEFAULT,
      canBeReadOnly: options.canBeReadOnly ?? false,
      awaitsAdmission: options.awaitsAdmission ?? false,
      expiresWithoutContact: options.expiresWithoutContact ?? false,
      abandoned: options.abandoned,
      requestBytesMax: options.requestBytesMax ?? Number.POSITIVE_INFINITY,
      pingsPerTimeout: options.pingsPerTimeout ?? 1 / SESSION_TIMING.client.ping,
      earlyFailover: options.earlyFailover,
      onReplayed: options.onReplayed,
      env,
      onEvent: (event) => this.onSessionEvent(event),
      onConnectFailure: (server, reason) => {
        defer(() => options.onConnectFailure?.(server, reason));
        for (const settle of [...this.connectWaiters]) settle();
      },
      onNotification: (body) => this.calls.onNotification(body),
      buildSetWatches: (zxid) => this.calls.buildSetWatches(zxid),
    });
  }

  get state(): ClientState {
    return this.session.state;
  }

  /** Why the login failed, or why every server failed the TLS handshake of the first connection. */
  get failure(): ZooKeeperError | undefined {
    return this.session.failure;
  }

  /** The session id, or 0 before the first handshake. */
  get sessionId(): bigint {
    return this.session.sessionId.toBigInt();
  }

  /** The last transaction that a server had applied when it replied to this client. */
  get lastZxid(): number {
    return this.session.lastZxidSeen;
  }

  /** The session that was given up without contact, and that the ensemble may still have. */
  get abandoned(): AbandonedSession | undefined {
    return this.session.abandoned;
  }

  get isBusy(): boolean {
    return this.session.isBusy;
  }

  /** While true, a new request could overtake an interrupted write that its caller will resend. */
  get isReplaying(): boolean {
    return this.session.isReplaying;
  }

  /** Whether a create on this connection may send `INHERITED_ACL`. Only with `onReplayed`. */
  get leaderInheritsAcls(): boolean {
    return this.session.leaderInheritsAcls;
  }

  /** When this process last resumed sending after a pause of more than two ping intervals. */
  get resumedAtMs(): number {
    return this.session.resumedAtMs;
  }

  /** The session timeout that the server has granted. */
  get sessionTimeoutMs(): number {
    return this.session.timeoutMs;
  }

  /** `host:port` of the connected server. */
  get server(): string | undefined {
    return this.session.server;
  }

  /**
   * Resolves once a session is established. Rejects with ConnectionLoss after one session timeout,
   * or with a TlsError once TLS has failed with every server, but keeps trying until `close`.
   */
  connect(): Promise<void> {
    return new Promise((resolve, reject) => {
      const settle = () => {
        const isWaiting = this.state === 'CONNECTING' || this.state === 'NOT_CONNECTED';
        if (isWaiting && this.failure === undefined) return;
        cancelTimeout();
        this.connectWaiters.delete(settle);
        if (this.state === 'CLOSED') reject(new ZooKeeperError(ErrorCode.sessionExpired));
        else if (this.failure !== undefined) reject(this.failure);
        else if (this.state === 'AUTH_FAILED') reject(new ZooKeeperError(ErrorCode.authFailed));
        else resolve();
      };
      const cancelTimeout = this.env.after(this.session.timeoutMs, () => {
        this.connectWaiters.delete(settle);
        reject(new ZooKeeperError(ErrorCode.connectionLoss));
      });
      this.connectWaiters.add(settle);
      this.session.open();
      // After a TLS failure, wait for the next attempt, so that a loop of calls does not spin.
      if (this.state !== 'CONNECTING') settle();
    });
  }

  /**
   * Closes the session, which removes its ephemerals and watches. If disconnected, it tries for
   * `reconnectMs` to reach a server. Idempotent; always settles.
   */
  close(reconnectMs = 0): Promise<void> {
    return this.session.close(reconnectMs);
  }

  /** Drops the connection and continues on the next server. Requests in flight fail. */
  reconnect(): void {
    this.session.reconnect();
  }

  /** Like `reconnect`, but prefers a server that answers a probe within `waitMs`. */
  leaveServer(waitMs: number): void {
    void this.session.leaveServer(waitMs);
  }

  /** Disconnects without closing the session. Its ephemerals remain until it expires. */
  detach(): void {
    this.session.detach();
  }

  /** Resolves to the path, with the suffix of a sequential znode. */
  create(path: string, data: Data | string, options: CreateOptions = {}): Promise<string> {
    const request = createRequest(OpCode.create, this.calls.prepend(path), data, options);
    if (request.type === OpCode.create) {
      return this.calls.call(request, path, (body) => this.calls.strip(decodePathReply(body)));
    }
    return this.calls.call(request, path, (body) =>
      this.calls.strip(decodeCreate2Reply(body).path),
    );
  }

  create2(path: string, data: Data | string, options: CreateOptions = {}): Promise<CreatedNode> {
    const request = createRequest(OpCode.create2, this.calls.prepend(path), data, options);
    return this.calls.call(request, path, (body) => {
      const created = decodeCreate2Reply(body);
      return { path: this.calls.strip(created.path), stat: created.stat };
    });
  }

  /** Here and below, `version` -1 matches any version. */
  delete(path: string, version = -1): Promise<void> {
    return this.calls.call(
      { type: OpCode.delete, path: this.calls.prepend(path), version },
      path,
      decodeEmptyReply,
    );
  }

  /** Resolves to null if the znode does not exist. A watch is set in either case. */
  exists(path: string, watch: Watch = false): Promise<Stat | null> {
    return this.calls.callWithWatch(OpCode.exists, path, watch, decodeStatReply).catch((error) => {
      if (hasCode(error, ErrorCode.noNode)) return null;
      throw error;
    });
  }

  getData(path: string, watch: Watch = false): Promise<DataAndStat> {
    return this.calls.callWithWatch(OpCode.getData, path, watch, readData);
  }

  setData(path: string, data: Data | string, version = -1, expected?: ExpectedStat): Promise<Stat> {
    const request = {
      type: OpCode.setData,
      path: this.calls.prepend(path),
      data: toData(data),
      version,
      ...(expected && { expected }),
    } as const;
    return this.calls.call(request, path, decodeStatReply);
  }

  /** The names of the children, in no particular order. */
  getChildren(path: string, watch: Watch = false): Promise<string[]> {
    return this.calls.callWithWatch(OpCode.getChildren, path, watch, decodeGetChildrenReply);
  }

  /** The empty cursor gives the first part. Rejects with BadVersion if a cursor is outdated. */
  getChildrenPart(path: string, cursor: string): Promise<ChildPart> {
    const request = { type: OpCode.getChildren, path: this.calls.prepend(path), watch: false };
    return this.calls.call({ ...request, cursor }, path, decodeChildPartReply);
  }

  getChildren2(path: string, watch: Watch = false): Promise<NodeChildren> {
    return this.calls.callWithWatch(OpCode.getChildren2, path, watch, decodeGetChildren2Reply);
  }

  getAcl(path: string): Promise<NodeAcl> {
    return this.calls.call(
      { type: OpCode.getAcl, path: this.calls.prepend(path) },
      path,
      decodeGetAclReply,
    );
  }

  /** The ACL of the parent of `path`, also if that is above the chroot. */
  getParentAcl(path: string): Promise<NodeAcl> {
    const request = { type: OpCode.getAcl, path: parentOf(this.calls.prepend(path)) } as const;
    return this.calls.call(request, parentOf(path), decodeGetAclReply);
  }

  /** `version` is compared with the ACL version (`aversion`). */
  setAcl(path: string, acl: AclList, version = -1, expected?: ExpectedStat): Promise<Stat> {
    const request = { type: OpCode.setAcl, path: this.calls.prepend(path), acl, version } as const;
    return this.calls.call(expected ? { ...request, expected } : request, path, decodeStatReply);
  }

  /** After this resolves, reads on this client see everything committed before the call. */
  sync(path: string): Promise<string> {
    return this.calls.call({ type: OpCode.sync, path: this.calls.prepend(path) }, path, (body) =>
      this.calls.strip(decodePathReply(body)),
    );
  }

  /**
   * Like `sync`, and resolves to whether the leader has confirmed it with a quorum. A renewal only
   * renews the session: it may overtake earlier requests, and guarantees nothing about later reads.
   */
  syncWithQuorum(isRenewal = false): Promise<boolean> {
    const request = isRenewal ? RENEWAL : ({ type: OpCode.sync, path: SYNC_PROBE_PATH } as const);
    return this.calls.call(
      request,
      undefined,
      (body) => decodePathReply(body) === SYNC_CONFIRMED_PATH,
    );
  }

  /** The number of descendants of the znode. */
  getAllChildrenNumber(path: string): Promise<number> {
    const request = { type: OpCode.getAllChildrenNumber, path: this.calls.prepend(path) } as const;
    return this.calls.call(request, path, decodeIntReply);
  }

  /** This session's ephemerals whose path starts with `prefix`. */
  getEphemerals(prefix = '/'): Promise<string[]> {
    const request = { type: OpCode.getEphemerals, prefix: this.calls.prepend(prefix) } as const;
    return this.calls.call(request, prefix, (body) =>
      decodePathsReply(body).map((path) => this.calls.strip(path)),
    );
  }

  /** The identities that the server has for this connection, without passwords. */
  whoAmI(): Promise<Id[]> {
    return this.calls.call({ type: OpCode.whoAmI }, undefined, decodeWhoAmIReply);
  }

  /** Why this client's board is degraded or halted. Empty if it is not, undefined if unknown. */
  getBoardFault(): Promise<string | undefined> {
    const request = { type: OpCode.whoAmI, asksBoard: true };
    return this.calls.call(request, undefined, decodeBoardFaultReply);
  }

  /** The ensemble membership as text. Ignores the chroot. */
  getConfig(watch: Watch = false): Promise<DataAndStat> {
    return this.calls.callWithWatch(OpCode.getData, CONFIG_PATH, watch, readData, CONFIG_PATH);
  }

  /** Resolves to the new configuration. Rejects with ReconfigDisabled if reconfig is disabled. */
  reconfig(change: Reconfiguration): Promise<DataAndStat> {
    const request = {
      type: OpCode.reconfig,
      joiningServers: change.joiningServers ?? null,
      leavingServers: change.leavingServers ?? null,
      newMembers: change.newMembers ?? null,
      configVersion: change.configVersion ?? -1,
    } as const;
    return this.calls.call(request, undefined, readData);
  }

  /**
   * Adds a persistent watch on the path's data and children. With `recursive`, it fires whenever a
   * znode at or below the path is created, changed or deleted. It is restored after a reconnect,
   * without events for changes made while disconnected.
   */
  addWatch(path: string, mode: 'persistent' | 'recursive', watch: Watcher | true): Promise<void> {
    return this.calls.addWatch(path, mode, watch);
  }

  /**
   * Removes all watches of the group from the path, or only those of `watcher`. Each watcher
   * receives an event such as `DataWatchRemoved`. Rejects with NoWatcher if there is none. With
   * `allowsLocalRemoval`, the watches are removed locally even if no server is reachable.
   */
  removeWatches(
    path: string,
    group: WatchGroup = 'any',
    {
      watcher,
      allowsLocalRemoval = false,
    }: { watcher?: Watcher; allowsLocalRemoval?: boolean } = {},
  ): Promise<void> {
    return this.calls.removeWatches(path, group, watcher, allowsLocalRemoval);
  }

  /** Whether the server holds a watch of that group on the path for this connection. */
  checkWatches(path: string, group: WatchGroup = 'any'): Promise<boolean> {
    const watcherType = WatcherType[group];
    const type = OpCode.checkWatches;
    const request = { type, path: this.calls.prepend(path), watcherType } as const;
    return this.calls.call(request, path, decodeEmptyReply).then(
      () => true,
      (error) => {
        if (hasCode(error, ErrorCode.noWatcher)) return false;
        throw error;
      },
    );
  }

  /** Several reads from one consistent view of the tree. Each succeeds or fails independently. */
  multiRead(ops: readonly Omit<MultiReadOp, 'watch'>[]): Promise<ReadResult[]> {
    for (const op of ops) {
      const pathError = checkPath(op.path, CreateMode.persistent);
      if (pathError !== undefined) return Promise.reject(pathError);
    }
    // Servers ignore the watch flag in a multiRead.
    const serverOps = ops.map((op) => ({ ...op, path: this.calls.prepend(op.path), watch: false }));
    return this.calls.call({ type: OpCode.multiRead, ops: serverOps }, undefined, (body) =>
      decodeMultiReadReply(body).map(copyData),
    );
  }

  /**
   * Atomic. Rejects with MultiError, which identifies the failed operation and its error. `onZxid`
   * receives the transaction's zxid, unless the reply was replayed.
   */
  multi(ops: readonly MultiOp[], onZxid?: (zxid?: number) => void): Promise<TxnResult[]> {
    for (const op of ops) {
      const pathError = checkPath(op.path, 'flags' in op ? op.flags : CreateMode.persistent);
      if (pathError !== undefined) return Promise.reject(pathError);
    }
    const serverOps = ops.map((op) => ({ ...op, path: this.calls.prepend(op.path) }));
    const decode = (body: JuteReader): TxnResult[] => {
      const results = decodeMultiReply(body).map((result) => ({
        ...result,
        path: result.path === null ? null : this.calls.strip(result.path),
      }));
      const failure = MultiError.of(ops, results);
      if (failure !== undefined) throw failure;
      return results;
    };
    const request = { type: OpCode.multi, ops: serverOps } as const;
    return this.calls.call(request, undefined, decode, (_err, zxid) => onZxid?.(zxid));
  }

  /** Resolves when the server accepts the credentials. Rejection ends the session (AuthFailed). */
  addAuth(scheme: string, auth: Data | string): Promise<void> {
    return new Promise((resolve, reject) => {
      const request = { type: OpCode.auth, scheme, auth: toData(auth) } as const;
      this.session.authenticate(request, resolve, reject);
    });
  }

  private onSessionEvent(event: SessionEvent): void {
    if (event === 'Expired' || event === 'Closed' || event === 'AuthFailed')
      this.calls.clearWatches();
    this.onState(event);
    for (const settle of [...this.connectWaiters]) settle();
  }
}

function deferWith(onError: ((error: unknown) => void) | undefined): Defer {
  if (onError === undefined) return (callback) => queueMicrotask(callback);
  return (callback) => void Promise.resolve().then(callback).catch(onError);
}

function readData(body: JuteReader): DataAndStat {
  const { data, stat } = decodeGetDataReply(body);
  // Copy the data, because a view would keep the whole received chunk in memory.
  return { data: data === null ? null : Buffer.from(data), stat };
}

function copyData(result: ReadResult): ReadResult {
  if (result.type !== OpCode.getData || result.data === null) return result;
  return { ...result, data: Buffer.from(result.data) };
}
