/** Chooses the key and the certificate chain to present, from a key store that may have several. */
import type { KeyObject, X509Certificate } from 'node:crypto';
import type { StoreContent } from './store.ts';

/** Longer than the reload interval, so that a renewal takes over before the expiry. */
const RENEWAL_LEAD_MS = 60_000;

export interface Identity {
  readonly key: KeyObject;
  /** Leaf first. */
  readonly chain: X509Certificate[];
}

/**
 * Prefers a valid certificate, then valid issuers, then the order in the store. A later valid entry
 * does not win, because its CA may not be trusted everywhere yet.
 */
export function selectIdentity(
  { keys, certificates }: StoreContent,
  wallMs: number,
): Identity | undefined {
  const rank = (it: X509Certificate): number => validityRank(it, wallMs);
  const bestFirst = certificates.toSorted((a, b) => rank(a) - rank(b));
  const candidates = keys.flatMap((key) =>
    bestFirst
      .filter((it) => it.checkPrivateKey(key))
      .map((leaf) => {
        const chain = buildChain(leaf, bestFirst);
        return { key, chain, leafRank: rank(leaf), chainRank: Math.max(...chain.map(rank)) };
      }),
  );
  return candidates.sort((a, b) => a.leafRank - b.leafRank || a.chainRank - b.chainRank)[0];
}

/** Whether `selectIdentity` may choose differently at the two times. */
export function hasValidityChanged(
  certificates: readonly X509Certificate[],
  fromMs: number,
  toMs: number,
): boolean {
  return certificates.some((it) => validityRank(it, fromMs) !== validityRank(it, toMs));
}

/** Lower is better. "Not yet valid" beats "expired", because a board's clock is often behind. */
function validityRank({ validFrom, validTo }: X509Certificate, wallMs: number): number {
  const leftMs = Date.parse(validTo) - wallMs;
  if (leftMs < 0) return 3;
  if (wallMs < Date.parse(validFrom)) return 2;
  return leftMs < RENEWAL_LEAD_MS ? 1 : 0;
}

function buildChain(
  leaf: X509Certificate,
  certificates: readonly X509Certificate[],
): X509Certificate[] {
  const chain = [leaf];
  for (let last = leaf; ; ) {
    // A self-signed CA leads on only to a cross-signed copy of itself, not to an earlier edition.
    const isRoot = isIssuedBy(last, last);
    const next = certificates.find(
      (it) =>
        !chain.some(({ raw }) => raw.equals(it.raw)) &&
        isIssuedBy(last, it) &&
        !(isRoot && isIssuedBy(it, it)),
    );
    if (next === undefined) return chain;
    chain.push(next);
    last = next;
  }
}

function isIssuedBy(certificate: X509Certificate, issuer: X509Certificate): boolean {
  return certificate.checkIssued(issuer) && certificate.verify(issuer.publicKey);
}
