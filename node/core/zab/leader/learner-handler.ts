/**
 * What a leader knows of one learner: which step of joining it has reached, what it has
 * acknowledged and when it was last heard. One connection, one handler: a learner that dials again
 * gets a new one, so nothing from an old connection is ever counted.
 */
import { MEMBER_SID_MAX } from '../../tree/sessions/session-id-generator.ts';
import type { Zxid } from '../../zxid.ts';
import type { ZabContext } from '../context.ts';
import type { HistoryEntry } from '../history.ts';
import type { EnsembleId } from '../identity.ts';
import type { MembershipMemory } from '../membership-memory.ts';
import type { AckEpochMessage, LearnerInfoMessage } from '../messages.ts';
import type { VoterList } from '../voter-list.ts';

export type LearnerPhase =
  /** Connected; nothing heard yet. */
  | 'connected'
  /** FOLLOWERINFO or OBSERVERINFO has come. */
  | 'known'
  /** LEADERINFO has been sent. */
  | 'informed'
  /** ACKEPOCH has come. */
  | 'epochAcked'
  /** The difference and NEWLEADER have been sent; proposals are forwarded behind them. */
  | 'syncing'
  /** NEWLEADER has been acknowledged: the learner's ACKs count. */
  | 'synced';

export class LearnerHandler {
  readonly link: number;
  sid = -1;
  isObserver = false;
  /** An observer that counts where an epoch is founded, in the lists that had it as a voter. */
  wasVoter = false;
  /** The name of the peer's run, if it says one. */
  boot: string | null = null;
  /** False while the learner has no vote: see amnesia.ts. */
  hasVote = true;
  phase: LearnerPhase = 'connected';
  acceptedEpoch = 0;
  lastZxid: Zxid = 0;
  hasPromised = false;
  ackedZxid: Zxid = 0;
  isUpToDate = false;
  lastHeardMs: number;
  /** As `lastHeardMs`, but without the pings of a learner that is not synchronised yet. */
  lastProgressMs: number;
  /** The learner expects and answers pings from its first packet on. */
  hasEarlyHeartbeats = false;
  /** 0: the learner takes no part in heartbeats. */
  heartbeatMs = 0;
  /** To this learner a COMMIT stands for all transactions before it, too. */
  isCumulative = false;
  /** The learner has followed this leader's succession, and is synchronised without an ACKEPOCH. */
  isTakenAlong = false;
  /** The learner follows a successor that this leader names. */
  followsSuccessor = false;
  /** The voters in its own configuration; null where it does not say. */
  voters: VoterList | null = null;
  /** The lists of voters that it remembers. */
  remembers: readonly VoterList[] = [];
  /** Its ensemble id when it connected; undefined if it does not know of ids. */
  ensemble: EnsembleId | null | undefined;
  /** The last zxid that it knows to be committed; 0 if it does not say. */
  committedZxid: Zxid = 0;
  configVersion = 0;
  /** Its history is ahead of this leader's, so it cannot join. */
  isAhead = false;
  /** The learner follows the successor by now, and closes the link by itself. */
  isReleased = false;
  nextPingMs = 0;
  /** A proposal that waits for this learner's ACK since `waitingSinceMs` (Infinity: none). */
  private waitingZxid: Zxid = 0;
  private waitingSinceMs = Number.POSITIVE_INFINITY;
  private lastSentZxid: Zxid = 0;

  constructor(link: number, nowMs: number) {
    this.link = link;
    this.lastHeardMs = nowMs;
    this.lastProgressMs = nowMs;
  }

  introduced(info: LearnerInfoMessage, members: MembershipMemory): void {
    // A learner that has no vote here is an observer, whatever it says of itself.
    this.isObserver = info.isObserver || !members.verifier.isParticipant(info.sid);
    this.wasVoter = info.isObserver && members.wasVoter(info.sid);
    this.boot = info.boot ?? null;
    this.hasVote = info.hasVote ?? true;
    this.acceptedEpoch = info.acceptedEpoch;
    this.heartbeatMs = info.heartbeatMs ?? 0;
    this.hasEarlyHeartbeats = info.earlyHeartbeats ?? false;
    this.isCumulative = info.isCumulative ?? false;
    this.followsSuccessor = info.followsSuccessor ?? false;
    this.voters = info.voters ?? null;
    this.remembers = info.remembers ?? [];
    this.ensemble = info.ensemble;
    this.committedZxid = info.history?.committed ?? 0;
    this.configVersion = info.configVersion;
    this.phase = 'known';
  }

  epochAcked({ lastZxid, currentEpoch }: AckEpochMessage): void {
    this.lastZxid = lastZxid;
    this.hasPromised = currentEpoch !== -1;
    this.phase = 'epochAcked';
  }

  takenAlong(lastZxid: Zxid): void {
    this.isTakenAlong = true;
    this.lastZxid = lastZxid;
  }

  /** Whether the learner counts in the quorum that founds an epoch. */
  get isFounder(): boolean {
    return this.isCounted || (this.phase === 'synced' && this.wasVoter && this.hasVote);
  }

  /** Whether the learner counts in a quorum: it is synchronised, a participant, and has a vote. */
  get isCounted(): boolean {
    return this.phase === 'synced' && !this.isObserver && this.hasVote;
  }

  heard(nowMs: number, isPing = false): void {
    this.lastHeardMs = nowMs;
    if (!isPing || this.phase === 'synced') this.lastProgressMs = nowMs;
  }

  /** Proposals and commits are sent to the learner. */
  get isForwarding(): boolean {
    return this.phase === 'syncing' || this.phase === 'synced';
  }

  /**
   * NEWLEADER has been acknowledged. Proposals that were forwarded during a long synchronisation
   * begin to wait only now, for the learner acknowledges them after it.
   */
  synchronized(nowMs: number): void {
    this.phase = 'synced';
    if (this.waitingSinceMs !== Number.POSITIVE_INFINITY) this.waitingSinceMs = nowMs;
  }

  proposed(zxid: Zxid, nowMs: number): void {
    this.lastSentZxid = zxid;
    if (this.waitingSinceMs !== Number.POSITIVE_INFINITY) return;
    this.waitingZxid = zxid;
    this.waitingSinceMs = nowMs;
  }

  acked(zxid: Zxid, nowMs: number): void {
    this.ackedZxid = Math.max(this.ackedZxid, zxid);
    // A learner without a vote acknowledges no proposal: it has its vote again.
    this.hasVote = true;
    if (this.ackedZxid < this.waitingZxid) return;
    const hasAll = this.ackedZxid >= this.lastSentZxid;
    this.waitingZxid = this.lastSentZxid;
    this.waitingSinceMs = hasAll ? Number.POSITIVE_INFINITY : nowMs;
  }

  /** When a proposal will have waited for `limitMs`; Infinity when none waits. */
  ackDeadlineMs(limitMs: number): number {
    return this.waitingSinceMs + limitMs;
  }
}

/** Tells a learner what is committed; an observer gets the transactions with it. */
export function sendCommits(
  ctx: ZabContext,
  { link, isObserver, isCumulative }: LearnerHandler,
  entries: readonly HistoryEntry[],
): void {
  if (isObserver) {
    for (const { zxid, txn } of entries) ctx.send(link, { type: 'inform', zxid, txn });
    return;
  }
  for (const { zxid } of isCumulative ? entries.slice(-1) : entries) {
    ctx.send(link, { type: 'commit', zxid });
  }
}

/** Observers that only their own zoo.cfg names. The other places on the quorum port stay free. */
const GUESTS_MAX = 32;

/** Why a leader refuses the learner that says this of itself, or null. */
export function refusalOf(
  info: LearnerInfoMessage,
  { config, members }: ZabContext,
  learners: Iterable<LearnerHandler>,
): string | null {
  const { verifier, sid } = config;
  if (info.sid === sid) return `it claims to be ${sid}, which is this peer`;
  const isGuest = (id: number): boolean =>
    !verifier.isParticipant(id) && !verifier.observers.has(id);
  if (isGuest(info.sid)) {
    if (!info.isObserver) return `sid ${info.sid} stands in no server line of this configuration`;
    if (info.sid < 0 || info.sid > MEMBER_SID_MAX)
      return `its sid is not from 0 to ${MEMBER_SID_MAX}`;
    const guests = [...learners].filter(
      (it) => it.isObserver && it.sid !== info.sid && isGuest(it.sid),
    );
    if (guests.length >= GUESTS_MAX) {
      return `${GUESTS_MAX} observers without a server line have joined; add one for it to zoo.cfg`;
    }
  }
  // Apache servers with reconfigEnabled raise the version without any change of members.
  const hasOwnList =
    info.voters === undefined ? members.hasOwnList(info.sid) : info.voters === members.own;
  if (info.configVersion > verifier.version && !hasOwnList) {
    return 'its configuration is newer than the leader has, and names other voters';
  }
  return null;
}
