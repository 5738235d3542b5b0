/**
 * The embedded MQTT broker of `picket up`: aedes, in memory and on loopback only. It lets users
 * watch events without installing anything. A real cluster uses an external broker.
 */

import { once } from 'node:events';
import net from 'node:net';
import type { Aedes } from 'aedes';
import { errorMessage } from '../../core/system-error.ts';
import { CommandError } from '../common/command-error.ts';

export class EmbeddedBroker {
  private readonly aedes: Aedes;
  private readonly server: net.Server;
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
    this.server = server;
    server.on('connection', (socket) => {
      this.sockets.add(socket);
      socket.once('close', () => this.sockets.delete(socket));
      aedes.handle(socket);
    });
  }

  /** Closes the sockets, too, because aedes does not. */
  async stop(): Promise<void> {
    await new Promise<void>((resolve) => this.aedes.close(() => resolve()));
    const closed = new Promise((resolve) => this.server.close(resolve));
    for (const socket of this.sockets) socket.destroy();
    await closed;
  }
}
