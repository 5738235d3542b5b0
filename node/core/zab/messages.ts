/**
 * Decoded messages of the quorum port (2888), exchanged between a leader and a learner over one
 * FIFO connection. The codec in `jute/` converts them to and from QuorumPackets. The packet numbers
 * are ZooKeeper's (Leader.java).
 */

import type { BoardReport, BoardSummary, VoterSummary } from '../boards/board-report.ts';
import type { SessionId } from '../session-id.ts';
import type { Id } from '../tree/acl/acl.ts';
import type { Zxid } from '../zxid.ts';
import type { RaisedTimeout } from './adaptive-timeout.ts';
import type { HistorySummary } from './election/vote.ts';
import type { EnsembleId } from './identity.ts';
import type { TxnRecord } from './journal-record.ts';
import type { VoterList } from './voter-list.ts';

export const PacketType = {
  request: 1,
  proposal: 2,
  ack: 3,
  commit: 4,
  ping: 5,
  revalidate: 6,
  sync: 7,
  inform: 8,
  commitAndActivate: 9,
  newLeader: 10,
  followerInfo: 11,
  upToDate: 12,
  diff: 13,
  trunc: 14,
  snap: 15,
  observerInfo: 16,
  leaderInfo: 17,
  ackEpoch: 18,
  informAndActivate: 19,
  /** Picket only: sent to peers that announced support for digest comparison. */
  digest: 0x5001,
  diverged: 0x5002,
  /** Picket only: sent to learners that announced support for leadership transfer. */
  successor: 0x5003,
  succeed: 0x5004,
  /** Picket only: sent to leaders that announced support for board reports. */
  board: 0x5005,
  /** Picket only: sent to learners that have sent `board`. */
  boards: 0x5006,
  /** Picket only: exchanged with learners that sent `Trailer.ensemble`, even if it was null. */
  ensemble: 0x5010,
  /** Picket only: exchanged with leaders that sent `Trailer.renewsSessions`. */
  renew: 0x5011,
  /** Picket only: sent to leaders that sent `Trailer.acceptsProgress`. */
  progress: 0x5012,
  /** Picket only: sent to peers that sent `Trailer.sharesTimeout`. */
  timeout: 0x5013,
  /** Picket only: exchanged with leaders that sent `Notification.lagsBehind`. */
  lag: 0x5014,
  /** Picket only: sent to learners that sent `Trailer.replaysResults`. */
  replay: 0x5015,
  /** Picket only: sent to observers that sent `Trailer.announcesLeader`. */
  relax: 0x5016,
} as const;

export interface SessionTouch {
  readonly session: SessionId;
  readonly timeoutMs: number;
}

/** What Picket peers append to FOLLOWERINFO and LEADERINFO (common/jute/trailer.ts). */
export interface Trailer {
  /** From a learner: derived from its cluster key, or empty (server/runtime/key-check.ts). */
  readonly keyProof?: string;
  /** From a leader: the learner's `keyProof` does not match the leader's cluster key. */
  readonly keyDiffers?: boolean;
  /** The peer refuses strangers if the ensemble is closed (server/runtime/peer-admission.ts). */
  readonly enforcesAccess?: boolean;
  /** The peer supports heartbeats, at this interval. */
  readonly heartbeatMs?: number;
  /** The peer also sends heartbeats during discovery and synchronization. */
  readonly earlyHeartbeats?: boolean;
  /** The peer's heartbeat timeout adapts, and it accepts the `timeout` packet. */
  readonly sharesTimeout?: boolean;
  /** Only in that packet and in election notifications. */
  readonly timeout?: RaisedTimeout;
  /** The peer's incarnation id (`boot` in the wire format). Its dying gasp carries the same id. */
  readonly boot?: string;
  /** The peer's version of the digest comparison protocol. */
  readonly digests?: number;
  /** The peer supports cumulative ACKs and COMMITs, which also cover all earlier transactions. */
  readonly supportsCumulativeAcks?: boolean;
  /** From a learner: false if its disk is new or has lost data (see amnesia.ts). Default: true. */
  readonly hasVote?: boolean;
  /** From a leader: the last committed zxid that this learner has acknowledged to it. */
  readonly acknowledged?: Zxid;
  /** The learner supports leadership transfer. */
  readonly supportsTransfer?: boolean;
  /** The peer supports board health reports. The key in the wire format is `boards`. */
  readonly supportsBoardReports?: boolean;
  /** From a leader: it confirms each sync with a quorum (leader/pending-syncs.ts). */
  readonly confirmsSyncs?: boolean;
  /** From a leader: it answers `renew`. */
  readonly renewsSessions?: boolean;
  /** The leader resolves `INHERITED_ACL` in a create. */
  readonly inheritsAcls?: boolean;
  /** The peer fences abandoned connections, and reports the results of interrupted writes. */
  readonly replaysResults?: boolean;
  /** From a leader: it accepts `progress`. */
  readonly acceptsProgress?: boolean;
  /** From a learner: as a leader, it would announce itself (observers.ts). It accepts `relax`. */
  readonly announcesLeader?: boolean;
  /** From an observer: no leader will promote it by itself. */
  readonly neverVotes?: boolean;
  /** From a learner: the voters in its configuration. */
  readonly voters?: VoterList;
  /** From a learner: the voter lists that it remembers (see membership-memory.ts). */
  readonly rememberedVoters?: readonly VoterList[];
  /** From a learner: its ensemble id; null if it has none yet; absent if ids are unsupported. */
  readonly ensemble?: EnsembleId | null;
  /** From a learner: the end of its history, and its last committed zxid. */
  readonly history?: HistorySummary & { readonly committed: Zxid };
  /** From a leader: the learner is ahead of the leader, whose epoch started at this zxid. */
  readonly aheadOf?: Zxid;
  /** From a learner: dynamic reconfiguration is enabled. */
  readonly supportsReconfig?: boolean;
  /**
   * From a leader with dynamic reconfiguration: its committed configuration. NEWLEADER may carry a
   * pending configuration instead.
   */
  readonly committedConfig?: string;
  /** Only in election notifications: see `Notification.pendingConfig`. */
  readonly pendingConfig?: string;
  /** Only in election notifications: see `Notification.lagsBehind`. */
  readonly lagsBehind?: Zxid;
  /** Only in election notifications: see `Notification.isEstablished`. */
  readonly isEstablished?: boolean;
}

/** FOLLOWERINFO, or OBSERVERINFO when `isObserver`: the first packet of a learner. */
export interface LearnerInfoMessage extends Trailer {
  readonly type: 'learnerInfo';
  readonly isObserver: boolean;
  readonly acceptedEpoch: number;
  readonly sid: number;
  /** 0x10000 since ZooKeeper 3.4. */
  readonly protocolVersion: number;
  readonly configVersion: Zxid;
}
export interface LeaderInfoMessage extends Trailer {
  readonly type: 'leaderInfo';
  readonly epoch: number;
  readonly protocolVersion: number;
}
export interface AckEpochMessage {
  readonly type: 'ackEpoch';
  readonly lastZxid: Zxid;
  /** -1 if the learner had already accepted this epoch: it may synchronize but is not counted. */
  readonly currentEpoch: number;
}
export interface DiffMessage {
  readonly type: 'diff';
  readonly zxid: Zxid;
}
export interface TruncMessage {
  readonly type: 'trunc';
  readonly zxid: Zxid;
}
/** SNAP and the tree that follows it. The core passes the image on without inspecting it. */
export interface SnapMessage {
  readonly type: 'snap';
  readonly zxid: Zxid;
  readonly image: unknown;
}
export interface Proposal {
  readonly zxid: Zxid;
  /** The bytes that every log stores: TxnHeader, txn record and, from some peers, a TxnDigest. */
  readonly txn: Uint8Array;
  /** A batch of consecutive proposals, starting with this one. Each is a separate packet. */
  readonly batch?: readonly TxnRecord[];
}
export interface ProposalMessage extends Proposal {
  readonly type: 'proposal';
}
export interface AckMessage {
  readonly type: 'ack';
  readonly zxid: Zxid;
}
export interface CommitMessage {
  readonly type: 'commit';
  readonly zxid: Zxid;
}
/** Proposal and commit in one, for observers. */
export interface InformMessage {
  readonly type: 'inform';
  readonly zxid: Zxid;
  readonly txn: Uint8Array;
}
export interface NewLeaderMessage {
  readonly type: 'newLeader';
  readonly epoch: number;
  /** The leader's quorum configuration, or empty if it sent none. */
  readonly config: string;
}
/** A learner has received or stored more data, but cannot acknowledge it yet. */
export interface ProgressMessage {
  readonly type: 'progress';
  /** How much of a snapshot is on its disk. For a DIFF, receiving it counts as the first half. */
  readonly storedPercent: number;
}
export interface UpToDateMessage {
  readonly type: 'upToDate';
}
/** A learner's ping lists the sessions touched since its last ping. The leader's lists none. */
export interface PingMessage {
  readonly type: 'ping';
  /** A learner echoes it. A Picket leader uses it to number its pings (leader/pending-syncs.ts). */
  readonly zxid: Zxid;
  readonly sessions: readonly SessionTouch[];
}
/** The sender's heartbeat timeout has grown. */
export interface TimeoutMessage {
  readonly type: 'timeout';
  readonly timeout: RaisedTimeout;
}
/** A learner has stopped serving clients on the notice with this zxid. The echo ends that. */
export interface LagMessage {
  readonly type: 'lag';
  readonly zxid: Zxid;
}
/** Whether all learners have sent `Trailer.replaysResults`. A learner first assumes that they have. */
export interface ReplayMessage {
  readonly type: 'replay';
  readonly isSupported: boolean;
}
/** Relaxes an observer (observers.ts), which is then pinged at this interval. 0 ends that. */
export interface RelaxMessage {
  readonly type: 'relax';
  readonly intervalMs: number;
}
/** A learner's request to validate a session and become its owner. */
export interface RevalidateMessage {
  readonly type: 'revalidate';
  readonly session: SessionId;
  readonly timeoutMs: number;
}
export interface RevalidatedMessage {
  readonly type: 'revalidated';
  readonly session: SessionId;
  readonly isValid: boolean;
  /** The leader's last proposed zxid. A ZooKeeper leader does not send it. */
  readonly lastZxid?: Zxid;
}
/** Asks the leader to renew a session and to confirm that with a quorum, without any write. */
export interface RenewMessage {
  readonly type: 'renew';
  readonly session: SessionId;
  /** A 32-bit integer, which the response repeats. */
  readonly id: number;
}
export interface RenewedMessage {
  readonly type: 'renewed';
  readonly session: SessionId;
  readonly id: number;
  readonly isValid: boolean;
}
/** A client request forwarded to the leader. `body` is the unmodified request record. */
export interface RequestMessage {
  readonly type: 'request';
  readonly session: SessionId;
  readonly cxid: number;
  readonly opCode: number;
  readonly body: Uint8Array;
  readonly ids: readonly Id[];
  /** Set by the receiver: the link is neither authenticated nor from the address of a member. */
  readonly isUntrusted?: boolean;
  /**
   * Set by the receiver: this request and those that arrived directly after it. A reconfig is never
   * part of a batch, because its sender must be checked.
   */
  readonly batch?: readonly RequestMessage[];
}
/** The response to a forwarded sync. Responses arrive in request order. */
export interface SyncMessage {
  readonly type: 'sync';
}
/** COMMITANDACTIVATE and INFORMANDACTIVATE: the COMMIT and INFORM of a reconfiguration. */
export interface ActivateMessage {
  readonly type: 'activate';
  readonly zxid: Zxid;
  readonly designatedLeader: number;
  /** Null in COMMITANDACTIVATE. */
  readonly txn: Uint8Array | null;
}

/** A learner's digest of its tree at `zxid`: sixteen hexadecimal digits. */
export interface DigestMessage {
  readonly type: 'digest';
  readonly zxid: Zxid;
  readonly digest: string;
}
/** The leader's verdict: a quorum has `digest` at `zxid`, and the learner's digest differs. */
export interface DivergedMessage {
  readonly type: 'diverged';
  readonly zxid: Zxid;
  readonly digest: string;
}

export interface Successor {
  readonly sid: number;
  readonly epoch: number;
}

/** Names the next leader. The learner accepts `epoch` and sends an ACK with zxid (epoch, 0). */
export interface SuccessorMessage extends Successor {
  readonly type: 'successor';
}
/** The leader has stepped down. All of its proposals, up to `zxid`, are committed. */
export interface SucceedMessage {
  readonly type: 'succeed';
  readonly zxid: Zxid;
}

export interface BoardMessage {
  readonly type: 'board';
  readonly report: BoardReport;
}
/** The leader's view of all boards: `news` has their summaries. The field names are wire keys. */
export interface BoardsMessage {
  readonly type: 'boards';
  readonly news: readonly BoardSummary[];
  /** How many more board failures the ensemble tolerates in the worst case. */
  readonly mayFail: number;
  /** The sids of the boards whose request to halt is granted. */
  readonly mayGo: readonly number[];
  /** Absent unless the leader has `picket.voters`. */
  readonly voters?: VoterSummary;
  /** Asks the voters to test their connections to each other, before a leadership transfer. */
  readonly dialRound?: number;
}

/** The leader sends the ensemble id. A learner echoes a provisional id once it has stored it. */
export interface EnsembleMessage {
  readonly type: 'ensemble';
  readonly ensemble: EnsembleId;
}

export type ZabMessage =
  | LearnerInfoMessage
  | LeaderInfoMessage
  | AckEpochMessage
  | DiffMessage
  | TruncMessage
  | SnapMessage
  | ProposalMessage
  | AckMessage
  | CommitMessage
  | InformMessage
  | NewLeaderMessage
  | ProgressMessage
  | UpToDateMessage
  | PingMessage
  | TimeoutMessage
  | LagMessage
  | ReplayMessage
  | RelaxMessage
  | RevalidateMessage
  | RevalidatedMessage
  | RenewMessage
  | RenewedMessage
  | RequestMessage
  | SyncMessage
  | ActivateMessage
  | DigestMessage
  | DivergedMessage
  | SuccessorMessage
  | SucceedMessage
  | BoardMessage
  | BoardsMessage
  | EnsembleMessage;
