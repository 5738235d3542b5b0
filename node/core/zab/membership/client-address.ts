/** Finds the address at which clients reach a member, from its `server.N` line. */
import type { ServerSpec } from './server-line.ts';

/**
 * `fallbackPort` applies if the line has no client port. Set `isRemote` for a member on another
 * machine: a loopback address in its line would lead to the caller's machine instead.
 */
export function clientAddressOf(
  server: Pick<ServerSpec, 'host' | 'clientHost'> & { readonly clientPort?: number | null },
  fallbackPort: number,
  isRemote = false,
): { readonly host: string; readonly port: number } {
  const { host, clientHost = host, clientPort } = server;
  const isUsable = !isAnyAddress(clientHost) && !(isRemote && isLoopbackHost(clientHost));
  return { host: isUsable ? clientHost : host, port: clientPort ?? fallbackPort };
}

/** Whether this is the wildcard address. Java writes `::` as `0:0:0:0:0:0:0:0`. */
export function isAnyAddress(host: string): boolean {
  return /^(0\.0\.0\.0|[0:]+)$/.test(host);
}

export function isLoopbackHost(host: string): boolean {
  return /^(localhost|127(\.\d+){3}|[0:]+:1)$/i.test(host);
}
