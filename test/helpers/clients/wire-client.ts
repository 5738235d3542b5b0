/**
 * A low-level connection to a client port, for testing handshakes, session moves and malformed
 * requests. It sends no pings, so only the test's requests keep its session alive.
 */
import net from 'node:net';
import {
  type ConnectRequest,
  type ConnectResponse,
  decodeConnectResponse,
  encodeConnectRequest,
  PASSWORD_BYTES,
} from '../../../node/common/jute/connect.ts';
import { FrameParser } from '../../../node/common/jute/frame-parser.ts';
import { JuteReader } from '../../../node/common/jute/reader.ts';
import { decodeReplyHeader, type ReplyHeader } from '../../../node/common/jute/reply-decoder.ts';
import { encodeRequestFrame } from '../../../node/common/jute/requests.ts';
import { JuteWriter } from '../../../node/common/jute/writer.ts';
import { Xid } from '../../../node/common/jute/xids.ts';
import type { Request } from '../../../node/core/request/requests.ts';
import { NO_SESSION, type SessionId } from '../../../node/core/session-id.ts';
import { withTimeout } from '../system/processes.ts';

const WAIT_MS = 20_000;
const FRAME_BYTES_MAX = 16 * 1024 * 1024;

export interface WireReply extends ReplyHeader {
  /** Positioned after the header. */
  readonly body: JuteReader;
}

/** Needed to resume a session. */
export interface Credentials {
  readonly session: SessionId;
  readonly password: Uint8Array;
}

export class WireClient {
  private readonly socket: net.Socket;
  private readonly parser = new FrameParser(FRAME_BYTES_MAX);
  private readonly frames: Buffer[] = [];
  private readonly waitMs: number;
  private isClosed = false;
  private hasPinged = false;
  private wake: () => void = () => undefined;

  /** `waitMs` is the timeout for every wait. */
  static async open(port: number, waitMs = WAIT_MS): Promise<WireClient> {
    const socket = net.connect({ port, host: '127.0.0.1', noDelay: true });
    const client = new WireClient(socket, waitMs);
    await new Promise((resolve, reject) => {
      socket.once('connect', resolve);
      socket.once('error', reject);
    });
    return client;
  }

  /** `socket` may still be connecting. */
  constructor(socket: net.Socket, waitMs = WAIT_MS) {
    this.waitMs = waitMs;
    this.socket = socket;
    socket.on('error', () => undefined);
    socket.on('data', (chunk) => {
      this.parser.push(chunk);
      for (let frame = this.parser.next(); frame !== null; frame = this.parser.next()) {
        this.frames.push(Buffer.from(frame));
      }
      this.wake();
    });
    socket.on('close', () => {
      this.isClosed = true;
      this.wake();
    });
  }

  get isOpen(): boolean {
    return !this.isClosed;
  }

  /** Sends a connect request. Returns the response, or null if the connection closes. */
  async handshake(request: Partial<ConnectRequest> = {}): Promise<ConnectResponse | null> {
    this.sendRaw(
      encodeConnectRequest({
        protocolVersion: 0,
        lastZxidSeen: 0,
        timeoutMs: 10_000,
        session: NO_SESSION,
        password: new Uint8Array(PASSWORD_BYTES),
        readOnly: false,
        hasReadOnly: true,
        ...request,
      }),
    );
    const frame = await this.frame();
    return frame === null ? null : decodeConnectResponse(frame);
  }

  send(xid: number, request: Request): void {
    this.hasPinged ||= xid === Xid.ping;
    const writer = new JuteWriter();
    encodeRequestFrame(writer, xid, request);
    this.sendRaw(writer.take());
  }

  sendRaw(bytes: Uint8Array | string): void {
    this.socket.write(bytes);
  }

  /** The next response or event, or null if the connection closes. */
  async reply(): Promise<WireReply | null> {
    const frame = await this.frame();
    if (frame === null) return null;
    const body = new JuteReader(frame);
    const header = decodeReplyHeader(body);
    // Picket sends these while it delays a request.
    const isKeepAlive = header.xid === Xid.ping && header.zxid < 0 && !this.hasPinged;
    return isKeepAlive ? await this.reply() : { ...header, body };
  }

  async call(xid: number, request: Request): Promise<WireReply | null> {
    this.send(xid, request);
    return await this.reply();
  }

  /** The next frame without its length prefix, or null if the connection closes. */
  async frame(): Promise<Buffer | null> {
    await this.until('a frame', () => this.frames.length > 0 || this.isClosed);
    return this.frames.shift() ?? null;
  }

  /** Resolves when the other end has closed the connection. */
  async awaitClosed(): Promise<void> {
    await this.until('the connection to close', () => this.isClosed);
  }

  /** Stops reading until `resume`, so that the kernel's buffers fill. */
  pause(): void {
    this.socket.pause();
  }

  resume(): void {
    this.socket.resume();
  }

  /** Closes the connection but not the session, like a crashed client. */
  drop(): void {
    this.socket.destroy();
  }

  /** Like `drop`, but waits until the server has closed its side, and so no longer lists it. */
  async end(): Promise<void> {
    this.socket.end();
    await this.awaitClosed();
  }

  private async until(what: string, condition: () => boolean): Promise<void> {
    const waitLoop = async (): Promise<void> => {
      while (!condition()) {
        await new Promise<void>((resolve) => {
          this.wake = resolve;
        });
      }
    };
    await withTimeout(this.waitMs, what, waitLoop());
  }
}
