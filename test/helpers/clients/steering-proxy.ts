/**
 * A proxy in front of each server of an ensemble. Clients pick a server at random; this lets a test
 * choose it for them, although all servers are in their connect string.
 */
import net from 'node:net';
import { claimPorts } from '../net/ports.ts';
import type { Ensemble } from '../servers/ensemble.ts';
import { until } from '../system/processes.ts';

/** Offsets in a ConnectResponse, including its length prefix. */
const TIMEOUT_OFFSET = 8;
const SESSION_ID_OFFSET = 12;

export interface ProxiedConnection {
  readonly sid: number;
  readonly socket: net.Socket;
  /** Set once the server has accepted the session. */
  sessionId?: bigint;
}

export class SteeringProxy {
  readonly connectString: string;
  private readonly listeners: net.Server[] = [];
  private readonly connections = new Set<ProxiedConnection>();
  private onlySid: number | undefined;

  static async listen(ensemble: Ensemble): Promise<SteeringProxy> {
    const ports = await claimPorts(ensemble.servers.length);
    const proxy = new SteeringProxy(ports);
    for (const [i, { sid, clientPort }] of ensemble.servers.entries()) {
      const listener = net.createServer({ noDelay: true }, (socket) => {
        proxy.forward({ sid, socket }, clientPort);
      });
      proxy.listeners.push(listener);
      await new Promise<void>((resolve) => listener.listen(ports[i], '127.0.0.1', resolve));
    }
    return proxy;
  }

  private constructor(ports: readonly number[]) {
    this.connectString = ports.map((port) => `127.0.0.1:${port}`).join(',');
  }

  /** The sessions that are connected now. */
  get sessionIds(): bigint[] {
    return [...this.connections].flatMap(({ sessionId }) => sessionId ?? []);
  }

  /** Waits until all these sessions are connected, and returns their connections. */
  awaitConnected(sessionIds: readonly bigint[]): Promise<ProxiedConnection[]> {
    return until('every session to be connected', 60_000, () => {
      const open = [...this.connections];
      const found = sessionIds.flatMap((id) => open.find((it) => it.sessionId === id) ?? []);
      return found.length === sessionIds.length && found;
    });
  }

  /** Refuses connections to the other servers until these sessions have moved to `sid`. */
  async steer(sessionIds: readonly bigint[], sid: number): Promise<ProxiedConnection[]> {
    this.onlySid = sid;
    for (const connection of this.connections) if (connection.sid !== sid) this.drop(connection);
    const connections = await this.awaitConnected(sessionIds);
    this.onlySid = undefined;
    return connections;
  }

  close(): void {
    for (const listener of this.listeners) listener.close();
    for (const connection of this.connections) this.drop(connection);
  }

  private forward(connection: ProxiedConnection, port: number): void {
    const { sid, socket } = connection;
    if (sid !== (this.onlySid ?? sid)) {
      socket.destroy();
      return;
    }
    this.connections.add(connection);
    const upstream = net.connect({ port, host: '127.0.0.1', noDelay: true });
    upstream.once('data', (response: Buffer) => {
      // A timeout of 0 reports an expired session.
      if (response.readInt32BE(TIMEOUT_OFFSET) === 0) return;
      connection.sessionId = response.readBigUInt64BE(SESSION_ID_OFFSET);
    });
    socket.pipe(upstream).pipe(socket);
    upstream.on('error', () => this.drop(connection));
    // Nothing reads the socket after this, so a late request would hide the client's close.
    upstream.on('close', () => socket.destroySoon());
    socket.on('error', () => undefined);
    socket.on('close', () => {
      this.connections.delete(connection);
      upstream.destroy();
    });
  }

  private drop(connection: ProxiedConnection): void {
    this.connections.delete(connection);
    connection.socket.destroy();
  }
}
