/** The dialing side of TLS with certificates. */
import { X509Certificate } from 'node:crypto';
import { isIP, type Socket } from 'node:net';
import tls, { type ConnectionOptions, type TLSSocket } from 'node:tls';
import { withResolver } from '../names/resolver.ts';
import type { TlsCredentials } from './credentials.ts';
import { explainHandshake, peerChain, tlsErrorCode } from './explain.ts';
import { matchesHost } from './names.ts';

/** Either a port to connect to, or a socket that is connected or connecting. */
export type DialTarget = { readonly host: string } & (
  | { readonly port: number }
  | { readonly socket: Socket }
);

/**
 * Starts a handshake. `secureConnect` means that the server's certificate is trusted and names
 * `host`. With TLS 1.3, the server may still reject our certificate later, with an error or a
 * close. The message of a TLS error is replaced by the result of `explainHandshake`; its code is
 * kept.
 */
export function dialTls(credentials: TlsCredentials, target: DialTarget): TLSSocket {
  const { host } = target;
  const options = { ...dialOptions(credentials, host), ...target };
  const socket = withResolver((lookup) => tls.connect({ ...options, lookup }));
  let chain: X509Certificate[] = [];
  let isVerified = false;
  // Save the chain for the error message: Node.js discards it before reporting it as invalid.
  socket.prependOnceListener('secure', () => {
    chain = peerChain(socket);
  });
  socket.once('secureConnect', () => {
    isVerified = true;
    chain = [];
  });
  socket.on('error', (error: Error) => {
    const isHandshakeError = !isVerified && !isConnectError(error);
    if (!isHandshakeError && !tlsErrorCode(error).startsWith('ERR_SSL_')) return;
    error.message = explainHandshake(error, { credentials, chain, host });
  });
  return socket;
}

/** The options of `tls.connect` that verify the server. */
export function dialOptions(credentials: TlsCredentials, host: string): ConnectionOptions {
  return {
    secureContext: credentials.current.context,
    // Explicit, so that NODE_TLS_REJECT_UNAUTHORIZED cannot disable verification.
    rejectUnauthorized: true,
    ...(isIP(host) === 0 ? { servername: host } : {}),
    checkServerIdentity: (_name, { raw }) => {
      if (!credentials.config.verifiesHostname) return undefined;
      return checkHost(raw, host);
    },
  };
}

/** For `checkServerIdentity`. `certificate` is in DER. */
export function checkHost(certificate: Buffer, host: string): Error | undefined {
  if (matchesHost(new X509Certificate(certificate), host)) return undefined;
  const error = new Error(`the certificate is not valid for ${host}`);
  return Object.assign(error, { code: 'ERR_TLS_CERT_ALTNAME_INVALID' });
}

function isConnectError(error: Error): boolean {
  const syscall = 'syscall' in error ? error.syscall : undefined;
  return error instanceof AggregateError || syscall === 'connect' || syscall === 'getaddrinfo';
}
