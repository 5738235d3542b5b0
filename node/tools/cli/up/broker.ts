/**
 * The embedded MQTT broker of `picket up`: aedes, in memory and on loopback only. It lets users
 * watch events without installing anything. A real cluster uses an external broker.
 */

import { once } from 'node:events';
import net from 'node:net';
import type { Duplex } from 'node:stream';
import type { Aedes } from 'aedes';
import { errorMessage } from '../../../core/system-error.ts';
import { CommandError } from '../../management/command/command-error.ts';

export class EmbeddedBroker {
  private readonly aedes: Aedes;
  private readonly servers: net.Server[] = [];
  private readonly sockets = new Set<net.Socket>();

  /** Throws CommandError when the port cannot be opened. */
  static async start(port: number): Promise<EmbeddedBroker> {
    const { Aedes } = await import('aedes');
    const aedes = await Aedes.createBroker();
    const server = net.createServer();
    try {
      await once(server.listen(port, '127.0.0.1'), 'listening');
    } catch (error) {
      aedes.close();
      throw new CommandError(
        `the MQTT broker cannot listen on port ${port}: ${errorMessage(error)}; ` +
          'use another --base-port',
      );
    }
    return new EmbeddedBroker(aedes, server);
  }

  private constructor(aedes: Aedes, server: net.Server) {
    this.aedes = aedes;
    this.track(server);
    server.on('connection', (socket) => handleConnection(aedes, socket));
  }

  /** Resolves to false if the port cannot be opened. The broker then runs without WebSockets. */
  async offerWebSockets(port: number, print: (text: string) => void): Promise<boolean> {
    const { listenForWebSockets } = await import('./websocket-listener.ts');
    const onStream = (stream: Duplex): void => handleConnection(this.aedes, stream);
    try {
      this.track(await listenForWebSockets(port, onStream, print));
      return true;
    } catch (error) {
      print(
        `Note: MQTT over WebSockets is off, so browsers cannot connect: ${errorMessage(error)}`,
      );
      return false;
    }
  }

  /** Closes the sockets, too, because aedes does not. */
  async stop(): Promise<void> {
    await new Promise<void>((resolve) => this.aedes.close(() => resolve()));
    const closed = this.servers.map((server) => new Promise((resolve) => server.close(resolve)));
    for (const socket of this.sockets) socket.destroy();
    await Promise.all(closed);
  }

  private track(server: net.Server): void {
    this.servers.push(server);
    server.on('connection', (socket) => {
      this.sockets.add(socket);
      socket.once('close', () => this.sockets.delete(socket));
    });
  }
}

/**
 * aedes expects `read` to return all buffered bytes. Node.js 26 returns one chunk, so a packet in
 * several chunks would stall the connection.
 */
export function handleConnection(aedes: Aedes, stream: Duplex): void {
  const read = stream.read.bind(stream);
  stream.read = (size) => {
    if (typeof size === 'number') return read(size);
    const chunks: Buffer[] = [];
    for (let chunk = read(); chunk !== null; chunk = read()) chunks.push(chunk);
    return chunks.length === 0 ? null : Buffer.concat(chunks);
  };
  aedes.handle(stream);
}
