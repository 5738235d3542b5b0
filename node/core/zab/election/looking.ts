/**
 * The role of a peer that looks for a leader, for one election. It enters its own vote, passes the
 * others' votes to the algorithm in election.ts, and decides when to join a leader or start again.
 */
import { NO_VOTE_WARNING } from '../amnesia.ts';
import type { ZabContext } from '../context.ts';
import { joinAnnounced } from '../learner/announcement.ts';
import { detectSuccessor } from '../learner/succession.ts';
import type { Candidacy } from './candidacy.ts';
import { type Elected, Election } from './election.ts';
import type { ElectionLog } from './election-log.ts';
import type { Electorate } from './electorate.ts';
import { AMNESIAC_ZXID, NO_VOTE, type Notification, type Vote } from './vote.ts';

/** The result of the election, the reason to start a new one, or null to keep the current role. */
export type Decision = Elected | string | null;

export class Looking {
  private readonly ctx: ZabContext;
  private readonly electorate: Electorate;
  private readonly candidacy: Candidacy;
  private readonly log: ElectionLog;
  private readonly election: Election;
  /** Peers that have reported that they may have lost data and so cannot vote. */
  private readonly amnesiacs = new Set<number>();

  /** `relaxedBy` is the last leader, if it had relaxed this peer: see ../observers.ts. */
  constructor(
    ctx: ZabContext,
    electorate: Electorate,
    candidacy: Candidacy,
    log: ElectionLog,
    round: number,
    relaxedBy: number | undefined,
  ) {
    this.ctx = ctx;
    this.electorate = electorate;
    this.candidacy = candidacy;
    this.log = log;
    const { sid, isObserver } = ctx.config;
    const isVoter = !isObserver && ctx.isVoter(sid);
    candidacy.begin();
    const own = isVoter ? this.stand(round) : NO_VOTE;
    const config = { ...electorate.electionConfig, lastLeader: isVoter ? undefined : relaxedBy };
    const notify = (to: number, notification: Notification): void => {
      log.record(sid, notification);
      ctx.notify(to, notification);
    };
    this.election = new Election(
      config,
      round,
      own,
      ctx.nowMs,
      electorate.disconnectedSids,
      notify,
    );
  }

  get deadlineMs(): number {
    return Math.min(this.election.deadlineMs, this.electorate.dueMs);
  }

  begin(): Decision {
    const early = this.electorate.earlyVotes.take(this.ctx.nowMs);
    for (const [from, notification] of early) this.log.record(from, notification);
    return this.election.begin(this.ctx.nowMs, early);
  }

  tick(): Decision {
    this.electorate.warnAboutBlockingList();
    return this.election.tick(this.ctx.nowMs);
  }

  /** Call when a peer reconnects. */
  resendSoon(): void {
    this.election.resendSoon(this.ctx.nowMs);
  }

  receive(from: number, notification: Notification): Decision {
    const { ctx, election, candidacy } = this;
    const elected =
      detectSuccessor(ctx, from, notification) ??
      joinAnnounced(ctx, from, notification) ??
      election.receive(from, notification, ctx.nowMs);
    if (elected !== null || !candidacy.isDeclinedByQuorum(from, notification)) return elected;
    if (election.hasNoCandidate) candidacy.becomeFallbackCandidate();
    return this.reviewOwnCandidacy();
  }

  /** Call when a reason for this peer to decline may have ended. */
  reviewOwnCandidacy(): Decision {
    return this.candidacy.hasBecomeEligible ? 'eligible to lead again' : null;
  }

  /** Call when the set of eligible or reachable peers may have changed. */
  reviewCandidates(): Decision {
    const { ctx, election } = this;
    if (ctx.affiliations.mayElect(election.candidate)) return election.reconsider(ctx.nowMs);
    return `server ${election.candidate} does not have this ensemble's id`;
  }

  warnAboutAmnesia(from: number, { zxid }: Notification): void {
    const { ctx, amnesiacs } = this;
    if (zxid !== AMNESIAC_ZXID || !ctx.config.verifier.isParticipant(from) || amnesiacs.has(from))
      return;
    amnesiacs.add(from);
    ctx.log('warn', `server ${from} has no vote: it may have lost data that it acknowledged`);
  }

  /** Records and returns a voter's first vote. */
  private stand(round: number): Vote {
    const { ctx, candidacy, log } = this;
    const vote = ownVote(ctx);
    if (ctx.mayVote) {
      log.stand(round, vote, candidacy.declineReason);
      return candidacy.isDeclining ? NO_VOTE : vote;
    }
    ctx.log('warn', NO_VOTE_WARNING);
    log.stand(round, null, 'it may have lost data');
    return vote;
  }
}

export function ownVote({ history, config, mayVote }: ZabContext): Vote {
  const zxid = mayVote ? history.last : AMNESIAC_ZXID;
  return { leader: config.sid, zxid, peerEpoch: history.currentEpoch };
}
