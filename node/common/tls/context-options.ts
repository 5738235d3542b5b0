/** Protocol versions, cipher suites and curves, as options for Node.js. */
import { constants } from 'node:crypto';
import fs from 'node:fs';
import tls, { type SecureContextOptions } from 'node:tls';
import type { TlsConfig } from '../config/keys/tls-keys.ts';

const AES_SUITES = [
  ...['TLS_AES_128_GCM_SHA256', 'TLS_AES_256_GCM_SHA384'],
  ...['ECDHE-ECDSA-AES128-GCM-SHA256', 'ECDHE-RSA-AES128-GCM-SHA256'],
  ...['ECDHE-ECDSA-AES256-GCM-SHA384', 'ECDHE-RSA-AES256-GCM-SHA384'],
];
const CHACHA_SUITES = [
  'TLS_CHACHA20_POLY1305_SHA256',
  ...['ECDHE-ECDSA-CHACHA20-POLY1305', 'ECDHE-RSA-CHACHA20-POLY1305'],
];

// A resumed session skips the certificate check, so session tickets are disabled.
const FLAGS = constants.SSL_OP_NO_TICKET | constants.SSL_OP_NO_RENEGOTIATION;

/** Options for every secure context, including those without certificates. */
export const BASE_OPTIONS = {
  honorCipherOrder: true,
  // The fast curves come first. TLS 1.2 rejects a certificate whose curve is not listed.
  ecdhCurve: 'X25519:prime256v1:secp384r1:secp521r1',
  // A caller that lists ChaCha20 first has no AES instructions, so its preference wins.
  secureOptions: FLAGS | constants.SSL_OP_PRIORITIZE_CHACHA,
  // A listener that asks for certificates needs this option to accept a pre-shared key.
  sessionIdContext: 'picket',
} as const satisfies SecureContextOptions;

/**
 * The default cipher suites, by their OpenSSL names. ChaCha20 is much faster on a CPU without AES
 * instructions, such as a Pi 4's.
 */
export function defaultSuites(hasAes = hasAesInstructions()): string[] {
  return hasAes ? [...AES_SUITES, ...CHACHA_SUITES] : [...CHACHA_SUITES, ...AES_SUITES];
}

/** For TLS 1.3 with a pre-shared key and without certificates. */
export function pskContextOptions(): SecureContextOptions {
  // OpenSSL ties a pre-shared key to SHA-256, and ignores the key if another suite is chosen.
  const suites = defaultSuites().filter((name) => /^TLS_.*_SHA256$/.test(name));
  return {
    ...BASE_OPTIONS,
    // With a session id context, an OpenSSL client rejects its own pre-shared key as a session
    // from another context.
    sessionIdContext: '',
    minVersion: 'TLSv1.3',
    ciphers: suites.join(':'),
    // Trust no CA. Otherwise, the dialed server could authenticate with a certificate from a
    // public CA instead of the key.
    ca: [],
  };
}

/** Returns the options, or the reason why no handshake could succeed. */
export function contextOptions(config: TlsConfig): SecureContextOptions | string {
  const available = new Set(tls.getCiphers());
  const suites = (config.cipherSuites?.map(toOpenSslName) ?? defaultSuites()).filter(
    (name) => available.has(name.toLowerCase()) && config.protocols.includes(versionOf(name)),
  );
  // Allow only the TLS versions with a listed suite: Node.js would use its defaults for the others.
  const versions = suites.map(versionOf).sort();
  const [minVersion] = versions;
  if (minVersion === undefined) {
    const problem = `names no supported cipher suite for ${config.protocols.join(' or ')}`;
    return `${config.prefix}ciphersuites ${problem}; remove it to use the defaults`;
  }
  return {
    ...BASE_OPTIONS,
    ...(config.cipherSuites === undefined ? {} : { secureOptions: FLAGS }),
    ciphers: suites.join(':'),
    minVersion,
    maxVersion: versions.at(-1),
    ...(suites.some((name) => name.startsWith('DHE-')) ? { dhparam: 'auto' } : {}),
  };
}

/** Translates Java's TLS 1.2 suite names. Node.js accepts them, but then fails every handshake. */
function toOpenSslName(name: string): string {
  const [, exchange, cipher] = /^TLS_(\w+)_WITH_(\w+)$/.exec(name) ?? [];
  if (exchange === undefined || cipher === undefined) return name;
  const shortCipher = cipher.replace(/^AES_(\d+)(_CBC)?/, 'AES$1').replace(/(?<=1305)_SHA256/, '');
  return (exchange === 'RSA' ? shortCipher : `${exchange}_${shortCipher}`).replaceAll('_', '-');
}

function versionOf(openSslName: string): 'TLSv1.2' | 'TLSv1.3' {
  return openSslName.startsWith('TLS_') ? 'TLSv1.3' : 'TLSv1.2';
}

function hasAesInstructions(): boolean {
  try {
    return /^(flags|Features)\s*:.* aes\b/m.test(fs.readFileSync('/proc/cpuinfo', 'latin1'));
  } catch {
    // Assume that a computer that does not run Linux has AES instructions.
    return true;
  }
}
