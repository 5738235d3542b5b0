/** How commands and reports treat the keys of zoo.cfg. `key-types.ts` explains the traits. */
import type { Trait } from './key-types.ts';
import { findKnownKey } from './known-keys.ts';
import { KEY_ROWS, SERVER_KEYS } from './picket-keys.ts';

const MEMBER = /^(server|group|weight)\./;
const SECRET = /password$|superDigest$/i;
const SECRET_FILE = /\.passwordPath$/;
const SUPER_USER = /super(?!visor)/i;

/** For keys without a row: ZooKeeper's, misspelled ones, and those that a newer server reports. */
const PATTERNS: Readonly<Partial<Record<Trait, readonly RegExp[]>>> = {
  member: [MEMBER],
  reloaded: [MEMBER],
  local: [MEMBER, anyOf('dataDir dataLogDir dynamicConfigFile peerType forceSync')],
  defaultOnly: [/(port|File|Store\.\w+)$/i],
  perServer: [/(port|jaasFile|Store\.location)$/i],
  listenAddress: [/(PortAddress|serverAddress|httpHost)$/],
  file: [/(File|Store\.location|\.passwordPath)$/],
  path: [/(Dir|File)$/],
  secret: [SECRET],
  secretFile: [SECRET_FILE],
  superUser: [SUPER_USER],
  freeText: [/password|user|name|topic|prefix|config$|context$/i],
  linkProtection: [anyOf('picket.cluster.* sslQuorum portUnification quorum.auth.*')],
  access: [
    SECRET,
    SECRET_FILE,
    SUPER_USER,
    anyOf(`skipACL enforce.auth.* sessionRequireClientSASLAuth allowSaslFailedClients audit.*
      *AuthenticationProvider.* authProvider.* letAnySaslUserDoX ensembleAuthName (picket.)?sasl.*
      ssl.(clientAuth|authProvider) admin.needClientAuth metricsProvider.ssl.*.client.auth`),
  ],
  shown: [
    anyOf(`tickTime (init|sync|globalOutstanding)Limit (min|max)SessionTimeout cnxTimeout peerType
      (client|secureClient|admin.server|metricsProvider.https?)Port leaderServes max(Client)?Cnxns
      (reconfig|standalone|extendedTypes|localSessions(Upgrading)?)Enabled sslQuorum skipACL
      (client.)?portUnification quorum.auth.[a-zA-Z]+Sasl quorumListenOnAllIPs jute.maxbuffer
      forceSync admin.enableServer (readonlymode|multiAddress|admin.snapshot).enabled
      ssl.(quorum.)?(clientAuth|(clientH|h)ostnameVerification|handshakeDetectionTimeoutMillis)
      db.autocreate enforceQuota audit.enable fsync.warningthresholdms clientPortListenBacklog
      connectToLearnerMasterLimit election(Alg|PortBindRetry) fastleader.* znode.container.*
      connection_throttle_* request_(throttle|stale)_* throttled_op_wait_time largeRequest*
      nio.sessionlessCnxnTimeout netty.server.outstandingHandshake.limit
      admin.(idleTimeout|rateLimiterIntervalInMS|forceHttps|portUnification|needClientAuth)
      metricsProvider.(exportJvmInfo|ssl.(need|want).client.auth) enforce.auth.enabled
      sessionRequireClientSASLAuth allowSaslFailedClients DigestAuthenticationProvider.enabled`),
  ],
  tunable: [anyOf('tickTime (init|sync)Limit (min|max)SessionTimeout forceSync')],
  risky: [MEMBER, /^picket\.cluster\.\w+File$/, anyOf('skipACL reconfigEnabled data(Log)?Dir')],
};

/** `key` is in canonical form, but need not be known. */
export function hasTrait(key: string, trait: Trait): boolean {
  const row = KEY_ROWS.get(key);
  if (row !== undefined) return row.traits?.includes(trait) === true;
  // Patterns apply to a server's key too, because `picket.power.1.password` holds a secret.
  const ofServer = SERVER_KEYS[findKnownKey(key)?.name ?? ''] ?? [];
  return ofServer.includes(trait) || (PATTERNS[trait] ?? []).some((it) => it.test(key));
}

/** Whether a running server reports a fingerprint of the key's line. */
export function isCompared(key: string): boolean {
  const isSupported = /^[\w.]{1,80}$/.test(key) && findKnownKey(key)?.status === 'supported';
  return isSupported && !hasTrait(key, 'reloaded');
}

/** `patterns` are separated by whitespace. A dot stands for itself, and a star for any text. */
export function anyOf(patterns: string): RegExp {
  const source = patterns.replaceAll('.', '\\.').replaceAll('*', '.*');
  return new RegExp(`^(${source.split(/\s+/).join('|')})$`);
}
