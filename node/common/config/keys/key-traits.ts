/** The one table of how commands and reports treat the keys of zoo.cfg. */
import { findKnownKey } from './known-keys.ts';

const MEMBER = /^(server|group|weight)\./;
const BY_SERVER_ID = /^picket\.(domain|power)\./;
const CLUSTER_KEY_FILE = /^picket\.cluster\.\w+File$/;
const SECRET = /password$|superDigest$/i;
const SECRET_FILE = /^picket\.mqtt\.(password|login)File$|\.passwordPath$/;
const SUPER_USER = /super(?!visor)/i;

const TRAITS = {
  /** Lists the members and their votes. */
  member: [MEMBER],
  /** With reconfiguration, it may change while the server runs. */
  reloaded: [MEMBER, BY_SERVER_ID],

  /** Describes one board, or is written separately, so a joining board does not take it over. */
  local: [
    MEMBER,
    BY_SERVER_ID,
    CLUSTER_KEY_FILE,
    anyOf(`dataDir dataLogDir dynamicConfigFile peerType forceSync
      picket.(journal|flash|supervisor).*
      picket.(ups|mainsLost|trial|fault.policy|host.poweroff|voters.eligible)`),
  ],
  /** A joining board takes the inviter's value only if it has none. */
  defaultOnly: [/(port|File|Store\.\w+)$/i],
  /** Servers on one machine each need their own value. */
  perServer: [/(port|jaasFile|Store\.location)$/i],
  listenAddress: [/(PortAddress|serverAddress|httpHost)$/],
  file: [/(File|Store\.location|\.passwordPath)$/],

  /** Its value is never printed. */
  secret: [SECRET],
  /** Names a file with a secret, which is compared instead of the name. */
  secretFile: [SECRET_FILE],
  clusterKeyFile: [CLUSTER_KEY_FILE],
  superUser: [SUPER_USER],
  /** Even a number may be a name or a password here. */
  freeText: [/password|user|name|topic|prefix|config$|context$/i],
  /** Protects the links between servers. */
  linkProtection: [anyOf('picket.cluster.* sslQuorum portUnification quorum.auth.*')],
  /** Concerns logins, permissions or secrets, so a visitor without a login is not told of it. */
  access: [
    SECRET,
    SECRET_FILE,
    SUPER_USER,
    anyOf(`skipACL enforce.auth.* sessionRequireClientSASLAuth allowSaslFailedClients audit.*
      *AuthenticationProvider.* authProvider.* letAnySaslUserDoX ensembleAuthName (picket.)?sasl.*
      ssl.(clientAuth|authProvider) admin.needClientAuth metricsProvider.ssl.*.client.auth
      picket.mqtt.(username|topic|include|exclude|writable|publish)`),
  ],
  /** A bug report has its value, if that is a number or a keyword. */
  shown: [
    anyOf(`tickTime (init|sync|globalOutstanding)Limit (min|max)SessionTimeout cnxTimeout peerType
      (client|secureClient|admin.server|metricsProvider.https?)Port leaderServes max(Client)?Cnxns
      (reconfig|standalone|extendedTypes|localSessions(Upgrading)?)Enabled sslQuorum skipACL
      (client.)?portUnification quorum.auth.[a-zA-Z]+Sasl quorumListenOnAllIPs jute.maxbuffer
      forceSync admin.enableServer readonlymode.enabled
      ssl.(quorum.)?(clientAuth|hostnameVerification)
      picket.(journal|tree|watches|heartbeat|leader|clients|flash|fault).[a-zA-Z.]+
      picket.(cluster.tls|page|trial|host.port|isos.port)
      picket.mqtt.(values|locks|homeAssistant|catchUp|fastFailover)`),
  ],

  /** A warning about it names a risk. About any other key, it means that the value is not used. */
  risky: [
    MEMBER,
    CLUSTER_KEY_FILE,
    anyOf(`skipACL picket.(journal.packing|supervisor.port|voters|domain.*|leader.prefer)
      picket.mqtt.(url|passwordFile) reconfigEnabled data(Log)?Dir`),
  ],
} satisfies Record<string, readonly RegExp[]>;

/** `key` is in canonical form, but need not be known. */
export function hasTrait(key: string, trait: keyof typeof TRAITS): boolean {
  return TRAITS[trait].some((pattern) => pattern.test(key));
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
