/** Turns key and trust stores into a client's TLS options. Loaded only when TLS is used. */

import type { TlsConfig } from '../../common/config/keys/tls-keys.ts';
import {
  loadCredentials,
  RELOAD_INTERVAL_MS,
  type TlsMaterial,
} from '../../common/tls/credentials.ts';
import { checkHost } from '../../common/tls/dial.ts';
import type { TlsOptions, TlsSource } from './tls-socket.ts';

export interface ClientStores {
  readonly config: TlsConfig;
  readonly storeNames: NonNullable<TlsOptions['storeNames']>;
  /** Whether the stores come from the zoo.cfg of this board's server. */
  readonly isFromZooCfg: boolean;
}

/** Resolves to an error message if the stores are unusable. Changed stores are reloaded later. */
export async function loadClientTls(
  stores: ClientStores,
  warn?: (message: string) => void,
): Promise<TlsSource | string> {
  const needs = { needsKeyStore: stores.isFromZooCfg, needsTrustStore: false };
  const credentials = await loadCredentials(stores.config, needs);
  if (typeof credentials === 'string') return credentials;
  if (!stores.isFromZooCfg) for (const { text } of credentials.current.warnings) warn?.(text);
  let options = toOptions(credentials.current, stores);
  let loadedAtMs = performance.now();
  return async () => {
    if (performance.now() - loadedAtMs < RELOAD_INTERVAL_MS) return options;
    loadedAtMs = performance.now();
    if ((await credentials.reload()) === true) options = toOptions(credentials.current, stores);
    return options;
  };
}

function toOptions(
  material: TlsMaterial,
  { config, storeNames, isFromZooCfg }: ClientStores,
): TlsOptions {
  const { options, chain, authorities } = material;
  // Also trust the server's own chain: its trust store verifies clients and may lack its issuers.
  const trusted = isFromZooCfg ? [...authorities, ...chain] : authorities;
  return {
    ...options,
    storeNames,
    key: options.key?.toString(),
    cert: options.cert?.toString(),
    ca: trusted.length === 0 ? undefined : trusted.map(String),
    allowPartialTrustChain: trusted.length > 0,
    checkServerIdentity(host, certificate) {
      // A board reaches its own server as localhost, which the certificate may not name.
      const isOwn = isFromZooCfg && chain[0]?.raw.equals(certificate.raw) === true;
      if (isOwn || !config.verifiesHostname) return undefined;
      return checkHost(certificate.raw, host);
    },
  };
}
