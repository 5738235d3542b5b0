/**
 * A proxy in front of each server of an ensemble. Clients pick a server at random; this lets a test
 * choose it for them, although all servers are in their connect string.
 */
import type net from 'node:net';
import { claimPorts } from '../net/ports.ts';
import { TcpProxy } from '../net/tcp-proxy.ts';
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

export class SteeringProxy extends TcpProxy {
  private readonly connections = new Set<ProxiedConnection>();
  private onlySid: number | undefined;

  static async listen(ensemble: Ensemble): Promise<SteeringProxy> {
    const ports = await claimPorts(ensemble.servers.length);
    const proxy = new SteeringProxy();
    for (const [i, { sid, clientPort }] of ensemble.servers.entries()) {
      await proxy.listen((socket) => proxy.forward({ sid, socket }, clientPort), ports[i]);
    }
    return proxy;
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

  private forward(connection: ProxiedConnection, port: number): void {
    const { sid, socket } = connection;
    if (sid !== (this.onlySid ?? sid)) return void socket.destroy();
    this.connections.add(connection);
    socket.on('close', () => this.connections.delete(connection));
    const link = this.connect(socket, port);
    link.server.on('error', () => this.drop(connection));
    link.server.once('data', (response: Buffer) => {
      // A frame's length starts with a zero byte, unlike the response to a probe.
      if (response[0] !== 0) return;
      // A timeout of 0 reports an expired session.
      if (response.readInt32BE(TIMEOUT_OFFSET) === 0) return;
      connection.sessionId = response.readBigUInt64BE(SESSION_ID_OFFSET);
    });
    // Once the server has closed, nothing reads the socket: a late request would hide its end.
    link.forward({
      onClientClose: () => link.destroy(),
      onServerClose: () => socket.destroySoon(),
    });
  }

  private drop(connection: ProxiedConnection): void {
    this.connections.delete(connection);
    connection.socket.destroy();
  }
}
