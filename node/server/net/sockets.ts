/** Socket helpers shared by all ports. */
import net from 'node:net';
import type { Server, Socket } from './network.ts';

export interface NetAddress {
  readonly host: string;
  readonly port: number;
}

/** Idle time after which the kernel probes for a peer that died without sending a FIN. */
const KEEPALIVE_MS = 30_000;

/** Resolves when the server has closed. The caller must close its connections. */
export function closeServer(server: Server): Promise<void> {
  return new Promise((resolve) => {
    if (!server.listening) resolve();
    else server.close(() => resolve());
  });
}

/** Disables Nagle's algorithm and enables TCP keepalive. */
export function configureSocket(socket: Socket): void {
  socket.setNoDelay(true);
  socket.setKeepAlive(true, KEEPALIVE_MS);
}

/** A gathered write. The parts must not change afterwards. */
export function writeParts(socket: Socket, parts: readonly Uint8Array[], done?: () => void): void {
  let remaining = parts.length;
  if (parts.length > 1) socket.cork?.();
  for (const part of parts) socket.write(part, --remaining === 0 ? done : undefined);
  if (parts.length > 1) socket.uncork?.();
}

/** `host:port`, with an IPv6 address in brackets. */
export function formatAddress(host: string, port: number): string {
  return net.isIPv6(host) ? `[${host}]:${port}` : `${host}:${port}`;
}

/** The address of the other end, or a placeholder if the socket is closed. */
export function formatRemote(socket: Socket): string {
  const { remoteAddress, remotePort = 0 } = socket;
  if (remoteAddress === undefined) return 'a closed connection';
  return formatAddress(remoteAddress, remotePort);
}
