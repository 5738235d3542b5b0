/**
 * How clients log in, other than with `digest`: the `sasl`, `x509` and `ensemble` providers, their
 * super users, and which logins are required. A requirement that no client could meet prevents
 * startup.
 */
import type { JaasFile } from '../jaas.ts';
import { Password } from '../password.ts';
import { boardCommand, type Site, settingRemedy } from '../remedies.ts';
import { CLUSTER_KEY } from '../secret-file.ts';
import type { Settings } from '../settings.ts';
import type { AccessMode } from './picket-keys.ts';
import { JAAS_FILE_KEY, type SaslConfig } from './sasl-keys.ts';

export interface LoginConfig {
  /** The key alone. The tree can close an ensemble too: see `AccessControl.isClosed`. */
  readonly access: AccessMode;
  /** The optional schemes that are enabled. SASL users in the JAAS file also enable `sasl`. */
  readonly providers: readonly string[];
  /** A client needs an id of one of these schemes. Empty if no login is required. */
  readonly requiredSchemes: readonly string[];
  /**
   * Whether the digest super user needs no other login from this board or over TLS. Only with a
   * cluster key: a ZooKeeper configuration keeps its meaning.
   */
  readonly admitsSuperUser: boolean;
  /** allowSaslFailedClients: a client stays connected, anonymously, after a failed login. */
  readonly keepsFailedSaslClients: boolean;
  readonly saslSuperUsers: readonly string[];
  /** Replaces the password of the SASL user `super`. */
  readonly superPassword: Password | undefined;
  /** letAnySaslUserDoX: ACL entries for this SASL name apply to every SASL user. */
  readonly anySaslUser: string | undefined;
  /** The certificate subject of the super user. */
  readonly x509SuperUser: string | undefined;
  /** The names that an `ensemble` auth packet may carry; undefined for any. */
  readonly ensembleNames: readonly string[] | undefined;
}

const REQUIRE_SASL_KEY = 'sessionRequireClientSASLAuth';
const ENFORCE_KEY = 'enforce.auth.enabled';
const SCHEMES_KEY = 'enforce.auth.schemes';
const SUPER_PASSWORD_KEY = 'SASLAuthenticationProvider.superPassword';
const X509_SUPER_USER_KEY = 'X509AuthenticationProvider.superUser';
const PROVIDER_PACKAGE = 'org.apache.zookeeper.server.auth.';

const PROVIDER_SCHEMES: ReadonlyMap<string, string> = new Map([
  ['DigestAuthenticationProvider', 'digest'],
  ['IPAuthenticationProvider', 'ip'],
  ['SASLAuthenticationProvider', 'sasl'],
  ['X509AuthenticationProvider', 'x509'],
  ['EnsembleAuthenticationProvider', 'ensemble'],
]);

export function readLogins(
  settings: Settings,
  hasDigest: boolean,
  installation: Site['installation'],
  access: AccessMode,
): LoginConfig {
  const hasClusterKey = settings.text(CLUSTER_KEY.key) !== undefined;
  // Users may be in the tree, which cannot be read here. ZooKeeper has neither of these keys.
  const mayHaveUsers =
    settings.get(JAAS_FILE_KEY) !== undefined || hasClusterKey || access !== 'open';
  const hasTlsPort =
    ['secureClientPort', 'picket.isos.securePort'].some((key) => settings.get(key) !== undefined) ||
    ['client.portUnification', 'admin.forceHttps', 'admin.portUnification'].some(
      (key) => settings.text(key)?.toLowerCase() === 'true',
    );
  const providers = [...readProviders(settings), ...(hasTlsPort ? ['x509'] : [])];
  const missingSettings = new Map([
    ['digest', hasDigest ? null : 'DigestAuthenticationProvider.enabled=true'],
    ['sasl', mayHaveUsers ? null : JAAS_FILE_KEY],
    ['x509', hasTlsPort ? null : 'secureClientPort or client.portUnification'],
  ]);
  const superUserKeys = [...settings.entries()]
    .map(([key]) => key)
    .filter((key) => key === 'superUser' || key.startsWith('superUser.'));
  const warnIfUnusable = (scheme: string, keys: readonly string[]): void => {
    const missing = missingSettings.get(scheme);
    for (const key of keys) {
      if (missing !== null && settings.get(key) !== undefined) {
        settings.warn(key, `has no effect without ${missing}`);
      }
    }
  };
  warnIfUnusable('sasl', [...superUserKeys, SUPER_PASSWORD_KEY]);
  warnIfUnusable('x509', [X509_SUPER_USER_KEY]);
  return {
    access,
    providers,
    requiredSchemes: readRequiredSchemes(settings, missingSettings, installation),
    admitsSuperUser: hasClusterKey,
    keepsFailedSaslClients: settings.flag('allowSaslFailedClients', false),
    saslSuperUsers: superUserKeys.flatMap((key) => settings.text(key) || []),
    superPassword: readSuperPassword(settings),
    anySaslUser: settings.text('letAnySaslUserDoX'),
    x509SuperUser: readX509SuperUser(settings),
    ensembleNames: readEnsembleNames(settings, providers),
  };
}

/** How to apply `settings` that require SASL logins. Ends with the command. */
export function requireSaslRemedy(site: Site, mayHaveUsers: boolean, settings: string): string {
  const add = `add them on one board with "${boardCommand(site, 'user add NAME')}"`;
  const values = mayHaveUsers ? settings : `picket.access=closed ${settings}`;
  return `to admit only users, ${add}, and ${settingRemedy(site, values)}`;
}

/** The schemes of the `authProvider.N` lines. */
export function readProviders(settings: Settings): string[] {
  return [...settings.entries()].flatMap(([key, { value }]) => {
    if (!key.startsWith('authProvider.')) return [];
    const name = value.startsWith(PROVIDER_PACKAGE) ? value.slice(PROVIDER_PACKAGE.length) : value;
    const scheme = PROVIDER_SCHEMES.get(name);
    if (scheme === undefined) {
      const reason = 'Picket does not support custom providers';
      settings.warn(key, `has no effect: ${reason}, so ACLs with their schemes match no client`);
    } else if (scheme === 'sasl' && settings.get(JAAS_FILE_KEY) === undefined) {
      settings.warn(key, `no client can log in with SASL; set ${JAAS_FILE_KEY}`);
    }
    return scheme ?? [];
  });
}

/**
 * Checks the JAAS section that lists the users for client logins. The section is optional unless a
 * key requires it. Throws JaasError.
 */
export function checkSaslUsers(
  settings: Settings,
  { sasl, logins }: { readonly sasl: SaslConfig; readonly logins: LoginConfig },
  jaas: JaasFile,
): void {
  const section = sasl.serverSection;
  const isNeeded =
    logins.requiredSchemes.includes('sasl') || settings.get('sasl.serverconfig') !== undefined;
  const users = isNeeded || jaas.has(section) ? jaas.users(section) : undefined;
  const place = `the section ${section} of ${jaas.file}`;
  if (users === undefined ? logins.providers.includes('sasl') : users.size === 0) {
    const command = boardCommand(settings, 'user add NAME');
    const remedy = `add user_NAME="PASSWORD" to ${place}, or run on one board: ${command}`;
    settings.warn(
      JAAS_FILE_KEY,
      `no client can log in with SASL as a user of this file; ${remedy}`,
    );
  }
  if (logins.superPassword !== undefined && users?.has('super') !== true) {
    settings.warn(SUPER_PASSWORD_KEY, `has no effect without user_super in ${place}`);
  }
}

/** `missingSettings` maps each login scheme to the setting that it lacks, or to null if usable. */
function readRequiredSchemes(
  settings: Settings,
  missingSettings: ReadonlyMap<string, string | null>,
  installation: Site['installation'],
): string[] {
  const requiresSasl = settings.flag(REQUIRE_SASL_KEY, false);
  const isEnforced = settings.flag(ENFORCE_KEY, false);
  if (settings.get(SCHEMES_KEY) !== undefined && (requiresSasl || !isEnforced)) {
    const cause = requiresSasl ? `with ${REQUIRE_SASL_KEY}=true` : `without ${ENFORCE_KEY}=true`;
    settings.warn(SCHEMES_KEY, `has no effect ${cause}`);
  }
  if (!requiresSasl && !isEnforced) return [];
  const key = requiresSasl ? REQUIRE_SASL_KEY : ENFORCE_KEY;
  const schemes = requiresSasl ? ['sasl'] : splitList(settings.text(SCHEMES_KEY) ?? '');
  if (schemes.includes('ip')) {
    // Every connection has an `ip` identity, so every client meets the requirement.
    settings.warn(key, 'rejects no client, because the schemes include ip');
    return [];
  }
  const hasUsers = missingSettings.get('sasl') === null;
  if (schemes.length === 0 || (schemes.join() === 'sasl' && !hasUsers)) {
    const missing = schemes.length === 0 ? SCHEMES_KEY : `${JAAS_FILE_KEY} or picket.access=closed`;
    const values = requiresSasl ? `${key}=true` : `${ENFORCE_KEY}=true ${SCHEMES_KEY}=sasl`;
    const remedy = requireSaslRemedy({ file: settings.file, installation }, hasUsers, values);
    settings.problem(key, `no client could log in without ${missing}; ${remedy}`);
    return [];
  }
  // `digest` is valid too, but it accepts any user and password.
  const choice = `list sasl or x509 in ${SCHEMES_KEY}`;
  const remedies = schemes.flatMap((scheme) => {
    const missing = missingSettings.get(scheme);
    if (missing === null) return [];
    return missing === undefined ? `${choice}, not ${scheme}` : `set ${missing} for ${scheme}`;
  });
  if (remedies.length === schemes.length) {
    settings.problem(key, `no client could log in; ${remedies.join('; ')}`);
  } else if (remedies.length > 0) {
    settings.warn(SCHEMES_KEY, `lists a scheme that no client can use; ${remedies.join('; ')}`);
  }
  return schemes.filter((scheme) => missingSettings.get(scheme) === null);
}

function readSuperPassword(settings: Settings): Password | undefined {
  const password = settings.text(SUPER_PASSWORD_KEY);
  if (password === '') settings.warn(SUPER_PASSWORD_KEY, 'is empty, so it has no effect');
  return password ? new Password(password) : undefined;
}

function readX509SuperUser(settings: Settings): string | undefined {
  const subject = settings.text(X509_SUPER_USER_KEY);
  if (subject !== undefined && !/^[A-Z\d.]+=/.test(subject)) {
    const remedy = 'write the whole subject as whoami prints it, such as CN=admin';
    settings.warn(X509_SUPER_USER_KEY, `matches no certificate; ${remedy}`);
  }
  return subject || undefined;
}

function readEnsembleNames(settings: Settings, providers: readonly string[]): string[] | undefined {
  const key = 'ensembleAuthName';
  const text = settings.text(key);
  if (text !== undefined && !providers.includes('ensemble')) {
    const line = `authProvider.ensemble=${PROVIDER_PACKAGE}EnsembleAuthenticationProvider`;
    settings.warn(key, `clients that specify an ensemble name are rejected; add ${line}`);
  }
  return text === undefined ? undefined : splitList(text);
}

function splitList(text: string): string[] {
  return text.split(',').flatMap((it) => it.trim() || []);
}
