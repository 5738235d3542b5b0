/** Allocates loopback ports for the TCP relays and the servers behind them. */
import { randomInt } from 'node:crypto';
import dgram from 'node:dgram';
import { once } from 'node:events';
import net from 'node:net';
import { errorCode } from '../../../../core/system-error.ts';
import { BoardsError } from '../boards.ts';

export const LOOPBACK = '127.0.0.1';

/** Below the ephemeral range, so that no outgoing connection takes the port of a stopped server. */
const RESERVED_PORTS = { first: 10_000, end: 12_000 };
const TRIES_MAX = 100;

export interface Listener {
  readonly server: net.Server;
  readonly port: number;
}

export async function listen(port = 0): Promise<Listener> {
  const server = net.createServer().listen({ host: LOOPBACK, port, exclusive: true });
  await once(server, 'listening');
  const address = server.address();
  return { server, port: typeof address === 'object' && address !== null ? address.port : port };
}

/** Listens on one port number with both TCP and UDP, as an election port does. */
export function listenWithDatagrams(): Promise<Listener & { readonly udp: dgram.Socket }> {
  return retryUntilPortFree(async () => {
    const listener = await listen();
    const udp = dgram.createSocket('udp4').bind(listener.port, LOOPBACK);
    try {
      await once(udp, 'listening');
      return { ...listener, udp };
    } catch (error) {
      listener.server.close();
      udp.close();
      throw error;
    }
  });
}

/**
 * Reserves a port for a Picket server, even while that server is down. The reserved port is odd.
 * The returned listener holds the even port below it, so that other lab runs skip both ports.
 */
export function reservePort(): Promise<Listener> {
  return retryUntilPortFree(async () => {
    const { server, port } = await listen(
      2 * randomInt(RESERVED_PORTS.first / 2, RESERVED_PORTS.end / 2),
    );
    server.on('connection', (socket) => socket.destroy());
    try {
      (await listen(port + 1)).server.close();
      return { server, port: port + 1 };
    } catch (error) {
      server.close();
      throw error;
    }
  });
}

async function retryUntilPortFree<T>(open: () => Promise<T>): Promise<T> {
  for (let tries = 0; tries < TRIES_MAX; tries += 1) {
    try {
      return await open();
    } catch (error) {
      if (!['EADDRINUSE', 'EACCES'].includes(errorCode(error))) throw error;
    }
  }
  throw new BoardsError(`no free port on ${LOOPBACK}: stop some programs that listen there`);
}
