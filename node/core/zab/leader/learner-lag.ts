/**
 * Measures how far each learner is behind what a quorum has committed without it. One that is
 * syncLimit behind must serve no clients until it has caught up. It keeps its link and its vote.
 *
 * A packet on its link would wait behind the backlog, so the notice goes to its election port. The
 * learner confirms with `lag`, which the leader echoes once the learner has caught up. A learner
 * that does not confirm, such as ZooKeeper, is disconnected, unless the quorum needs it.
 */
import type { Zxid } from '../../zxid.ts';
import type { ZabContext } from '../context.ts';
import type { LearnerHandler } from './learner-handler.ts';
import type { PendingSyncs } from './pending-syncs.ts';

/** Shares of syncLimit: the lag that counts as caught up, and the time to confirm a notice. */
const CAUGHT_UP_SHARE = 1 / 5;
const CONFIRM_SHARE = 1 / 2;
/** The quorum is stalled once it has committed none of its proposals for this share. */
const STALL_SHARE = 1 / 4;

interface Commit {
  readonly zxid: Zxid;
  /** A learner that sends no ACKs has this commit once it has echoed this ping round. */
  readonly round: Zxid;
  readonly clockMs: number;
}

export class LearnerLag {
  private readonly ctx: ZabContext;
  private readonly handlers: ReadonlyMap<number, LearnerHandler>;
  private readonly syncs: PendingSyncs;
  private readonly notify: (sid: number, lagsBehind: Zxid) => void;
  /** The last commit before each heartbeat, oldest first. They span just over syncLimit. */
  private readonly commits: Commit[] = [];
  /** Stops while the quorum is stalled: disks that stall together do so a few writes apart. */
  private clockMs = 0;
  private updatedAtMs: number;
  private unstalledAtMs = 0;

  constructor(
    ctx: ZabContext,
    handlers: ReadonlyMap<number, LearnerHandler>,
    syncs: PendingSyncs,
    notify: LearnerLag['notify'],
  ) {
    this.ctx = ctx;
    this.handlers = handlers;
    this.syncs = syncs;
    this.notify = notify;
    this.updatedAtMs = ctx.nowMs;
  }

  /** Call before the pings of each heartbeat, while this leader serves. */
  update(): void {
    const { history, nowMs, pausedMs, config } = this.ctx;
    const isNewCommit = history.committed !== this.commits.at(-1)?.zxid;
    if (isNewCommit || history.outstanding === 0) this.unstalledAtMs = nowMs;
    // This process read no ACK while it was paused.
    const excusedMs = Math.max(0, pausedMs - config.tickTimeMs / 2);
    if (!this.isQuorumStalled) this.clockMs += Math.max(0, nowMs - this.updatedAtMs - excusedMs);
    if (isNewCommit) this.recordCommit();
    for (const handler of this.handlers.values())
      if (handler.phase === 'synced') this.review(handler);
    this.updatedAtMs = nowMs;
  }

  /** The reason to close the link to a learner that the quorum does not need, or null. */
  findFault(handler: LearnerHandler): string | null {
    const { nowMs, syncLimitMs } = this.ctx;
    const { lagNotice, lagMs, confirmedLagZxid, servingAtMs } = handler;
    if (lagNotice === null || lagMs < syncLimitMs || this.isQuorumStalled) return null;
    const idleMs = Math.min(handler.ackWaitMs(nowMs), nowMs - handler.advancedAtMs);
    if (idleMs >= syncLimitMs) return 'a proposal was not acknowledged within syncLimit';
    const waitMs = nowMs - Math.max(lagNotice.atMs, servingAtMs);
    if (confirmedLagZxid !== null || waitMs < CONFIRM_SHARE * syncLimitMs) return null;
    return 'it is more than syncLimit behind the quorum, and still serves clients';
  }

  /** Whether the followers have just committed, syncLimit ahead of this leader's own journal. */
  isLeaderBehind(durableZxid: Zxid): boolean {
    const { commits, clockMs, ctx } = this;
    if (commits.at(-1)?.clockMs !== clockMs || ctx.nowMs < ctx.appendOverdueAtMs) return false;
    const missing = commits.find(({ zxid }) => zxid > durableZxid);
    return missing !== undefined && clockMs - missing.clockMs >= ctx.syncLimitMs;
  }

  private get isQuorumStalled(): boolean {
    return this.ctx.nowMs - this.unstalledAtMs > STALL_SHARE * this.ctx.syncLimitMs;
  }

  private recordCommit(): void {
    const { commits, clockMs, ctx } = this;
    const needsRound = [...this.handlers.values()].some((it) => it.isObserver || !it.hasVote);
    const round = needsRound ? this.syncs.nextRound() : 0;
    commits.push({ zxid: ctx.history.committed, round, clockMs });
    while (clockMs - (commits[1]?.clockMs ?? clockMs) >= ctx.syncLimitMs) commits.shift();
  }

  private review(handler: LearnerHandler): void {
    const { ctx, commits, clockMs } = this;
    const missing = commits.find(({ zxid, round }) => !handler.holds(zxid, round));
    const missingSinceMs = missing?.clockMs ?? clockMs;
    // If its disk has stopped, only a later commit shows that the other disks have not.
    const hasStopped = handler.isCounted && handler.advancedAtMs < this.updatedAtMs;
    const provenMs = hasStopped ? (commits.at(-1)?.clockMs ?? 0) : clockMs;
    handler.lagMs = clockMs - missingSinceMs;
    if (handler.lagNotice === null) {
      if (provenMs - missingSinceMs >= ctx.syncLimitMs) this.sendNotice(handler);
    } else if (handler.lagMs < CAUGHT_UP_SHARE * ctx.syncLimitMs) {
      if (missing === undefined || missing.zxid > handler.lagNotice.zxid) handler.lagNotice = null;
    }
    if (handler.lagNotice !== null || handler.confirmedLagZxid === null) return;
    ctx.send(handler.link, { type: 'lag', zxid: handler.confirmedLagZxid });
    handler.confirmedLagZxid = null;
  }

  private sendNotice(handler: LearnerHandler): void {
    const { history, nowMs } = this.ctx;
    handler.lagNotice = { zxid: history.committed, atMs: nowMs };
    // Only Picket servers announce cumulative ACKs.
    if (handler.supportsCumulativeAcks) this.notify(handler.sid, history.committed);
  }
}
