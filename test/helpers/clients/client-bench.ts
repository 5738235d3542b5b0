/**
 * A ClientService in isolation: virtual time, fake sockets and a fake leader that records requests.
 * The test decides what is committed.
 */
import assert from 'node:assert/strict';
import { EventEmitter } from 'node:events';
import { loadConfig } from '../../../node/common/config/load-config.ts';
import {
  decodeConnectResponse,
  encodeConnectRequest,
  PASSWORD_BYTES,
} from '../../../node/common/jute/connect.ts';
import { FrameParser } from '../../../node/common/jute/frame-parser.ts';
import { JuteReader } from '../../../node/common/jute/reader.ts';
import { decodeReplyHeader } from '../../../node/common/jute/reply-decoder.ts';
import { encodeRequestFrame } from '../../../node/common/jute/requests.ts';
import { encodeTxn } from '../../../node/common/jute/txns.ts';
import { JuteWriter } from '../../../node/common/jute/writer.ts';
import type { ClusterKey } from '../../../node/core/boards/key-forms.ts';
import { LIMITS } from '../../../node/core/limits.ts';
import { OpCode } from '../../../node/core/request/op-code.ts';
import type { Request } from '../../../node/core/request/requests.ts';
import { NO_SESSION, type SessionId } from '../../../node/core/session-id.ts';
import { DataTree } from '../../../node/core/tree/data-tree.ts';
import type { Txn } from '../../../node/core/tree/txn.ts';
import type { Zxid } from '../../../node/core/zxid.ts';
import { ClientConnection } from '../../../node/server/net/client/client-connection.ts';
import { ConnectionStats, PortStats } from '../../../node/server/net/client/connection-stats.ts';
import { OutboundBacklog } from '../../../node/server/net/client/outbound-backlog.ts';
import { ReadScheduler } from '../../../node/server/net/client/read-scheduler.ts';
import { formatJavaAddress } from '../../../node/server/net/java-address.ts';
import type { Socket } from '../../../node/server/net/network.ts';
import { ClientService } from '../../../node/server/sessions/client-service.ts';
import { buildClientOptions } from '../../../node/server/sessions/client-service-options.ts';
import type { Upstream } from '../../../node/server/sessions/upstream.ts';
import { Replica } from '../../../node/storage/replica/replica.ts';
import { quietLog } from '../mqtt/mqtt.ts';
import { VirtualClock } from '../sim/virtual-time.ts';

export const TIMEOUT_MS = 12_000;
const MB = 1024 * 1024;
export const OPEN = [{ perms: 31, id: { scheme: 'world', id: 'anyone' } }];
const SERVERS = [1, 2, 3].map((sid) => `server.${sid}=10.0.0.${sid}:2888:3888`);

/** A socket that only records the frames written to it. */
export class FakeSocket extends EventEmitter implements Socket {
  writableLength = 0;
  /** If set, each write waits for `acceptWrite`. */
  isSlow = false;
  private readonly writes: (() => void)[] = [];
  destroyed = false;
  readonly parser = new FrameParser(MB);

  write(bytes: Uint8Array, done?: () => void): boolean {
    this.writableLength += bytes.length;
    this.writes.push(() => {
      this.writableLength -= bytes.length;
      this.parser.push(Buffer.from(bytes));
      done?.();
    });
    if (!this.isSlow) this.acceptWrite();
    return !this.isSlow;
  }

  acceptWrite(): void {
    this.writes.shift()?.();
  }

  destroy(): void {
    if (this.destroyed) return;
    this.destroyed = true;
    this.emit('close');
  }

  end(): void {}
  pause(): void {}
  resume(): void {}
  setNoDelay(): void {}
  setKeepAlive(): void {}
}

export type Credentials = Pick<TestClient, 'session' | 'password'>;

/** One client on its own connection. */
export class TestClient {
  readonly socket = new FakeSocket();
  readonly connection: ClientConnection;
  session: SessionId = NO_SESSION;
  password: Uint8Array = new Uint8Array(PASSWORD_BYTES);
  private readonly bench: ClientServiceHarness;

  constructor(bench: ClientServiceHarness, id: number, isInProcess: boolean, address: string) {
    this.bench = bench;
    const { clients, clock } = bench;
    this.connection = new ClientConnection({
      id,
      remote: formatJavaAddress(address, 1),
      isInProcess,
      socket: this.socket,
      stats: new ConnectionStats(0),
      portStats: new PortStats(),
      words: new Set(),
      frameBytesMax: MB,
      outboundBytesMax: MB,
      replyBytesMax: MB,
      portBacklog: bench.backlog,
      readScheduler: new ReadScheduler(clock),
      handshakeTimeoutMs: 60_000,
      handlers: {
        onFrame: (connection, frame) => clients.onFrame(connection, frame),
        onFourLetterWord: () => undefined,
        onClose: (connection) => clients.onClose(connection),
        onMisbehavior: () => undefined,
        onDirty: () => undefined,
      },
      timers: clock,
    });
    clients.onOpen(this.connection);
  }

  get isOpen(): boolean {
    return !this.socket.destroyed;
  }

  sendConnectRequest(readOnly = false, previous?: Credentials, wantsReplay = false): void {
    const request = encodeConnectRequest({
      protocolVersion: 0,
      lastZxidSeen: 0,
      timeoutMs: TIMEOUT_MS,
      session: previous?.session ?? NO_SESSION,
      password: previous?.password ?? new Uint8Array(PASSWORD_BYTES),
      readOnly,
      hasReadOnly: true,
      wantsReplay,
    });
    this.socket.emit('data', Buffer.from(request));
    this.bench.clock.time.runFor(0);
  }

  readConnectResponse(): void {
    this.connection.flush();
    const frame = this.socket.parser.next();
    assert.ok(frame !== null, 'a connect response was sent');
    const { session, password } = decodeConnectResponse(Buffer.from(frame));
    this.session = session;
    if (password !== null) this.password = password;
  }

  send(xid: number, request: Request): void {
    const writer = new JuteWriter();
    encodeRequestFrame(writer, xid, request);
    this.socket.emit('data', Buffer.from(writer.take()));
  }

  sendBytes(frame: Uint8Array): void {
    this.socket.emit('data', Buffer.from(new JuteWriter().buffer(frame).take()));
  }

  /** The replies since the last call, each as `XID@COUNTER`, where COUNTER is that of its zxid. */
  replies(): string[] {
    this.connection.flush();
    const replies: string[] = [];
    for (let frame = this.socket.parser.next(); frame !== null; frame = this.socket.parser.next()) {
      const { xid, zxid } = decodeReplyHeader(new JuteReader(Buffer.from(frame)));
      replies.push(`${xid}@${zxid % 2 ** 32}`);
    }
    return replies;
  }
}

export class ClientServiceHarness {
  readonly clock = new VirtualClock(1_000_000);
  readonly backlog = new OutboundBacklog<ClientConnection>(4 * MB, MB, this.clock);
  readonly clients: ClientService;
  readonly replica = new Replica(new DataTree(), null);
  /** Requests sent to the current leader: `cxid:op`, `sync cxid`, `revalidate`. */
  forwarded: string[] = [];
  /** Sessions that the leader was asked to create. */
  readonly sessions: SessionId[] = [];
  readonly touchedAtMs = new Map<string, number>();
  leaderRenewsSessions = true;
  epoch = 1;
  /** The last zxid that this server has logged, possibly not yet applied. */
  lastLogged = 0;
  private zxid = 0x100000000;
  private clientCount = 0;
  readonly upstream: Upstream = {
    request: (session, cxid, opCode) => {
      this.forwarded.push(`${cxid}:${opCode}`);
      if (opCode === OpCode.createSession) this.sessions.push(session);
    },
    sync: (_session, cxid) => {
      this.forwarded.push(`sync ${cxid}`);
    },
    revalidate: () => {
      this.forwarded.push('revalidate');
    },
    renew: (_session, id) => {
      if (this.leaderRenewsSessions) this.forwarded.push(`renew ${id}`);
      return this.leaderRenewsSessions;
    },
    touch: (session) => this.touchedAtMs.set(`${session}`, this.clock.nowMs()),
  };

  constructor(lines: readonly string[] = [], clusterKey?: ClusterKey, sid = 1) {
    const text = ['dataDir=/data', 'clientPort=2181', ...SERVERS, ...lines].join('\n');
    const { config } = loadConfig(text, {
      file: 'zoo.cfg',
      readText: (file) => ({ '/data/myid': `${sid}`, '/key': String(clusterKey?.first) })[file],
      hostNames: [],
    });
    this.clients = new ClientService({
      ...buildClientOptions(config, 3),
      clusterKey,
      limits: LIMITS,
      replica: this.replica,
      lastLogged: () => this.lastLogged,
      clock: this.clock,
      log: quietLog,
      ownAddresses: () => [`10.0.0.${sid}`],
    });
    this.clients.begin(this.upstream, this.epoch);
    this.apply(NO_SESSION, 0, {
      type: OpCode.create,
      path: '/a',
      data: null,
      acl: OPEN,
      ephemeral: false,
      parentCversion: 1,
    });
  }

  connect(isInProcess = false, address = '127.0.0.1'): TestClient {
    this.clientCount += 1;
    return new TestClient(this, this.clientCount, isInProcess, address);
  }

  /** An in-process client, which gets its session immediately. */
  inProcessClient(): TestClient {
    const client = this.connect(true);
    client.sendConnectRequest();
    client.readConnectResponse();
    this.clock.time.runFor(0);
    return client;
  }

  /** An idle client with a session. With `wantsReplay`, it opts in as the library does. */
  client(wantsReplay = false): TestClient {
    const client = this.connect();
    client.sendConnectRequest(false, undefined, wantsReplay);
    this.commitSession();
    client.readConnectResponse();
    this.clock.time.runFor(0);
    this.forwarded = [];
    return client;
  }

  /** The session of `previous`, on a new connection. */
  resume(previous: TestClient, lastZxid?: Zxid): TestClient {
    const client = this.connect();
    client.sendConnectRequest(false, previous);
    this.clients.revalidated(previous.session, true, lastZxid);
    client.readConnectResponse();
    this.clock.time.runFor(0);
    return client;
  }

  commitSession(): void {
    const session = this.sessions.at(-1);
    assert.ok(session !== undefined, 'a session was requested');
    this.apply(session, 0, { type: OpCode.createSession, timeoutMs: TIMEOUT_MS });
  }

  apply(session: SessionId, cxid: number, txn: Txn): void {
    this.zxid += 1;
    const header = { session, cxid, zxid: this.zxid, timeMs: 0 };
    const bytes = encodeTxn(new JuteWriter(), header, txn);
    this.clients.beforeApply(bytes);
    this.clients.applied(this.replica.apply({ zxid: this.zxid, txn: bytes }));
  }

  commitSetData({ session }: TestClient, cxid: number, version: number): void {
    this.apply(session, cxid, { type: OpCode.setData, path: '/a', data: null, version });
  }

  loseLeader(): void {
    this.clients.suspend();
    this.forwarded = [];
  }

  /** Connects to a leader: one of a new epoch, or the same one over a new link. */
  connectLeader(isNew = true, isOldLinkClosed = true): void {
    if (isNew) this.epoch += 1;
    this.clients.begin(this.upstream, this.epoch, isOldLinkClosed);
    this.clock.time.runFor(0);
  }
}
