/**
 * Every key that ZooKeeper 3.9 reads from zoo.cfg or a system property, and how Picket treats it.
 * No key is ignored silently: a known key without effect is reported with the reason. Access
 * control keys are validated in `access-keys.ts`, and Picket's own come from `picket-keys.ts`.
 */

import { suggestSpelling } from '../spelling.ts';
import { KEY_ROWS, SERVER_KEYS } from './picket-keys.ts';

/** `notYet`: Picket may support it later. `notApplicable`: Picket has no such mechanism. */
export type KeyStatus = 'supported' | 'notYet' | 'notApplicable';

export interface KnownKey {
  /** Without the `zookeeper.` prefix. Ends in `.` for a family of keys. */
  readonly name: string;
  readonly status: KeyStatus;
  /** Why it has no effect; empty for a supported key. */
  readonly note: string;
  /** Values that match Picket's behavior anyway. They cause no warning. */
  readonly equivalentValues: readonly string[];
}

const SUPPORTED = `
  tickTime dataDir dataLogDir clientPort clientPortAddress clientPortListenBacklog initLimit
  syncLimit server. group. weight. peerType minSessionTimeout maxSessionTimeout maxClientCnxns
  maxCnxns 4lw.commands.whitelist leaderServes globalOutstandingLimit jute.maxbuffer
  cnxTimeout connectToLearnerMasterLimit electionAlg quorumListenOnAllIPs electionPortBindRetry
  fastleader.minNotificationInterval fastleader.maxNotificationInterval
  extendedTypesEnabled standaloneEnabled dynamicConfigFile fsync.warningthresholdms
  reconfigEnabled multiAddress.enabled
  db.autocreate forceSync enforceQuota znode.container.checkIntervalMs znode.container.maxPerMinute
  znode.container.maxNeverUsedIntervalMs localSessionsEnabled localSessionsUpgradingEnabled
  metricsProvider.className metricsProvider.httpHost metricsProvider.httpPort
  metricsProvider.exportJvmInfo readonlymode.enabled
  secureClientPort secureClientPortAddress client.portUnification
  netty.server.outstandingHandshake.limit
  nio.sessionlessCnxnTimeout largeRequestMaxBytes largeRequestThreshold throttled_op_wait_time
  connection_throttle_tokens connection_throttle_fill_time connection_throttle_fill_count
  connection_throttle_freeze_time connection_throttle_drop_increase
  connection_throttle_drop_decrease connection_throttle_decrease_ratio
  connection_throttle_weight_enabled connection_throttle_global_session_weight
  connection_throttle_local_session_weight connection_throttle_renew_session_weight
  request_throttle_max_requests request_throttle_stall_time request_throttle_drop_stale
  request_stale_latency_check request_stale_connection_check
  admin.enableServer admin.serverAddress admin.serverPort admin.commandURL admin.idleTimeout
  admin.snapshot.enabled admin.rateLimiterIntervalInMS audit.enable
  portUnification quorum.auth.enableSasl`;

const PICKET = [...KEY_ROWS.keys(), ...Object.keys(SERVER_KEYS)].join(' ');

/** The keys that `tls-keys.ts` reads, without their prefix. */
const TLS_KEY_SUFFIXES: readonly string[] = [
  ...['keyStore', 'trustStore'].flatMap((store) =>
    ['location', 'password', 'passwordPath', 'type'].map((key) => `${store}.${key}`),
  ),
  ...['clientAuth', 'protocol', 'enabledProtocols', 'ciphersuites', 'hostnameVerification'],
  ...['clientHostnameVerification', 'handshakeDetectionTimeoutMillis', 'crl', 'ocsp'],
  ...['context.supplier.class', 'authProvider'],
];

export const METRICS_TLS_KEYS: readonly string[] = TLS_KEY_SUFFIXES.filter((key) =>
  /Store\.|enabledProtocols|ciphersuites/.test(key),
).map((key) => `metricsProvider.ssl.${key}`);

const HTTPS = `
  metricsProvider.httpsPort metricsProvider.ssl.need.client.auth
  metricsProvider.ssl.want.client.auth ${METRICS_TLS_KEYS.join(' ')}`;

const STORES = TLS_KEY_SUFFIXES.map((key) => `ssl.${key} ssl.quorum.${key}`).join(' ');

/** Access control keys. Those that Picket cannot honor prevent startup or get their own warning. */
const ACCESS = `
  skipACL DigestAuthenticationProvider.superDigest DigestAuthenticationProvider.digestAlg
  DigestAuthenticationProvider.enabled authProvider. sslQuorum quorum.auth.learnerRequireSasl
  quorum.auth.serverRequireSasl sessionRequireClientSASLAuth enforce.auth.enabled
  enforce.auth.schemes admin.forceHttps admin.needClientAuth admin.portUnification`;

const AUTHENTICATION = `
  sasl.serverconfig sasl.clientconfig quorum.auth.learner.saslLoginContext
  quorum.auth.server.saslLoginContext allowSaslFailedClients letAnySaslUserDoX superUser superUser.
  SASLAuthenticationProvider.superPassword X509AuthenticationProvider.superUser ensembleAuthName`;

const SNAPSHOTS = 'Picket takes snapshots based on the size of the journal';
const JOURNAL = "Picket's journal uses recycled segments and group commit";
const PURGE = 'Picket recycles segments and removes old snapshots automatically';
const JVM = 'Picket has no Java virtual machine or thread pools';
const LOGIN_CONTEXT = 'ZooKeeper does not read it either; the key ends in saslLoginContext';
const OBSERVER_MASTER =
  'not supported in this version; a Picket observer connects to the leader, and a ' +
  'ZooKeeper observer with this key finds no master among Picket followers';
const MULTI_ADDRESS = 'Picket listens on and connects to only the first address of a server line';
const ADMIN = "Picket's AdminServer has no such setting";
const METRICS = "Picket's metrics endpoint has no such setting";
const NOT_SUPPORTED = 'not supported in this version';
const KERBEROS = 'Picket supports SASL with DIGEST-MD5 only, not Kerberos';
const IGNORED_BY_ZOOKEEPER =
  'ZooKeeper does not read it either; the key that requires SASL is sessionRequireClientSASLAuth';
const LEARNERS = 'Picket does not limit learner synchronization yet';
const KEEPALIVE = 'Picket always enables TCP keepalive';
const FIXED = 'Picket always uses the default behavior';
const DEBUG = 'a debugging aid of the Java server';

/** Keys grouped by reason. `name=value` marks a value that matches what Picket does anyway. */
const NOT_YET: ReadonlyArray<readonly [note: string, keys: string]> = [
  [OBSERVER_MASTER, 'observerMasterPort=0'],
  [MULTI_ADDRESS, 'multiAddress.'],
  [ADMIN, 'admin.restore.enabled=false admin.httpVersion=11 admin.'],
  [METRICS, 'metricsProvider.'],
  [LOGIN_CONTEXT, 'quorum.auth.learner.loginContext quorum.auth.server.loginContext'],
  [
    NOT_SUPPORTED,
    `observerMaster.sizeLimit oraclePath
     audit.impl.class IPAuthenticationProvider.usexforwardedfor=false
     enableEagerACLCheck=false
     pathStats. digest.enabled observer. emulate353TTLNodes=false`,
  ],
  [KERBEROS, 'kerberos. quorum.auth.kerberos.servicePrincipal jaasLoginRenew sasl.'],
  ['the key is allowSaslFailedClients', 'maintain_connection_despite_sasl_failure'],
  ['name the JAAS file with picket.sasl.jaasFile', 'java.security.auth.login.config'],
  [IGNORED_BY_ZOOKEEPER, 'requireClientAuthScheme'],
  [LEARNERS, 'leader.maxConcurrentSnapSyncs leader.maxConcurrentDiffSyncs'],
  [
    LEARNERS,
    'leader.maxTimeToWaitForEpoch=-1 leaderConnectDelayDuringRetryMs quorumCnxnTimeoutMs=-1',
  ],
];

const NOT_APPLICABLE: ReadonlyArray<readonly [note: string, keys: string]> = [
  [SNAPSHOTS, 'snapCount snapSizeLimitInKb snapshot. serializeLastProcessedZxid.enabled'],
  [PURGE, 'autopurge.'],
  [
    JOURNAL,
    `preAllocSize txnLogSizeLimitInKb=-1 commitLogCount snapshotSizeFactor flushDelay=0
     maxWriteQueuePollTime maxBatchSize`,
  ],
  [
    FIXED,
    `datadir.autocreate=true closeSessionTxn.enabled=true leader.nodelay=true
     follower.nodelay=true syncEnabled=true observer.syncEnabled=true learner.asyncSending
     leader.closeSocketAsync learner.closeSocketAsync
     forward_learner_requests_to_commit_processor_disabled=false jute.maxbuffer.extrasize
     follower.skipLearnerRequestToNextProcessor=false`,
  ],
  [
    JVM,
    `serverCnxnFactory nio. commitProcessor. maxReadBatchSize maxCommitBatchSize netty.
     quorum.cnxn.threads.size jvm.pause. maxResponseCacheSize maxGetChildrenResponseCacheSize
     watchManagerName watcherCleanThreadsNum watcherCleanIntervalInSeconds
     watcherCleanThreshold maxInProcessingDeadWatchers bitHashCacheSize intBufferStartingSizeBytes
     shutdownTimeout jmx. log4j. log.dir root.logger console.threshold`,
  ],
  [KEEPALIVE, 'clientTcpKeepAlive=true tcpKeepAlive=true'],
  ['Picket always reloads changed stores', 'sslQuorumReloadCertFiles=true client.certReload=true'],
  ['Picket has no FIPS mode, and always checks host names', 'fips-mode=false'],
  [
    'Picket does no reverse DNS lookups',
    'ssl.allowReverseDnsLookup=false ssl.quorum.allowReverseDnsLookup=false',
  ],
  [JVM, 'ssl.sslProvider ssl.quorum.sslProvider'],
  [DEBUG, 'messageTracker. test. server.realm'],
  [
    'a ZooKeeper client setting',
    'request.timeout disableAutoWatchReset clientCnxnSocket client.secure',
  ],
];

export const KNOWN_KEYS: readonly KnownKey[] = [
  ...splitWords(`${SUPPORTED} ${PICKET} ${STORES} ${HTTPS} ${ACCESS} ${AUTHENTICATION}`).map(
    (name) => ({
      name,
      status: 'supported' as const,
      note: '',
      equivalentValues: [],
    }),
  ),
  ...expandKeys('notYet', NOT_YET),
  ...expandKeys('notApplicable', NOT_APPLICABLE),
];

const KEY_LENGTH_MAX = 100;
const EXACT = new Map(
  KNOWN_KEYS.filter(({ name }) => !isFamily(name)).map((key) => [key.name, key]),
);
const FAMILIES = KNOWN_KEYS.filter(({ name }) => isFamily(name));

/** Looks up a key by its name or its family. Undefined for an unknown key. */
export function findKnownKey(key: string): KnownKey | undefined {
  return EXACT.get(key) ?? FAMILIES.find(({ name }) => key.startsWith(name));
}

/** Converts the system property name `zookeeper.X` to X, if X is a known key. */
export function canonicalKey(key: string): string {
  const unprefixed = key.startsWith('zookeeper.') ? key.slice('zookeeper.'.length) : key;
  if (unprefixed === 'superDigest') return 'DigestAuthenticationProvider.superDigest';
  return findKnownKey(unprefixed) === undefined ? key : unprefixed;
}

/** The known key that `key` is probably a misspelling of, or undefined if none is close. */
export function nearestKnownKey(key: string): string | undefined {
  if (key.length > KEY_LENGTH_MAX) return undefined;
  const [, stem = '', number] = /^(\D+?)[._-]?(\d+)$/.exec(key.toLowerCase()) ?? [];
  const familyNames = FAMILIES.map(({ name }) => name);
  const family = suggestSpelling(stem, familyNames);
  return family === undefined ? suggestSpelling(key, [...EXACT.keys()]) : `${family}${number}`;
}

function isFamily(name: string): boolean {
  return name.endsWith('.') || name.endsWith('_');
}

function splitWords(text: string): string[] {
  return text.trim().split(/\s+/);
}

function expandKeys(status: KeyStatus, rows: ReadonlyArray<readonly [string, string]>): KnownKey[] {
  return rows.flatMap(([note, keys]) =>
    splitWords(keys).map((word) => {
      const [name = '', equivalent] = word.split('=');
      return { name, status, note, equivalentValues: equivalent === undefined ? [] : [equivalent] };
    }),
  );
}
