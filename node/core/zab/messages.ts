/**
 * The messages of the quorum port (2888), decoded: what a leader and its learners say to each
 * other over one FIFO connection. The codec in `jute/` turns each into a QuorumPacket and back;
 * the numbers are ZooKeeper's (Leader.java).
 */
import type { BoardNews, BoardReport } from '../boards/board-report.ts';
import type { SessionId } from '../session-id.ts';
import type { Id } from '../tree/acl/acl.ts';
import type { Zxid } from '../zxid.ts';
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
  /** Packets of Picket only, sent to peers that have said that they compare digests. */
  digest: 0x5001,
  diverged: 0x5002,
  /** Packets of Picket only, sent to learners that have said that they follow a successor. */
  successor: 0x5003,
  succeed: 0x5004,
  /** Packets of Picket only: `board` to leaders that have said that they hear of boards. */
  board: 0x5005,
  /** To learners that have sent `board`. */
  boards: 0x5006,
  /** Between a leader and a learner that has named its ensemble id, or its lack of one. */
  ensemble: 0x5010,
} as const;

export interface SessionTouch {
  readonly session: SessionId;
  readonly timeoutMs: number;
}

/** What Picket peers say behind the fields of FOLLOWERINFO and LEADERINFO. */
export interface Trailer {
  /** From a learner: derived from its cluster key, empty without one (runtime/key-check.ts). */
  readonly keyProof?: string;
  /** From a leader: the learner's `keyProof` does not match its own key. */
  readonly keyDiffers?: boolean;
  /** The peer takes part in heartbeats of this interval. */
  readonly heartbeatMs?: number;
  /** It does so in discovery and synchronisation too. */
  readonly earlyHeartbeats?: boolean;
  /** The name of the peer's present run; its announcement that it stops has the same name. */
  readonly boot?: string;
  /** The version in which the peer compares digests of its tree. */
  readonly digests?: number;
  /** An ACK or a COMMIT stands for all transactions before it, too. */
  readonly isCumulative?: boolean;
  /** Of a learner: whether it has a vote (see amnesia.ts); true when absent. */
  readonly hasVote?: boolean;
  /** Of a leader: the last zxid that this learner has acknowledged to it and that is committed. */
  readonly acknowledged?: Zxid;
  /** The learner follows the successor that its leader names. */
  readonly followsSuccessor?: boolean;
  /** The peer understands what others say of their boards. */
  readonly hearsOfBoards?: boolean;
  /** Of a learner: the voters in its own configuration. */
  readonly voters?: VoterList;
  /** Of a learner: the lists that it remembers (see membership-memory.ts). */
  readonly remembers?: readonly VoterList[];
  /** Of a learner: its ensemble id; null if it has none yet; absent if it does not know of ids. */
  readonly ensemble?: EnsembleId | null;
  /** Of a learner: how far its history goes, and the last zxid that it knows to be committed. */
  readonly history?: HistorySummary & { readonly committed: Zxid };
  /**
   * Of a leader: the learner's history is ahead of the leader's, whose epoch began at this zxid.
   */
  readonly aheadOf?: Zxid;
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
  /** -1 when the learner had accepted this epoch before: it may sync but makes no promise. */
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
/**
 * SNAP with the tree that followed it on the stream. The image is the transport's: the core only
 * hands it on to be installed.
 */
export interface SnapMessage {
  readonly type: 'snap';
  readonly zxid: Zxid;
  readonly image: unknown;
}
export interface Proposal {
  readonly zxid: Zxid;
  /** TxnHeader, txn record and, from some peers, a TxnDigest: the bytes every log holds. */
  readonly txn: Uint8Array;
  /** All proposals that follow directly, this one first; each is a packet of its own. */
  readonly run?: readonly TxnRecord[];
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
  /** The leader's quorum configuration, empty where it sent none. */
  readonly config: string;
}
export interface UpToDateMessage {
  readonly type: 'upToDate';
}
/** From the leader: no sessions. From a learner: the sessions touched since its last ping. */
export interface PingMessage {
  readonly type: 'ping';
  readonly zxid: Zxid;
  readonly sessions: readonly SessionTouch[];
}
/** A learner asks whether a session is alive and takes it over. */
export interface RevalidateMessage {
  readonly type: 'revalidate';
  readonly session: SessionId;
  readonly timeoutMs: number;
}
export interface RevalidatedMessage {
  readonly type: 'revalidated';
  readonly session: SessionId;
  readonly isValid: boolean;
  /** The last transaction that the leader has proposed; an Apache leader does not say. */
  readonly lastZxid?: Zxid;
}
/** A client's request on its way to the leader; `body` is the request record as it came. */
export interface RequestMessage {
  readonly type: 'request';
  readonly session: SessionId;
  readonly cxid: number;
  readonly opCode: number;
  readonly body: Uint8Array;
  readonly ids: readonly Id[];
}
/** The answer to a forwarded sync; answers come in the order of the requests. */
export interface SyncMessage {
  readonly type: 'sync';
}
/** COMMITANDACTIVATE and INFORMANDACTIVATE: a dynamic reconfiguration, which is not supported. */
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
/** The leader's verdict: a quorum has `digest` at `zxid`, and the learner has another digest. */
export interface DivergedMessage {
  readonly type: 'diverged';
  readonly zxid: Zxid;
  readonly digest: string;
}

/** Names the next leader. The learner promises it `epoch` and acknowledges that as (epoch, 0). */
export interface SuccessorMessage {
  readonly type: 'successor';
  readonly sid: number;
  readonly epoch: number;
}
/** The leader has stepped down; all that it ever proposed, up to `zxid`, is committed. */
export interface SucceedMessage {
  readonly type: 'succeed';
  readonly zxid: Zxid;
}

/** A learner tells how its board is. */
export interface BoardMessage {
  readonly type: 'board';
  readonly report: BoardReport;
}
/** The leader's picture of all boards. */
export interface BoardsMessage {
  readonly type: 'boards';
  readonly news: readonly BoardNews[];
  /** How many more boards may fail, whichever they are. */
  readonly mayFail: number;
  /** The boards that may stop, as they have asked. */
  readonly mayGo: readonly number[];
}

/** From the leader: the id to store. From a learner: it has stored this provisional id. */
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
  | UpToDateMessage
  | PingMessage
  | RevalidateMessage
  | RevalidatedMessage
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
