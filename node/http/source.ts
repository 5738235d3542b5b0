/**
 * The origin of a request. Behind a proxy the connection has the proxy's address, and any caller
 * can forge forwarding headers. Those headers can therefore only reduce privileges.
 */
import type { IncomingMessage } from 'node:http';
import { unmapIpv4 } from '../net/java-address.ts';
import { isLoopback } from '../net/names.ts';

export interface Source {
  /** The remote address of the connection, which may be a proxy. */
  readonly remote: string;
  readonly isProxied: boolean;
  /** True for a direct loopback connection with no proxy. */
  readonly isLoopback: boolean;
  /** True if the request came through Home Assistant's ingress. */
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

export function identifySource({ socket, headers, httpVersion }: IncomingMessage): Source {
  const remote = unmapIpv4(socket.remoteAddress ?? '');
  // A plain nginx `proxy_pass` adds no header, but uses HTTP/1.0, which no browser does.
  const isProxied = httpVersion === '1.0' || PROXY_HEADERS.some((name) => name in headers);
  return {
    remote,
    isProxied,
    isLoopback: !isProxied && isLoopback(remote),
    isIngress: remote === INGRESS_ADDRESS && 'x-ingress-path' in headers,
  };
}
