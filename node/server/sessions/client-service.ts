/**
 * Entry point of the `sessions` module: client session handling. It tracks a server's clients, runs
 * their handshakes, and routes each applied transaction to the request that is waiting for it.
 *
 * Frames arrive from `net`, and replies and watch events return to it. Writes and syncs are sent to
 * the `Upstream`: the local leader service or the link to the leader. Without a leader, a server
 * cannot know what is committed, so its clients wait for the next leader and are disconnected after
 * a timeout.
 *
 * It must never reply to a session out of order, or show a client an older state than it has seen.
 */
import type { LoginConfig } from '../../common/config/keys/login-keys.ts';
import { decodeTxnHeader } from '../../common/jute/txns.ts';
import { LatencyStats } from '../../common/metrics/latency-stats.ts';
import type { MetricsRegistry } from '../../common/metrics/metrics.ts';
import { SizeStats } from '../../common/metrics/summary.ts';
import { type Timers, WallTime } from '../../core/clock.ts';
import { countRefusal, type Log } from '../../core/log-sink.ts';
import { PendingQueue } from '../../core/pending-queue.ts';
import { limitRepeats } from '../../core/repeat-limit.ts';
import { OpCode } from '../../core/request/op-code.ts';
import { NO_SESSION, type SessionId, SessionMap } from '../../core/session-id.ts';
import {
  type Culprit,
  describeCulprit,
  type LimitRefusal,
  LimitRefusals,
} from '../../core/shares.ts';
import { isSessionMoved, type TxnResult } from '../../core/tree/txn-result.ts';
import type { Zxid } from '../../core/zxid.ts';
import type { AppliedTxn, Replica } from '../../storage/replica/replica.ts';
import type { ClientConnection } from '../net/client/client-connection.ts';
import { parseRemoteAddress } from '../net/java-address.ts';
import { LogLimiter } from '../net/log-limiter.ts';
import { AccessControl } from './access/access-control.ts';
import { WaitingClients } from './access/waiting-clients.ts';
import type { AuditLog } from './audit-log.ts';
import type { ClientServiceOptions } from './client-service-options.ts';
import { ClientSession } from './client-session.ts';
import { ElectionPause } from './election-pause.ts';
import { type Client, Handshake, type HandshakeHost } from './handshake.ts';
import { Admission } from './limits/admission.ts';
import { ConnectionThrottle } from './limits/connection-throttle.ts';
import { opNameOf, ReadLimits } from './limits/read-limits.ts';
import { LocalSessions } from './local-sessions.ts';
import { ChildListCache } from './reads/child-list-cache.ts';
import { ReadOnlyService } from './reads/read-only-service.ts';
import { RecentResults } from './recent-results.ts';
import { Renewals } from './renewals.ts';
import type { HostedSession, SessionHost } from './session-host.ts';
import { admitLocalWrite, type LocalSessionRules } from './session-upgrade.ts';
import { SlicedWork, WorkUnits } from './sliced-work.ts';
import type { Downstream, Upstream } from './upstream.ts';

/** The path `/` in jute encoding. A sync needs a path, although the leader ignores it. */
const ENCODED_ROOT_PATH = Uint8Array.of(0, 0, 0, 1, 0x2f);
const KNOWN_SCHEMES = ['digest', 'ip', 'sasl', 'x509'];
const LOGGED_WRITERS_MAX = 1024;

export class ClientService implements SessionHost, HandshakeHost, Downstream {
  readonly replica: Replica;
  readonly skipAcl: boolean;
  readonly logins: LoginConfig;
  readonly clusterKey: SessionHost['clusterKey'];
  readonly access: AccessControl;
  readonly limitRefusals: LimitRefusals;
  readonly waiting = new WaitingClients();
  readonly digestAlgorithm: string | null;
  readonly superDigest: string | undefined;
  readonly log: Log;
  readonly timers: Timers;
  readonly frameBytesMax: number;
  readonly replyBytesMax: number;
  readonly slices: SlicedWork;
  readonly childListCache: ChildListCache;
  readonly latency = new LatencyStats();
  readonly responseBytes = new SizeStats();
  upstream: Upstream | null = null;
  /** Null unless audit.enable is set. */
  audit: AuditLog | null = null;
  boardFault: SessionHost['boardFault'] = () => undefined;
  /** The last epoch in which this server served clients. */
  epoch = 0;
  authFailures = 0;
  readonly results: RecentResults;
  /** Whether the last leader and its learners all report the results of interrupted writes. */
  canReplay = false;
  private readonly options: ClientServiceOptions;
  private readonly metrics: MetricsRegistry;
  private readonly wallTime: WallTime;
  private readonly loginWarnings: LogLimiter;
  private readonly writerLog: Log;
  private readonly loggedWriters = new Set<string>();
  private readonly clients = new Map<number, Client>();
  private readonly bySession = new SessionMap<Client>();
  /** Sessions waiting for a sync, oldest first, which is the order of the responses. */
  private readonly syncs = new PendingQueue<{ session: HostedSession; bytes: number }>();
  private syncBytes = 0;
  readonly throttle: ConnectionThrottle;
  readonly admission: Admission;
  readonly readLimits: ReadLimits;
  private readonly handshake: Handshake;
  private readonly renewals = new Renewals(this);
  private readonly pause: ElectionPause;
  /** Null if local sessions are disabled and there has been no in-process connection. */
  private ownSessions: LocalSessions | null;
  private readOnly: ReadOnlyService | null = null;
  private isLagging = false;

  constructor(options: ClientServiceOptions) {
    const { clock, limits } = options;
    this.options = options;
    this.timers = clock;
    this.limitRefusals = new LimitRefusals(clock);
    this.wallTime = new WallTime(clock);
    this.replica = options.replica;
    this.results = new RecentResults(options.replica.tree.lastZxid);
    this.metrics = options.replica.metrics;
    this.frameBytesMax = options.frameBytesMax;
    this.replyBytesMax = limits.replyBytesMax;
    const childListCache = new ChildListCache(this.replyBytesMax);
    this.childListCache = childListCache;
    this.slices = new SlicedWork(clock, limits.iterationUnitsMax, () => childListCache.clear());
    this.throttle = new ConnectionThrottle(
      options.connectionThrottle,
      clock.monotonicMs(),
      Math.random,
    );
    this.admission = new Admission({
      ...options,
      metrics: this.metrics,
      syncs: () => this.syncs.length,
      syncBytes: () => this.syncBytes,
      onLargeRefused: (it) =>
        this.limitRefusals.record('requests', this.sessionOf(it)?.login.identity ?? {}),
    });
    this.readLimits = new ReadLimits(options.log, clock, options);
    this.skipAcl = options.skipAcl;
    this.logins = options.logins;
    this.clusterKey = options.clusterKey;
    this.access = new AccessControl(options);
    this.access.onChange(() => this.onAccessChange());
    this.loginWarnings = new LogLimiter(clock);
    this.digestAlgorithm = options.digestAlgorithm;
    this.superDigest = options.superDigest;
    this.log = options.log;
    this.writerLog = limitRepeats(options.log, clock);
    this.handshake = new Handshake(this, options, this.bySession);
    this.pause = new ElectionPause({
      timeoutMs: options.electionPauseMs,
      clock,
      clients: () => this.clients.values(),
      onTimeout: () => this.end(),
    });
    this.ownSessions = options.localSessions === 'off' ? null : this.newLocalSessions();
  }

  /** True while clients are served without a leader. */
  get isReadOnly(): boolean {
    return this.readOnly !== null;
  }

  /** The sessions that exist only on this server; null if it creates none. */
  get localSessions(): LocalSessions | null {
    return this.readOnly?.sessions ?? this.ownSessions;
  }

  /** The table for a new local session on this connection, or null if the session is global. */
  localSessionsFor({ isInProcess }: ClientConnection): LocalSessions | null {
    const areLocal = isInProcess || this.isReadOnly || this.options.localSessions !== 'off';
    return areLocal ? this.localSessions : null;
  }

  /** The number of writes in flight, reported as `Outstanding` by `srvr`. */
  get outstanding(): number {
    return this.admission.outstanding;
  }

  /** The session `id`, if it is established on a connection to this server. */
  connectedSession(id: SessionId): ClientSession | undefined {
    const session = this.bySession.get(id)?.session;
    return session?.id.equals(id) === true && !session.isDisconnected ? session : undefined;
  }

  sessionOf(connection: ClientConnection): ClientSession | undefined {
    return this.clients.get(connection.id)?.session;
  }

  /**
   * Starts serving in this epoch; everything committed earlier has been applied. If the epoch is
   * unchanged, only the link to the leader was lost, and the leader may still hold uncommitted
   * requests from that link. `isOldLinkClosed` means that the leader no longer reads that link.
   */
  begin(upstream: Upstream, epoch: number, isOldLinkClosed = true): void {
    const isSameEpoch = epoch === this.epoch;
    this.epoch = epoch;
    if (!this.pause.isActive) return this.resume(upstream);
    if (!isSameEpoch) return this.pause.afterStep(() => this.resume(upstream));
    if (!isOldLinkClosed) {
      this.end('the leader may still execute requests that it received on a lost link');
      return this.resume(upstream);
    }
    this.pause.awaitSync(() => this.resume(upstream));
    upstream.sync(NO_SESSION, 0, ENCODED_ROOT_PATH, []);
  }

  /** Starts serving without a leader, for reads only. */
  beginReadOnly(): void {
    this.readOnly = new ReadOnlyService(this, this.ownSessions ?? this.newLocalSessions());
    // Keep clients that are waiting for a new session: they may accept a read-only server.
    this.disconnectClients('this server is now read-only', (it) => !it.requestedSession.isNone);
    this.resume(this.readOnly);
  }

  /** The leader is lost: clients stay connected and wait for the next one. */
  suspend(): void {
    if (this.upstream === null) return;
    if (!this.pause.begin()) return this.end();
    this.upstream = null;
    this.localSessions?.end();
    this.clearSyncs();
    this.admission.pause();
    for (const { session } of this.clients.values()) {
      if (this.admission.hasAmbiguousXid(session))
        session.connection.close('the client reused an xid');
      const write = findPoisonWrite(session);
      if (write !== null) this.closeForLostWrite(session, write);
    }
  }

  private closeForLostWrite(session: ClientSession, write: string): void {
    const { connection } = session;
    const reason =
      'two consecutive leaders were lost while processing the same write from this client';
    this.log.warn(`closed the connection from ${connection.remote}: ${reason}`, { write });
    // The client must not send it again either.
    session.announceReplay(false);
    connection.end();
    this.onClose(connection);
  }

  /** Disconnects clients waiting for a leader: a snapshot has no write results or watch events. */
  onTreeReplaced(): void {
    if (this.pause.isActive) this.end('the tree was replaced by a snapshot from the leader');
  }

  /** Unlike `end`, this keeps track of the requests in flight, whose responses still arrive. */
  setLagging(isLagging: boolean): void {
    if (isLagging === this.isLagging) return;
    this.isLagging = isLagging;
    if (!isLagging) return;
    for (const { session } of [...this.clients.values()]) {
      const { connection } = session;
      if (!connection.isOpening) connection.close('this server is too far behind the leader');
    }
  }

  setReplay(canReplay: boolean): void {
    if (canReplay === this.canReplay) return;
    this.canReplay = canReplay;
    for (const { session } of this.clients.values()) session.announceReplay(canReplay);
  }

  /** Stops serving and disconnects all clients, which must find another server. */
  end(reason = 'this server has no leader'): void {
    this.pause.end();
    this.upstream = null;
    this.localSessions?.end();
    this.readOnly = null;
    this.disconnectClients(reason, ({ session }) => !session.connection.isOpening);
  }

  /** Clears all session state, so `shouldDisconnect` must select every client with a session. */
  private disconnectClients(reason: string, shouldDisconnect: (client: Client) => boolean): void {
    for (const [id, client] of [...this.clients]) {
      if (!shouldDisconnect(client)) continue;
      this.clients.delete(id);
      this.waiting.remove(client.session.connection);
      this.removeWatches(client.session);
      client.session.onDisconnected();
      client.session.connection.close(reason);
    }
    this.bySession.clear();
    this.clearSyncs();
    this.admission.clear();
  }

  private resume(upstream: Upstream): void {
    const pausedMs = this.pause.elapsedMs;
    this.pause.end();
    this.upstream = upstream;
    this.localSessions?.begin((id) => this.replica.tree.sessions.has(id));
    const clients = [...this.clients.values()];
    const establishedClients = clients.filter(({ heldConnectFrame }) => heldConnectFrame === null);
    // Run deferred handshakes first: resuming a session closes its old connection, whose requests
    // must then not be resent.
    for (const client of clients) this.startDeferredHandshake(client);
    let resentCount = 0;
    for (const client of establishedClients) {
      const { session } = client;
      session.updateInheritance(upstream.lacksInheritance !== true);
      if (session.isDisconnected) {
        // Its writes are not resent, so they must be orphans by the time those are dropped.
        this.onClose(session.connection);
        continue;
      }
      if (client.connect !== null) this.handshake.resendRequest(client);
      if (session.id.isNone) continue;
      this.touch(session);
      resentCount += resend(session, this);
      this.renewals.forward(session);
    }
    this.audit?.onResumed();
    this.admission.resume();
    if (clients.length === 0) return;
    this.log.info('resumed serving clients', {
      clients: clients.length,
      pausedMs,
      resent: resentCount,
    });
  }

  private startDeferredHandshake(client: Client): void {
    const { heldConnectFrame: held, session } = client;
    client.heldConnectFrame = null;
    if (held === null || session.isDisconnected) return;
    this.handshake.connect(client, held);
  }

  onOpen(connection: ClientConnection): void {
    if (connection.isInProcess && this.localSessions === null) {
      this.ownSessions = this.newLocalSessions();
      if (this.upstream !== null) this.ownSessions.begin(() => false);
    }
    const session = new ClientSession(connection, this, parseRemoteAddress(connection.remote));
    if (!session.login.isAdmitted) this.waiting.add(connection, session.login);
    this.clients.set(connection.id, {
      session,
      connect: null,
      offer: null,
      sinceZxid: 0,
      requestedSession: NO_SESSION,
      timeoutMs: 0,
      requestedAtMs: 0,
      heldConnectFrame: null,
    });
  }

  onFrame(connection: ClientConnection, frame: Buffer): void {
    const client = this.clients.get(connection.id);
    if (client === undefined) return;
    if (this.isLagging || (this.upstream === null && !this.pause.isActive)) {
      this.metrics.counters.cnxn_closed_without_zk_server_running += 1;
      connection.close('this server is not serving');
      return;
    }
    if (!client.session.id.isNone) {
      if (!this.renewals.accept(client.session, frame)) client.session.receive(frame);
    } else if (client.offer !== null) client.session.receive(frame);
    else if (this.pause.isActive) this.pause.hold(client, frame);
    else this.handshake.connect(client, frame);
  }

  /**
   * Must run before a write of a closed connection is applied, even if the socket has not reported
   * the close yet. The write would otherwise become an orphan afterward, and take the result of a
   * later write with the same xid, which would then be resent and applied twice.
   */
  onClose(connection: ClientConnection): void {
    const client = this.clients.get(connection.id);
    if (client === undefined) return;
    this.clients.delete(connection.id);
    if (connection.closeCause === 'slowReader')
      this.limitRefusals.record('replies', client.session.login.identity);
    this.removeWatches(client.session);
    this.admission.closed(client.session);
    client.session.onDisconnected();
    this.waiting.remove(connection);
    this.handshake.onClose(client);
  }

  onAdmitted(connection: ClientConnection): void {
    this.waiting.remove(connection);
    const client = this.clients.get(connection.id);
    if (client !== undefined) this.handshake.onAdmitted(client);
  }

  private onAccessChange(): void {
    for (const { session } of this.clients.values()) session.login.revokeIfInvalid();
    this.timers.afterIteration(() => this.waiting.review());
  }

  /** Time-sliced: a client may have 100,000 watches, and thousands may disconnect together. */
  private removeWatches(session: ClientSession): void {
    const { watches } = this.replica;
    if (watches.countOf(session) === 0) return;
    this.slices.add({
      blocksApply: false,
      get remaining() {
        return watches.countOf(session) * WorkUnits.watch;
      },
      run: (units) => watches.removeWatcher(session, Math.ceil(units / WorkUnits.watch)),
    });
  }

  beforeApply(txn: Uint8Array): void {
    this.slices.finishBlockingJobs();
    if (!this.pause.isActive) return;
    const { session, cxid } = decodeTxnHeader(txn);
    this.bySession.get(session)?.session.completeSyncsBefore(cxid);
  }

  /**
   * Replies to the request that is waiting for this applied transaction, if any. True if the
   * request came from a client of this server.
   */
  applied(applied: AppliedTxn): boolean {
    const { header, txn, result } = applied;
    this.audit?.onApplied(applied);
    this.results.record(header, result);
    const client = this.bySession.get(header.session);
    const isClosing = client?.session.isDisconnected === true;
    if (isClosing) this.onClose(client.session.connection);
    const isOrphan = this.admission.applied(header.session, header.cxid);
    if (txn.type === OpCode.createSession) this.localSessions?.completeUpgrade(header.session);
    if (client === undefined || isClosing) return isOrphan;
    if (txn.type === OpCode.createSession) {
      if (client.connect !== null) this.handshake.accept(client, header.session);
      return true;
    }
    const { session } = client;
    const isSinceHandshake = !isOrphan && header.zxid > client.sinceZxid;
    const isAwaited = isSinceHandshake && session.awaits(header.cxid);
    if (isAwaited) session.complete(header.cxid, header.zxid, result);
    else if (txn.type === OpCode.closeSession) session.connection.close('its session has expired');
    else if (isSinceHandshake && client.connect === null && !isSessionMoved(result)) {
      // The fence: the client has abandoned this connection, and requests may still arrive on it.
      // This leader would reject them, but the next one does not know where the session is.
      session.connection.close('its session was used through another server');
      this.onClose(session.connection);
    }
    return isAwaited || isOrphan;
  }

  // Downstream

  revalidated(session: SessionId, isValid: boolean, lastZxid: Zxid = 0): void {
    const client = this.bySession.get(session);
    if (client === undefined || client.connect === null) return;
    if (isValid) this.handshake.accept(client, session, lastZxid);
    else this.handshake.refuse(client);
  }

  renewed(sessionId: SessionId, id: number, isConfirmed: boolean): void {
    const session = this.connectedSession(sessionId);
    if (session !== undefined) this.renewals.complete(session, id, isConfirmed);
  }

  syncDone(isConfirmed: boolean): void {
    if (this.pause.onSyncDone()) return;
    const sync = this.syncs.shift();
    if (sync === undefined) return;
    this.syncBytes -= sync.bytes;
    if (sync.session.connection.isUsable) sync.session.syncDone(isConfirmed);
    this.admission.onCapacityFreed();
  }

  /** The shortest timeout among the connected sessions; Infinity without any. */
  get shortestSessionMs(): number {
    let shortestMs = Number.POSITIVE_INFINITY;
    for (const { session } of this.clients.values())
      if (!session.id.isNone) shortestMs = Math.min(shortestMs, session.timeoutMs);
    return shortestMs;
  }

  /** Of the clients that have a session. */
  *listLogins() {
    for (const { session } of this.clients.values())
      if (!session.id.isNone && session.login.isAdmitted && !session.connection.isInProcess)
        yield session.login.describe();
  }

  // SessionHost

  nowMs(): number {
    return this.options.clock.monotonicMs();
  }

  wallMsAt(nowMs: number): number {
    return this.wallTime.at(nowMs);
  }

  touch({ id, timeoutMs, expiryGuard }: HostedSession): void {
    if (this.localSessions?.touch(id, timeoutMs) === true) return expiryGuard.onTouch(null);
    if (this.upstream === null) return;
    this.upstream.touch(id, timeoutMs);
    expiryGuard.onTouch(this.upstream);
  }

  admitWrite({ id, connection }: HostedSession, opCode: number, body: Buffer): TxnResult | null {
    const { localSessions: sessions, upstream } = this;
    if (sessions === null || upstream === null) return null;
    const canUpgrade = this.options.localSessions === 'upgrading';
    const rules: LocalSessionRules = { sessions, canUpgrade, isInProcess: connection.isInProcess };
    return admitLocalWrite(rules, upstream, id, opCode, body);
  }

  awaitSync(session: HostedSession, bytes: number): void {
    this.syncs.push({ session, bytes });
    this.syncBytes += bytes;
  }

  recordReply(latencyMs: number, bytes: number, isUpdate: boolean): void {
    this.recordLatency(latencyMs, isUpdate);
    this.responseBytes.record(bytes);
    this.metrics.counters.response_bytes += bytes;
  }

  /** A stranger at the limit for its own address harms nobody, so it is no problem to report. */
  hitsOnlyStranger({ limit, address = '' }: LimitRefusal): boolean {
    if (limit !== 'addressConnections' || this.access.admitsMonitor(address, [])) return false;
    return ![...this.clients.values()].some(({ session }) => session.login.address === address);
  }

  /** Adds the user who has most of an address's connections, which the port does not know. */
  withUser(refusal: LimitRefusal): LimitRefusal {
    if (refusal.limit !== 'addressConnections' && refusal.limit !== 'connections') return refusal;
    const users = [...this.clients.values()]
      .filter(({ session }) => session.login.address === refusal.address)
      .map(({ session }) => session.login.identity.user ?? '')
      .sort();
    // A majority includes the middle of a sorted list.
    const user = users[users.length >> 1];
    const hasMost = 2 * users.filter((it) => it === user).length > users.length;
    return user && hasMost ? { ...refusal, user } : refusal;
  }

  recordWatchRefusal(): void {
    const culprit = this.replica.watches.findCulprit();
    if (culprit instanceof ClientSession)
      this.limitRefusals.record('watches', culprit.login.identity);
  }

  /** The journal has only session ids. The log's limit applies to each user and address. */
  logFirstWrite(session: SessionId, identity: Culprit): void {
    const { loggedWriters } = this;
    const id = String(session);
    if (loggedWriters.has(id)) return;
    const [oldest = ''] = loggedWriters.add(id);
    if (loggedWriters.size > LOGGED_WRITERS_MAX) loggedWriters.delete(oldest);
    this.writerLog.info(`first write of session ${id}: ${describeCulprit(identity)}`);
  }

  recordAuthFailure(remote: string, sentScheme: string, reason?: string, user?: string): void {
    this.authFailures += 1;
    const address = parseRemoteAddress(remote);
    // Never log an unknown scheme: it is a password if the arguments of addauth were swapped.
    const isKnown = KNOWN_SCHEMES.includes(sentScheme);
    const scheme = isKnown ? sentScheme : 'unknown';
    this.audit?.onLoginFailed(address, scheme, user);
    const refused = isKnown ? `the ${scheme} login failed` : 'unknown scheme';
    const attempt = {
      cause: 'clientLogin',
      address,
      user: user !== undefined && this.isKnownUser(user) ? user : undefined,
      reason: reason ?? refused,
    } as const;
    countRefusal(this.log, attempt).warn(`authentication failed for ${remote}`, { scheme, reason });
  }

  /** Whether an ACL or the configuration has this user name. */
  isKnownUser(user: string): boolean {
    return (
      user === this.superDigest?.split(':', 1)[0] ||
      this.access.users.hasUser(user) ||
      this.replica.tree.containsDigestUser(user)
    );
  }

  warnAboutLogin(remote: string, reason: string): void {
    const address = parseRemoteAddress(remote);
    const log = countRefusal(this.log, { cause: 'clientLogin', address, reason });
    this.loginWarnings.warn(log, `${address} ${reason}`, `refused ${remote}: ${reason}`);
  }

  recordLatency(latencyMs: number, isUpdate: boolean): void {
    const { updatelatency, readlatency } = this.metrics.detailed;
    this.latency.record(latencyMs);
    (isUpdate ? updatelatency : readlatency).record(latencyMs);
  }

  private clearSyncs(): void {
    while (this.syncs.length > 0) this.syncs.shift();
    this.syncBytes = 0;
  }

  private newLocalSessions(): LocalSessions {
    const { tickTimeMs, clock } = this.options;
    return new LocalSessions({ tickTimeMs, clock, onExpired: (id) => this.onLocalExpired(id) });
  }

  private onLocalExpired(id: SessionId): void {
    this.log.info(`local session ${id} has expired`);
    this.metrics.counters.stale_sessions_expired += 1;
    this.bySession.get(id)?.session.connection.close('its session has expired');
  }
}

/**
 * Resends a session's pending requests to a new leader, in order and with the same cxids, and
 * returns their number. This cannot apply a write twice: the originals are not in the new leader's
 * history, so they never took effect and never will.
 */
function resend(session: ClientSession, host: SessionHost): number {
  let sentCount = 0;
  // Iterate over a copy: a synchronous reply removes its request from the queue.
  for (const item of [...session.pendingRequests()]) {
    const { upstream } = host;
    if (upstream === null || session.isDisconnected) break;
    if (item.kind === 'write') {
      // A local session whose upgrade was lost must be upgraded again.
      host.admitWrite(session, item.opCode, item.body);
      item.isResent = true;
      upstream.request(session.id, item.cxid, item.opCode, item.body, item.ids);
    } else if (item.kind === 'sync') {
      host.awaitSync(session, item.body.length);
      upstream.sync(session.id, item.xid, item.body, item.ids);
    } else continue;
    sentCount += 1;
  }
  return sentCount;
}

/**
 * Describes a write that this session sent to two leaders that were both lost; null if there is
 * none. The write may have caused the failures, so it must not reach a third leader. Its client is
 * disconnected instead, which signals that the outcome is unknown.
 */
function findPoisonWrite(session: ClientSession): string | null {
  for (const item of session.pendingRequests()) {
    if (item.kind !== 'write' || item.isResent !== true) continue;
    return `${opNameOf(item.opCode)} of ${item.body.length} bytes`;
  }
  return null;
}
