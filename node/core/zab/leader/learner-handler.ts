/**
 * The leader's state for one learner: its join phase, what it has acknowledged, and when it last
 * responded. There is one handler per connection. A learner that reconnects gets a new one, so
 * nothing from an old connection is ever counted.
 */
import { invariant } from '../../invariant.ts';
import { APACHE_SID_MAX } from '../../tree/sessions/session-id-generator.ts';
import type { Zxid } from '../../zxid.ts';
import type { ZabContext } from '../context.ts';
import type { HistoryEntry } from '../history.ts';
import type { EnsembleId } from '../identity.ts';
import { isReconfiguration } from '../membership/configuration.ts';
import type { MembershipMemory } from '../membership-memory.ts';
import type { AckEpochMessage, LearnerInfoMessage } from '../messages.ts';
import type { VoterList } from '../voter-list.ts';

export type LearnerPhase =
  /** Connected; nothing received yet. */
  | 'connected'
  /** FOLLOWERINFO or OBSERVERINFO received. */
  | 'known'
  /** LEADERINFO sent. */
  | 'informed'
  /** ACKEPOCH received. */
  | 'epochAcked'
  /** DIFF, TRUNC or SNAP and then NEWLEADER sent; new proposals are forwarded after them. */
  | 'syncing'
  /** NEWLEADER acknowledged: the learner's ACKs count. */
  | 'synced';

const SLOW_ACK_MS = 1000;

export class LearnerHandler {
  readonly link: number;
  sid = -1;
  /** The learner counts in no quorum: it is an observer, or is not listed as a voter. */
  isObserver = false;
  claimsObserver = false;
  /** The learner gets PROPOSAL and COMMIT, not INFORM, as any current or future voter must. */
  getsProposals = false;
  /** The learner is a Picket server that is too old for reconfiguration, or has it disabled. */
  lacksReconfig = false;
  /**
   * The learner is an observer now, but a voter in a remembered voter list (membership-memory.ts),
   * so it counts toward establishing an epoch.
   */
  wasVoter = false;
  /** The learner's incarnation id, if it sent one. */
  boot: string | null = null;
  /** False while the learner's disk is new or has lost data: see amnesia.ts. */
  hasVote = true;
  phase: LearnerPhase = 'connected';
  acceptedEpoch = 0;
  lastZxid: Zxid = 0;
  /** Its ACKEPOCH is a new promise. A learner that had already accepted the epoch reports -1. */
  hasPromised = false;
  ackedZxid: Zxid = 0;
  ackedAtMs = Number.NEGATIVE_INFINITY;
  isUpToDate = false;
  readonly connectedAtMs: number;
  upToDateAtMs = Number.POSITIVE_INFINITY;
  /** How much of a snapshot has been sent, if any, and how much the learner has stored. */
  sentPercent: number | null = null;
  storedPercent = 0;
  lastReceivedMs: number;
  /** Like `lastReceivedMs`, but ignores pings until the learner is synchronized. */
  lastProgressMs: number;
  /** The learner expects and answers pings from its first packet on. */
  hasEarlyHeartbeats = false;
  /** 0 if the learner does not support heartbeats. */
  heartbeatMs = 0;
  announcesLeader = false;
  neverVotes = false;
  /** The ping interval in its last `relax`; 0 unless it is relaxed (../observers.ts). */
  relaxedMs = 0;
  /** The `Heartbeats.version` that it has been told; Infinity if its timeout does not adapt. */
  timeoutVersion = Number.POSITIVE_INFINITY;
  /** The learner supports cumulative COMMITs, which also cover all earlier transactions. */
  supportsCumulativeAcks = false;
  /** The learner joined through a leadership transfer and is synchronized without an ACKEPOCH. */
  isFromTransfer = false;
  supportsTransfer = false;
  lacksReplay = false;
  /** The value of `Leader.canReplay` that the learner assumes. */
  assumesReplay = true;
  /** The voters in the learner's configuration, or null if it did not send them. */
  voters: VoterList | null = null;
  rememberedVoters: readonly VoterList[] = [];
  /** The learner's ensemble id when it connected; undefined if it does not support ids. */
  ensemble: EnsembleId | null | undefined;
  /** The learner's last committed zxid, or 0 if it did not send one. */
  committedZxid: Zxid = 0;
  configVersion = 0;
  /** The learner's history is ahead of this leader's, so it cannot join. */
  isAhead = false;
  /** The learner now follows the next leader, and closes this link itself. */
  hasMovedToSuccessor = false;
  nextPingMs = 0;
  /** The round of the last ping sent to this learner for a sync request: see pending-syncs.ts. */
  pingedRound: Zxid = 0;
  pingedAtMs = 0;
  /** The last ping round that the learner answered while `isCounted` was true. */
  answeredRound: Zxid = 0;
  /** When it last acknowledged a proposal, or reported progress toward that. */
  advancedAtMs = Number.NEGATIVE_INFINITY;
  /** The last ping round that the learner answered in any role. */
  echoedRound: Zxid = 0;
  /** The last commit in its DIFF or snapshot. */
  syncedZxid: Zxid = 0;
  /** When it acknowledged UPTODATE. */
  servingAtMs = Number.POSITIVE_INFINITY;
  /** The age of the oldest commit that it lacks; a lower bound above syncLimit. */
  lagMs = 0;
  /** Set while it is too far behind to serve clients: see learner-lag.ts. */
  lagNotice: { readonly zxid: Zxid; readonly atMs: number } | null = null;
  /** The zxid in its `lag` packet, until that is echoed. */
  confirmedLagZxid: Zxid | null = null;
  /** The oldest proposal without an ACK. `waitingSinceMs` is Infinity if there is none. */
  private waitingZxid: Zxid = 0;
  private waitingSinceMs = Number.POSITIVE_INFINITY;
  private lastSentZxid: Zxid = 0;
  private slowAckAtMs = Number.NEGATIVE_INFINITY;

  constructor(link: number, nowMs: number) {
    this.link = link;
    this.connectedAtMs = nowMs;
    this.lastReceivedMs = nowMs;
    this.lastProgressMs = nowMs;
  }

  setInfo(info: LearnerInfoMessage, { members, configurations }: ZabContext): void {
    this.claimsObserver = info.isObserver;
    this.updateRole(members);
    this.getsProposals = configurations === null ? !this.isObserver : !info.isObserver;
    this.lacksReconfig = isPicketWithoutReconfig(info);
    this.wasVoter = info.isObserver && members.wasVoter(info.sid);
    this.boot = info.boot ?? null;
    this.hasVote = info.hasVote ?? true;
    this.acceptedEpoch = info.acceptedEpoch;
    this.heartbeatMs = info.heartbeatMs ?? 0;
    this.announcesLeader = info.announcesLeader ?? false;
    this.neverVotes = info.isObserver && info.neverVotes === true;
    if (info.sharesTimeout === true) this.timeoutVersion = 0;
    this.hasEarlyHeartbeats = info.earlyHeartbeats ?? false;
    this.supportsCumulativeAcks = info.supportsCumulativeAcks ?? false;
    this.supportsTransfer = info.supportsTransfer ?? false;
    this.lacksReplay = info.replaysResults !== true;
    this.voters = info.voters ?? null;
    this.rememberedVoters = info.rememberedVoters ?? [];
    this.ensemble = info.ensemble;
    this.committedZxid = info.history?.committed ?? 0;
    this.configVersion = info.configVersion;
    this.advance('connected', 'known');
  }

  /**
   * A learner that is not a voter in this configuration counts as an observer, whatever it claims.
   */
  updateRole(members: MembershipMemory): void {
    this.isObserver = this.claimsObserver || !members.verifier.isParticipant(this.sid);
  }

  epochAcked({ lastZxid, currentEpoch }: AckEpochMessage): void {
    this.lastZxid = lastZxid;
    this.hasPromised = currentEpoch !== -1;
    this.advance('informed', 'epochAcked');
  }

  markFromTransfer(lastZxid: Zxid): void {
    this.isFromTransfer = true;
    this.lastZxid = lastZxid;
  }

  /** Whether the learner counts in the quorum that establishes an epoch. */
  get countsForEpoch(): boolean {
    return this.isCounted || (this.phase === 'synced' && this.wasVoter && this.hasVote);
  }

  /** Whether the learner counts in a quorum: it is synchronized, a participant, and has a vote. */
  get isCounted(): boolean {
    return this.phase === 'synced' && !this.isObserver && this.hasVote;
  }

  touch(nowMs: number, isPing: boolean): void {
    this.lastReceivedMs = nowMs;
    if (!isPing || this.phase === 'synced') this.lastProgressMs = nowMs;
  }

  /** Proposals and commits are sent to the learner. */
  get isForwarding(): boolean {
    return this.phase === 'syncing' || this.phase === 'synced';
  }

  /** Call on the ACK of NEWLEADER. No proposal ACK can precede it, so restart the ACK timeout. */
  synchronized(nowMs: number): void {
    this.advance('syncing', 'synced');
    if (this.waitingSinceMs !== Number.POSITIVE_INFINITY) this.waitingSinceMs = nowMs;
  }

  proposed(zxid: Zxid, nowMs: number): void {
    invariant(zxid > this.lastSentZxid, 'a learner gets each proposal once, in order');
    this.lastSentZxid = zxid;
    if (this.waitingSinceMs !== Number.POSITIVE_INFINITY) return;
    this.waitingZxid = zxid;
    this.waitingSinceMs = nowMs;
  }

  acked(zxid: Zxid, nowMs: number): void {
    // Only a learner with a vote acknowledges proposals, so it has regained its vote.
    this.hasVote = true;
    if (zxid <= this.ackedZxid) return;
    this.ackedZxid = zxid;
    this.ackedAtMs = nowMs;
    this.advancedAtMs = nowMs;
    if (zxid < this.waitingZxid) return;
    if (this.ackWaitMs(nowMs) >= SLOW_ACK_MS) this.slowAckAtMs = nowMs;
    this.waitingZxid = zxid + 1;
    this.waitingSinceMs = zxid >= this.lastSentZxid ? Number.POSITIVE_INFINITY : nowMs;
  }

  /** Whether it is known to have the commit `zxid`, which preceded the pings of `round`. */
  holds(zxid: Zxid, round: Zxid): boolean {
    if (zxid <= this.syncedZxid) return true;
    return this.isCounted ? zxid <= this.ackedZxid : round <= this.echoedRound;
  }

  /** For how long an ACK has been due without any arriving. */
  ackWaitMs(nowMs: number): number {
    return Math.max(0, nowMs - this.waitingSinceMs);
  }

  /** Whether an ACK is slow now, or was within the last `windowMs`. */
  isSlow(nowMs: number, windowMs: number): boolean {
    return this.ackWaitMs(nowMs) >= SLOW_ACK_MS || nowMs - this.slowAckAtMs < windowMs;
  }

  private advance(from: LearnerPhase, to: LearnerPhase): void {
    invariant(this.phase === from, 'a learner skips no phase', { phase: this.phase, to });
    this.phase = to;
  }
}

/** Sends COMMITs to a follower, or INFORMs with the transactions to an observer. */
export function sendCommits(
  ctx: ZabContext,
  { link, getsProposals, supportsCumulativeAcks }: LearnerHandler,
  entries: readonly HistoryEntry[],
): void {
  if (!getsProposals) {
    for (const { zxid, txn } of entries) ctx.send(link, { type: 'inform', zxid, txn });
    return;
  }
  for (const { zxid } of supportsCumulativeAcks ? entries.slice(-1) : entries) {
    ctx.send(link, { type: 'commit', zxid });
  }
}

/**
 * Like `sendCommits`, when the last entry is a reconfiguration. That entry must be committed by
 * COMMITANDACTIVATE or INFORMANDACTIVATE, never by a plain COMMIT.
 */
export function sendActivation(
  ctx: ZabContext,
  handler: LearnerHandler,
  entries: readonly HistoryEntry[],
  designatedLeader: number,
): void {
  sendCommits(ctx, handler, entries.slice(0, -1));
  for (const { zxid, txn } of entries.slice(-1)) {
    const inform = handler.getsProposals ? null : txn;
    ctx.send(handler.link, { type: 'activate', zxid, designatedLeader, txn: inform });
  }
}

/** `digests` identifies a Picket server: every release sends it, and ZooKeeper does not. */
function isPicketWithoutReconfig({ digests, supportsReconfig }: LearnerInfoMessage): boolean {
  return digests !== undefined && supportsReconfig !== true;
}

/** Limits learners not listed in this zoo.cfg, so they cannot use up the quorum port's slots. */
const UNLISTED_OBSERVERS_MAX = 32;

/** The reason to reject a learner that sent `info`, or null. */
export function learnerRejection(
  info: LearnerInfoMessage,
  { config, members, configurations }: ZabContext,
  learners: Iterable<LearnerHandler>,
): string | null {
  const { verifier, sid } = config;
  if (info.sid === sid) return `it claims to be server ${sid}, which is this server's id`;
  const isUnlisted = (id: number): boolean =>
    !verifier.isParticipant(id) && !verifier.observers.has(id);
  if (isUnlisted(info.sid)) {
    if (!info.isObserver && configurations === null)
      return `server ${info.sid} has no server line in this configuration`;
    if (info.sid < 0 || info.sid > APACHE_SID_MAX)
      return `its server id is not in the range 0 to ${APACHE_SID_MAX}`;
    const unlisted = [...learners].filter(
      (it) => it.isObserver && it.sid !== info.sid && isUnlisted(it.sid),
    );
    if (unlisted.length >= UNLISTED_OBSERVERS_MAX) {
      return (
        `${UNLISTED_OBSERVERS_MAX} observers without a server line have joined; add this one ` +
        'to zoo.cfg'
      );
    }
  }
  if (
    configurations?.pending != null &&
    verifier.isParticipant(info.sid) &&
    isPicketWithoutReconfig(info)
  ) {
    return 'a reconfiguration is pending, and it does not have reconfigEnabled=true';
  }
  const hasReconfigured = configurations !== null && isReconfiguration(info.configVersion);
  if (hasReconfigured && info.configVersion > verifier.version) {
    return "its configuration is newer than the leader's";
  }
  // Accept a higher version with the same voters. With reconfigEnabled, ZooKeeper raises the
  // version even if the voters are unchanged.
  const hasOwnList =
    info.voters === undefined ? members.hasOwnList(info.sid) : info.voters === members.own;
  if (info.configVersion > verifier.version && !hasOwnList) {
    return "its configuration is newer than the leader's and lists different voters";
  }
  return null;
}
