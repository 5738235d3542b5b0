/**
 * Leadership transfer, leader side (the learner side is in learner/succession.ts).
 *
 * If enough followers support the transfer packets, no election is needed. The leader names a
 * successor and a new epoch, and each follower promises that epoch (stores it as acceptedEpoch)
 * while the ensemble keeps serving. Once a quorum has promised, the leader stops proposing. When
 * everything is committed, it sends SUCCEED after the last COMMIT. From then on the successor
 * leads: no other peer can establish the new epoch, and the successor's history is complete because
 * nothing is ever proposed in the old epoch again.
 *
 * Followers thus acknowledge proposals of one epoch after they have promised a later one. This is
 * safe only in a transfer, where the old leader confirms that the successor has all of those
 * proposals.
 *
 * A reconfiguration may overlap a transfer: the promises are counted once everything is committed,
 * and thus against the new voters. A leader that a reconfiguration has removed keeps leading,
 * without counting itself in quorums, until it has transferred leadership to one of the new voters.
 *
 * If too few followers support the packets, the leader steps down as soon as one follower has
 * every proposal. An election follows, in which the old leader votes but is not a candidate.
 */
import { counterOf, EPOCH_MAX, type Zxid } from '../../zxid.ts';
import type { ZabContext } from '../context.ts';
import type { TransferCause } from '../inputs.ts';
import type { Successor } from '../messages.ts';
import { SuccessorLink } from '../successor-link.ts';
import type { LearnerHandler } from './learner-handler.ts';

/**
 * Time for followers to get ready: a flush, and a connection with its handshakes. This peer keeps
 * serving meanwhile, whereas an election pauses writes. A requested transfer uses the shorter
 * limit; one for a reconfiguration or the preferred domain, which may be distant, uses the longer.
 */
const PREPARE_MS = 2000;
const URGENT_PREPARE_MS = 250;
/** The leader steps down this long after it stops proposing, even if no follower has caught up. */
const CATCH_UP_MS = 1000;

export interface TransferRequest {
  readonly cause: TransferCause;
  readonly reason: string;
  /** See inputs.ts. */
  readonly ranks?: ReadonlyMap<number, number>;
}

export class LeadershipTransfer {
  readonly reason: string;
  private readonly cause: TransferCause;
  private readonly ctx: ZabContext;
  private readonly handlers: ReadonlyMap<number, LearnerHandler>;
  /** The successor, or null if an election must choose the next leader. */
  private nominee: Successor | null;
  /** This peer's own promise is durable, and it is ready to follow the successor. */
  private hasPromised = false;
  /** Followers that were sent SUCCESSOR. Any that join later find the successor by an election. */
  private readonly notified: ReadonlySet<LearnerHandler>;
  /** Followers that have promised. One that reconnects no longer counts: it may have lost data. */
  private readonly promised = new Set<LearnerHandler>();
  hasStoppedProposing = false;
  private dueMs: number;
  private requests = 0;

  /** `onReady` is called once this peer's promise is durable and it has dialed the successor. */
  constructor(
    ctx: ZabContext,
    { cause, reason, ranks }: TransferRequest,
    handlers: ReadonlyMap<number, LearnerHandler>,
    onReady: () => void,
  ) {
    this.ctx = ctx;
    this.cause = cause;
    this.reason = reason;
    this.handlers = handlers;
    this.dueMs = ctx.nowMs + PREPARE_MS;
    this.notified = new Set(this.followers());
    this.nominee = chooseSuccessor(ctx, handlers, ranks);
    if (this.nominee === null) return;
    const { sid, epoch } = this.nominee;
    ctx.promise(epoch, () => {
      // Dial only after the flush: by then the successor has seen SUCCESSOR and accepts the link.
      ctx.successorLink = new SuccessorLink(ctx, sid, () => {
        this.hasPromised = true;
        onReady();
      });
    });
    for (const { link } of this.notified) ctx.send(link, { type: 'successor', sid, epoch });
  }

  get deadlineMs(): number {
    return this.dueMs;
  }

  /** Call on each request. One that follows a request for the preferred domain hurries it. */
  markUrgent(): void {
    this.requests += 1;
    if (this.requests === 1 && this.cause === 'preference') return;
    if (!this.hasStoppedProposing)
      this.dueMs = Math.min(this.dueMs, this.ctx.nowMs + URGENT_PREPARE_MS);
  }

  /** The follower's promise is durable, and it is ready to follow the successor. */
  promisedBy(handler: LearnerHandler, epoch: number): void {
    if (epoch === this.nominee?.epoch) this.promised.add(handler);
  }

  /** Advances the transfer. Returns true once this peer no longer leads; see `successor`. */
  advance(lastProposed: Zxid): boolean {
    const { nowMs, history } = this.ctx;
    if (!this.hasStoppedProposing) {
      if (this.nominee !== null && !this.areAllReady && nowMs < this.dueMs) return false;
      this.hasStoppedProposing = true;
      this.dueMs = nowMs + CATCH_UP_MS;
      this.ctx.put({ type: 'stopProposing' });
    }
    if (nowMs >= this.dueMs) return true;
    if (history.outstanding > 0) return false;
    if (!this.hasPromiseQuorum) return this.isReplicatedToCandidate(lastProposed);
    for (const handler of this.followers()) {
      this.ctx.send(handler.link, { type: 'succeed', zxid: history.committed });
      handler.hasMovedToSuccessor = true;
    }
    return true;
  }

  /** The new leader, or null if an election must choose one. */
  get successor(): Successor | null {
    return [...this.handlers.values()].some(({ hasMovedToSuccessor }) => hasMovedToSuccessor)
      ? this.nominee
      : null;
  }

  private get areAllReady(): boolean {
    if (!this.hasPromised || !this.hasPromiseQuorum) return false;
    return this.followers().every((it) => this.promised.has(it) || !this.notified.has(it));
  }

  /** Whether the successor and a quorum have promised. A follower counts while its link is up. */
  private get hasPromiseQuorum(): boolean {
    if (this.nominee === null) return false;
    const { sid, verifier } = this.ctx.config;
    const promisedSids = new Set(this.hasPromised ? [sid] : []);
    for (const handler of this.followers()) {
      if (handler.isCounted && this.promised.has(handler)) promisedSids.add(handler.sid);
    }
    return promisedSids.has(this.nominee.sid) && verifier.containsQuorum(promisedSids);
  }

  private followers(): LearnerHandler[] {
    return followersIn(this.handlers);
  }

  private isReplicatedToCandidate(lastProposed: Zxid): boolean {
    const { verifier } = this.ctx.config;
    for (const handler of this.handlers.values()) {
      const mayLead = handler.isCounted && verifier.weightOf(handler.sid) > 0;
      if (!mayLead || !handler.isUpToDate) continue;
      if (counterOf(lastProposed) === 0 || handler.ackedZxid >= lastProposed) return true;
    }
    return false;
  }
}

/** Picks the follower with the lowest rank (`BoardReports.ranks`), then the highest ACK zxid. */
export function chooseSuccessor(
  ctx: ZabContext,
  handlers: ReadonlyMap<number, LearnerHandler>,
  ranks: ReadonlyMap<number, number> = new Map(),
): Successor | null {
  const { members, configurations } = ctx;
  const { verifier, sid } = ctx.config;
  const epoch = ctx.history.acceptedEpoch + 1;
  const supporting = new Set([sid]);
  let best: LearnerHandler | null = null;
  for (const handler of followersIn(handlers)) {
    if (!handler.isCounted) continue;
    supporting.add(handler.sid);
    // A transfer skips the check that a new leader has a majority of each remembered voter
    // list (see membership-memory.ts), so the successor's voter list must match ours.
    const hasSameList =
      configurations?.isReconfigured === true ||
      handler.voters === null ||
      handler.voters === members.own;
    if ((configurations?.latest.verifier ?? verifier).weightOf(handler.sid) === 0 || !hasSameList)
      continue;
    const isPreferred = (other: LearnerHandler): boolean => {
      const rankDifference = (ranks.get(other.sid) ?? 0) - (ranks.get(handler.sid) ?? 0);
      return rankDifference > 0 || (rankDifference === 0 && handler.ackedZxid > other.ackedZxid);
    };
    if (best === null || isPreferred(best)) best = handler;
  }
  if (best === null || epoch > EPOCH_MAX || !verifier.containsQuorum(supporting)) return null;
  return { sid: best.sid, epoch };
}

function followersIn(handlers: ReadonlyMap<number, LearnerHandler>): LearnerHandler[] {
  return [...handlers.values()].filter(
    ({ phase, isUpToDate, supportsTransfer }) =>
      phase === 'synced' && isUpToDate && supportsTransfer,
  );
}
