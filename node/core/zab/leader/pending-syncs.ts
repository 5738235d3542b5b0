/**
 * The leader's sync requests. A sync is done when everything proposed before it is committed, and a
 * quorum has confirmed, after the sync arrived, that this peer is still the leader. Any later
 * leader needs an ACKEPOCH from a voter in that quorum, so no later leader can have committed
 * anything before the sync arrived.
 *
 * A voter confirms by answering a ping that was sent after the sync arrived. Counting answers would
 * not show which ping is answered, because ZooKeeper servers ignore pings while they synchronize.
 * But every learner echoes the zxid of a ping, and uses it for nothing else. The leader therefore
 * uses that field for a round number, (epoch, n). The first ping after a new sync increments n.
 *
 * Apart from heartbeats, a voter has one ping in flight at most. The syncs that arrive meanwhile
 * share the next round.
 */
import { invariant } from '../../invariant.ts';
import { PendingQueue } from '../../pending-queue.ts';
import { makeZxid, type Zxid } from '../../zxid.ts';
import type { ZabContext } from '../context.ts';
import type { LearnerHandler } from './learner-handler.ts';

interface PendingSync {
  readonly token: number;
  /** The last proposal before the sync. */
  readonly zxid: Zxid;
  /** The first round that started after the sync arrived. */
  readonly round: Zxid;
}

type Confirmation = Omit<PendingSync, 'zxid'>;

export class PendingSyncs {
  private readonly ctx: ZabContext;
  private readonly handlers: ReadonlyMap<number, LearnerHandler>;
  private readonly waiting = new PendingQueue<PendingSync>();
  private readonly confirmations = new PendingQueue<Confirmation>();
  /** These cause no ping. Each answer reports new touches, so the rounds would never stop. */
  private readonly lazyConfirmations = new PendingQueue<Confirmation>();
  /** The round of the last ping to any learner. */
  private sentRound: Zxid = 0;
  /** The round of the newest sync, and so of the next ping. */
  private wantedRound: Zxid = 0;
  private confirmedRound: Zxid = 0;

  constructor(ctx: ZabContext, handlers: ReadonlyMap<number, LearnerHandler>) {
    this.ctx = ctx;
    this.handlers = handlers;
  }

  /** Call when the epoch is established. Pings before that carry a zxid of an earlier epoch. */
  begin(epoch: number): void {
    this.sentRound = makeZxid(epoch, 0);
    this.wantedRound = this.sentRound;
    this.confirmedRound = this.sentRound;
  }

  /** Nothing after this zxid may be committed yet: a session's replies must stay in order. */
  get commitLimit(): Zxid {
    return this.waiting.head?.zxid ?? Number.POSITIVE_INFINITY;
  }

  add(token: number, lastProposed: Zxid): void {
    this.wantedRound = this.sentRound + 1;
    const zxid = this.ctx.history.outstanding === 0 ? this.ctx.history.committed : lastProposed;
    this.waiting.push({ token, zxid, round: this.wantedRound });
    this.pingVoters();
  }

  /** Like `add`, but it neither waits for proposals nor delays them. */
  addConfirmation(token: number, isLazy: boolean): void {
    const queue = isLazy ? this.lazyConfirmations : this.confirmations;
    queue.push({ token, round: this.nextRound() });
    if (!isLazy) this.pingVoters();
  }

  /** Returns a round that no ping has carried yet, and that the next one will. */
  nextRound(): Zxid {
    this.wantedRound = this.sentRound + 1;
    return this.wantedRound;
  }

  /** Returns the round for a ping that is sent now. */
  startPing(): Zxid {
    this.sentRound = this.wantedRound;
    return this.sentRound;
  }

  /** Pings each voter that has not answered the newest round and has no ping in flight. */
  pingVoters(): void {
    const isIdle = this.waiting.length === 0 && this.confirmations.length === 0;
    if (isIdle || this.isConfirmed(this.wantedRound)) return;
    for (const handler of this.handlers.values()) {
      const { isCounted, answeredRound, pingedRound, link } = handler;
      if (!isCounted || pingedRound > answeredRound || answeredRound >= this.wantedRound) continue;
      handler.pingedRound = this.startPing();
      handler.pingedAtMs = this.ctx.nowMs;
      this.ctx.send(link, { type: 'ping', zxid: handler.pingedRound, sessions: [] });
    }
  }

  recordPingResponse(handler: LearnerHandler, round: Zxid): void {
    if (!handler.isCounted || round > this.sentRound) return;
    handler.answeredRound = Math.max(handler.answeredRound, round);
    invariant(handler.answeredRound <= this.sentRound, 'only a round that was sent is answered');
    this.pingVoters();
  }

  /** Completes the syncs that are committed and confirmed, oldest first. */
  release(): void {
    const { waiting, ctx } = this;
    this.releaseConfirmed(this.confirmations);
    this.releaseConfirmed(this.lazyConfirmations);
    for (let sync = waiting.head; sync !== undefined; sync = waiting.head) {
      invariant(ctx.history.committed <= sync.zxid, 'no write overtakes a sync');
      if (sync.zxid > ctx.history.committed || !this.isConfirmed(sync.round)) return;
      waiting.shift();
      ctx.put({ type: 'syncDone', token: sync.token });
    }
  }

  private releaseConfirmed(queue: PendingQueue<Confirmation>): void {
    for (let it = queue.head; it && this.isConfirmed(it.round); it = queue.head) {
      queue.shift();
      this.ctx.put({ type: 'syncDone', token: it.token });
    }
  }

  private isConfirmed(round: Zxid): boolean {
    if (round <= this.confirmedRound) return true;
    const { sid, verifier } = this.ctx.config;
    const voters = new Set([sid]);
    for (const handler of this.handlers.values()) {
      if (handler.answeredRound >= round) voters.add(handler.sid);
    }
    if (!verifier.containsQuorum(voters)) return false;
    this.confirmedRound = round;
    return true;
  }
}
