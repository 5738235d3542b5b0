/**
 * What a peer knows about the other voters from one election to the next: which are reachable,
 * which may be elected, and whose voter lists differ from its own.
 */
import type { ZabContext } from '../context.ts';
import type { ConfigExchange } from '../membership/config-exchange.ts';
import { formatVoters, type VoterList } from '../voter-list.ts';
import { EarlyVotes, type ElectionConfig } from './election.ts';
import { ResendLimit } from './resend-limit.ts';
import type { UndialableLeaders } from './undialable-leaders.ts';
import type { Notification } from './vote.ts';

/**
 * Delay before warning that a remembered voter list (see membership-memory.ts) blocks an election.
 * Most elections finish within this time and need no warning.
 */
const BLOCKED_WARNING_MS = 3000;

export class Electorate {
  readonly earlyVotes: EarlyVotes;
  private readonly ctx: ZabContext;
  private readonly undialable: UndialableLeaders;
  private readonly exchange: ConfigExchange | null;
  private readonly resendLimit = new ResendLimit();
  private readonly disconnected = new Set<number>();
  /** Remembered voter lists that have already been logged as blocking an election. */
  private readonly blockingLists = new Set<VoterList>();
  /** When this peer last served, or when it started if it has not served yet. */
  private lastServedMs = 0;

  constructor(ctx: ZabContext, undialable: UndialableLeaders, exchange: ConfigExchange | null) {
    this.ctx = ctx;
    this.undialable = undialable;
    this.exchange = exchange;
    this.earlyVotes = new EarlyVotes(ctx.config);
  }

  /** Peers whose election connection was lost and that have sent nothing since. A live view. */
  get disconnectedSids(): ReadonlySet<number> {
    return this.disconnected;
  }

  /** Elections take all remembered voter lists into account. */
  get electionConfig(): ElectionConfig {
    const { config, members, affiliations } = this.ctx;
    const mayElect = (sid: number): boolean =>
      affiliations.mayElect(sid) && !this.undialable.isSuspended(sid);
    // ZooKeeper answers an observer without restarting its resend timer.
    const tryResend = (to: number): boolean =>
      config.isObserver || this.resendLimit.tryResend(to, this.ctx.nowMs);
    const { verifier, joinVerifier } = members;
    const electionConfig = { ...config, verifier, joinVerifier, mayElect, tryResend };
    return this.exchange?.adaptElection(electionConfig) ?? electionConfig;
  }

  /** The next time at which a candidate can become eligible or ineligible without new input. */
  get dueMs(): number {
    return Math.min(this.ctx.affiliations.dueMs, this.undialable.dueMs);
  }

  started(): void {
    this.lastServedMs = this.ctx.nowMs;
    this.ctx.affiliations.started();
  }

  /** Call when this peer leaves a role in which it has served. */
  onLeaderFound(): void {
    this.resendLimit.onLeaderFound();
    this.lastServedMs = this.ctx.nowMs;
  }

  electionLink(sid: number, isUp: boolean): void {
    if (!isUp && !this.disconnected.has(sid)) this.undialable.electionLinkLost();
    if (isUp) this.disconnected.delete(sid);
    else this.markLost(sid);
  }

  /** Marks a peer as unreachable, so that elections do not wait for it. */
  markLost(sid: number): void {
    this.disconnected.add(sid);
    this.resendLimit.disconnected(sid);
    this.ctx.affiliations.disconnected(sid);
  }

  /** Returns false if the sender belongs to another ensemble. Elections do not wait for it then. */
  admit(from: number, notification: Notification): boolean {
    const { ctx } = this;
    const isForeign = ctx.affiliations.receive(from, notification);
    if (isForeign) this.disconnected.add(from);
    else if (ctx.isVoter(from)) this.resendLimit.recordVote(from, notification, ctx.nowMs);
    return !isForeign;
  }

  /** Marks the sender of a notification as reachable. */
  markPresent(from: number, notification: Notification): void {
    this.disconnected.delete(from);
    this.ctx.heartbeats.recordVote(from, notification);
  }

  recordVoterList(from: number, { config }: Notification): void {
    const { ctx } = this;
    const list = ctx.members.recordConfig(from, config);
    // With dynamic reconfiguration, the lists of joining and departed servers always differ.
    if (list === null || ctx.configurations !== null) return;
    const text = `server ${from} has different voters in its zoo.cfg: ${formatVoters(list)}`;
    ctx.log('warn', `${text}; this server has ${formatVoters(ctx.members.own)}`);
  }

  /** Warns once for each remembered voter list that keeps an election from finishing. */
  warnAboutBlockingList(): void {
    const { members } = this.ctx;
    const list = members.takeBlockingList();
    const isEarly = this.ctx.nowMs - this.lastServedMs < BLOCKED_WARNING_MS;
    if (list === null || isEarly || this.blockingLists.has(list)) return;
    this.blockingLists.add(list);
    const last = `this server last served in an ensemble with voters ${formatVoters(list)}`;
    const configured = `its zoo.cfg lists ${formatVoters(members.own)}`;
    const remedy = 'update zoo.cfg if it is outdated, or start more of the other servers';
    const reference = 'picket help operate/recovery#permanent-loss-of-quorum';
    this.ctx.log('warn', `${last}, but ${configured}: waiting for a majority of both`);
    this.ctx.log('warn', `${remedy}; if they are lost, see ${reference}`);
  }
}
