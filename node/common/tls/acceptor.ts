/**
 * The listening side of TLS, for any port. It takes an accepted TCP connection and returns a plain
 * or a verified TLS connection, or the reason for closing it.
 */
import { X509Certificate } from 'node:crypto';
import type { Socket } from 'node:net';
import { type SecureContext, TLSSocket } from 'node:tls';
import type { Cancel, Timers } from '../../core/clock.ts';
import type { ClientAuth } from '../config/keys/tls-keys.ts';
import type { TlsCredentials } from './credentials.ts';
import { explainHandshake, peerChain } from './explain.ts';
import { HandshakeQueue } from './handshake-queue.ts';
import { subjectName } from './names.ts';

export interface AcceptorOptions {
  /** Undefined for a port that accepts only pre-shared keys. */
  readonly credentials: TlsCredentials | undefined;
  /** Replaces the context of `credentials`. Called for each handshake. */
  readonly context?: (() => SecureContext) | undefined;
  /** With `want`, a client certificate is optional, but an invalid one is still refused. */
  readonly clientAuth: ClientAuth;
  /** Returns the pre-shared key with this identity. A client that has it needs no certificate. */
  readonly findKey?: ((identity: string) => Uint8Array | undefined) | undefined;
  /** Port unification: a connection that does not start with TLS is returned as plain. */
  readonly allowsPlain: boolean;
  /** The timeout for the first byte. The handshake then gets the same time again. */
  readonly timeoutMs: number;
  /** Maximum pending connections. Default: no limit, in which case the port must enforce one. */
  readonly pendingMax?: number;
  /**
   * Whether handshakes wait in a rate-limited queue. Must be false for connections between servers,
   * because queuing would delay a failover.
   */
  readonly isRateLimited: boolean;
  readonly timers: Timers;
}

export interface SecureConnection {
  readonly kind: 'tls';
  readonly socket: TLSSocket;
  /** The client's verified certificate, if it presented one. */
  readonly certificate: X509Certificate | undefined;
  /** That certificate's x509 id. */
  readonly subject: string | undefined;
  /** The identity of the pre-shared key with which the client authenticated. */
  readonly keyIdentity: string | undefined;
}

export interface Refusal {
  readonly kind: 'refused';
  /**
   * `closed`: the client disconnected before the handshake, as a port probe does. Do not log it.
   */
  readonly cause: 'closed' | 'plain' | 'timeout' | 'limit' | 'handshake';
  /** One line for the log, where it follows the client's address. */
  readonly reason: string;
  /** The error of a failed handshake. */
  readonly error?: Error;
}

export type AcceptResult =
  | { readonly kind: 'plain'; readonly socket: Socket }
  | SecureConnection
  | Refusal;

/**
 * The Node.js internals that `tls.Server` uses on its sockets. That class cannot be used here: it
 * does not report which connection a result belongs to, and it ignores `allowPartialTrustChain`.
 */
interface ServerSideSocket extends TLSSocket {
  readonly ssl: { verifyError(): Error | null };
  /** Makes TLS errors after the handshake visible as `error` events. */
  _releaseControl(): void;
}

/** The first byte of a TLS connection. Plain traffic starts with 0x00, 0xff, 0x5f or a letter. */
const HANDSHAKE_RECORD = 0x16;
/** Twice the largest TLS record. Reading from a queued connection pauses at this size. */
const HELLO_BYTES_MAX = 32 * 1024;

export class TlsAcceptor {
  private readonly options: AcceptorOptions;
  private readonly queue: HandshakeQueue | undefined;
  private readonly pending = new Set<Cancel>();

  constructor(options: AcceptorOptions) {
    this.options = options;
    this.queue = options.isRateLimited ? new HandshakeQueue(options.timers) : undefined;
  }

  /** Connections that are neither accepted nor refused yet. */
  get pendingCount(): number {
    return this.pending.size;
  }

  /**
   * Calls `onResult` exactly once. The callback must attach its listeners before it returns,
   * because data flows from the next tick on. A refused connection is already closed. `allowsPlain`
   * overrides the option, for ports that share one acceptor.
   */
  accept(
    raw: Socket,
    onResult: (result: AcceptResult) => void,
    allowsPlain = this.options.allowsPlain,
  ): void {
    const { timers, timeoutMs, pendingMax = Number.POSITIVE_INFINITY } = this.options;
    let socket = raw;
    let leaveQueue: Cancel | undefined;
    const finish = (result: AcceptResult): void => {
      if (!this.pending.delete(abort)) return;
      cancelTimer();
      leaveQueue?.();
      socket.off('data', onData).off('end', onDisconnect).off('close', onDisconnect);
      if (result.kind === 'refused') socket.destroy();
      onResult(result);
    };
    const abort = (): void => finish(refusal('closed', 'this server is stopping'));
    const onDisconnect = (): void => {
      if (socket === raw) finish(refusal('closed', 'it closed the connection'));
      else finish(refusal('handshake', 'it disconnected during the TLS handshake; see its log'));
    };
    const startTimer = (reason: string): Cancel =>
      timers.after(timeoutMs, () => finish(refusal('timeout', `${reason} in ${timeoutMs} ms`)));
    const startHandshake = (): void => {
      raw.off('data', onData).off('end', onDisconnect).off('close', onDisconnect).pause();
      raw.unshift(received);
      cancelTimer = startTimer('it did not complete the TLS handshake');
      socket = this.handshake(raw, finish).on('end', onDisconnect).on('close', onDisconnect);
    };
    let received = Buffer.alloc(0);
    const onData = (chunk: Buffer): void => {
      const isFirst = received.length === 0;
      received = Buffer.concat([received, chunk]);
      if (received.length > HELLO_BYTES_MAX) raw.pause();
      if (!isFirst) return;
      cancelTimer();
      if (chunk[0] === HANDSHAKE_RECORD) {
        if (this.queue === undefined) startHandshake();
        else leaveQueue = this.queue.add(startHandshake);
      } else if (allowsPlain) {
        raw.off('data', onData).pause().unshift(chunk);
        finish({ kind: 'plain', socket: raw.resume() });
      } else finish(refusal('plain', 'it does not use TLS, which this port requires'));
    };
    let cancelTimer = startTimer('it sent nothing');
    this.pending.add(abort);
    raw.on('error', () => undefined);
    raw.on('data', onData).on('end', onDisconnect).on('close', onDisconnect).resume();
    if (this.pending.size > pendingMax) {
      finish(refusal('limit', `${pendingMax} TLS handshakes are already in progress`));
    }
  }

  /** Closes all pending connections. */
  close(): void {
    for (const abort of [...this.pending]) abort();
  }

  private handshake(raw: Socket, finish: (result: AcceptResult) => void): TLSSocket {
    const { credentials, context, clientAuth, findKey } = this.options;
    let offeredIdentity: string | undefined;
    const pskCallback = (_socket: TLSSocket, identity: string): Uint8Array | null => {
      const key = findKey?.(identity);
      if (key !== undefined) offeredIdentity = identity;
      return key ?? null;
    };
    const socket = new TLSSocket(raw, {
      isServer: true,
      secureContext: context?.() ?? credentials?.current.context,
      requestCert: clientAuth !== 'none',
      rejectUnauthorized: clientAuth === 'need',
      ...(findKey === undefined ? {} : { pskCallback }),
    }) as ServerSideSocket;
    socket._releaseControl();
    const fail = (error: Error, chain: readonly X509Certificate[] = []): void =>
      finish({ ...refusal('handshake', explainHandshake(error, { credentials, chain })), error });
    socket.on('error', (error: Error) => {
      fail(error);
      // Node.js leaves a connection open after a damaged record.
      socket.destroy();
    });
    socket.once('secure', () => {
      const secure = { kind: 'tls', socket, certificate: undefined, subject: undefined } as const;
      // OpenSSL reports a handshake with a pre-shared key as resumed. Any other resumed session is
      // refused.
      if (socket.isSessionReused()) {
        if (offeredIdentity !== undefined) finish({ ...secure, keyIdentity: offeredIdentity });
        else finish(refusal('handshake', 'it resumed a TLS session, which is not allowed'));
        return;
      }
      const certificate = peerCertificate(socket);
      if (certificate === undefined) {
        if (clientAuth !== 'need') finish({ ...secure, keyIdentity: undefined });
        else finish(refusal('handshake', 'it sent no certificate'));
        return;
      }
      const error = socket.ssl.verifyError();
      if (error !== null) return fail(error, peerChain(socket));
      const subject = subjectName(certificate) || undefined;
      finish({ ...secure, certificate, subject, keyIdentity: undefined });
    });
    return socket;
  }
}

/**
 * Do not use `getPeerX509Certificate` here. It removes the issuers from the connection and never
 * frees them, so any client could exhaust the server's memory with long chains.
 */
function peerCertificate(socket: TLSSocket): X509Certificate | undefined {
  const raw: Buffer | undefined = socket.getPeerCertificate()?.raw;
  return raw && new X509Certificate(raw);
}

function refusal(cause: Refusal['cause'], reason: string): Refusal {
  return { kind: 'refused', cause, reason };
}
