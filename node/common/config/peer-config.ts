/**
 * The configuration of one server, with all defaults resolved. Names and defaults follow ZooKeeper,
 * with the unit as a suffix. Printing the configuration reveals no password, only the paths of
 * secret files. It does reveal the hash in `superDigest`, which must not be logged.
 */

import type { ClusterTlsStage } from '../../core/boards/cluster-tls.ts';
import type { Domains } from '../../core/boards/domains.ts';
import type { Membership } from '../../core/zab/membership/configuration.ts';
import type { ServerSpec } from '../../core/zab/membership/server-line.ts';
import type { FaultRules } from '../signals/fault-rules.ts';
import type { FlashConfig } from '../signals/flash-wear.ts';
import type { HttpConfig } from './keys/http-keys.ts';
import type { HttpsPort } from './keys/https-keys.ts';
import type { GpioLineConfig, UpsConfig } from './keys/key-formats.ts';
import type { LoginConfig } from './keys/login-keys.ts';
import type { PicketValues } from './keys/picket-keys.ts';
import type { PowerSwitchConfig } from './keys/power-line.ts';
import type { SaslConfig } from './keys/sasl-keys.ts';
import type {
  ConnectionThrottleRules,
  LargeRequestRules,
  ThrottleRules,
} from './keys/throttle-rules.ts';
import type { TlsConfig } from './keys/tls-keys.ts';
import type { Password } from './password.ts';
import type { Site } from './remedies.ts';

export type { GpioLineConfig, Membership, ServerSpec, UpsConfig };

export interface MqttConfig {
  /** mqtt:, mqtts:, ws: or wss:, without credentials. */
  readonly url: string;
  /** Base topic, without a leading or trailing slash. */
  readonly topic: string;
  readonly username: string | undefined;
  /** The file whose first line is the password. */
  readonly passwordFile: string | undefined;
  /** Undefined unless `picket.mqtt.writable` lists a path. */
  readonly writes?: MqttWritesConfig;
  /** `picket.mqtt.public`: the owner accepts that anonymous subscribers get the data. */
  readonly isPublic?: true;
  /** `picket.mqtt.publish=all`: also publish data that ACLs protect. */
  readonly publishesAll?: true;
  /** The subtrees to publish; the whole tree if undefined. */
  readonly include?: readonly string[];
  /** The subtrees not to publish, even if they are included. */
  readonly exclude?: readonly string[];
  /** `picket.mqtt.values`: also publish each znode's raw data as a retained message. */
  readonly publishesValues?: true;
  /** `picket.mqtt.locks`: also publish who holds each lock. */
  readonly publishesLocks?: true;
  /** `picket.mqtt.catchUp`: subscribers may request missed events and the state of a subtree. */
  readonly servesCatchUp?: true;
  /** `picket.mqtt.fastFailover`: ping often, because the broker's address can move. */
  readonly hasFastFailover?: true;
  /** Size of the buffer of recent changes that can be republished; undefined for the default. */
  readonly replayBytesMax?: number;
  /** Home Assistant's discovery prefix; undefined unless `picket.mqtt.homeAssistant` is true. */
  readonly homeAssistantPrefix?: string;
  /** `picket.mqtt.caFile` and the key store. */
  readonly tls?: TlsConfig;
}

export interface MqttWritesConfig {
  readonly subtrees: readonly string[];
  /** The file whose first line is a `digest` login, `user:password`. */
  readonly loginFile: string | undefined;
  readonly perMinute: number;
}

export interface MetricsConfig {
  readonly host: string;
  /** The plain port, if there is one. */
  readonly port: number | undefined;
  readonly https?: HttpsPort;
  /** Also export process metrics, such as memory use and event-loop delay. */
  readonly hasProcessMetrics: boolean;
}

export interface JournalConfig {
  /** Segment size, a multiple of 4096. */
  readonly segmentBytes: number;
  /** Whether a flush may rewrite a block that holds previously flushed records. */
  readonly isPacked: boolean;
  /** Minimum time between the starts of two flushes; 0 for none. */
  readonly flushIntervalMs: number;
}

/** Failure detection between Picket servers. Links to ZooKeeper use ZooKeeper's timeouts. */
export interface HeartbeatConfig {
  /** 0 disables heartbeats. */
  readonly intervalMs: number;
  readonly limitMs: number;
  /** The timeout may grow, because zoo.cfg does not set it. */
  readonly isAdaptive: boolean;
  /** A leader steps down if its journal stalls for this long; 0 for no limit. */
  readonly stallLimitMs: number;
}

export interface RepairConfig {
  /** Whether the server replaces damaged data by itself. */
  readonly isEnabled: boolean;
  /** How often a running server rereads its data to find damage; 0 for never. */
  readonly scrubIntervalMs: number;
}

export interface VotersConfig {
  /** The most voters that the leader keeps; 0 if it never changes roles. */
  readonly max: 0 | 3 | 5;
  /** Whether this server may be made a voter. */
  readonly isEligible: boolean;
  /** How long a voter may be offline before it is replaced. */
  readonly delayMs: number;
}

/** How the leader deletes empty containers and expired TTL znodes. */
export interface ContainerConfig {
  readonly checkIntervalMs: number;
  readonly maxPerMinute: number;
  /** Lifetime of a container that never had a child; 0 for no limit. */
  readonly neverUsedMs: number;
  /** How long a container is kept after its last child was deleted. */
  readonly emptyMs: number;
}

/** The host agent's sources of mains and UPS status, in addition to the kernel. */
export interface SupplyConfig {
  readonly ups: UpsConfig | undefined;
  readonly mainsLost: GpioLineConfig | undefined;
}

/** Settings of the host agent, a separate process on the same board. */
export interface HostConfig {
  /** With `auto`, the full agent runs only for a UPS, a relay or a supervisor. */
  readonly agent: 'always' | 'auto';
  /** The port on which host agents with the same cluster key communicate. */
  readonly port: number;
  /** The command that shuts down the board; empty for none. */
  readonly poweroff: readonly string[];
}

/**
 * ZooKeeper's TLS and SASL between servers. A setting is off here if it has no effect, as on a
 * standalone server.
 */
export interface QuorumSecurity {
  readonly sslQuorum: boolean;
  readonly portUnification: boolean;
  /**
   * The strictest `quorum.auth.*` key that is true: enableSasl (`accept`), learnerRequireSasl
   * (`dial`: this server logs in when it connects to another) or serverRequireSasl (`require`).
   */
  readonly sasl: 'off' | 'accept' | 'dial' | 'require';
}

export interface PeerConfig extends Membership {
  readonly file: string;
  /** Picket's own keys by name, as defined in `keys/picket-keys.ts`. */
  readonly keys: PicketValues;
  readonly mode: 'standalone' | 'replicated';
  /** This server's id. As in ZooKeeper, it is 1 for a standalone server without a myid file. */
  readonly sid: number;
  readonly isObserver: boolean;
  readonly domains: Domains;
  /** The failure domain in which the leader should be, such as `site=home`. */
  readonly preferredDomain: string | undefined;
  /** Whether clients may change the members. If so, the members in the journal override zoo.cfg. */
  readonly reconfigEnabled: boolean;
  /** Whether a reconfiguration keeps and accepts `server.N` lines with several addresses. */
  readonly multiAddressEnabled: boolean;
  /** If false, an ensemble may have a single voter. */
  readonly standaloneEnabled: boolean;
  readonly voters: VotersConfig;
  readonly repair: RepairConfig;

  readonly tickTimeMs: number;
  readonly initLimitTicks: number;
  readonly syncLimitTicks: number;
  readonly connectToLearnerMasterLimitTicks: number;
  readonly minSessionTimeoutMs: number;
  readonly maxSessionTimeoutMs: number;

  /** Whether new sessions are local. `upgrading`: local until they create an ephemeral znode. */
  readonly localSessions: 'off' | 'on' | 'upgrading';

  /** Whether a server in an ensemble serves reads while it has no leader. */
  readonly readOnlyMode: boolean;

  /** How long client connections stay open without a leader; 0 closes them immediately. */
  readonly electionPauseMs: number;

  /** An absolute path. */
  readonly dataDir: string;
  /** An absolute path; defaults to dataDir. */
  readonly dataLogDir: string;
  readonly journal: JournalConfig;
  /** A flush that takes longer is logged. */
  readonly fsyncWarningMs: number;
  /** If set, the server lines are in this file instead of `file`. */
  readonly dynamicConfigFile: string | undefined;
  /** db.autocreate: a server without data may start a new ensemble with no `initialize` file. */
  readonly mayStartEmpty: boolean;
  /** The text of the file, which may contain passwords. */
  readonly fileText?: Password;
  /** Who maintains the file. The playbooks may adopt that of `picket init` or `picket join`. */
  readonly installation: Site['installation'];
  readonly isFromUp?: true;
  /** `picket leave` has turned the server lines into comments, and the file has no new ones. */
  readonly hasLeft: boolean;
  /** Memory limit for the tree. The leader rejects requests that would exceed it. */
  readonly treeBytesMax: number;
  /** Memory limit for the watches on this server. One client may use half of it. */
  readonly watchBytesMax: number;
  /** The memory available to this process. Buffer limits are derived from it. */
  readonly memoryBytes: number;

  /** 0 disables the client listener. */
  readonly clientPort: number;
  /** Undefined for all local addresses. */
  readonly clientPortAddress: string | undefined;
  /** The port that accepts only TLS; 0 for none. */
  readonly secureClientPort: number;
  /** Undefined for all local addresses. */
  readonly secureClientPortAddress: string | undefined;
  /** Whether `clientPort` also accepts TLS. */
  readonly clientPortUnification: boolean;
  /** Maximum client connections whose TLS handshake is incomplete; 0 for no limit. */
  readonly tlsHandshakesMax: number;
  /** The `ssl.*` and the `ssl.quorum.*` keys. Neither falls back to the other. */
  readonly tls: { readonly client: TlsConfig; readonly quorum: TlsConfig };
  /** -1 for the platform's default. */
  readonly clientPortListenBacklog: number;
  /** Maximum connections per address; 0 for no limit. */
  readonly maxClientCnxns: number;
  /** Maximum connections in total; 0 for no limit. */
  readonly maxCnxns: number;
  /** The configured words, or `*` for all. Always includes `srvr`. */
  readonly fourLetterWhitelist: readonly string[];
  readonly leaderServes: boolean;
  readonly globalOutstandingLimit: number;
  /** jute.maxbuffer: the largest request or record. */
  readonly juteMaxBufferBytes: number;

  /** nio.sessionlessCnxnTimeout: how long a connection may stay open without a session. */
  readonly sessionlessTimeoutMs: number;
  readonly connectionThrottle: ConnectionThrottleRules;
  readonly throttle: ThrottleRules;
  readonly largeRequests: LargeRequestRules;

  readonly quorumListenOnAllIps: boolean;
  /** Attempts to bind the election port; 0 for no limit. Undefined if the key is not set. */
  readonly electionPortBindRetry: number | undefined;
  /** Connect timeout on the election port. */
  readonly cnxTimeoutMs: number;
  readonly minNotificationIntervalMs: number;
  readonly maxNotificationIntervalMs: number;

  readonly heartbeats: HeartbeatConfig;
  /** The file whose first line is the cluster key. Without it, no dying gasps are sent. */
  readonly clusterKeyFile: string | undefined;
  /** Any stage but `off` implies a `clusterKeyFile`. */
  readonly clusterTls: ClusterTlsStage;
  readonly quorumSecurity: QuorumSecurity;
  /** During a key rotation: the file with a key that is also accepted. */
  readonly secondClusterKeyFile?: string | undefined;

  readonly skipAcl: boolean;
  /** The Node.js name of the hash for digest ids; null if digest authentication is off. */
  readonly digestAlgorithm: string | null;
  /** `user:base64(hash(user:password))` of the super user. Never log it. */
  readonly superDigest: string | undefined;
  readonly logins: LoginConfig;
  readonly sasl: SaslConfig;
  readonly hasAuditLog: boolean;
  /** Enables TTL znodes. Otherwise, such requests fail with Unimplemented. */
  readonly extendedTypesEnabled: boolean;
  readonly containers: ContainerConfig;
  /** Whether hard quotas reject writes. True by default, unlike in ZooKeeper. */
  readonly enforceQuota: boolean;

  /** Undefined if the MQTT bridge is disabled. */
  readonly mqtt: MqttConfig | undefined;
  /** Undefined if the Prometheus endpoint is disabled. */
  readonly metrics: MetricsConfig | undefined;
  readonly http: HttpConfig;
  readonly flash: FlashConfig;
  readonly faults: FaultRules;
  readonly supplies: SupplyConfig;
  /** The path of the serial port that the supervisor is connected to. */
  readonly supervisorPort: string | undefined;
  /** Each server's power switch, by sid. */
  readonly power: ReadonlyMap<number, PowerSwitchConfig>;
  readonly host: HostConfig;
}
