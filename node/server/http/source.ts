/**
 * The origin of a request. Behind a proxy the connection has the proxy's address, and any caller
 * can forge forwarding headers. Those headers are therefore used only to reduce privileges.
 */
import type { IncomingHttpHeaders, IncomingMessage } from 'node:http';
import type { Ids } from '../../core/request/requests.ts';
import { unmapIpv4 } from '../net/java-address.ts';
import { isLoopback } from '../net/names.ts';

/** The result of a TLS handshake. */
export interface TlsPeer {
  /** The x509 id of the caller's verified certificate. */
  readonly subject: string | null;
  /** Whether the port's own trust store, not only `HttpsConfig.clientTrust`, trusts the caller. */
  readonly isInPortTrustStore: boolean;
  /** Whether this server's certificate lists a host name. */
  readonly isOwnName: (name: string) => boolean;
}

export interface Source {
  /** The remote address of the connection, which may be a proxy. */
  readonly remote: string;
  readonly isProxied: boolean;
  /** True for a direct loopback connection with no proxy. */
  readonly isLoopback: boolean;
  /** True if the request came through Home Assistant's ingress. */
  readonly isIngress: boolean;
  /** Null for a plain connection. */
  readonly tls: TlsPeer | null;
  /** The x509 id that this request acts under. */
  readonly subject: string | null;
}

/** The address of a proxied caller. Only an ACL or an entry for all addresses matches it. */
const UNKNOWN_ADDRESS = '0.0.0.0';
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

export function identifySource(
  { socket, headers, httpVersion }: IncomingMessage,
  tls: TlsPeer | null,
): Source {
  const remote = unmapIpv4(socket.remoteAddress ?? '');
  // A plain nginx `proxy_pass` adds no header, but uses HTTP/1.0, which no browser does.
  const isProxied = httpVersion === '1.0' || PROXY_HEADERS.some((name) => name in headers);
  return {
    remote,
    isProxied,
    isLoopback: !isProxied && isLoopback(remote),
    isIngress: remote === INGRESS_ADDRESS && 'x-ingress-path' in headers,
    tls,
    // Ignore the certificate of a proxy, which does not identify the user. Also ignore it on a
    // cross-site request, because a browser sends it even when another site caused the request.
    subject: isProxied || isCrossSite(headers) ? null : (tls?.subject ?? null),
  };
}

export function callerAddress({ remote, isProxied }: Source): string {
  return isProxied ? UNKNOWN_ADDRESS : remote;
}

/** For monitoring, a certificate that only the port's own trust store accepts is enough too. */
export function certificateIds({ subject, tls, isProxied }: Source): Ids {
  const isTrusted = subject !== null || (tls?.isInPortTrustStore === true && !isProxied);
  return isTrusted ? [{ scheme: 'x509', id: subject ?? '' }] : [];
}

export function isCrossSite({ 'sec-fetch-site': site }: IncomingHttpHeaders): boolean {
  return site === 'cross-site' || site === 'same-site';
}
