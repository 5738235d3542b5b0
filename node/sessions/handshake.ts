/**
 * The beginning of a client connection: from the connect request to the session that it gets, new,
 * resumed, or refused. Nothing is read from the client in between.
 */

import type { Log } from '../core/log-sink.ts';
import { OpCode } from '../core/request/op-code.ts';
import type { SessionId, SessionMap } from '../core/session-id.ts';
import { SessionIdGenerator } from '../core/tree/sessions/session-id-generator.ts';
import { isSessionPassword, sessionPassword } from '../core/tree/sessions/session-password.ts';
import type { Zxid } from '../core/zxid.ts';
import {
  type ConnectRequest,
  encodeConnectRefusal,
  encodeConnectResponse,
} from '../jute/connect.ts';
import type { ClientConnection } from '../net/client/client-connection.ts';
import { LogBurst } from '../net/log-burst.ts';
import type { Replica } from '../replica/replica.ts';
import type { ClientServiceOptions } from './client-service-options.ts';
import type { ClientSession } from './client-session.ts';
import { connectProblem, parseConnectRequest } from './connect-problem.ts';
import type { ConnectionThrottle } from './limits/connection-throttle.ts';
import type { LocalSessions } from './local-sessions.ts';
import { requestSession } from './session-upgrade.ts';
import type { Upstream } from './upstream.ts';

/** A connection with what is known of its session. */
export interface Client {
  readonly session: ClientSession;
  /** Set while the session `wanted` is being created or revalidated. */
  connect: ConnectRequest | null;
  /**
   * Transactions up to here came of earlier connections. Clients that count their requests anew on
   * each connection use the cxids of those again.
   */
  sinceZxid: Zxid;
  wanted: SessionId;
  timeoutMs: number;
  /** When the client asked, monotonic. */
  askedAtMs: number;
  /** A connect request that came while there was no leader. */
  held: Buffer | null;
}

/** What a handshake needs of the service. */
export interface HandshakeHost {
  readonly replica: Replica;
  readonly log: Log;
  readonly upstream: Upstream | null;
  readonly isReadOnly: boolean;
  readonly localSessions: LocalSessions | null;
  /** Where a new session of this connection lives; null: in every tree. */
  newSessionsOf(connection: ClientConnection): LocalSessions | null;
  /** The last epoch in which this peer has served. */
  readonly epoch: number;
  readonly throttle: ConnectionThrottle;
  nowMs(): number;
  wallMsAt(nowMs: number): number;
  noteLatency(latencyMs: number, isUpdate: boolean): void;
}

type Rules = Pick<
  ClientServiceOptions,
  'sid' | 'clock' | 'lastLogged' | 'minSessionTimeoutMs' | 'maxSessionTimeoutMs'
>;

export class Handshake {
  private readonly host: HandshakeHost;
  private readonly rules: Rules;
  private readonly bySession: SessionMap<Client>;
  private readonly ids: SessionIdGenerator;
  private readonly bursts: LogBurst;

  constructor(host: HandshakeHost, rules: Rules, bySession: SessionMap<Client>) {
    this.host = host;
    this.rules = rules;
    this.bySession = bySession;
    // Where the clock begins anew with each start, ids of ended sessions would be given out again,
    // and their clients, coming back late, would take over the sessions of others.
    const writtenSoFar = host.replica.tree.lastZxid % 2 ** 40;
    this.ids = new SessionIdGenerator(rules.sid, rules.clock.wallMs() + writtenSoFar);
    this.bursts = new LogBurst(rules.clock);
  }

  connect(client: Client, frame: Buffer): void {
    const { host } = this;
    const { connection } = client.session;
    if (client.connect !== null) {
      connection.close('it sent a second connect request');
      return;
    }
    const request = parseConnectRequest(frame);
    if (typeof request === 'string') {
      host.log.warn(`closed the connection from ${connection.remote}: bad connect request`, {
        reason: request,
      });
      connection.close(request);
      return;
    }
    if (!this.admit(client, request)) return;
    const { epoch, isReadOnly } = host;
    const problem = connectProblem(request, { tree: host.replica.tree, epoch, isReadOnly });
    if (problem !== null) {
      // Inner clients ask every second until the quorum is back, which would fill the log.
      host.log[connection.isInner ? 'debug' : 'info'](`refused ${connection.remote}: ${problem}`);
      connection.close(problem);
      return;
    }
    // Nothing is read until the session is settled.
    connection.pause();
    client.connect = request;
    client.askedAtMs = host.nowMs();
    const { minSessionTimeoutMs: min, maxSessionTimeoutMs: max } = this.rules;
    client.timeoutMs = Math.min(Math.max(request.timeoutMs, min), max);
    if (request.session.isNone) this.create(client);
    else this.resumeSession(client, request);
  }

  /**
   * The last leader did not answer the request for this session, and the new leader's history does
   * not settle it: asks the new leader.
   */
  askAgain({ connect, wanted, timeoutMs }: Client): void {
    const { upstream } = this.host;
    if (upstream === null || connect === null) return;
    if (connect.session.isNone) requestSession(upstream, wanted, timeoutMs);
    else upstream.revalidate(wanted, timeoutMs);
  }

  /** `lastZxid`: the last transaction that the leader has proposed, as far as it says so. */
  accept(client: Client, id: SessionId, lastZxid: Zxid = 0): void {
    const { connection } = client.session;
    const request = client.connect;
    client.connect = null;
    if (!connection.isUsable) return;
    connection.send(
      encodeConnectResponse({
        timeoutMs: client.timeoutMs,
        session: id,
        password: Buffer.from(sessionPassword(id)),
        readOnly: this.host.isReadOnly,
        hasReadOnly: request?.hasReadOnly ?? false,
      }),
    );
    // An observer hears of a transaction only when it is committed.
    client.sinceZxid = Math.max(this.rules.lastLogged(), lastZxid);
    client.session.establish(id, client.timeoutMs);
    if (request?.session.isNone === true) this.noteCreated(client);
  }

  /** Timeout 0 tells the client that its session is gone. */
  refuse(client: Client): void {
    const { connection } = client.session;
    const hasReadOnly = client.connect?.hasReadOnly ?? false;
    connection.send(encodeConnectRefusal(hasReadOnly, this.host.isReadOnly));
    this.forget(client);
    client.connect = null;
    connection.end();
  }

  /** The session does not belong to this connection any more. */
  forget(client: Client): void {
    if (this.bySession.get(client.wanted) === client) this.bySession.delete(client.wanted);
  }

  private admit({ session }: Client, request: ConnectRequest): boolean {
    const { replica, throttle } = this.host;
    const { counters, summaries } = replica.metrics;
    const fresh = this.host.newSessionsOf(session.connection) === null ? 'global' : 'local';
    const kind = request.session.isNone ? fresh : 'renew';
    if (!throttle.admit(kind, this.host.nowMs())) {
      this.throttled(session.connection);
      return false;
    }
    summaries.connection_token_deficit.note(throttle.deficit);
    counters.connection_request_count += 1;
    return true;
  }

  private throttled(connection: ClientConnection): void {
    const hidden = this.bursts.open('throttled');
    if (hidden !== null) {
      const why = 'too many connect at once; connection_throttle_tokens allows more';
      this.host.log.warn(`closed the connection from ${connection.remote}: ${why}`, { hidden });
    }
    connection.close('the connection throttle has no token left', 'throttled');
  }

  private create(client: Client): void {
    const id = this.newId();
    const { upstream } = this.host;
    const localSessions = this.host.newSessionsOf(client.session.connection);
    client.wanted = id;
    this.bySession.set(id, client);
    if (localSessions !== null) {
      localSessions.open(id, client.timeoutMs);
      this.accept(client, id);
    } else if (upstream !== null) {
      requestSession(upstream, id, client.timeoutMs);
    }
  }

  /** A board whose clock stands still without power may start twice at the same time. */
  private newId(): SessionId {
    let id = this.ids.next();
    while (this.host.replica.tree.sessions.has(id)) id = this.ids.next();
    return id;
  }

  private resumeSession(client: Client, request: ConnectRequest): void {
    const { session } = request;
    const { replica, localSessions, upstream } = this.host;
    replica.metrics.counters.connection_revalidate_count += 1;
    if (!isSessionPassword(session, request.password)) {
      this.refuse(client);
      return;
    }
    const other = this.bySession.get(session);
    other?.session.connection.close('its session has come back on another connection');
    client.wanted = session;
    this.bySession.set(session, client);
    const isLocal = localSessions?.touch(session, client.timeoutMs) === true;
    if (isLocal) this.accept(client, session);
    else upstream?.revalidate(session, client.timeoutMs);
  }

  /** As in ZooKeeper, a new session counts as a reply, and a resumed session does not. */
  private noteCreated({ session: { connection }, askedAtMs }: Client): void {
    const { host } = this;
    const { lastZxid } = host.replica.tree;
    const nowMs = host.nowMs();
    const latencyMs = Math.max(0, Math.floor(nowMs - askedAtMs));
    const wallMs = host.wallMsAt(nowMs);
    connection.stats.noteReply(OpCode.createSession, 0, lastZxid, latencyMs, wallMs);
    host.noteLatency(latencyMs, host.newSessionsOf(connection) === null);
  }
}
