/** Raw sockets, for tests of the server's ports. */
import net from 'node:net';
import { eventually } from '../system/processes.ts';

/** Outbound limits per client, in total and per response; higher than any test reaches. */
export const CLIENT_BOUNDS = {
  outboundBytesMax: 8 * 1024 * 1024,
  outboundTotalBytesMax: 64 * 1024 * 1024,
  replyBytesMax: 32 * 1024 * 1024,
} as const;

/** A socket that records the received data and its state. */
export class RawSocket {
  readonly socket: net.Socket;
  received = Buffer.alloc(0);
  isEnded = false;
  isClosed = false;

  constructor(socket: net.Socket) {
    this.socket = socket;
    socket.on('error', () => undefined);
    socket.on('data', (chunk) => {
      this.received = Buffer.concat([this.received, chunk]);
    });
    socket.on('end', () => {
      this.isEnded = true;
    });
    socket.on('close', () => {
      this.isClosed = true;
    });
  }

  static async connect(port: number, allowHalfOpen = false): Promise<RawSocket> {
    const socket = net.connect({ port, host: '127.0.0.1', allowHalfOpen });
    const raw = new RawSocket(socket);
    await new Promise((resolve, reject) => {
      socket.once('connect', resolve);
      socket.once('error', reject);
    });
    return raw;
  }

  write(bytes: Uint8Array | string): void {
    this.socket.write(bytes);
  }

  async awaitClosed(what = 'the socket to be closed'): Promise<void> {
    await eventually(what, () => this.isClosed);
  }
}

/** A plain TCP server on a free port that records its connections. */
export class RawServer {
  readonly accepted: RawSocket[] = [];
  private readonly server: net.Server;

  private constructor(server: net.Server) {
    this.server = server;
    server.on('connection', (socket) => this.accepted.push(new RawSocket(socket)));
  }

  static async listen(): Promise<RawServer> {
    const server = net.createServer();
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    return new RawServer(server);
  }

  get port(): number {
    const address = this.server.address();
    return address !== null && typeof address === 'object' ? address.port : 0;
  }

  async close(): Promise<void> {
    for (const { socket } of this.accepted) socket.destroy();
    await new Promise((resolve) => this.server.close(resolve));
  }
}

/** An int32 length and the bytes. */
export function framed(bytes: Uint8Array): Buffer {
  const frame = Buffer.alloc(4 + bytes.length);
  frame.writeInt32BE(bytes.length, 0);
  frame.set(bytes, 4);
  return frame;
}
