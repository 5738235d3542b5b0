/** The read-only view of a server that four-letter words and metrics use. */
import type { SharedSettings } from '../../../common/config/config-text.ts';
import type { OpCode } from '../../../core/request/op-code.ts';
import type { SessionId } from '../../../core/session-id.ts';
import type { DigestEntry } from '../../../core/tree/digest/digest-log.ts';
import type { Zxid } from '../../../core/zxid.ts';
import type { SessionSet } from '../../sessions/local-sessions.ts';
import type { BoardsView } from '../words/boards.ts';

export type ServerMode = 'standalone' | 'leader' | 'follower' | 'observer' | 'read-only';

export interface MinAvgMax {
  readonly min: number;
  readonly avg: number;
  readonly max: number;
}

/** Sizes in bytes; all -1 before the first sample. */
export interface LastMinMax {
  readonly last: number;
  readonly min: number;
  readonly max: number;
}

export interface ConnectionSessionView {
  readonly id: SessionId;
  readonly timeoutMs: number;
  /** Undefined before the first request. */
  readonly lastOp: OpCode | undefined;
  /** -1 before the first request. */
  readonly lastCxid: number;
  /** -1 before the first reply. */
  readonly lastZxid: Zxid;
  /** Monotonic time of the last reply; 0 before the first. */
  readonly lastResponseMs: number;
  readonly lastLatencyMs: number;
  readonly latencyMs: MinAvgMax;
}

export interface ConnectionView {
  readonly remoteAddress: string;
  readonly remotePort: number;
  readonly isOnSecurePort: boolean;
  /** False while backpressure pauses reading from the socket. */
  readonly isReading: boolean;
  /** Outstanding requests. */
  readonly queued: number;
  readonly received: number;
  readonly sent: number;
  /** Unix milliseconds. */
  readonly establishedMs: number;
  /** When the connection closes if it stays idle, in Unix milliseconds. */
  readonly expiresAtMs: number;
  /** Undefined before the handshake, and for a connection that sent a four-letter word. */
  readonly session: ConnectionSessionView | undefined;
}

/** A leader or standalone server groups sessions by expiry (`tracked`). Learners only list them. */
export type GlobalSessionsView =
  | { readonly kind: 'tracked'; readonly sets: readonly SessionSet[] }
  | {
      readonly kind: 'known';
      readonly sessions: Iterable<readonly [id: SessionId, timeoutMs: number]>;
    };

export interface SessionsView {
  readonly global: GlobalSessionsView;
  /** Null while local sessions are off. */
  readonly local: readonly SessionSet[] | null;
}

/** Counts data and existence watches, the kinds that wchs, wchc and wchp show. */
export interface WatchSummary {
  readonly connections: number;
  readonly paths: number;
  readonly watches: number;
}

/** Summary statistics; all 0 before the first value. */
export interface SummaryView {
  readonly count: number;
  readonly sum: number;
  readonly min: number;
  readonly avg: number;
  readonly max: number;
  /** The `q` quantile of the recent values. */
  quantile(q: number): number;
}

export type SummarySetView = readonly [
  name: string,
  byKey: Iterable<readonly [key: string, summary: SummaryView]>,
];

export type ValueSetView = readonly [name: string, byKey: ReadonlyMap<string, number>];

/** Counters and summaries in output order, under ZooKeeper's names without `zk_`. */
export interface MetricsView {
  readonly counters: Iterable<readonly [name: string, value: number]>;
  /** This one, `gaugeSets` and `sets` are keyed by top-level znode. */
  readonly counterSets: Iterable<ValueSetView>;
  readonly gaugeSets: Iterable<ValueSetView>;
  readonly summaries: Iterable<readonly [name: string, summary: SummaryView]>;
  /** Summaries with percentiles. */
  readonly detailed: Iterable<readonly [name: string, summary: SummaryView]>;
  readonly sets: Iterable<SummarySetView>;
  /** Summary sets with percentiles. */
  readonly detailedSets: Iterable<SummarySetView>;
}

export interface LeaderView {
  /** Connected learners, observers included. */
  readonly learners: number;
  readonly syncedFollowers: number;
  readonly syncedNonVotingFollowers: number;
  readonly syncedObservers: number;
  /** Client `sync` requests that wait for a commit. */
  readonly pendingSyncs: number;
  readonly uptimeMs: number;
  readonly proposalBytes: LastMinMax;
}

/** The values of `conf`. `quorum` is undefined for a standalone server. */
export interface ConfView {
  /** -1 if there is no listener. */
  readonly clientPort: number;
  /** -1 unless the port is open. */
  readonly secureClientPort: number;
  readonly dataDir: string;
  readonly dataDirBytes: number;
  readonly dataLogDir: string;
  readonly dataLogBytes: number;
  readonly tickTimeMs: number;
  readonly maxClientCnxns: number;
  readonly minSessionTimeoutMs: number;
  readonly maxSessionTimeoutMs: number;
  readonly clientPortListenBacklog: number;
  /** 0 for a standalone server, as ZooKeeper prints. */
  readonly serverId: number;
  readonly quorum: QuorumConfView | undefined;
}

export interface QuorumConfView {
  readonly initLimitTicks: number;
  readonly syncLimitTicks: number;
  readonly electionPort: number;
  readonly quorumPort: number;
  readonly isObserver: boolean;
  /** The quorum configuration with its version line. */
  readonly membership: string;
  /** Number of participants. */
  readonly size: number;
  /** zk_peer_state, for example `following - broadcast`. */
  readonly peerState: string;
}

/** Memory usage and limits for znodes and watches, and the leader that enforces the tree limit. */
export interface MemoryUsageView {
  readonly treeBytes: number;
  /** This server's setting. The limit that applies to writes is the leader's setting. */
  readonly treeBytesMax: number;
  readonly watchBytes: number;
  readonly watchBytesMax: number;
  readonly clientWatchBytesMax: number;
  /** Null if the server is standalone or has no leader. */
  readonly leader: { readonly sid: number; readonly host: string } | null;
}

export interface ServerView {
  /** `3.9.5-picket-X.Y.Z, built on …`: tools parse the prefix as a ZooKeeper version. */
  readonly version: string;
  /** True if serving clients, even read-only. Otherwise most four-letter words return an error. */
  readonly isServing: boolean;
  readonly mode: ServerMode;
  readonly latencyMs: MinAvgMax;
  readonly packetsReceived: number;
  readonly packetsSent: number;
  readonly connections: readonly ConnectionView[];
  readonly outstandingRequests: number;
  readonly zxid: Zxid;
  readonly nodeCount: number;
  readonly memory: MemoryUsageView;
  readonly ephemeralCount: number;
  readonly watchCount: number;
  readonly approximateDataBytes: number;
  readonly globalSessions: number;
  readonly localSessions: number;
  /** The probability that the connection throttle drops a connection, from 0 to 1. */
  readonly connectionDropProbability: number;
  readonly authFailedCount: number;
  /** TLS handshakes in progress, and plaintext connections accepted while TLS was enabled. */
  readonly tls: {
    readonly handshakes: number;
    readonly plainRemote: number;
    readonly plainLocal: number;
  };
  readonly clientResponseBytes: LastMinMax;
  readonly uptimeMs: number;
  readonly openFileDescriptors: number;
  readonly maxFileDescriptors: number;
  readonly leader: LeaderView | undefined;
  readonly conf: ConfView;
  /** The name-value pairs of `envi` in order, without the version. */
  readonly environment: ReadonlyArray<readonly [name: string, value: string]>;
  readonly sessions: SessionsView;
  /** Sessions that own ephemerals, with the paths. */
  readonly ephemerals: Iterable<readonly [owner: SessionId, paths: Iterable<string>]>;
  readonly watchSummary: WatchSummary;
  readonly watchesBySession: Iterable<readonly [session: SessionId, paths: Iterable<string>]>;
  readonly watchesByPath: Iterable<readonly [path: string, sessions: Iterable<SessionId>]>;
  readonly metrics: MetricsView;
  /** Picket-specific gauges for the disk and its write volume. */
  readonly flash: Iterable<readonly [name: string, value: number]>;
  /** Gauges from this board's sensors, if any. */
  readonly board: Iterable<readonly [name: string, value: number]>;
  /**
   * The Unix time of the last verified backup. If there is none, it is 0 while the backup timer is
   * enabled, and undefined otherwise.
   */
  readonly lastBackupSeconds?: number | undefined;
  /** The same for backups that are not on the board's own disk. */
  readonly lastExternalBackupSeconds?: number | undefined;
  /** This server's view of all boards in the ensemble. */
  readonly boards: BoardsView;
  readonly sharedSettings: SharedSettings;
  readonly fingerprints: SharedSettings;
  readonly lines: SharedSettings;
}

export interface ServerControl {
  /** Implements `crst`. */
  resetConnections(): void;
  /** Implements `srst`, which resets latencies, packet counts, sizes and all metrics. */
  resetStatistics(): void;
  /** Signed 64-bit mask for `stmk` and `gtmk`. It has no effect, because Picket has no tracing. */
  traceMask: bigint;
  /** The tree digests at every 128th zxid and at the current one, oldest first. */
  digests(): readonly DigestEntry[];
}
