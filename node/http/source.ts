/**
 * Where a request comes from. Behind a proxy the connection has the proxy's address, and any caller
 * can forge the headers that name another one. So such headers only ever take rights away.
 */
import type { IncomingMessage } from 'node:http';
import { plainAddress } from '../net/java-address.ts';
import { isLoopback } from '../net/names.ts';

export interface Source {
  /** The address at the other end of the connection, which may be a proxy's. */
  readonly remote: string;
  readonly isProxied: boolean;
  /** The caller is on this board: over loopback, and not through a proxy. */
  readonly isLoopback: boolean;
  /** Through the ingress of Home Assistant. */
  readonly isIngress: boolean;
}

const PROXY_HEADERS = [
  'forwarded',
  'via',
  'x-forwarded-for',
  'x-forwarded-host',
  'x-forwarded-proto',
  'x-real-ip',
  'x-ingress-path',
];
/** The fixed address of Home Assistant's supervisor. */
const INGRESS_ADDRESS = '172.30.32.2';

export function sourceOf({ socket, headers, httpVersion }: IncomingMessage): Source {
  const remote = plainAddress(socket.remoteAddress ?? '');
  // A bare `proxy_pass` of nginx adds no header, but speaks HTTP/1.0, which no browser does.
  const isProxied = httpVersion === '1.0' || PROXY_HEADERS.some((name) => name in headers);
  return {
    remote,
    isProxied,
    isLoopback: !isProxied && isLoopback(remote),
    isIngress: remote === INGRESS_ADDRESS && 'x-ingress-path' in headers,
  };
}
