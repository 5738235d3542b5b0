/**
 * Explains a failed handshake in one line: whose certificate it is, what is wrong, and the remedy.
 * The caller puts the other side's address in front, so "it" and "its" refer to that side.
 */
import { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import type { DetailedPeerCertificate, TLSSocket } from 'node:tls';
import { printable } from '../../core/printable.ts';
import { errorCode, errorMessage } from '../../core/system-error.ts';
import type { TlsCredentials } from './credentials.ts';
import { issuerName, subjectName } from './names.ts';

const NAME_CHARS_MAX = 200;
const CHAIN_LENGTH_MAX = 10;

const UNTRUSTED = /SELF_SIGNED|UNABLE_TO_GET_ISSUER|UNABLE_TO_VERIFY_LEAF|CERT_(UNTRUSTED|SIGNAT)/;
const OUR_CERTIFICATE_REJECTED = /ALERT_(BAD_CERT|UNSUPPORTED_CERT|CERTIFICATE_|UNKNOWN_CA)/;

export interface HandshakeFacts {
  /** Undefined for a handshake that uses no configured key store or trust store. */
  readonly credentials?: TlsCredentials | undefined;
  /**
   * For use without `credentials`: our certificate chain, and the names of the settings for the key
   * store and the trust store.
   */
  readonly ownChain?: readonly X509Certificate[];
  readonly storeNames?: { readonly keyStore: string; readonly trustStore: string };
  /** The other side's certificates, from `peerChain`. */
  readonly chain?: readonly X509Certificate[];
  /** The host that was dialed. */
  readonly host?: string;
  /** Milliseconds since 1970; the default is now. */
  readonly wallMs?: number;
}

/** The other side's certificate and its issuers, verified or not. Empty if it presented none. */
export function peerChain(socket: TLSSocket): X509Certificate[] {
  const chain: X509Certificate[] = [];
  // Avoid getPeerX509Certificate, which removes certificates that later calls need.
  let next: Partial<DetailedPeerCertificate> | undefined = socket.getPeerCertificate(true);
  while (next?.raw !== undefined && chain.length < CHAIN_LENGTH_MAX) {
    chain.push(new X509Certificate(next.raw));
    next = next.issuerCertificate === next ? undefined : next.issuerCertificate;
  }
  return chain;
}

/** `error` is a socket's error, or the result of verifying `facts.chain`. */
export function explainHandshake(error: unknown, facts: HandshakeFacts = {}): string {
  const { credentials, chain = [], host, wallMs = Date.now() } = facts;
  const code = tlsErrorCode(error);
  const prefix = credentials?.config.prefix ?? 'ssl.';
  const [theirs] = chain;
  const { ownChain, keyStore, trustStore } = ownStores(facts);
  const [ours] = ownChain;
  if (theirs !== undefined) {
    const its = `its certificate ${describe(theirs)}`;
    const dateProblem = explainValidity(chain, wallMs);
    if (/^CERT_(HAS_EXPIRED|NOT_YET_VALID)$/.test(code) && dateProblem !== undefined) {
      return `${its} ${dateProblem}`;
    }
    if (code === 'ERR_TLS_CERT_ALTNAME_INVALID' && host !== undefined) {
      return explainHostMismatch(theirs, host);
    }
    if (UNTRUSTED.test(code)) {
      const issuer = shorten(issuerName(chain.at(-1) ?? theirs));
      if (code === 'CERT_SIGNATURE_FAILURE') {
        const problem = `${its} is not trusted here: the first CA named ${issuer} did not sign it`;
        const remedy = 'reissue the certificate with an authority key identifier';
        return `${problem}; if its CA is in ${trustStore}, ${remedy}`;
      }
      const remedy = `add that CA to ${trustStore}, or use another certificate`;
      return `${its} was issued by ${issuer}, which is not trusted here; ${remedy}`;
    }
    if (code === 'INVALID_PURPOSE') {
      const usage = host === undefined ? 'clientAuth' : 'serverAuth';
      return `${its} does not allow ${usage}; issue one with that extended key usage`;
    }
    if (!/^(ERR_|E[A-Z]+$)/.test(code)) return `${its} is invalid: ${describeError(error)}`;
  }
  if (code.endsWith('PEER_DID_NOT_RETURN_A_CERTIFICATE')) {
    return 'it sent no certificate; give it a key store from an authority that is trusted here';
  }
  if (OUR_CERTIFICATE_REJECTED.test(code)) return explainRejection(facts, error);
  if (/WRONG_VERSION_NUMBER|HTTP_REQUEST|PACKET_LENGTH_TOO_LONG/.test(code)) {
    return 'it does not speak TLS on this port; check the port and the TLS settings of both sides';
  }
  if (/UNSUPPORTED_PROTOCOL|PROTOCOL_VERSION|VERSION_TOO_LOW/.test(code)) {
    return `there is no common TLS version; compare ${prefix}enabledProtocols on both sides`;
  }
  if (code.endsWith('NO_SHARED_CIPHER')) {
    return `there is no common cipher suite; compare ${prefix}ciphersuites on both sides`;
  }
  if (code.endsWith('ALERT_HANDSHAKE_FAILURE')) {
    const cause = ours === undefined ? `may require ${keyStore}, or ` : '';
    return `it refused the handshake: it ${cause}may have no cipher suite in common; see its log`;
  }
  if (code === 'ECONNRESET' || code === 'EPIPE') {
    return 'it closed the connection during the TLS handshake; check that it uses TLS on this port';
  }
  return describeError(error);
}

/**
 * Like `errorCode`, but recovers the `ERR_SSL_…` code of a TLS error that a pending write reports
 * as EPROTO.
 */
export function tlsErrorCode(error: unknown): string {
  const reason = errorCode(error) === 'EPROTO' ? openSslReason(error) : undefined;
  if (reason === undefined) return errorCode(error);
  return `ERR_SSL_${reason.toUpperCase().replaceAll(' ', '_')}`;
}

/**
 * Explains that the other side rejected our certificate, or requires one that we do not have.
 * `alert` is the TLS alert that it sent.
 */
export function explainRejection(facts: HandshakeFacts, alert?: unknown): string {
  const { ownChain, keyStore } = ownStores(facts);
  const [ours] = ownChain;
  if (ours === undefined) return `it requires a certificate; set ${keyStore}`;
  const cause = explainValidity(ownChain, facts.wallMs ?? Date.now());
  const rejected = `it rejected our certificate ${describe(ours)}`;
  if (cause !== undefined) return `${rejected}, which ${cause}`;
  const remedy = `check its clock, and that it trusts ${shorten(issuerName(ours))}`;
  return `${rejected}${alert === undefined ? '' : ` (${describeError(alert)})`}; ${remedy}`;
}

/** Explains why a certificate fails `matchesHost`. */
export function explainHostMismatch(certificate: X509Certificate, host: string): string {
  const names = certificate.subjectAltName?.replace(/(DNS|IP Address):/g, '');
  const actual = names === undefined ? '' : `, only for ${shorten(names)}`;
  const remedy = `issue one that has this ${isIP(host) === 0 ? 'name' : 'address'}`;
  const problem = `is not valid for ${printable(host)}${actual}`;
  return `its certificate ${describe(certificate)} ${problem}; ${remedy}`;
}

/** Completes "the certificate …" if it or one of its issuers is not valid at `wallMs`. */
export function explainValidity(
  chain: readonly X509Certificate[],
  wallMs: number,
): string | undefined {
  const today = `this machine's date is ${formatTime(wallMs)}`;
  for (const [index, certificate] of chain.entries()) {
    const issuer = index === 0 ? '' : `depends on ${describe(certificate)}, which `;
    const fromMs = Date.parse(certificate.validFrom);
    const toMs = Date.parse(certificate.validTo);
    if (wallMs < fromMs) {
      return `${issuer}is not valid before ${formatTime(fromMs)}, and ${today}; set the clock`;
    }
    if (wallMs > toMs) return `${issuer}expired on ${formatTime(toMs)}, and ${today}; renew it`;
  }
  return undefined;
}

function ownStores({ credentials, ownChain, storeNames }: HandshakeFacts) {
  const prefix = credentials?.config.prefix ?? 'ssl.';
  return {
    ownChain: ownChain ?? credentials?.current.chain ?? [],
    keyStore: storeNames?.keyStore ?? `${prefix}keyStore.location`,
    trustStore: storeNames?.trustStore ?? `${prefix}trustStore.location`,
  };
}

function describe(certificate: X509Certificate): string {
  return shorten(subjectName(certificate)) || 'without a subject';
}

function describeError(error: unknown): string {
  return shorten(openSslReason(error) ?? errorMessage(error));
}

/** OpenSSL's message has several lines and source paths; this extracts only the reason. */
function openSslReason(error: unknown): string | undefined {
  return /:SSL routines:\w*:([^:\n]+)/.exec(errorMessage(error))?.[1];
}

function shorten(text: string): string {
  return printable(text.length > NAME_CHARS_MAX ? `${text.slice(0, NAME_CHARS_MAX)}…` : text);
}

function formatTime(wallMs: number): string {
  return new Date(wallMs).toISOString().replace(/T(\d\d:\d\d).*/, ' $1 UTC');
}
