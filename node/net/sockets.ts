/** Used by every port: closing a server, and the common options of sockets. */
import net from 'node:net';
import type { Server, Socket } from './network.ts';

export interface HostPort {
  readonly host: string;
  readonly port: number;
}

/** A dead peer that sent no FIN is noticed by the kernel after this long at the latest. */
const KEEPALIVE_MS = 30_000;

/** Resolves when the server has closed; its connections are the caller's to end. */
export function closeServer(server: Server): Promise<void> {
  return new Promise((resolve) => {
    if (!server.listening) resolve();
    else server.close(() => resolve());
  });
}

/** Small messages leave at once, and the kernel notices a vanished peer in the end. */
export function tune(socket: Socket): void {
  socket.setNoDelay(true);
  socket.setKeepAlive(true, KEEPALIVE_MS);
}

/** `host:port`, with an IPv6 address in brackets. */
export function formatAddress(host: string, port: number): string {
  return net.isIPv6(host) ? `[${host}]:${port}` : `${host}:${port}`;
}

/** The address of the other end; a placeholder once the socket is gone. */
export function remoteOf(socket: Socket): string {
  const { remoteAddress, remotePort = 0 } = socket;
  if (remoteAddress === undefined) return 'a closed connection';
  return formatAddress(remoteAddress, remotePort);
}
