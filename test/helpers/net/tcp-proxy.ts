/** The base of the tests' TCP proxies: listens on loopback, forwards, and closes its sockets. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import net from 'node:net';

const HOST = '127.0.0.1';

/**
 * Each hook replaces a default. Data is piped, with backpressure. When one side closes, the other
 * is ended after its pending data.
 */
export interface LinkHooks {
  readonly onClientData?: (chunk: Buffer) => unknown;
  readonly onServerData?: (chunk: Buffer) => unknown;
  readonly onClientClose?: () => unknown;
  readonly onServerClose?: () => unknown;
}

export class TcpProxy {
  /** The accepted sockets that are still open, forwarded or not. */
  readonly clients = new Set<net.Socket>();
  /** All links so far, including the closed ones. */
  readonly links: Link[] = [];
  private readonly listeners: net.Server[] = [];
  private readonly ports: number[] = [];

  /** The first port that it listens on. */
  get port(): number {
    return this.ports[0] ?? assert.fail('the proxy is not listening');
  }

  get connectString(): string {
    return this.ports.map((port) => `${HOST}:${port}`).join(',');
  }

  /** Opens one more port; any free one by default. */
  async listen(accept: (client: net.Socket) => unknown, port = 0): Promise<void> {
    const listener = net.createServer({ noDelay: true }, (client) => {
      this.clients.add(client);
      client.on('error', () => undefined).on('close', () => this.clients.delete(client));
      accept(client);
    });
    this.listeners.push(listener);
    await once(listener.listen(port, HOST), 'listening');
    const address = listener.address();
    if (typeof address === 'object' && address !== null) this.ports.push(address.port);
  }

  /** Connects to a server for this client. Nothing is delivered before `forward`. */
  connect(client: net.Socket, serverPort: number): Link {
    const link = new Link(client, serverPort);
    this.links.push(link);
    return link;
  }

  stopListening(): void {
    for (const listener of this.listeners.splice(0)) listener.close();
  }

  close(): void {
    this.stopListening();
    for (const client of this.clients) client.destroy();
    for (const link of this.links) link.destroy();
  }
}

/** A client's connection to the proxy, and the proxy's connection to a server. */
export class Link {
  readonly client: net.Socket;
  readonly server: net.Socket;
  readonly serverPort: number;
  isSilent = false;
  isDestroyed = false;

  constructor(client: net.Socket, serverPort: number) {
    this.client = client;
    this.serverPort = serverPort;
    this.server = net.connect({ port: serverPort, host: HOST, noDelay: true });
    this.server.on('error', () => undefined);
  }

  forward(hooks: LinkHooks = {}): this {
    this.relay(this.client, this.server, hooks.onClientData, hooks.onClientClose);
    this.relay(this.server, this.client, hooks.onServerData, hooks.onServerClose);
    return this;
  }

  /** Delivers nothing more, not even the end of the connection, like a pulled cable. */
  silence(): void {
    this.isSilent = true;
    // With an argument, `unpipe` does not pause a socket that a hook reads.
    this.client.unpipe(this.server);
    this.server.unpipe(this.client);
  }

  destroy(): void {
    this.isDestroyed = true;
    this.client.destroy();
    this.server.destroy();
  }

  private relay(
    from: net.Socket,
    to: net.Socket,
    onData?: (chunk: Buffer) => unknown,
    onClose = (): unknown => to.end(),
  ): void {
    if (onData === undefined) from.pipe(to);
    else from.on('data', (chunk) => this.isSilent || onData(chunk));
    from.on('close', () => this.isSilent || onClose());
  }
}
