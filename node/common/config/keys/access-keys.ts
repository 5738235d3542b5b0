/**
 * The access control keys. Each key either works exactly as in ZooKeeper, including which values
 * count as true, or is ignored without granting extra rights, or prevents startup. A server never
 * admits a client that ZooKeeper would reject with the same file.
 */
import { getHashes } from 'node:crypto';
import type { PeerConfig } from '../peer-config.ts';
import type { Settings } from '../settings.ts';
import { readLogins, readProviders } from './login-keys.ts';
import type { AccessMode } from './picket-keys.ts';

type Access = Pick<PeerConfig, 'skipAcl' | 'digestAlgorithm' | 'superDigest' | 'logins'>;

export function readAccess(
  settings: Settings,
  installation: PeerConfig['installation'],
  mode: AccessMode,
): Access {
  const hasDigest = isDigestEnabled(settings);
  const algorithm = readAlgorithm(settings);
  return {
    skipAcl: readSkipAcl(settings),
    digestAlgorithm: hasDigest ? algorithm.hash : null,
    superDigest: readSuperDigest(settings, algorithm),
    logins: readLogins(settings, hasDigest, installation, mode),
  };
}

function readSkipAcl(settings: Settings): boolean {
  const key = 'skipACL';
  const skipAcl = settings.isExactly(key, 'yes', ['no'], 'ACLs are checked');
  // ZooKeeper ignores `zookeeper.skipACL` in zoo.cfg, because it adds that prefix itself.
  if (skipAcl && settings.get(key)?.key !== key) {
    settings.warnIgnored(
      key,
      `has no effect under this name, as in ZooKeeper: ACLs are checked; write ${key}`,
    );
    return false;
  }
  if (skipAcl) settings.warn(key, 'every client may read and change everything');
  return skipAcl;
}

interface Algorithm {
  /** The Java names, which are case-insensitive. */
  readonly names: readonly string[];
  /** The Node.js name. */
  readonly hash: string;
  readonly bytes: number;
}

const SHA1: Algorithm = { names: ['SHA1', 'SHA-1', 'SHA'], hash: 'sha1', bytes: 20 };
const ALGORITHMS: readonly Algorithm[] = [
  SHA1,
  { names: ['SHA-224', 'SHA224'], hash: 'sha224', bytes: 28 },
  { names: ['SHA-256', 'SHA256'], hash: 'sha256', bytes: 32 },
  { names: ['SHA-384', 'SHA384'], hash: 'sha384', bytes: 48 },
  { names: ['SHA-512', 'SHA512'], hash: 'sha512', bytes: 64 },
  { names: ['SHA-512/224', 'SHA512/224'], hash: 'sha512-224', bytes: 28 },
  { names: ['SHA-512/256', 'SHA512/256'], hash: 'sha512-256', bytes: 32 },
  { names: ['SHA3-224'], hash: 'sha3-224', bytes: 28 },
  { names: ['SHA3-256'], hash: 'sha3-256', bytes: 32 },
  { names: ['SHA3-384'], hash: 'sha3-384', bytes: 48 },
  { names: ['SHA3-512'], hash: 'sha3-512', bytes: 64 },
  { names: ['MD5'], hash: 'md5', bytes: 16 },
];

function readAlgorithm(settings: Settings): Algorithm {
  const key = 'DigestAuthenticationProvider.digestAlg';
  const text = settings.text(key);
  if (text === undefined) return SHA1;
  const known = ALGORITHMS.find(({ names }) => names.includes(text.toUpperCase()));
  if (known !== undefined && getHashes().includes(known.hash)) return known;
  const names = ALGORITHMS.map((it) => it.names[0]).join(', ');
  settings.problem(
    key,
    `must be the hash algorithm of the digest ids in your ACLs, one of ${names}`,
  );
  return SHA1;
}

/** As in ZooKeeper, any value but true disables the provider, unless an authProvider names it. */
function isDigestEnabled(settings: Settings): boolean {
  const key = 'DigestAuthenticationProvider.enabled';
  if ((settings.text(key) ?? 'true').toLowerCase() === 'true') return true;
  if (readProviders(settings).includes('digest')) return true;
  settings.warn(key, 'is not true, so digest authentication is off: digest ACLs match no client');
  return false;
}

function readSuperDigest(settings: Settings, algorithm: Algorithm): string | undefined {
  const key = 'DigestAuthenticationProvider.superDigest';
  const superDigest = settings.text(key);
  if (superDigest === undefined) return undefined;
  const [name = ''] = algorithm.names;
  const length = base64Length(algorithm.bytes);
  const hash = /^[^:]+:([A-Za-z0-9+/]+={0,2})$/.exec(superDigest)?.[1] ?? '';
  if (!ALGORITHMS.some(({ bytes }) => hash.length === base64Length(bytes))) {
    const form = `user:base64(${name}(user:password))`;
    settings.problem(key, `must be ${form}, ${length} characters after the colon`);
  } else if (hash.length !== length) {
    settings.warn(
      key,
      `is not a ${name} hash, so there is no super user; generate it with ${name}`,
    );
  }
  return superDigest;
}

function base64Length(bytes: number): number {
  return 4 * Math.ceil(bytes / 3);
}
