/**
 * A client during a failover. It repeatedly sets one znode, one request at a time, and records
 * the time of each acknowledgment. A lost connection counts as an error, and the writer resumes its
 * session on the next server.
 */
import net from 'node:net';
import type { HostPort } from '../../node/client/session/connect-string.ts';
import {
  type ConnectRequest,
  decodeConnectResponse,
  encodeConnectRequest,
  PASSWORD_BYTES,
} from '../../node/common/jute/connect.ts';
import { FrameParser } from '../../node/common/jute/frame-parser.ts';
import { JuteReader } from '../../node/common/jute/reader.ts';
import { decodeReplyHeader } from '../../node/common/jute/reply-decoder.ts';
import { encodeRequestFrame } from '../../node/common/jute/requests.ts';
import { JuteWriter } from '../../node/common/jute/writer.ts';
import { OpCode } from '../../node/core/request/op-code.ts';
import type { Request } from '../../node/core/request/requests.ts';
import { NO_SESSION } from '../../node/core/session-id.ts';

const FRAME_BYTES_MAX = 1024 * 1024;
const SESSION_TIMEOUT_MS = 30_000;
const RETRY_MS = 5;

export class FailoverWriter {
  /** Lost connections and rejected requests. */
  errors = 0;
  /** When each write was acknowledged, by `performance.now()`. */
  readonly ackedAtMs: number[] = [];
  private readonly servers: readonly HostPort[];
  private readonly request: Request;
  private readonly sessionTimeoutMs: number;
  private readonly writer = new JuteWriter();
  private credentials: Pick<ConnectRequest, 'session' | 'password'> = {
    session: NO_SESSION,
    password: new Uint8Array(PASSWORD_BYTES),
  };
  private socket: net.Socket | null = null;
  private dials = 0;
  private xid = 0;
  private isStopped = false;

  /** Connects to the first server first. The znode must exist. */
  constructor(
    servers: readonly HostPort[],
    path: string,
    data: Uint8Array,
    sessionTimeoutMs = SESSION_TIMEOUT_MS,
  ) {
    this.sessionTimeoutMs = sessionTimeoutMs;
    this.servers = servers;
    this.request = { type: OpCode.setData, path, data, version: -1 };
  }

  start(): void {
    if (this.isStopped) return;
    const { host, port } = this.servers[this.dials % this.servers.length] ?? { host: '', port: 0 };
    this.dials += 1;
    const socket = net.connect({ host, port, noDelay: true });
    const parser = new FrameParser(FRAME_BYTES_MAX);
    let hasSession = false;
    this.socket = socket;
    // The connect timeout here and the read timeout below are those of ZooKeeper's Java client.
    socket.setTimeout(this.sessionTimeoutMs / this.servers.length);
    socket.on('timeout', () => socket.destroy());
    socket.on('connect', () => {
      socket.write(
        encodeConnectRequest({
          protocolVersion: 0,
          lastZxidSeen: 0,
          timeoutMs: this.sessionTimeoutMs,
          ...this.credentials,
          readOnly: false,
          hasReadOnly: true,
        }),
      );
    });
    socket.on('data', (chunk) => {
      parser.push(chunk);
      for (let frame = parser.next(); frame !== null; frame = parser.next()) {
        if (hasSession) this.onResponse(frame);
        else this.onConnectResponse(frame);
        hasSession = true;
      }
    });
    socket.on('error', () => undefined);
    socket.on('close', () => this.onConnectionLost());
  }

  stop(): void {
    this.isStopped = true;
    this.socket?.destroy();
  }

  private onConnectResponse(frame: Buffer): void {
    const { session, password, timeoutMs } = decodeConnectResponse(frame);
    // A timeout of 0 means that the session expired; the next connection starts a new one.
    const isValid = timeoutMs > 0 && password !== null;
    this.credentials = isValid
      ? { session, password: Uint8Array.from(password) }
      : { session: NO_SESSION, password: new Uint8Array(PASSWORD_BYTES) };
    this.socket?.setTimeout((this.sessionTimeoutMs * 2) / 3);
    if (isValid) this.write();
    else this.socket?.destroy();
  }

  private onResponse(frame: Buffer): void {
    const { xid, err } = decodeReplyHeader(new JuteReader(frame));
    if (xid !== this.xid) return;
    if (err === 0) this.ackedAtMs.push(performance.now());
    else this.errors += 1;
    this.write();
  }

  private write(): void {
    this.xid += 1;
    encodeRequestFrame(this.writer, this.xid, this.request);
    this.socket?.write(Uint8Array.from(this.writer.take()));
  }

  private onConnectionLost(): void {
    if (this.isStopped) return;
    this.errors += 1;
    setTimeout(() => this.start(), RETRY_MS);
  }
}
