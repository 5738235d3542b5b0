/**
 * Limits on what a server buffers for clients and learners, and the relations that must hold
 * between them. At a limit the server rejects the request or closes the connection; nothing grows
 * without bound. Some limits depend on zoo.cfg: see `limitsFor`.
 */
import { invariant } from './invariant.ts';
import { bufferBytes, diffBytes } from './memory-budget.ts';

export interface Limits {
  /** Unsent bytes for one client. Above this, its connection is closed. */
  readonly clientOutboundBytesMax: number;
  /** Unsent bytes for all clients. Above this, the connection with the most is closed. */
  readonly clientOutboundTotalBytesMax: number;
  /** Size of one response. A larger list or multiRead fails with an error. */
  readonly replyBytesMax: number;
  /** In-flight writes of this server's clients. Above this, further writes wait. */
  readonly clientRequestBytesMax: number;
  /** Proposals that a quorum, or the leader's journal, lacks. Above this, proposing pauses. */
  readonly proposalBytesMax: number;
  /** Requests queued at the leader. Above this, the learner that sent the most is disconnected. */
  readonly unproposedBytesMax: number;
  /** Syncs waiting at the leader. A learner that sends one more is disconnected. */
  readonly pendingSyncsMax: number;
  /** Unsent bytes for one learner. Above this, its link is closed. */
  readonly learnerOutboundBytesMax: number;
  /** Transactions that a leader keeps for an absent member, which receives them in one burst. */
  readonly diffBytesMax: number;
  /** Learners connected to one leader. */
  readonly learnersMax: number;
  /** Packet overhead on top of a request of jute.maxbuffer: header, ids, session. */
  readonly packetExtraBytes: number;
  /**
   * Size of one transaction. Expanding `auth` ACLs can make it larger than its request; above this,
   * the request is rejected. ZooKeeper followers also accept twice jute.maxbuffer.
   */
  readonly txnBytesMax: number;
  /** Size of a closeSession's path list. Above this, each server finds the ephemerals itself. */
  readonly closeSessionBytesMax: number;
  /**
   * Size of one packet or record from a leader. It exceeds `txnBytesMax` because the leader's
   * journal may hold larger transactions from before that limit applied, and the ensemble cannot
   * serve until a quorum has accepted them.
   */
  readonly journaledBytesMax: number;
  /** The credentials in one auth packet. */
  readonly authBytesMax: number;
  /** Auth ids of one connection. They are forwarded to the leader with each write. */
  readonly connectionIdsMax: number;
  readonly connectionIdsBytesMax: number;
  /**
   * Pending requests of one connection. Above this, the server stops reading from it until some
   * complete. A read counts as one extra request for each half kilobyte of its response.
   */
  readonly connectionPendingMax: number;
  /** Memory for the watches of one connection. Above this, it cannot set more. */
  readonly connectionWatchBytesMax: number;
  /** Memory for the watches of all connections. */
  readonly watchBytesMax: number;
  /** In-process clients, one per identity. Above this, an idle one is closed. */
  readonly inProcessClientsMax: number;
  /** Closed sessions that a leader remembers, so as not to mistake them for local sessions. */
  readonly closedSessionsMax: number;
  /** Znodes that a snapshot writes in one time slice. */
  readonly snapshotSliceNodes: number;
  /** Budget for large reads per event-loop iteration. One unit is the cost of one child name. */
  readonly iterationUnitsMax: number;
  /** Namespaces with separate metrics. Any others are counted together. */
  readonly metricKeysMax: number;
  /** File descriptors that clients cannot use: for journal, snapshots, peers and monitoring. */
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
  pendingSyncsMax: 131_072,
  learnerOutboundBytesMax: 64 * MIB,
  diffBytesMax: 32 * MIB,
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
  inProcessClientsMax: 64,
  closedSessionsMax: 16_384,
  snapshotSliceNodes: 500,
  iterationUnitsMax: 16_384,
  metricKeysMax: 128,
  reservedFiles: 256,
};

/** A packet's type, zxid and lengths, plus the session, cxid and op code of its request. */
const PACKET_HEADER_BYTES = 64;

/** Maximum packet size in either direction, except for transactions that predate the limit. */
export function packetBytesMaxOf(limits: Limits, frameBytesMax: number): number {
  return Math.max(
    frameBytesMax + limits.packetExtraBytes,
    limits.txnBytesMax + PACKET_HEADER_BYTES,
  );
}

/** The history that every server keeps, however little memory it has. */
const DIFF_BYTES_MIN = 4 * MIB;

/**
 * Derives the limits from `jute.maxbuffer` (`frameBytesMax`) and the total watch memory. Buffers
 * shrink with `memoryBytes`, but never below what the largest frame needs.
 */
export function limitsFor(
  frameBytesMax: number,
  watchBytesMax = LIMITS.watchBytesMax,
  memoryBytes = Number.POSITIVE_INFINITY,
): Limits {
  const scaleTotal = (fullBytes: number): number => bufferBytes(fullBytes, memoryBytes);
  // Limits that affect single clients or requests keep their full size until the total limits have
  // shrunk to half of theirs.
  const scaleIndividual = (fullBytes: number): number =>
    Math.min(fullBytes, scaleTotal(2 * fullBytes));
  const txnBytesMax = 2 * frameBytesMax;
  const packetBytesMax = packetBytesMaxOf({ ...LIMITS, txnBytesMax }, frameBytesMax);
  const clientOutboundBytesMax = Math.max(
    scaleIndividual(LIMITS.clientOutboundBytesMax),
    2 * frameBytesMax,
  );
  const replyBytesMax = Math.max(scaleIndividual(LIMITS.replyBytesMax), packetBytesMax);
  const proposalBytesMax = scaleIndividual(LIMITS.proposalBytesMax);
  const diffBytesMax = Math.max(
    DIFF_BYTES_MIN,
    Math.min(LIMITS.diffBytesMax, diffBytes(memoryBytes)),
  );
  return {
    ...LIMITS,
    diffBytesMax,
    watchBytesMax,
    connectionWatchBytesMax: Math.floor(watchBytesMax / 2),
    txnBytesMax,
    closeSessionBytesMax: Math.min(LIMITS.closeSessionBytesMax, frameBytesMax),
    journaledBytesMax: Math.max(LIMITS.journaledBytesMax, packetBytesMax),
    clientOutboundBytesMax,
    replyBytesMax,
    clientRequestBytesMax: scaleIndividual(LIMITS.clientRequestBytesMax),
    proposalBytesMax,
    clientOutboundTotalBytesMax: Math.max(
      scaleTotal(LIMITS.clientOutboundTotalBytesMax),
      2 * clientOutboundBytesMax + replyBytesMax,
    ),
    unproposedBytesMax: Math.max(
      scaleTotal(LIMITS.unproposedBytesMax),
      4 * packetBytesMax,
      // A learner with more memory forwards this much, and must not be disconnected for it.
      LIMITS.clientRequestBytesMax + 2 * packetBytesMax,
    ),
    learnerOutboundBytesMax: Math.max(
      scaleTotal(LIMITS.learnerOutboundBytesMax),
      diffBytesMax + proposalBytesMax + 2 * packetBytesMax,
    ),
  };
}

/** Checks at startup that the limits are consistent with the configured frame size. */
export function checkLimits(limits: Limits, frameBytesMax: number): void {
  const packetBytesMax = packetBytesMaxOf(limits, frameBytesMax);
  invariant(
    limits.clientOutboundBytesMax > frameBytesMax,
    "a response of jute.maxbuffer fits in a client's outbound limit",
    { frameBytesMax, clientOutboundBytesMax: limits.clientOutboundBytesMax },
  );
  invariant(limits.replyBytesMax >= packetBytesMax, 'the data of any znode fits in a response', {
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
    'one client cannot use all watch memory',
    { watchBytesMax: limits.watchBytesMax },
  );
  // These checks add one packet, because the last proposal or request may overshoot its limit.
  invariant(
    limits.learnerOutboundBytesMax > limits.proposalBytesMax + packetBytesMax,
    "uncommitted proposals fit in each learner's outbound limit",
    { frameBytesMax, learnerOutboundBytesMax: limits.learnerOutboundBytesMax },
  );
  invariant(
    limits.learnerOutboundBytesMax > limits.clientRequestBytesMax + packetBytesMax,
    "a learner's requests fit in the outbound limit of its link to the leader",
    { frameBytesMax, learnerOutboundBytesMax: limits.learnerOutboundBytesMax },
  );
  invariant(
    limits.unproposedBytesMax > limits.clientRequestBytesMax + packetBytesMax,
    "one learner's requests fit in the leader's queue",
    { frameBytesMax, unproposedBytesMax: limits.unproposedBytesMax },
  );
  checkTxnLimits(limits, frameBytesMax, packetBytesMax);
}

/** Every server must accept any transaction or packet that another server can produce. */
function checkTxnLimits(limits: Limits, frameBytesMax: number, packetBytesMax: number): void {
  const { txnBytesMax, closeSessionBytesMax, journaledBytesMax } = limits;
  invariant(txnBytesMax >= frameBytesMax, 'any request without `auth` ACLs fits in a transaction', {
    frameBytesMax,
    txnBytesMax,
  });
  // Unlike other requests, a closeSession cannot be rejected for its size.
  invariant(
    txnBytesMax >= closeSessionBytesMax + PACKET_HEADER_BYTES,
    'a closeSession with its paths fits in a transaction',
    { txnBytesMax, closeSessionBytesMax },
  );
  invariant(journaledBytesMax >= packetBytesMax, 'a learner accepts any proposal of a leader', {
    journaledBytesMax,
    packetBytesMax,
  });
  invariant(
    limits.packetExtraBytes >= limits.connectionIdsBytesMax + PACKET_HEADER_BYTES,
    'a request and the ids of its connection fit in a packet',
    { packetExtraBytes: limits.packetExtraBytes, ids: limits.connectionIdsBytesMax },
  );
  invariant(
    limits.connectionIdsBytesMax >= 2 * limits.authBytesMax,
    "one auth packet cannot exhaust a connection's id limit",
    { ids: limits.connectionIdsBytesMax, authBytesMax: limits.authBytesMax },
  );
}
