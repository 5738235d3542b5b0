/**
 * Forwards one client's connections to the servers. A cut simulates a network partition: traffic
 * stops, but established connections stay open.
 */
import net from 'node:net';
import { HOST, listen } from './ports.ts';

export class ClientProxy {
  private readonly listeners: net.Server[] = [];
  private readonly sockets = new Set<net.Socket>();
  /** Set during a cut: the deliveries to run when it ends, which simulates TCP retransmission. */
  private delayed: (() => void)[] | undefined;

  /** Opens one port for each server port, and resolves to their connect string. */
  async open(serverPorts: readonly number[]): Promise<string> {
    const addresses: string[] = [];
    for (const serverPort of serverPorts) {
      const listener = await listen(0, (socket) => this.accept(socket, serverPort));
      this.listeners.push(listener);
      const address = listener.address();
      if (typeof address === 'object') addresses.push(`${HOST}:${address?.port}`);
    }
    return addresses.join(',');
  }

  cut(): void {
    this.delayed ??= [];
  }

  restore(): void {
    const { delayed = [] } = this;
    this.delayed = undefined;
    for (const deliver of delayed) deliver();
  }

  close(): void {
    for (const listener of this.listeners) listener.close();
    for (const socket of this.sockets) socket.destroy();
  }

  private accept(client: net.Socket, port: number): void {
    if (this.delayed !== undefined) return void client.destroy();
    const server = net.connect({ host: HOST, port, noDelay: true });
    this.forward(client, server);
    this.forward(server, client);
  }

  private forward(from: net.Socket, to: net.Socket): void {
    this.sockets.add(from);
    // A `close` event follows each error.
    from.on('error', () => undefined);
    from.on('data', (chunk) => {
      from.pause();
      this.deliver(() => to.write(chunk, () => from.resume()));
    });
    from.on('close', () => {
      this.sockets.delete(from);
      this.deliver(() => to.destroySoon());
    });
  }

  private deliver(action: () => void): void {
    if (this.delayed === undefined) action();
    else this.delayed.push(action);
  }
}
