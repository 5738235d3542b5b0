/**
 * HTTPS for the admin, registry and metrics ports, and the key and trust stores that each uses.
 * Unusable settings only cause warnings, because existing files that have them must still load.
 */
import type { Settings } from '../settings.ts';
import { METRICS_TLS_KEYS } from './known-keys.ts';
import type { PicketValues } from './picket-keys.ts';
import { readTlsKeys, type TlsConfig } from './tls-keys.ts';

/** The `ssl.*` and the `ssl.quorum.*` keys. */
export type ServerTls = Readonly<Record<'client' | 'quorum', TlsConfig>>;

export interface HttpsConfig {
  readonly tls: TlsConfig;
  /** A second trust store. If it is set, only certificates that it trusts get an x509 identity. */
  readonly clientTrust?: TlsConfig;
  /** Port unification: the port also accepts plain HTTP. */
  readonly allowsPlain: boolean;
}

export interface HttpsPort extends HttpsConfig {
  readonly port: number;
}

const ADMIN_HTTPS_KEYS = ['admin.forceHttps', 'admin.portUnification', 'admin.needClientAuth'];
export const REGISTRY_HTTPS_KEY = 'picket.isos.securePort';
export const METRICS_HTTPS_KEY = 'metricsProvider.httpsPort';
const METRICS_PREFIX = 'metricsProvider.ssl.';

/**
 * The AdminServer and the web UI share one port. It uses the `ssl.quorum.*` stores, as ZooKeeper
 * does, and falls back to the `ssl.*` stores. It also trusts the CAs in `ssl.trustStore`, because
 * users of the web UI have client certificates.
 */
export function readAdminHttps(
  settings: Settings,
  { client, quorum }: ServerTls,
): HttpsConfig | undefined {
  const keys = ADMIN_HTTPS_KEYS.filter((key) => !/^(false|no)$/i.test(settings.text(key) ?? 'no'));
  const [firstKey] = keys;
  if (firstKey === undefined) return undefined;
  const [isForced, hasPortUnification, needsClientAuth] = ADMIN_HTTPS_KEYS.map((key) =>
    keys.includes(key),
  );
  const portTls = quorum.keyStore === undefined ? client : quorum;
  const trustStore = portTls.trustStore ?? client.trustStore;
  const wantsClientAuth = trustStore !== undefined && client.clientAuth !== 'none';
  const clientAuth = needsClientAuth ? 'need' : wantsClientAuth ? 'want' : 'none';
  const tls = { ...portTls, trustStore, clientAuth } as const;
  const problems = keys
    .filter((key) => settings.text(key)?.toLowerCase() !== 'true')
    .map((key) => ({ key, message: 'must be true or false' }));
  const missing = isForced || hasPortUnification ? findMissingStore(tls) : 'admin.forceHttps=true';
  if (missing !== undefined) problems.push({ key: firstKey, message: `requires ${missing}` });
  for (const { key, message } of problems) {
    settings.warn(key, `${message}; until then, the AdminServer listens on loopback only`);
  }
  const hasClientTrust =
    clientAuth !== 'none' &&
    client.trustStore !== undefined &&
    client.trustStore.location !== trustStore?.location;
  return {
    tls: { ...tls, problems: [...portTls.problems, ...problems] },
    ...(hasClientTrust ? { clientTrust: { ...client, keyStore: undefined } } : {}),
    allowsPlain: !isForced,
  };
}

/** The registry is a client port: it uses the `ssl.` stores and `ssl.clientAuth`. */
export function readRegistryHttps(
  settings: Settings,
  keys: PicketValues,
  tls: TlsConfig,
): HttpsPort | undefined {
  const port = keys[REGISTRY_HTTPS_KEY];
  if (port === 0) return undefined;
  warnAboutMissingStore(settings, REGISTRY_HTTPS_KEY, tls);
  return { port, tls, allowsPlain: port === keys['picket.isos.port'] };
}

/**
 * Reads ZooKeeper 3.10's `metricsProvider.ssl.*` keys. Unlike ZooKeeper, Picket falls back to the
 * `ssl.*` settings if none of the store, protocol or cipher keys is set.
 */
export function readMetricsHttps(
  settings: Settings,
  plainPort: number | undefined,
  client: TlsConfig,
): HttpsPort | undefined {
  const range = { fallback: -1, min: -1, max: 65_535 };
  const port = settings.lenientInteger(METRICS_HTTPS_KEY, range, 'a port');
  if (port <= 0) return undefined;
  const hasOwnKeys = METRICS_TLS_KEYS.some((key) => settings.get(key));
  const stores = hasOwnKeys ? readTlsKeys(settings, METRICS_PREFIX) : client;
  const isOn = (key: string): boolean => !/^(false|no)$/i.test(settings.text(key) ?? 'true');
  const wantsClientAuth =
    isOn(`${METRICS_PREFIX}want.client.auth`) && stores.trustStore !== undefined;
  const tls: TlsConfig = {
    ...stores,
    clientAuth: isOn(`${METRICS_PREFIX}need.client.auth`)
      ? 'need'
      : wantsClientAuth
        ? 'want'
        : 'none',
  };
  warnAboutMissingStore(settings, METRICS_HTTPS_KEY, tls);
  return { port, tls, allowsPlain: port === plainPort };
}

function warnAboutMissingStore(settings: Settings, key: string, tls: TlsConfig): void {
  const missing = findMissingStore(tls);
  if (missing !== undefined) settings.warn(key, `requires ${missing}; until then, HTTPS is off`);
}

function findMissingStore({ prefix, keyStore, trustStore, clientAuth }: TlsConfig) {
  if (keyStore === undefined) return `${prefix}keyStore.location`;
  return clientAuth === 'none' || trustStore ? undefined : `${prefix}trustStore.location`;
}
