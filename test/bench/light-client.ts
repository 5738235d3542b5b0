/**
 * A low-overhead client: it parses only response headers and skips the bodies, so that the server
 * is the bottleneck.
 */
import net from 'node:net';
import { encodeConnectRequest, PASSWORD_BYTES } from '../../node/common/jute/connect.ts';
import { encodeRequestFrame } from '../../node/common/jute/requests.ts';
import { JuteWriter } from '../../node/common/jute/writer.ts';
import { Xid } from '../../node/common/jute/xids.ts';
import type { Request } from '../../node/core/request/requests.ts';
import { NO_SESSION } from '../../node/core/session-id.ts';

/** Length, xid, zxid and error of a reply. */
const HEAD_BYTES = 20;
const ERROR_OFFSET = 16;

export interface LightReply {
  readonly err: number;
  readonly bytes: number;
}

export class LightClient {
  /** Number of watch events received. */
  events = 0;
  private readonly socket: net.Socket;
  private readonly resolvers: ((reply: LightReply | null) => void)[] = [];
  private readonly writer = new JuteWriter();
  private head: Buffer = Buffer.alloc(0);
  private toSkip = 0;
  private hasSession = false;
  private lastXid = 0;

  /** Connects and creates a session. */
  static async open(port: number, timeoutMs = 30_000): Promise<LightClient> {
    const socket = net.connect({ port, host: '127.0.0.1', noDelay: true });
    const client = new LightClient(socket);
    socket.write(
      encodeConnectRequest({
        protocolVersion: 0,
        lastZxidSeen: 0,
        timeoutMs,
        session: NO_SESSION,
        password: new Uint8Array(PASSWORD_BYTES),
        readOnly: false,
        hasReadOnly: true,
      }),
    );
    await client.nextReply();
    return client;
  }

  private constructor(socket: net.Socket) {
    this.socket = socket;
    socket.on('data', (chunk) => this.read(chunk));
    socket.on('error', () => undefined);
    socket.on('close', () => {
      for (const resolve of this.resolvers.splice(0)) resolve(null);
    });
  }

  /** Rejects if the connection is lost or the server returns an error. */
  async call(request: Request): Promise<LightReply> {
    this.lastXid += 1;
    const xid = 'relativeZxid' in request ? Xid.setWatches : this.lastXid;
    encodeRequestFrame(this.writer, xid, request);
    this.socket.write(Uint8Array.from(this.writer.take()));
    const reply = await this.nextReply();
    if (reply.err !== 0) throw new Error(`request of type ${request.type}: error ${reply.err}`);
    return reply;
  }

  /** Closes the connection but not the session, which later expires. */
  drop(): void {
    this.socket.destroy();
  }

  private async nextReply(): Promise<LightReply> {
    const reply = await new Promise<LightReply | null>((resolve) => this.resolvers.push(resolve));
    if (reply === null) throw new Error('the server has closed the connection');
    return reply;
  }

  private read(chunk: Buffer): void {
    for (let offset = 0; offset < chunk.length; ) {
      const skipped = Math.min(this.toSkip, chunk.length - offset);
      this.toSkip -= skipped;
      offset += skipped;
      if (offset === chunk.length) break;
      const part = chunk.subarray(offset, offset + HEAD_BYTES - this.head.length);
      this.head = Buffer.concat([this.head, part]);
      offset += part.length;
      if (this.head.length < HEAD_BYTES) break;
      this.begin(this.head);
      this.head = Buffer.alloc(0);
    }
    if (this.toSkip === 0) this.settle();
  }

  private pending: LightReply | null = null;

  private begin(head: Buffer): void {
    this.settle();
    const bytes = head.readInt32BE(0);
    this.toSkip = bytes + 4 - HEAD_BYTES;
    // The connect response has a different layout.
    const isEvent = this.hasSession && head.readInt32BE(4) === Xid.notification;
    const err = this.hasSession ? head.readInt32BE(ERROR_OFFSET) : 0;
    const isPing = this.hasSession && head.readInt32BE(4) === Xid.ping;
    this.hasSession = true;
    if (isEvent) this.events += 1;
    else if (!isPing) this.pending = { err, bytes };
  }

  /** Completes the pending response, which has now fully arrived. */
  private settle(): void {
    const { pending } = this;
    this.pending = null;
    if (pending !== null) this.resolvers.shift()?.(pending);
  }
}
