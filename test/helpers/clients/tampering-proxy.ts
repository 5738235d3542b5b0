/** A proxy that modifies the server's frames, to simulate a server with a planted bug. */
import net from 'node:net';
import { FrameParser } from '../../../node/jute/frame-parser.ts';
import { framed } from '../net/raw-sockets.ts';

const FRAME_BYTES_MAX = 16 * 1024 * 1024;

/** Maps a frame to those that the client receives, without length prefixes. One per connection. */
export type Tamper = (frame: Buffer) => readonly Buffer[];

export class TamperingProxy {
  private readonly server: net.Server;
  private readonly sockets = new Set<net.Socket>();

  static async listen(serverPort: number, tamper: () => Tamper): Promise<TamperingProxy> {
    const proxy = new TamperingProxy(serverPort, tamper);
    await new Promise<void>((resolve) => proxy.server.listen(0, '127.0.0.1', resolve));
    return proxy;
  }

  private constructor(serverPort: number, tamper: () => Tamper) {
    this.server = net.createServer({ noDelay: true }, (client) => {
      const upstream = net.connect({ port: serverPort, host: '127.0.0.1', noDelay: true });
      this.track(client, upstream);
      this.track(upstream, client);
      client.on('data', (chunk) => upstream.write(chunk));
      const parser = new FrameParser(FRAME_BYTES_MAX);
      // The first frame has no reply header.
      let transform: Tamper | null = null;
      upstream.on('data', (chunk) => {
        parser.push(chunk);
        for (let frame = parser.next(); frame !== null; frame = parser.next()) {
          const frames = transform === null ? [frame] : transform(Buffer.from(frame));
          transform ??= tamper();
          for (const output of frames) client.write(framed(output));
        }
      });
    });
  }

  get port(): number {
    const address = this.server.address();
    return address !== null && typeof address === 'object' ? address.port : 0;
  }

  async close(): Promise<void> {
    for (const socket of this.sockets) socket.destroy();
    await new Promise((resolve) => this.server.close(resolve));
  }

  private track(socket: net.Socket, other: net.Socket): void {
    this.sockets.add(socket);
    socket.on('error', () => undefined);
    socket.on('close', () => {
      this.sockets.delete(socket);
      other.end();
    });
  }
}
