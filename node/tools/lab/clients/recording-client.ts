/**
 * The client used by the lab and the simulator. It pipelines requests, moves its session to another
 * server when a connection breaks, and opens a new session when the old one ends. It records all
 * requests, responses and events in a history for the checkers.
 */
import type { Transport } from '../../../client/session/transport.ts';
import {
  decodeConnectResponse,
  encodeConnectRequest,
  PASSWORD_BYTES,
} from '../../../common/jute/connect.ts';
import { FrameParser } from '../../../common/jute/frame-parser.ts';
import { JuteReader } from '../../../common/jute/reader.ts';
import { decodeReplyHeader, decodeWatcherEvent } from '../../../common/jute/reply-decoder.ts';
import { encodeRequestFrame } from '../../../common/jute/requests.ts';
import { JuteWriter } from '../../../common/jute/writer.ts';
import type { Prng } from '../../../core/prng.ts';
import { OpCode } from '../../../core/request/op-code.ts';
import type { Request } from '../../../core/request/requests.ts';
import { NO_SESSION, type SessionId } from '../../../core/session-id.ts';
import type { Zxid } from '../../../core/zxid.ts';
import { ClientWatches } from './client-watches.ts';
import { decodeReplyBody } from './decode-reply.ts';
import type { ClientHistory, Operation, Outcome, SessionRecord } from './history.ts';
import { type ClientIdentity, digestUser } from './identity.ts';

const FRAME_BYTES_MAX = 4 * 1024 * 1024;
const CONNECT_TIMEOUT_MS = 1000;
const RECONNECT_BACKOFF_MS = 20;
const WATCHER_EVENT_XID = -1;
const PING_XID = -2;
const AUTH_XID = -4;
const SET_WATCHES_XID = -8;

/** A client's clock and network: real in the lab, simulated in the simulator. */
export interface ClientEnvironment {
  nowMs(): number;
  schedule(delayMs: number, action: () => void): void;
  connect(server: string): Transport;
}

type OnOutcome = (outcome: Outcome) => void;

export interface RecordingClientOptions {
  readonly name: string;
  readonly address: string;
  readonly environment: ClientEnvironment;
  readonly prng: Prng;
  /** Addresses in the format that `ClientEnvironment.connect` accepts. */
  readonly servers: readonly string[];
  readonly timeoutMs: number;
  readonly history: ClientHistory;
  /** `name:password`, sent as digest authentication on each connection. */
  readonly credentials?: string | undefined;
  /** Restore watches on each new connection, as ZooKeeper's clients do. */
  readonly restoresWatches?: boolean;
  /** Restart xids at 1 on each connection, even within a session. */
  readonly restartsXids?: boolean;
  /** Called when the client may send another request. */
  readonly onIdle?: () => void;
  readonly onConnection?: (state: 'connected' | 'disconnected' | 'expired', server: string) => void;
  /** Called when a request is sent. The returned callback receives the outcome. */
  readonly onRequest?: (operation: Operation) => OnOutcome;
  /** Try servers round-robin from this index. Default: random order. */
  readonly firstServer?: number;
  /** Covers both the connection and the handshake. */
  readonly connectTimeoutMs?: number;
}

export class RecordingClient {
  readonly name: string;
  readonly environment: ClientEnvironment;
  readonly prng: Prng;
  readonly history: ClientHistory;
  private readonly options: RecordingClientOptions;
  private socket: Transport | null = null;
  private parser = new FrameParser(FRAME_BYTES_MAX);
  private session: SessionRecord | null = null;
  private password = new Uint8Array(PASSWORD_BYTES);
  private isEstablished = false;
  private lastZxid: Zxid = 0;
  /**
   * The zxid for SetWatches. A watch event does not advance it, because more events of the same
   * transaction may be pending.
   */
  private lastResponseZxid: Zxid = 0;
  private readonly watches = new ClientWatches();
  private readonly identity: ClientIdentity;
  private nextXid = 1;
  private connection = 0;
  private server = '';
  private readonly inFlight: { operation: Operation; onEnd: OnOutcome | undefined }[] = [];
  private lastReceivedMs = 0;
  private establishedMs = 0;
  private isStopped = false;
  private isClosing = false;

  constructor(options: RecordingClientOptions) {
    this.options = options;
    const { address, credentials } = options;
    this.identity = { address, user: credentials === undefined ? null : digestUser(credentials) };
    this.name = options.name;
    this.prng = options.prng;
    this.history = options.history;
    this.environment = options.environment;
  }

  get isConnected(): boolean {
    return this.isEstablished;
  }

  /** ZooKeeper's clients abandon a server after two thirds of the session timeout. */
  get isServerUnresponsive(): boolean {
    if (!this.isEstablished || this.session === null) return false;
    return this.environment.nowMs() - this.lastReceivedMs > (this.session.timeoutMs * 2) / 3;
  }

  get hasStopped(): boolean {
    return this.isStopped;
  }

  get pending(): number {
    return this.inFlight.length;
  }

  get restartsXids(): boolean {
    return this.options.restartsXids === true;
  }

  /** Null before the first session and after an expiry. */
  get sessionId(): SessionId | null {
    return this.session?.id ?? null;
  }

  get sessionRecord(): SessionRecord | null {
    return this.session;
  }

  start(): void {
    this.connect();
  }

  /** Disconnects permanently and lets the session expire. */
  stop(): void {
    this.isStopped = true;
    this.disconnect();
  }

  forceReconnect(): void {
    if (this.socket !== null) this.handleConnectionLoss();
  }

  request(request: Request): Operation | null {
    if (!this.isEstablished || this.socket === null || this.session === null) return null;
    if (this.isClosing) return null;
    const xid = this.nextXid;
    this.nextXid += 1;
    return this.submit(this.session, xid, request);
  }

  private submit(session: SessionRecord, xid: number, request: Request): Operation {
    const operation: Operation = {
      client: this.name,
      session,
      connection: this.connection,
      xid,
      request,
      invokedMs: this.environment.nowMs(),
      seenZxid: this.lastZxid,
      doneMs: Number.POSITIVE_INFINITY,
      outcome: { type: 'pending' },
    };
    this.history.operations.push(operation);
    this.inFlight.push({ operation, onEnd: this.options.onRequest?.(operation) });
    if (request.type === OpCode.closeSession) this.isClosing = true;
    this.send(xid, request);
    return operation;
  }

  private send(xid: number, request: Request): void {
    const writer = new JuteWriter();
    encodeRequestFrame(writer, xid, request);
    this.socket?.write(writer.take());
  }

  private connect(): void {
    if (this.isStopped) return;
    const { prng, servers, firstServer } = this.options;
    const roundRobin =
      firstServer === undefined
        ? undefined
        : servers[(firstServer + this.connection) % servers.length];
    const host = roundRobin ?? prng.pick(servers);
    this.server = host;
    const socket = this.environment.connect(host);
    this.socket = socket;
    this.connection += 1;
    this.parser = new FrameParser(FRAME_BYTES_MAX);
    this.lastReceivedMs = this.environment.nowMs();
    socket.on('error', () => undefined);
    socket.on('data', (chunk) => {
      if (this.socket === socket) this.read(chunk);
    });
    socket.on('close', () => {
      if (this.socket !== socket) return;
      if (this.isEstablished) {
        const atMs = this.environment.nowMs();
        const sinceMs = this.establishedMs;
        this.history.losses.push({ client: this.name, server: host, sinceMs, atMs });
      }
      this.handleConnectionLoss();
    });
    socket.once('connect', () => {
      if (this.socket === socket) this.sendConnectRequest();
    });
    const { connection } = this;
    this.environment.schedule(this.options.connectTimeoutMs ?? CONNECT_TIMEOUT_MS, () => {
      if (this.connection === connection && !this.isEstablished) this.handleConnectionLoss();
    });
  }

  private sendConnectRequest(): void {
    this.socket?.write(
      encodeConnectRequest({
        protocolVersion: 0,
        lastZxidSeen: this.lastZxid,
        timeoutMs: this.options.timeoutMs,
        session: this.session?.id ?? NO_SESSION,
        password: this.password,
        readOnly: false,
        hasReadOnly: true,
      }),
    );
  }

  private handleConnectionLoss(): void {
    this.disconnect();
    this.scheduleReconnect();
  }

  private disconnect(): void {
    const { socket } = this;
    if (this.isEstablished) this.options.onConnection?.('disconnected', this.server);
    this.socket = null;
    this.isEstablished = false;
    socket?.destroy();
    // The outcome of the requests in flight will never be known.
    for (const { operation, onEnd } of this.inFlight.splice(0)) {
      operation.outcome = { type: 'unknown' };
      operation.doneMs = this.environment.nowMs();
      onEnd?.(operation.outcome);
    }
    if (this.isClosing) this.endSession('closed');
  }

  private scheduleReconnect(): void {
    if (this.isStopped) return;
    this.environment.schedule(RECONNECT_BACKOFF_MS + this.prng.below(RECONNECT_BACKOFF_MS), () => {
      if (this.socket === null) this.connect();
    });
  }

  private endSession(how: 'closed' | 'expired'): void {
    if (this.session !== null) {
      this.session.end = { how, atMs: this.environment.nowMs() };
    }
    this.session = null;
    this.password = new Uint8Array(PASSWORD_BYTES);
    this.isClosing = false;
    // A new session starts without any state from the previous one.
    this.lastZxid = 0;
    this.lastResponseZxid = 0;
    this.watches.clear();
    this.nextXid = 1;
  }

  private read(chunk: Buffer): void {
    this.parser.push(chunk);
    this.lastReceivedMs = this.environment.nowMs();
    for (let frame = this.parser.next(); frame !== null; frame = this.parser.next()) {
      if (this.isEstablished) this.handleReply(new JuteReader(Buffer.from(frame)));
      else this.onConnectResponse(Buffer.from(frame));
      if (this.socket === null) return;
    }
    if (this.isEstablished) this.options.onIdle?.();
  }

  private onConnectResponse(frame: Buffer): void {
    const { timeoutMs, session, password } = decodeConnectResponse(frame);
    const nowMs = this.environment.nowMs();
    if (timeoutMs === 0) {
      this.options.onConnection?.('expired', this.server);
      this.endSession('expired');
      this.handleConnectionLoss();
      return;
    }
    if (this.session === null) {
      const { name: client, identity } = this;
      this.session = { client, id: session, timeoutMs, sinceMs: nowMs, identity, end: null };
      this.history.sessions.push(this.session);
    }
    this.password = Uint8Array.from(password ?? new Uint8Array(PASSWORD_BYTES));
    this.isEstablished = true;
    this.establishedMs = nowMs;
    const { session: record, connection, server } = this;
    this.history.connections.push({ session: record, connection, server, atMs: nowMs });
    this.options.onConnection?.('connected', server);
    this.sendAuthAndWatches(record);
    this.schedulePing(connection, timeoutMs);
  }

  /** These requests must come first on each connection. */
  private sendAuthAndWatches(session: SessionRecord): void {
    const { credentials, restoresWatches, restartsXids } = this.options;
    if (restartsXids === true) this.nextXid = 1;
    if (credentials !== undefined) {
      const auth = Buffer.from(credentials);
      this.send(AUTH_XID, { type: OpCode.auth, scheme: 'digest', auth });
    }
    if (restoresWatches !== true) return;
    const request = this.watches.buildSetWatches(this.lastResponseZxid);
    if (request !== null) this.submit(session, SET_WATCHES_XID, request);
  }

  private schedulePing(connection: number, timeoutMs: number): void {
    this.environment.schedule(timeoutMs / 3, () => {
      if (this.connection !== connection || !this.isEstablished) return;
      if (this.isServerUnresponsive) {
        this.handleConnectionLoss();
        return;
      }
      this.send(PING_XID, { type: OpCode.ping });
      this.schedulePing(connection, timeoutMs);
    });
  }

  private handleReply(reader: JuteReader): void {
    const { xid, zxid, err } = decodeReplyHeader(reader);
    const nowMs = this.environment.nowMs();
    if (zxid > 0) this.lastZxid = Math.max(this.lastZxid, zxid);
    if (xid === PING_XID) return;
    if (xid === AUTH_XID) {
      if (err !== 0) this.history.problems.push(`${this.name} got auth error ${err}`);
      return;
    }
    if (xid === WATCHER_EVENT_XID) {
      const { type, path } = decodeWatcherEvent(reader);
      if (this.session === null) return;
      const { session, connection } = this;
      this.watches.onEvent(type, path);
      const order = this.history.nextOrder();
      this.history.events.push({ session, connection, type, path, zxid, atMs: nowMs, order });
      return;
    }
    const { operation, onEnd } = this.inFlight.shift() ?? {};
    if (operation === undefined || operation.xid !== xid) {
      this.history.problems.push(
        `${this.name} at ${nowMs}: got reply ${xid}, expected ${operation?.xid ?? 'none'}`,
      );
      this.handleConnectionLoss();
      return;
    }
    operation.doneMs = nowMs;
    operation.outcome =
      err === 0
        ? { type: 'ok', zxid, result: decodeReplyBody(operation.request, reader) }
        : { type: 'error', zxid, err };
    this.lastResponseZxid = Math.max(this.lastResponseZxid, zxid);
    this.watches.onReply(operation);
    onEnd?.(operation.outcome);
    this.history.recordReply(operation);
    if (operation.request.type === OpCode.closeSession) this.handleConnectionLoss();
  }
}
