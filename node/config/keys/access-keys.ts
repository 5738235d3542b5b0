/**
 * The keys that decide who may do what. Each key works as in ZooKeeper, down to the words that it
 * takes for yes, or its lack gives nobody more rights, or the start is refused. A peer never lets
 * in a client that a ZooKeeper with the same file would keep out.
 */
import { getHashes } from 'node:crypto';
import type { PeerConfig } from '../peer-config.ts';
import type { Settings } from '../settings.ts';

type Access = Pick<PeerConfig, 'skipAcl' | 'digestAlgorithm' | 'superDigest'>;

export function readAccess(settings: Settings, isReplicated: boolean): Access {
  expectNoMissingProtection(settings, isReplicated);
  nameProviders(settings);
  const algorithm = readAlgorithm(settings);
  return {
    skipAcl: readSkipAcl(settings),
    digestAlgorithm: isDigestEnabled(settings) ? algorithm.hash : null,
    superDigest: readSuperDigest(settings, algorithm),
  };
}

function readSkipAcl(settings: Settings): boolean {
  const key = 'skipACL';
  const skipAcl = settings.isExactly(key, 'yes', ['no'], 'ACLs are checked');
  // ZooKeeper puts its prefix before every key of the file, so it does not find a prefixed key.
  if (skipAcl && settings.get(key)?.key !== key) {
    settings.warn(
      key,
      `has no effect by this name, as in ZooKeeper: ACLs are checked; write ${key}`,
    );
    return false;
  }
  if (skipAcl) settings.warn(key, 'every client may read and change everything');
  return skipAcl;
}

interface Algorithm {
  /** As Java calls it, without case. */
  readonly names: readonly string[];
  /** As Node calls it. */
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
  settings.problem(key, `must be the hash of the digest ids in your ACLs, one of ${names}`);
  return SHA1;
}

/**
 * As in ZooKeeper, any value but true switches digest ids off, unless their provider is named in
 * the file as well.
 */
function isDigestEnabled(settings: Settings): boolean {
  const key = 'DigestAuthenticationProvider.enabled';
  if ((settings.text(key) ?? 'true').toLowerCase() === 'true') return true;
  const named = providersIn(settings).map(([, name]) => name);
  if (named.includes('DigestAuthenticationProvider')) return true;
  settings.warn(key, 'is not true, so nobody can prove a digest id: ACLs for one let nobody in');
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
    settings.warn(key, `is no hash by ${name}, so nobody is the super user; make it with ${name}`);
  }
  return superDigest;
}

function base64Length(bytes: number): number {
  return 4 * Math.ceil(bytes / 3);
}

const NO_SASL = 'Picket has no SASL yet';
const NO_TLS = 'Picket has no TLS yet';

/** Refuses the start where ZooKeeper would ask for a proof of identity that Picket cannot check. */
function expectNoMissingProtection(settings: Settings, isReplicated: boolean): void {
  const refuse = (key: string, why: string): void => {
    const remedy = 'set it to false to go without';
    settings.problem(key, `${why}, so this protection would be missing; ${remedy}`);
  };
  const sessions = 'sessionRequireClientSASLAuth';
  if (settings.flag(sessions, false)) refuse(sessions, NO_SASL);
  const enforced = 'enforce.auth.enabled';
  if (!settings.flag(enforced, false)) {
    if (settings.get('enforce.auth.schemes') !== undefined) {
      settings.warn('enforce.auth.schemes', `has no effect without ${enforced}=true`);
    }
  } else {
    const schemes = (settings.text('enforce.auth.schemes') ?? '').split(',').map((it) => it.trim());
    // Every connection has an id of scheme ip: its address.
    if (schemes.includes('ip'))
      settings.warn(enforced, 'keeps nobody out: ip is among the schemes');
    else refuse(enforced, 'Picket cannot demand that clients authenticate yet');
  }
  // A standalone server talks to no other server, so nothing between servers needs protection.
  const between: ReadonlyArray<readonly [key: string, why: string]> = [
    ['sslQuorum', NO_TLS],
    ['quorum.auth.learnerRequireSasl', NO_SASL],
    ['quorum.auth.serverRequireSasl', NO_SASL],
  ];
  for (const [key, why] of between) {
    if (!settings.boolean(key, false)) continue;
    if (isReplicated) refuse(key, why);
    else settings.warn(key, 'has no effect on a standalone server');
  }
}

/** ZooKeeper's own providers, with their effect here; null: Picket always has this provider. */
const PROVIDERS: Readonly<Record<string, string | null>> = {
  DigestAuthenticationProvider: null,
  IPAuthenticationProvider: null,
  SASLAuthenticationProvider: `${NO_SASL}: clients go on without it, ACLs for sasl let nobody in`,
  X509AuthenticationProvider: `${NO_TLS}: ACLs for x509 let nobody in`,
  EnsembleAuthenticationProvider: 'clients that name their ensemble are refused',
};

function nameProviders(settings: Settings): void {
  for (const [key, name] of providersIn(settings)) {
    const effect = PROVIDERS[name];
    if (effect === null) continue;
    const unknown = 'Picket has no providers of your own: ACLs for their schemes let nobody in';
    settings.warn(key, `has no effect: ${effect ?? unknown}`);
  }
}

const OWN_PACKAGE = 'org.apache.zookeeper.server.auth.';

/** Each key with its class; classes of ZooKeeper come without their package. */
function providersIn(settings: Settings): Array<[key: string, name: string]> {
  return [...settings.entries()]
    .filter(([key]) => key.startsWith('authProvider.'))
    .map(([key, { value }]) => [
      key,
      value.startsWith(OWN_PACKAGE) ? value.slice(OWN_PACKAGE.length) : value,
    ]);
}
