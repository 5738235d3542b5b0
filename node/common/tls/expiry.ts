/**
 * Tracks the expiry of the certificates that this process has loaded. Every server imports this
 * file, so it must not load any TLS code.
 */
import type { CertificateExpiry } from '../../core/certificate-expiry.ts';

/** Indexed by the store's configuration key, because several ports may load the same store. */
const loaded = new Map<string, CertificateExpiry>();

/** Call for each load and reload. `first` is the store's certificate that expires first. */
export function recordExpiry(key: string, first: Omit<CertificateExpiry, 'key'> | undefined): void {
  if (first === undefined) loaded.delete(key);
  else loaded.set(key, { key, ...first });
}

/** A certificate that is in several stores is listed once. */
export function loadedExpiries(): CertificateExpiry[] {
  const all = [...loaded.values()];
  const isSame = (a: CertificateExpiry, b: CertificateExpiry): boolean =>
    a.subject === b.subject && a.expiresAtMs === b.expiresAtMs;
  return all.filter((it) => all.find((other) => isSame(it, other)) === it);
}
