/** TLS for one HTTP port. Loaded only if a port is configured for HTTPS. */
import type { X509Certificate } from 'node:crypto';
import type { Socket } from 'node:net';
import tls, { type SecureContext } from 'node:tls';
import type { HttpsConfig } from '../../common/config/keys/https-keys.ts';
import { systemTimers } from '../../common/system/system-clock.ts';
import { type Refusal, type SecureConnection, TlsAcceptor } from '../../common/tls/acceptor.ts';
import { loadCredentials, type TlsCredentials } from '../../common/tls/credentials.ts';
import { peerChain } from '../../common/tls/explain.ts';
import type { Cancel } from '../../core/clock.ts';
import { countRefusal, type Log } from '../../core/log-sink.ts';
import { unmapIpv4 } from '../net/java-address.ts';
import { LogLimiter } from '../net/log-limiter.ts';
import { HTTP_LIMITS } from './limits.ts';
import type { TlsPeer } from './source.ts';

export class Https {
  readonly allowsPlain: boolean;
  private readonly credentials: TlsCredentials;
  private readonly clientTrust: TlsCredentials | undefined;
  private readonly purpose: string;
  private readonly log: Log;
  private readonly acceptor: TlsAcceptor;
  private readonly logLimiter = new LogLimiter(systemTimers);
  private readonly cancelReloads: readonly Cancel[];
  /** Trusts the CAs of both `credentials` and `clientTrust`. Built on demand after each reload. */
  private combinedContext: SecureContext | null = null;

  /** Resolves to the reason if the settings are unusable. `purpose` names the port in the log. */
  static async open(config: HttpsConfig, purpose: string, log: Log): Promise<Https | string> {
    const needs = { needsKeyStore: true, needsTrustStore: config.tls.clientAuth !== 'none' };
    const credentials = await loadCredentials(config.tls, needs);
    if (typeof credentials === 'string') return credentials;
    const clientTrust =
      config.clientTrust &&
      (await loadCredentials(config.clientTrust, { ...needs, needsKeyStore: false }));
    if (typeof clientTrust === 'string') return clientTrust;
    return new Https(config.allowsPlain, credentials, clientTrust, purpose, log);
  }

  private constructor(
    allowsPlain: boolean,
    credentials: TlsCredentials,
    clientTrust: TlsCredentials | undefined,
    purpose: string,
    log: Log,
  ) {
    this.allowsPlain = allowsPlain;
    this.credentials = credentials;
    this.clientTrust = clientTrust;
    this.purpose = purpose;
    this.log = log;
    this.acceptor = new TlsAcceptor({
      credentials,
      context: () => this.context(),
      clientAuth: credentials.config.clientAuth,
      // Always accept plain connections, so that `HttpPort` can tell such clients to use HTTPS.
      allowsPlain: true,
      // A browser may keep the handshake open while its user selects a certificate.
      timeoutMs: HTTP_LIMITS.idleTimeoutMs,
      isRateLimited: true,
      timers: systemTimers,
    });
    const onReload = (): void => {
      this.combinedContext = null;
    };
    this.cancelReloads = [credentials, clientTrust].flatMap(
      (stores) => stores?.watch(systemTimers, log, onReload) ?? [],
    );
  }

  /** `onAccepted` gets null for a plain connection, and is not called for a refused one. */
  accept(raw: Socket, onAccepted: (socket: Socket, peer: TlsPeer | null) => void): void {
    const address = unmapIpv4(raw.remoteAddress ?? '');
    this.acceptor.accept(raw, (result) => {
      if (result.kind === 'refused') this.logRefusal(address, result);
      else onAccepted(result.socket, result.kind === 'tls' ? this.identify(result) : null);
    });
  }

  close(): void {
    for (const cancel of this.cancelReloads) cancel();
    this.acceptor.close();
  }

  private context(): SecureContext {
    const { context, options, authorities } = this.credentials.current;
    if (this.clientTrust === undefined) return context;
    this.combinedContext ??= tls.createSecureContext({
      ...options,
      ca: [...authorities, ...this.clientTrust.current.authorities].map(String),
    });
    return this.combinedContext;
  }

  private identify({ socket, certificate, subject }: SecureConnection): TlsPeer {
    const { credentials, clientTrust } = this;
    const [ownCertificate] = credentials.current.chain;
    const isOwnName = (name: string): boolean =>
      !name.includes('\0') && ownCertificate?.checkHost(name, { wildcards: false }) !== undefined;
    if (certificate === undefined || clientTrust === undefined) {
      return { subject: subject ?? null, isInPortTrustStore: certificate !== undefined, isOwnName };
    }
    const chain = peerChain(socket);
    return {
      subject: chainsToAuthority(chain, clientTrust.current.authorities) ? (subject ?? null) : null,
      isInPortTrustStore: chainsToAuthority(chain, credentials.current.authorities),
      isOwnName,
    };
  }

  private logRefusal(address: string, { cause, reason, error }: Refusal): void {
    // Log only failed handshakes, because browsers open extra connections and never use them.
    if (cause !== 'handshake') return;
    // Point the operator to the client trust store: a client CA must never be in the quorum's.
    const text = this.clientTrust
      ? reason.replace('ssl.quorum.trustStore', 'ssl.trustStore')
      : reason;
    const message = `TLS handshake with ${address} on the ${this.purpose} port failed: ${text}`;
    const hidden = this.logLimiter.admit(`${address} ${reason}`);
    // Chromium abandons its first handshake to select a certificate, which is not worth a warning.
    const isAbandoned = error === undefined;
    const attempt = { cause: 'httpTls', address, reason: text } as const;
    const log = isAbandoned ? this.log : countRefusal(this.log, attempt);
    if (hidden !== null) log[isAbandoned ? 'info' : 'warn'](message, { hidden });
  }
}

/**
 * Whether a verified chain leads to one of `authorities`. OpenSSL does not report which authority
 * it used, and the client chose which certificates to send, so each signature is checked again.
 */
function chainsToAuthority(
  [certificate, ...issuers]: readonly X509Certificate[],
  authorities: readonly X509Certificate[],
): boolean {
  if (certificate === undefined) return false;
  const isSignedBy = (issuer: X509Certificate): boolean =>
    certificate.checkIssued(issuer) && certificate.verify(issuer.publicKey);
  if (authorities.some((it) => it.raw.equals(certificate.raw) || isSignedBy(it))) return true;
  const [issuer] = issuers;
  return issuer?.ca === true && isSignedBy(issuer) && chainsToAuthority(issuers, authorities);
}
