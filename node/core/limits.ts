/**
 * The limits of what a peer holds for its clients and learners, and the relations that must hold
 * between them. What is full refuses or closes; nothing grows past its limit. Some follow from keys
 * of zoo.cfg: see `limitsFor`.
 */
import { invariant } from './invariant.ts';
import { bufferBytes } from './memory-budget.ts';

export interface Limits {
  /** What may wait for one client to read it; beyond, its connection is closed. */
  readonly clientOutboundBytesMax: number;
  /** The same for all clients together; beyond, the connection with the most is closed. */
  readonly clientOutboundTotalBytesMax: number;
  /** One reply; a list or a multiRead that would take more is answered with an error. */
  readonly replyBytesMax: number;
  /** Writes of this peer's clients that may be on their way; beyond, further ones wait. */
  readonly clientRequestBytesMax: number;
  /** Proposals that no quorum has acknowledged; beyond, a leader makes no further one. */
  readonly proposalBytesMax: number;
  /** What may wait at a leader to be proposed; beyond, the learner that sent most is cut off. */
  readonly unproposedBytesMax: number;
  /** What may wait for one learner to read it; beyond, its link is closed. */
  readonly learnerOutboundBytesMax: number;
  /** Learners that may be connected to a leader. */
  readonly learnersMax: number;
  /** What a packet may hold besides a request of jute.maxbuffer: header, ids, session. */
  readonly packetExtraBytes: number;
  /**
   * One transaction. Lists of `auth` grow beyond their request; what would take more is refused.
   * Twice jute.maxbuffer is what followers of ZooKeeper's accept, too.
   */
  readonly txnBytesMax: number;
  /** The paths in a closeSession; beyond, it lists none and each peer deletes by its own tree. */
  readonly closeSessionBytesMax: number;
  /**
   * What a leader may send in one packet or record: its journal may hold transactions from before
   * they had a limit, and nobody serves until a quorum has taken them.
   */
  readonly journaledBytesMax: number;
  /** The credentials in one auth packet. */
  readonly authBytesMax: number;
  /** Ids of one connection: they go with each of its writes to the leader. */
  readonly connectionIdsMax: number;
  readonly connectionIdsBytesMax: number;
  /**
   * Requests that one connection may have waiting; beyond, it is not read until some are done. A
   * read counts as one more for each half kilobyte of its reply.
   */
  readonly connectionPendingMax: number;
  /** Memory for the watches of one connection; beyond, it can set no further one. */
  readonly connectionWatchBytesMax: number;
  /** The same for all connections of a peer together. */
  readonly watchBytesMax: number;
  /** Clients within a peer, each with its own identity; beyond, an idle one is closed. */
  readonly innerClientsMax: number;
  /** Ended sessions that a leader remembers, to tell late writes from those of local sessions. */
  readonly endedSessionsMax: number;
  /** Znodes that a snapshot writes in one slice of the event loop. */
  readonly snapshotSliceNodes: number;
  /**
   * Work that is done in one turn of the event loop for clients that ask for much, in names of
   * children: some 10 ms on a Raspberry Pi 4.
   */
  readonly turnUnitsMax: number;
  /** Namespaces that are counted apart; what lies beyond is counted together. */
  readonly metricKeysMax: number;
  /** Files and sockets that no client may take: journal, snapshots, the ensemble, monitoring. */
  readonly reservedFiles: number;
}

const MIB = 1024 * 1024;

export const LIMITS: Limits = {
  clientOutboundBytesMax: 8 * MIB,
  clientOutboundTotalBytesMax: 64 * MIB,
  replyBytesMax: 32 * MIB,
  clientRequestBytesMax: 8 * MIB,
  proposalBytesMax: 16 * MIB,
  unproposedBytesMax: 128 * MIB,
  learnerOutboundBytesMax: 64 * MIB,
  learnersMax: 128,
  packetExtraBytes: MIB,
  txnBytesMax: 2 * 0xfffff,
  closeSessionBytesMax: 256 * 1024,
  journaledBytesMax: 256 * MIB,
  authBytesMax: 64 * 1024,
  connectionIdsMax: 128,
  connectionIdsBytesMax: 256 * 1024,
  connectionPendingMax: 4096,
  connectionWatchBytesMax: 64 * MIB,
  watchBytesMax: 128 * MIB,
  innerClientsMax: 64,
  endedSessionsMax: 16_384,
  snapshotSliceNodes: 500,
  turnUnitsMax: 16_384,
  metricKeysMax: 128,
  reservedFiles: 256,
};

/** type, zxid and lengths of a packet; session, cxid and op code of the request in it. */
const PACKET_HEAD_BYTES = 64;

/** The most that a packet takes, either way, but for transactions from before there was a limit. */
export function packetBytesMaxOf(limits: Limits, frameBytesMax: number): number {
  return Math.max(frameBytesMax + limits.packetExtraBytes, limits.txnBytesMax + PACKET_HEAD_BYTES);
}

/** The recent transactions that a learner is sent at once when it connects. */
const DIFF_BYTES = 4 * MIB;

/**
 * The limits with room for what `jute.maxbuffer` allows one frame to be, and `watchBytesMax` for
 * the watches of all clients. Buffers shrink with `memoryBytes`, down to what the frames need.
 */
export function limitsFor(
  frameBytesMax: number,
  watchBytesMax = LIMITS.watchBytesMax,
  memoryBytes = Number.POSITIVE_INFINITY,
): Limits {
  const total = (fullBytes: number): number => bufferBytes(fullBytes, memoryBytes);
  // Clients notice these limits, so they shrink later than the totals that they are part of.
  const part = (fullBytes: number): number => Math.min(fullBytes, total(2 * fullBytes));
  const txnBytesMax = 2 * frameBytesMax;
  const packetBytesMax = packetBytesMaxOf({ ...LIMITS, txnBytesMax }, frameBytesMax);
  const clientOutboundBytesMax = Math.max(part(LIMITS.clientOutboundBytesMax), 2 * frameBytesMax);
  const replyBytesMax = Math.max(part(LIMITS.replyBytesMax), packetBytesMax);
  const proposalBytesMax = part(LIMITS.proposalBytesMax);
  return {
    ...LIMITS,
    watchBytesMax,
    connectionWatchBytesMax: Math.floor(watchBytesMax / 2),
    txnBytesMax,
    closeSessionBytesMax: Math.min(LIMITS.closeSessionBytesMax, frameBytesMax),
    journaledBytesMax: Math.max(LIMITS.journaledBytesMax, packetBytesMax),
    clientOutboundBytesMax,
    replyBytesMax,
    clientRequestBytesMax: part(LIMITS.clientRequestBytesMax),
    proposalBytesMax,
    clientOutboundTotalBytesMax: Math.max(
      total(LIMITS.clientOutboundTotalBytesMax),
      2 * clientOutboundBytesMax + replyBytesMax,
    ),
    unproposedBytesMax: Math.max(
      total(LIMITS.unproposedBytesMax),
      4 * packetBytesMax,
      // A learner with more memory forwards this much, and must not be disconnected for it.
      LIMITS.clientRequestBytesMax + 2 * packetBytesMax,
    ),
    learnerOutboundBytesMax: Math.max(
      total(LIMITS.learnerOutboundBytesMax),
      DIFF_BYTES + proposalBytesMax + 2 * packetBytesMax,
    ),
  };
}

/** Called at start with the configured frame limit: refuses a set of limits that cannot work. */
export function checkLimits(limits: Limits, frameBytesMax: number): void {
  const packetBytesMax = packetBytesMaxOf(limits, frameBytesMax);
  invariant(
    limits.clientOutboundBytesMax > frameBytesMax,
    'one reply of jute.maxbuffer fits into the outbound limit of a client',
    { frameBytesMax, clientOutboundBytesMax: limits.clientOutboundBytesMax },
  );
  invariant(limits.replyBytesMax >= packetBytesMax, 'the data of any znode fit into a reply', {
    frameBytesMax,
    replyBytesMax: limits.replyBytesMax,
  });
  invariant(
    limits.clientOutboundTotalBytesMax >= limits.clientOutboundBytesMax + limits.replyBytesMax,
    'one slow client does not fill the outbound limit of all clients',
    { total: limits.clientOutboundTotalBytesMax, replyBytesMax: limits.replyBytesMax },
  );
  invariant(
    limits.watchBytesMax >= 2 * limits.connectionWatchBytesMax,
    'one client does not take the watches of all',
    { watchBytesMax: limits.watchBytesMax },
  );
  // The last proposal, or request, may go beyond the limit by its own size.
  invariant(
    limits.learnerOutboundBytesMax > limits.proposalBytesMax + packetBytesMax,
    'what waits for a quorum fits into the outbound limit of each learner',
    { frameBytesMax, learnerOutboundBytesMax: limits.learnerOutboundBytesMax },
  );
  invariant(
    limits.learnerOutboundBytesMax > limits.clientRequestBytesMax + packetBytesMax,
    "a learner's requests fit into the outbound limit of its link to the leader",
    { frameBytesMax, learnerOutboundBytesMax: limits.learnerOutboundBytesMax },
  );
  invariant(
    limits.unproposedBytesMax > limits.clientRequestBytesMax + packetBytesMax,
    'the requests of one learner may wait at the leader',
    { frameBytesMax, unproposedBytesMax: limits.unproposedBytesMax },
  );
  checkTxnLimits(limits, frameBytesMax, packetBytesMax);
}

/** Every peer must accept each transaction and packet that another one makes. */
function checkTxnLimits(limits: Limits, frameBytesMax: number, packetBytesMax: number): void {
  const { txnBytesMax, closeSessionBytesMax, journaledBytesMax } = limits;
  invariant(txnBytesMax >= frameBytesMax, 'a request without lists of `auth` has room to grow', {
    frameBytesMax,
    txnBytesMax,
  });
  // A closeSession cannot be refused.
  invariant(
    txnBytesMax >= closeSessionBytesMax + PACKET_HEAD_BYTES,
    'a closeSession with its paths is a transaction',
    { txnBytesMax, closeSessionBytesMax },
  );
  invariant(journaledBytesMax >= packetBytesMax, 'a learner takes whatever a leader may propose', {
    journaledBytesMax,
    packetBytesMax,
  });
  invariant(
    limits.packetExtraBytes >= limits.connectionIdsBytesMax + PACKET_HEAD_BYTES,
    'the ids of a connection fit into a packet with its request',
    { packetExtraBytes: limits.packetExtraBytes, ids: limits.connectionIdsBytesMax },
  );
  invariant(
    limits.connectionIdsBytesMax >= 2 * limits.authBytesMax,
    'one auth does not take the ids of a connection',
    { ids: limits.connectionIdsBytesMax, authBytesMax: limits.authBytesMax },
  );
}
