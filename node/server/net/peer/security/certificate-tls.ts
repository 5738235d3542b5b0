/**
 * TLS with the certificates of `ssl.quorum.*`, as with ZooKeeper's `sslQuorum`. A server's
 * certificate must be valid for the host in its `server.N` line. ZooKeeper checks the connecting
 * peer's address and its reverse DNS name instead, which often fails and lets any server use any
 * id.
 */
import type { X509Certificate } from 'node:crypto';
import { TlsAcceptor } from '../../../../common/tls/acceptor.ts';
import type { TlsCredentials } from '../../../../common/tls/credentials.ts';
import { dialTls } from '../../../../common/tls/dial.ts';
import { explainHostMismatch, explainValidity } from '../../../../common/tls/explain.ts';
import { dnsNamesOf, matchesHost } from '../../../../common/tls/names.ts';
import type { Timers } from '../../../../core/clock.ts';
import { errorCode, errorMessage } from '../../../../core/system-error.ts';
import { unmapIpv4 } from '../../java-address.ts';
import type { NameResolver } from '../../names.ts';
import type { GuardedSocket } from './guarded-socket.ts';
import { type DialRefusals, Refusal, SuspectedRefusal } from './refusals.ts';
import { acceptTls, type DialTarget, type TlsMethod } from './tls-method.ts';

export interface CertificateTlsOptions {
  readonly sid: number;
  readonly credentials: TlsCredentials;
  /** The host of each server in the current configuration. */
  readonly hosts: ReadonlyMap<number, string>;
  /**
   * Resolves the certificate names of joining and removed servers, which have no `server.N` line.
   * Null if reconfiguration is disabled.
   */
  readonly names: NameResolver | null;
  readonly refusals: DialRefusals;
  readonly timers: Timers;
}

/** Limits the DNS lookups for one connection. */
const NAMES_MAX = 8;

export class CertificateTls implements TlsMethod {
  private readonly options: CertificateTlsOptions;
  private readonly acceptor: TlsAcceptor;

  constructor(options: CertificateTlsOptions) {
    const { credentials, timers } = options;
    const { clientAuth, handshakeTimeoutMs: timeoutMs } = credentials.config;
    this.options = options;
    this.acceptor = new TlsAcceptor({
      credentials,
      clientAuth,
      allowsPlain: false,
      timeoutMs,
      isRateLimited: false,
      timers,
    });
  }

  async dial(socket: GuardedSocket, { sid, host }: DialTarget): Promise<void> {
    const { credentials } = this.options;
    try {
      await socket.dialTls((raw) => dialTls(credentials, { host, socket: raw }));
    } catch (error) {
      if (socket.isAbandoned) throw error;
      const isClosed = ['', 'ECONNRESET', 'EPIPE'].includes(errorCode(error));
      if (!isClosed) throw new Refusal(errorMessage(error));
      throw new SuspectedRefusal(
        'TLS with certificates is not accepted there; it needs sslQuorum or portUnification',
      );
    }
    this.watchForRejection(socket, sid);
  }

  async accept(socket: GuardedSocket): Promise<void> {
    const { certificate } = await acceptTls(socket, this.acceptor);
    if (certificate === undefined || !this.options.credentials.config.verifiesClientHostname)
      return;
    const address = unmapIpv4(socket.remoteAddress ?? '');
    const { hosts, names } = this.options;
    const isAllowedUnlisted =
      [address, ...hosts.values()].some((it) => matchesHost(certificate, it)) ||
      (names !== null && (await resolvesTo(certificate, address, names)));
    socket.checkClaimedSid = (sid) => {
      const host = sid === null ? undefined : hosts.get(sid);
      if (host !== undefined) {
        if (matchesHost(certificate, host)) return null;
        return `it claims to be server ${sid}, but ${explainHostMismatch(certificate, host)}`;
      }
      // The peer has no `server.N` line, or is a probe (see `encodeProbe`), which has no server id.
      if (isAllowedUnlisted) return null;
      return `it has no server line, and ${explainHostMismatch(certificate, address)}`;
    };
  }

  /**
   * In TLS 1.3, the peer verifies this server's certificate only after the dial is complete. If it
   * rejects the certificate, ZooKeeper sends an alert. Picket only closes the connection, so this
   * side must infer the cause.
   */
  private watchForRejection(socket: GuardedSocket, sid: number): void {
    let alert: Refusal | undefined;
    socket.once('error', (error) => {
      if (errorCode(error).startsWith('ERR_SSL_')) alert = new Refusal(errorMessage(error));
    });
    socket.once('close', () => {
      if (socket.hasReceived) return;
      const refusal = alert ?? this.diagnoseOwnCertificate();
      if (refusal !== undefined) this.options.refusals.record(sid, refusal);
    });
  }

  /** Checks this server's certificate as a peer with the same settings would. */
  private diagnoseOwnCertificate(): Refusal | undefined {
    const { credentials, hosts, sid } = this.options;
    const { chain, authorities } = credentials.current;
    const [own] = chain;
    const host = hosts.get(sid) ?? '';
    const isTrusted = chain.some((it) =>
      authorities.some((authority) => it.checkIssued(authority) || it.raw.equals(authority.raw)),
    );
    let problem = explainValidity(chain, Date.now());
    if (!isTrusted) problem ??= 'is not from an authority in ssl.quorum.trustStore.location';
    if (credentials.config.verifiesClientHostname && own !== undefined && !matchesHost(own, host))
      problem ??= `is not valid for ${host}, the host in server.${sid}`;
    if (problem === undefined) return undefined;
    return new SuspectedRefusal(`this server's certificate ${problem}`);
  }
}

/**
 * Whether a DNS name in the certificate resolves to `address`. Returns at the first match, without
 * waiting for slower lookups.
 */
export function resolvesTo(
  certificate: X509Certificate,
  address: string,
  names: NameResolver,
): Promise<boolean> {
  const lookups = dnsNamesOf(certificate)
    .slice(0, NAMES_MAX)
    .map(async (name) => (await names.lookUp(name)).includes(address) || Promise.reject());
  return Promise.any(lookups).catch(() => false);
}
