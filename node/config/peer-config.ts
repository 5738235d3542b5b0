/**
 * The configuration of one peer with every default resolved: what the runtime is started with.
 * Names and defaults are ZooKeeper's; units stand last in the name. It holds no password: secrets
 * stay in the files that are named here (superDigest is a hash, and is not for logs either).
 */

import type { FaultRules } from '../../firmware-host/signals/fault-rules.ts';
import type { FlashConfig } from '../../firmware-host/signals/flash-wear.ts';
import type { Domains } from '../core/boards/domains.ts';
import type { HttpConfig } from './keys/http-keys.ts';
import type { PowerLine } from './keys/power-line.ts';
import type {
  ConnectionThrottleRules,
  LargeRequestRules,
  ThrottleRules,
} from './keys/throttle-rules.ts';

export type ServerRole = 'participant' | 'observer';

/** One `server.N` line. */
export interface ServerSpec {
  /** The N of the key. */
  readonly sid: number;
  /** Host name or address; an IPv6 address without its brackets. */
  readonly host: string;
  readonly quorumPort: number;
  readonly electionPort: number;
  readonly role: ServerRole;
  /** The address after the `;`, `0.0.0.0` where the line gives only a port. */
  readonly clientHost?: string;
  readonly clientPort?: number;
}

/** Who is in the ensemble. Groups and weights are empty for plain majorities. */
export interface Membership {
  /** Sorted by sid. Empty for a standalone server without a `server.N` line. */
  readonly servers: readonly ServerSpec[];
  /** Group number to the sids in it. */
  readonly groups: ReadonlyMap<number, readonly number[]>;
  /** Weight of every participant where there are groups. */
  readonly weights: ReadonlyMap<number, number>;
  /** 0 for a static file, else the hexadecimal suffix of the dynamic file's name. */
  readonly configVersion: number;
}

export interface MqttConfig {
  /** mqtt:, mqtts:, ws: or wss:, without credentials. */
  readonly url: string;
  /** Base topic, without a leading or trailing slash. */
  readonly topic: string;
  readonly username: string | undefined;
  /** The file whose first line is the password. */
  readonly passwordFile: string | undefined;
  /** `picket.mqtt.publish=all`: also the data that ACLs protect. */
  readonly publishesAll?: true;
}

/** Where Prometheus is served. */
export interface MetricsConfig {
  readonly host: string;
  readonly port: number;
  /** Memory, event loop and the like of the process, besides ZooKeeper's metrics. */
  readonly hasProcessMetrics: boolean;
}

export interface JournalConfig {
  /** Size of a file, a multiple of 4096. */
  readonly segmentBytes: number;
  /** A flush may write to a block that holds what was flushed before. */
  readonly isPacked: boolean;
  /** From the beginning of one flush to that of the next, at least; 0: no pause. */
  readonly flushIntervalMs: number;
}

/** How soon peers notice that a peer hangs; towards Apache servers, ZooKeeper's limits hold. */
export interface HeartbeatConfig {
  /** Between Picket peers; 0: none. */
  readonly intervalMs: number;
  readonly limitMs: number;
  /** A leader whose journal does not answer for so long gives up leadership; 0: never. */
  readonly stallLimitMs: number;
}

/** When the leader deletes containers and TTL znodes that are due. */
export interface ContainerConfig {
  readonly checkIntervalMs: number;
  readonly maxPerMinute: number;
  /** Of a container that never had a child; 0: never. */
  readonly neverUsedMs: number;
}

/** A UPS at a service of Network UPS Tools. */
export interface UpsConfig {
  readonly name: string;
  readonly host: string;
  readonly port: number;
}

/** A GPIO line of the board's header on which a HAT says that the mains are lost. */
export interface LineConfig {
  readonly offset: number;
  readonly isLostWhenHigh: boolean;
}

/** Where the host of a board hears of the mains and of a UPS, besides the kernel. */
export interface SupplyConfig {
  readonly ups: UpsConfig | undefined;
  readonly mainsLost: LineConfig | undefined;
}

/** For the host of the board, a process beside the peer. */
export interface HostConfig {
  /** Where hosts that share the cluster key reach each other. */
  readonly port: number;
  /** The program that shuts the board down, with its arguments; empty: nothing does. */
  readonly poweroff: readonly string[];
}

export interface PeerConfig extends Membership {
  /** The file this came from. */
  readonly file: string;
  readonly mode: 'standalone' | 'replicated';
  /** This server's id; 1 for a standalone server without a myid file, as ZooKeeper counts it. */
  readonly sid: number;
  readonly isObserver: boolean;
  /** Where the servers stand, as far as the file says. */
  readonly domains: Domains;

  readonly tickTimeMs: number;
  readonly initLimitTicks: number;
  readonly syncLimitTicks: number;
  readonly connectToLearnerMasterLimitTicks: number;
  readonly minSessionTimeoutMs: number;
  readonly maxSessionTimeoutMs: number;

  /** Whether new sessions are local to their server; upgrading: until they want an ephemeral. */
  readonly localSessions: 'off' | 'on' | 'upgrading';

  /** Whether a server of an ensemble serves reads while it has no leader. */
  readonly readOnlyMode: boolean;

  /** How long clients are kept while there is no leader; 0: they are closed at once. */
  readonly electionPatienceMs: number;

  /** Absolute. */
  readonly dataDir: string;
  /** Absolute; dataDir unless set. */
  readonly dataLogDir: string;
  readonly journal: JournalConfig;
  /** A flush that takes longer is logged. */
  readonly fsyncWarningMs: number;
  /** db.autocreate: an empty server may begin a new ensemble without the file `initialize`. */
  readonly mayStartEmpty: boolean;
  /** Memory for the tree; a leader refuses requests that would exceed it. */
  readonly treeBytesMax: number;
  /** Memory for the watches of this peer's clients; one client may take half of it. */
  readonly watchBytesMax: number;
  /** The memory that this process can use. Buffer limits follow from it. */
  readonly memoryBytes: number;

  /** 0: no listener for clients. */
  readonly clientPort: number;
  /** Undefined: every local address. */
  readonly clientPortAddress: string | undefined;
  /** -1: the platform's default. */
  readonly clientPortListenBacklog: number;
  /** Connections from one address; 0: no limit. */
  readonly maxClientCnxns: number;
  /** Connections in all; 0: no limit. */
  readonly maxCnxns: number;
  /** As configured: words, or `*` for all; `srvr` is always among them. */
  readonly fourLetterWhitelist: readonly string[];
  readonly leaderServes: boolean;
  readonly globalOutstandingLimit: number;
  /** jute.maxbuffer: the largest request or record. */
  readonly juteMaxBufferBytes: number;

  /** nio.sessionlessCnxnTimeout: how long a connection may go without a session. */
  readonly sessionlessTimeoutMs: number;
  readonly connectionThrottle: ConnectionThrottleRules;
  readonly throttle: ThrottleRules;
  readonly largeRequests: LargeRequestRules;

  readonly quorumListenOnAllIps: boolean;
  /** Attempts to open the election port; 0: no limit. Undefined where the key is not set. */
  readonly electionPortBindRetry: number | undefined;
  /** Connect timeout on the election port. */
  readonly cnxTimeoutMs: number;
  readonly minNotificationIntervalMs: number;
  readonly maxNotificationIntervalMs: number;

  readonly heartbeats: HeartbeatConfig;
  /** The file whose first line is the secret that peers share; undefined: no announcements. */
  readonly clusterKeyFile: string | undefined;

  readonly skipAcl: boolean;
  /** The hash in digest ids, as Node calls it; null where digest ids are switched off. */
  readonly digestAlgorithm: string | null;
  /** `user:base64(hash(user:password))` of the super user. Never log it. */
  readonly superDigest: string | undefined;
  /** TTL znodes; off, they are answered with Unimplemented. */
  readonly extendedTypesEnabled: boolean;
  readonly containers: ContainerConfig;
  /** Whether hard quotas refuse writes: true by default, unlike in ZooKeeper. */
  readonly enforceQuota: boolean;

  /** Undefined: no bridge. */
  readonly mqtt: MqttConfig | undefined;
  /** Undefined: no endpoint for Prometheus. */
  readonly metrics: MetricsConfig | undefined;
  readonly http: HttpConfig;
  readonly flash: FlashConfig;
  /** What may follow from the signals of the board. */
  readonly faults: FaultRules;
  readonly supplies: SupplyConfig;
  /** The serial port of the power supervisor; undefined: there is none. */
  readonly supervisorPort: string | undefined;
  /** What switches the power of a server, by its sid. */
  readonly power: ReadonlyMap<number, PowerLine>;
  readonly host: HostConfig;
}
