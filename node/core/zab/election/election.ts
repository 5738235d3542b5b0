/**
 * Fast leader election (ZooKeeper's FastLeaderElection, electionAlg 3) as a state machine. One
 * instance covers one period in state LOOKING. It chooses the peer with the most recent history
 * that a quorum agrees on. Only liveness depends on that choice, not safety: Zab's discovery phase
 * checks it again. A vote from or for a peer that is not a participant must never be counted.
 */
import { observerSlowdown } from '../observers.ts';
import type { QuorumVerifier } from '../quorum-verifier.ts';
import { AMNESIAC_ZXID, isGreaterVote, type Notification, PeerState, type Vote } from './vote.ts';

export interface ElectionConfig {
  readonly sid: number;
  readonly verifier: QuorumVerifier;
  readonly configText: string;
  /** How long to wait for a better vote once a quorum agrees, unless all peers have voted. */
  readonly finalizeWaitMs: number;
  /** The initial and the maximum interval for resending the vote. */
  readonly notificationMinMs: number;
  readonly notificationMaxMs: number;
  /** Returns false for a candidate that this peer must not vote for now. Default: allow all. */
  readonly mayElect?: (sid: number) => boolean;
  /** Returns false if a periodic resend must skip this voter: see resend-limit.ts. */
  readonly tryResend?: (to: number) => boolean;
  /** Non-voters that may know a newer configuration. Resends also go to them, a few at a time. */
  readonly nonVoters?: readonly number[];
  /** Set for a relaxed observer (../observers.ts), which at first asks only its last leader. */
  readonly lastLeader?: number | undefined;
  /** An alternative quorum rule, used only to join a leader that the others have elected. */
  readonly joinVerifier?: QuorumVerifier;
}

export interface Elected {
  readonly vote: Vote;
  readonly electionEpoch: number;
  /** The peers that cast this vote, including this peer. */
  readonly supporters: ReadonlySet<number>;
}

interface ReceivedVote extends Vote {
  readonly state: PeerState;
  readonly electionEpoch: number;
  readonly version: number;
}

export const NOTIFICATION_VERSION = 2;

/** An observer's maximum resend interval, as a multiple of the initial interval. */
const OBSERVER_RESEND_FACTOR = 10;
/** A relaxed observer's wait for an announcement, as a multiple of the initial interval. */
const ANNOUNCEMENT_WAIT_FACTOR = 4;
const NON_VOTERS_PER_RESEND = 3;
/** How long a peer waits for a quorum of other servers to confirm an existing leader. */
const FOLLOWERS_WAIT_MS = 2000;

export class Election {
  private readonly config: ElectionConfig;
  private readonly initial: Vote;
  /** Disconnected participants, which cannot vote until they reconnect. */
  private readonly disconnectedSids: ReadonlySet<number>;
  private readonly notify: (to: number, notification: Notification) => void;
  private readonly countsSelfAtMs: number;
  private round: number;
  private proposal: Vote;
  /** Votes of this round. */
  private readonly received = new Map<number, ReceivedVote>();
  /** Votes of peers that have left LOOKING. Never contains the vote of a LOOKING peer. */
  private readonly outOfElection = new Map<number, ReceivedVote>();
  /** For each non-participant, the earliest time at which this peer responds to it again. */
  private readonly nextResponseAtMs = new Map<number, number>();
  private resendIntervalMs: number;
  private resendAtMs: number;
  /** True once `begin` has processed the early votes. Nothing is sent before that. */
  private hasStarted = false;
  private awaitsAnnouncement: boolean;
  /** A Picket voter has sent a vote since the last resend. */
  private hasHeardVoter = false;
  private nonVotersAsked = 0;
  /** When the current quorum's vote becomes final; Infinity while there is no quorum. */
  private finalAtMs = Number.POSITIVE_INFINITY;

  /** `round` is the previous round plus one. `own` is this peer's vote (observers: NO_VOTE). */
  constructor(
    config: ElectionConfig,
    round: number,
    own: Vote,
    nowMs: number,
    disconnectedSids: ReadonlySet<number>,
    notify: (to: number, notification: Notification) => void,
  ) {
    this.config = config;
    this.countsSelfAtMs = nowMs + FOLLOWERS_WAIT_MS;
    this.round = round;
    this.initial = own;
    this.proposal = own;
    this.disconnectedSids = disconnectedSids;
    this.notify = notify;
    this.awaitsAnnouncement = config.lastLeader !== undefined;
    const waitFactor = ANNOUNCEMENT_WAIT_FACTOR + observerSlowdown(config.verifier);
    this.resendIntervalMs = config.notificationMinMs * (this.awaitsAnnouncement ? waitFactor : 1);
    this.resendAtMs = nowMs + this.resendIntervalMs;
  }

  get electionEpoch(): number {
    return this.round;
  }

  get candidate(): number {
    return this.proposal.leader;
  }

  get deadlineMs(): number {
    return Math.min(this.resendAtMs, this.finalAtMs);
  }

  /**
   * `early` holds the votes of peers that entered LOOKING first. Sends a single vote, the best
   * among those and this peer's own. A peer that is a quorum by itself decides immediately.
   */
  begin(nowMs: number, early: ReadonlyMap<number, Notification> = new Map()): Elected | null {
    this.recordOwn();
    for (const [from, notification] of early) this.receive(from, notification, nowMs);
    this.hasStarted = true;
    this.broadcast((sid) => !this.awaitsAnnouncement || sid === this.config.lastLeader);
    return this.decide(nowMs);
  }

  tick(nowMs: number): Elected | null {
    if (nowMs >= this.finalAtMs) return this.electionResult();
    if (nowMs >= this.resendAtMs) {
      this.awaitsAnnouncement = false;
      this.broadcast(this.config.tryResend);
      this.askNonVoters();
      this.resendIntervalMs = Math.min(this.resendIntervalMs * 2, this.resendIntervalMsMax);
      this.resendAtMs = nowMs + this.resendIntervalMs;
    }
    return null;
  }

  /**
   * Call when a peer reconnects. The others may be finishing an election and their responses may
   * not agree yet, so resend the vote soon instead of up to a minute later.
   */
  resendSoon(nowMs: number): void {
    this.resendIntervalMs = this.config.notificationMinMs;
    this.resendAtMs = Math.min(this.resendAtMs, nowMs + this.resendIntervalMs);
  }

  /**
   * Call when `disconnectedSids` or `mayElect` may have changed: there may be no peer left to wait
   * for, or a previously rejected candidate may now be eligible.
   */
  reconsider(nowMs: number): Elected | null {
    for (const vote of [...this.received.values()]) {
      if (vote.state === PeerState.looking && this.beats(vote, this.proposal)) this.propose(vote);
    }
    return this.decide(nowMs);
  }

  receive(from: number, n: Notification, nowMs: number): Elected | null {
    if (!this.config.verifier.isParticipant(from)) {
      if (n.state === PeerState.looking) this.respondToNonParticipant(from, nowMs);
      return null;
    }
    if (n.boot !== undefined) this.hasHeardVoter = true;
    if (this.awaitsAnnouncement && n.state !== PeerState.looking) {
      // The others have a leader, but its announcement is missing or does not suffice.
      this.awaitsAnnouncement = false;
      this.resendSoon(nowMs);
    }
    if (!this.config.verifier.isParticipant(n.leader)) {
      // The sender has a different configuration: reply with this peer's vote and configuration.
      if (n.state === PeerState.looking && n.electionEpoch < this.round) this.respond(from);
      return null;
    }
    switch (n.state) {
      case PeerState.looking:
        return this.receiveLooking(from, n, nowMs);
      case PeerState.following:
      case PeerState.leading:
        return this.receiveOutOfElection(from, n, nowMs);
      default:
        return null;
    }
  }

  private receiveLooking(from: number, n: Notification, nowMs: number): Elected | null {
    if (n.zxid === AMNESIAC_ZXID || this.initial.zxid === AMNESIAC_ZXID) return null;
    if (n.electionEpoch < this.round) {
      // If this peer has no candidate, the others ignore its notifications and never learn its
      // round. So it votes for the sender, which then accepts the vote and moves to that round.
      // (Round 0 marks a leader probe, whose sender is not a candidate: see leader-probe.ts.)
      const isCandidate = n.leader === from && n.electionEpoch > 0 && this.mayElect(from);
      if (this.hasNoCandidate && isCandidate) this.propose(n);
      else this.respond(from);
      return null;
    }
    if (n.electionEpoch > this.round) {
      this.round = n.electionEpoch;
      this.received.clear();
      this.propose(this.beats(n, this.initial) ? n : this.initial);
    } else if (this.beats(n, this.proposal)) {
      this.propose(n);
    } else if (this.isNewVote(from, n)) {
      // The sender entered LOOKING after this peer sent its vote, and should not have to wait up to
      // a minute for the resend.
      this.respond(from);
    }
    this.received.set(from, toReceivedVote(n));
    return this.decide(nowMs);
  }

  /**
   * Participants notify each other of changes. An observer, or a peer that lost its data (see
   * amnesia.ts), may not be notified, so it must poll more often to learn of a new leader.
   */
  private get resendIntervalMsMax(): number {
    const { verifier, sid, notificationMinMs, notificationMaxMs } = this.config;
    const isVoter = verifier.isParticipant(sid) && this.initial.zxid !== AMNESIAC_ZXID;
    if (isVoter) return notificationMaxMs;
    const intervalMs = Math.min(notificationMaxMs, OBSERVER_RESEND_FACTOR * notificationMinMs);
    return verifier.observers.has(sid) ? intervalMs * observerSlowdown(verifier) : intervalMs;
  }

  /** An observer leaves this to a voter that responds, which passes on what it learns. */
  private askNonVoters(): void {
    const { verifier, sid, nonVoters = [] } = this.config;
    const isLeftToVoter = this.hasHeardVoter && verifier.observers.has(sid);
    this.hasHeardVoter = false;
    if (isLeftToVoter || nonVoters.length === 0) return;
    const first = this.nonVotersAsked % nonVoters.length;
    const inTurn = [...nonVoters.slice(first), ...nonVoters.slice(0, first)];
    for (const to of inTurn.slice(0, NON_VOTERS_PER_RESEND)) this.send(to);
    this.nonVotersAsked += NON_VOTERS_PER_RESEND;
  }

  /** This participant declines to lead (see candidacy.ts) and has not seen another candidate. */
  get hasNoCandidate(): boolean {
    const { verifier, sid } = this.config;
    return verifier.isParticipant(sid) && !verifier.isParticipant(this.proposal.leader);
  }

  /** The sender's vote differs from this peer's, and is new in this round. */
  private isNewVote(from: number, n: Notification): boolean {
    const vote = toReceivedVote(n);
    const previous = this.received.get(from);
    if (previous !== undefined && isSameVote(previous, vote)) return false;
    return !isSameVote(vote, this.ownVote());
  }

  /** Handles a FOLLOWING or LEADING sender: joins its leader if a quorum and the leader confirm. */
  private receiveOutOfElection(from: number, n: Notification, nowMs: number): Elected | null {
    const vote = toReceivedVote(n);
    if (n.electionEpoch === this.round) {
      this.received.set(from, vote);
      if (this.isSupported(this.received, vote) && this.isConfirmedByLeader(this.received, vote)) {
        return this.joinResult(this.received, vote);
      }
    }
    this.outOfElection.set(from, vote);
    // Some followers may be unable to answer, so after a while this peer counts itself too.
    const supporters = supportersOf(this.outOfElection, vote);
    if (nowMs >= this.countsSelfAtMs && this.initial.zxid !== AMNESIAC_ZXID)
      supporters.add(this.config.sid);
    const hasQuorum =
      this.config.verifier.containsQuorum(supporters) ||
      this.config.joinVerifier?.containsQuorum(supportersOf(this.outOfElection, vote)) === true;
    if (hasQuorum && this.isConfirmedByLeader(this.outOfElection, vote)) {
      this.round = n.electionEpoch;
      return this.joinResult(this.outOfElection, vote);
    }
    return null;
  }

  private joinResult(votes: ReadonlyMap<number, ReceivedVote>, vote: ReceivedVote): Elected {
    const { electionEpoch } = vote;
    return { vote, electionEpoch, supporters: supportersOf(votes, vote) };
  }

  /** Prevents joining a leader that is dead or does not know that it was elected. */
  private isConfirmedByLeader(
    votes: ReadonlyMap<number, ReceivedVote>,
    vote: ReceivedVote,
  ): boolean {
    if (vote.leader === this.config.sid) return vote.electionEpoch === this.round;
    return votes.get(vote.leader)?.state === PeerState.leading;
  }

  private isSupported(votes: ReadonlyMap<number, ReceivedVote>, vote: ReceivedVote): boolean {
    return this.config.verifier.containsQuorum(supportersOf(votes, vote));
  }

  private decide(nowMs: number): Elected | null {
    if (this.initial.zxid === AMNESIAC_ZXID) return null;
    const ownVote: ReceivedVote = this.ownVote();
    if (!this.isSupported(this.received, ownVote)) {
      this.finalAtMs = Number.POSITIVE_INFINITY;
      return null;
    }
    // Once every reachable participant has voted, no better vote can arrive. (A disconnected peer
    // may have a more recent history. Discovery detects that, with or without the finalize wait.)
    if (this.haveAllAgreed(ownVote)) return this.electionResult();
    if (this.finalAtMs === Number.POSITIVE_INFINITY) {
      this.finalAtMs = nowMs + this.config.finalizeWaitMs;
    }
    return null;
  }

  private haveAllAgreed(ownVote: ReceivedVote): boolean {
    for (const sid of this.config.verifier.participants) {
      if (this.disconnectedSids.has(sid)) continue;
      const vote = this.received.get(sid);
      if (vote === undefined || !isSameVote(ownVote, vote)) return false;
    }
    return true;
  }

  private electionResult(): Elected {
    const supporters = supportersOf(this.received, this.ownVote());
    return { vote: this.proposal, electionEpoch: this.round, supporters };
  }

  private propose(vote: Vote): void {
    this.proposal = { leader: vote.leader, zxid: vote.zxid, peerEpoch: vote.peerEpoch };
    // Restart the finalize wait: any quorum so far agreed on a different vote.
    this.finalAtMs = Number.POSITIVE_INFINITY;
    this.recordOwn();
    this.broadcast();
  }

  private beats(vote: Vote, current: Vote): boolean {
    const hasWeight = this.config.verifier.weightOf(vote.leader) > 0;
    return hasWeight && isGreaterVote(vote, current) && this.mayElect(vote.leader);
  }

  private mayElect(sid: number): boolean {
    return this.config.mayElect?.(sid) ?? true;
  }

  private recordOwn(): void {
    const { sid, verifier } = this.config;
    if (verifier.isParticipant(sid) && verifier.isParticipant(this.proposal.leader)) {
      this.received.set(sid, this.ownVote());
    }
  }

  private ownVote(): ReceivedVote {
    return {
      ...this.proposal,
      state: PeerState.looking,
      electionEpoch: this.round,
      version: NOTIFICATION_VERSION,
    };
  }

  private broadcast(includes: (sid: number) => boolean = () => true): void {
    for (const sid of this.config.verifier.participants) {
      if (sid !== this.config.sid && includes(sid)) this.send(sid);
    }
  }

  /**
   * Does nothing on an observer. Participants respond to everything that an observer sends, so if
   * observers responded too, the exchange would never stop.
   */
  private respond(to: number): void {
    if (this.config.verifier.isParticipant(this.config.sid)) this.send(to);
  }

  /** Responds to a non-participant, with a rate limit because it may respond in turn. */
  private respondToNonParticipant(to: number, nowMs: number): void {
    const readyAtMs = this.nextResponseAtMs.get(to) ?? nowMs;
    if (nowMs < readyAtMs) return;
    this.nextResponseAtMs.set(to, nowMs + this.config.notificationMinMs / 2);
    this.respond(to);
  }

  private send(to: number): void {
    if (this.hasStarted) this.notify(to, { ...this.ownVote(), config: this.config.configText });
  }
}

function supportersOf(votes: ReadonlyMap<number, ReceivedVote>, vote: ReceivedVote): Set<number> {
  const supporters = new Set<number>();
  for (const [sid, other] of votes) if (isSameVote(vote, other)) supporters.add(sid);
  return supporters;
}

function toReceivedVote(n: Notification): ReceivedVote {
  return {
    leader: n.leader,
    zxid: n.zxid,
    peerEpoch: n.peerEpoch,
    state: n.state,
    electionEpoch: n.electionEpoch,
    version: n.version,
  };
}

/**
 * If either peer is LOOKING, all fields must match. After an election, zxid and round can differ
 * between the members of one ensemble, so only leader and epoch are compared.
 */
function isSameVote(a: ReceivedVote, b: ReceivedVote): boolean {
  if (a.state === PeerState.looking || b.state === PeerState.looking) {
    return (
      a.leader === b.leader &&
      a.zxid === b.zxid &&
      a.electionEpoch === b.electionEpoch &&
      a.peerEpoch === b.peerEpoch
    );
  }
  if (a.version > 0 !== b.version > 0) return a.leader === b.leader;
  return a.leader === b.leader && a.peerEpoch === b.peerEpoch;
}

interface EarlyVote {
  readonly notification: Notification;
  readonly receivedAtMs: number;
}

/**
 * Buffers the votes of LOOKING peers while this peer still has a leader. This peer usually notices
 * the loss of the leader a moment later. Without the buffer, its election would have to wait until
 * those peers resend their votes.
 */
export class EarlyVotes {
  private readonly config: ElectionConfig;
  private readonly bySid = new Map<number, EarlyVote>();

  constructor(config: ElectionConfig) {
    this.config = config;
  }

  add(from: number, notification: Notification, nowMs: number): void {
    if (!this.config.verifier.isParticipant(from)) return;
    this.bySid.set(from, { notification, receivedAtMs: nowMs });
  }

  /** Returns the recent votes. A peer that voted earlier has probably found a leader by now. */
  take(nowMs: number): ReadonlyMap<number, Notification> {
    const sinceMs = nowMs - this.config.finalizeWaitMs;
    const recentVotes = new Map<number, Notification>();
    for (const [sid, { notification, receivedAtMs }] of this.bySid) {
      if (receivedAtMs >= sinceMs) recentVotes.set(sid, notification);
    }
    this.bySid.clear();
    return recentVotes;
  }
}
