/**
 * ZooKeeper's TLS keys, which have the same names under several prefixes. An invalid value never
 * prevents startup: it is recorded in `problems`, and the ports that need these settings stay
 * closed.
 */
import { Password } from '../password.ts';
import type { Settings } from '../settings.ts';

export type ClientAuth = 'need' | 'want' | 'none';
export type TlsVersion = 'TLSv1.2' | 'TLSv1.3';

export interface StoreConfig {
  /** The common prefix of the store's configuration keys, such as `ssl.keyStore`. */
  readonly key: string;
  readonly location: string;
  readonly password: Password | undefined;
  /** Takes precedence over `password`. */
  readonly passwordPath: string | undefined;
}

export interface TlsConfig {
  /** Such as `ssl.` or `ssl.quorum.`. */
  readonly prefix: string;
  readonly keyStore: StoreConfig | undefined;
  readonly trustStore: StoreConfig | undefined;
  readonly clientAuth: ClientAuth;
  readonly protocols: readonly TlsVersion[];
  /** Java's or OpenSSL's names, in order of preference. Undefined for the defaults. */
  readonly cipherSuites: readonly string[] | undefined;
  /** Whether the certificate of a server must name the host that was dialed. */
  readonly verifiesHostname: boolean;
  /** Whether the certificate of a server that connects to this one must name that server's host. */
  readonly verifiesClientHostname: boolean;
  /** The timeout for the first byte of a connection, and separately for its TLS handshake. */
  readonly handshakeTimeoutMs: number;
  /** Settings that cannot be honored. If there are any, no credentials load. */
  readonly problems: readonly { readonly key: string; readonly message: string }[];
}

/** The values of a zoo.cfg (`Settings`), or of any other source. */
export interface TlsSource {
  text(key: string): string | undefined;
}

const VERSIONS: readonly TlsVersion[] = ['TLSv1.2', 'TLSv1.3'];
const CLIENT_AUTH: readonly ClientAuth[] = ['need', 'want', 'none'];
const HANDSHAKE_TIMEOUT_MS = 5000;

/** Reads the keys under `prefix` of a zoo.cfg, and warns about those that cannot be honored. */
export function readTlsKeys(settings: Settings, prefix: string): TlsConfig {
  const config = readTls(settings, prefix);
  for (const { key, message } of config.problems) {
    settings.warn(key, `${message}; the ${prefix}* settings are unusable until this is fixed`);
  }
  return config;
}

/** Reads the keys under `prefix`, which ends with a dot. It opens no file. */
export function readTls(source: TlsSource, prefix: string): TlsConfig {
  const problems: Array<{ key: string; message: string }> = [];
  const text = (key: string): string | undefined => source.text(prefix + key) || undefined;
  const reject = (key: string, message: string): void => {
    problems.push({ key: prefix + key, message });
  };
  const boolean = (key: string, fallback: boolean): boolean => {
    const value = text(key)?.toLowerCase() ?? String(fallback);
    if (value !== 'true' && value !== 'false') reject(key, 'must be true or false');
    return value === 'true';
  };
  const store = (name: string): StoreConfig | undefined => {
    const location = text(`${name}.location`);
    const password = text(`${name}.password`);
    const type = text(`${name}.type`);
    // The type does not have to match the file, because the format is detected from the content.
    if (type !== undefined && !/^(PEM|PKCS12|JKS)$/i.test(type)) {
      reject(`${name}.type`, `${type} is not supported; convert the store to PEM, PKCS12 or JKS`);
    }
    if (location === undefined) return undefined;
    return {
      key: prefix + name,
      location,
      password: password === undefined ? undefined : new Password(password),
      passwordPath: text(`${name}.passwordPath`),
    };
  };

  const clientAuthText = text('clientAuth')?.toLowerCase() ?? 'need';
  const clientAuth = CLIENT_AUTH.find((it) => it === clientAuthText);
  if (clientAuth === undefined) reject('clientAuth', 'must be need, want or none');

  // `protocol` is only a minimum: some ZooKeeper clients speak only TLS 1.2, others only 1.3.
  const protocol = text('protocol') ?? 'TLS';
  if (!/^TLS(v1\.[23])?$/.test(protocol)) reject('protocol', 'must be TLSv1.2 or TLSv1.3');
  const enabled =
    splitList(text('enabledProtocols')) ?? (protocol === 'TLSv1.3' ? [protocol] : VERSIONS);
  const protocols = VERSIONS.filter((it) => enabled.includes(it));
  if (protocols.length === 0) reject('enabledProtocols', 'must include TLSv1.2 or TLSv1.3');

  const timeout = text('handshakeDetectionTimeoutMillis') ?? String(HANDSHAKE_TIMEOUT_MS);
  const isTimeoutValid = /^[1-9]\d{0,8}$/.test(timeout);
  if (!isTimeoutValid) {
    reject('handshakeDetectionTimeoutMillis', 'must be from 1 to 999999999 milliseconds');
  }
  for (const key of ['crl', 'ocsp']) {
    if (boolean(key, false)) reject(key, 'Picket does not check revocation; remove this key');
  }
  if (text('context.supplier.class') !== undefined) {
    reject('context.supplier.class', 'Picket cannot load Java classes; use a key store instead');
  }
  if ((text('authProvider') ?? 'x509') !== 'x509') {
    reject('authProvider', 'Picket has only the provider x509; remove this key');
  }
  const verifiesHostname = boolean('hostnameVerification', true);
  return {
    prefix,
    keyStore: store('keyStore'),
    trustStore: store('trustStore'),
    clientAuth: clientAuth ?? 'need',
    protocols,
    cipherSuites: splitList(text('ciphersuites')),
    verifiesHostname,
    verifiesClientHostname: boolean('clientHostnameVerification', true) && verifiesHostname,
    handshakeTimeoutMs: isTimeoutValid ? Number(timeout) : HANDSHAKE_TIMEOUT_MS,
    problems,
  };
}

/** The configuration key that names the store's file. */
export function locationKey({ key }: StoreConfig): string {
  return key === 'picket.mqtt.trustStore' ? 'picket.mqtt.caFile' : `${key}.location`;
}

function splitList(text: string | undefined): string[] | undefined {
  return text?.split(/[\s,]+/).filter((it) => it !== '');
}
