/** A client's TLS socket, and the explanations of its failures. */
import { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import type { PeerCertificate, SecureContext, SecureContextOptions, TLSSocket } from 'node:tls';
import { withResolver } from '../../common/names/resolver.ts';
import {
  explainHandshake,
  explainRejection,
  type HandshakeFacts,
  peerChain,
} from '../../common/tls/explain.ts';
import type { HostPort } from './connect-string.ts';

type Pem = string | Uint8Array;

/** As in `tls.connect`. The server's certificate is always verified. */
export interface TlsOptions extends Omit<SecureContextOptions, 'ca' | 'cert' | 'key' | 'pfx'> {
  readonly ca?: Pem | readonly Pem[] | undefined;
  readonly cert?: Pem | undefined;
  readonly key?: Pem | undefined;
  readonly servername?: string | undefined;
  checkServerIdentity?(host: string, certificate: PeerCertificate): Error | undefined;
  /** The names that error messages use for the `cert` and `ca` settings. */
  readonly storeNames?: HandshakeFacts['storeNames'] | undefined;
}

/** If this is a function, it is called for each connection, so certificates can be renewed. */
export type TlsSource = TlsOptions | (() => TlsOptions | Promise<TlsOptions>);

export interface TlsAttempt {
  readonly socket: TLSSocket;
  /** Explains `error`. Without one, explains why the server disconnected after the handshake. */
  explain(error?: Error): string;
}

const STORE_NAMES = { keyStore: 'tls.cert', trustStore: 'tls.ca' };
const CONTEXTS = new WeakMap<TlsOptions, SecureContext>();

export function connectTls({ host, port }: HostPort, options: TlsOptions): TlsAttempt {
  const { servername = isIP(host) === 0 ? host : undefined, checkServerIdentity } = options;
  const settings = {
    host,
    port,
    secureContext: secureContextOf(options),
    // Explicit, so that NODE_TLS_REJECT_UNAUTHORIZED=0 cannot turn off verification.
    rejectUnauthorized: true,
    ...(servername === undefined ? {} : { servername }),
    ...(checkServerIdentity === undefined ? {} : { checkServerIdentity }),
  };
  const socket = withResolver((lookup) => loadTls().connect({ ...settings, lookup }));
  let chain: X509Certificate[] = [];
  // Save the chain before Node's own listener runs, because that discards a rejected chain.
  socket.prependOnceListener('secure', () => {
    chain = peerChain(socket);
  });
  const explain = (error?: Error): string => {
    const { cert, storeNames = STORE_NAMES } = options;
    const ownChain = cert === undefined ? [] : [new X509Certificate(cert)];
    const facts = { chain, ownChain, storeNames, host: servername ?? host };
    if (error !== undefined) return explainHandshake(error, facts);
    const rejection = explainRejection(facts);
    return `it closed the connection after the handshake; presumably ${rejection}`;
  };
  return { socket, explain };
}

/** Throws if the key or a certificate is unusable. */
export function secureContextOf(options: TlsOptions): SecureContext {
  const context =
    CONTEXTS.get(options) ?? loadTls().createSecureContext(options as SecureContextOptions);
  CONTEXTS.set(options, context);
  return context;
}

/**
 * Loads `node:tls` on demand. In the library's bundle, a static import would load it in every
 * application.
 */
function loadTls(): typeof import('node:tls') {
  return process.getBuiltinModule('node:tls');
}
