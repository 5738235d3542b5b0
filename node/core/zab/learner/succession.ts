/**
 * Leadership transfer, learner side (the leader side is in leadership-transfer.ts). The leader
 * names its successor. The learner promises the new epoch, connects to the successor, and keeps
 * working normally until the leader announces that it has stepped down.
 */
import { makeZxid, type Zxid } from '../../zxid.ts';
import type { ZabContext } from '../context.ts';
import type { Elected } from '../election/election.ts';
import { type Notification, PeerState } from '../election/vote.ts';
import type { Successor } from '../messages.ts';
import { SuccessorLink } from '../successor-link.ts';

/**
 * Accepts the sender as leader if it is the known successor and is LEADING, even if the old
 * leader's step-down message (SUCCEED) was lost. No confirmation is needed: a quorum has promised
 * the epoch.
 */
export function detectSuccessor(
  { successor }: ZabContext,
  from: number,
  { state, leader, zxid, peerEpoch, electionEpoch }: Notification,
): Elected | null {
  if (state !== PeerState.leading || leader !== from) return null;
  if (successor?.sid !== from || successor.epoch !== peerEpoch) return null;
  return { vote: { leader, zxid, peerEpoch }, electionEpoch, supporters: new Set([from]) };
}

export class Succession {
  private readonly ctx: ZabContext;
  private isPromiseDurable = false;

  constructor(ctx: ZabContext) {
    this.ctx = ctx;
  }

  get isSuccessor(): boolean {
    return this.pendingSuccessor?.sid === this.ctx.config.sid;
  }

  /**
   * The successor to which this peer promised an epoch. Null once this peer has joined that epoch,
   * because the epoch then has a leader and the transfer is no longer pending.
   */
  private get pendingSuccessor(): Successor | null {
    const { successor, history } = this.ctx;
    const isPending = history.currentEpoch < history.acceptedEpoch;
    return isPending && successor?.epoch === history.acceptedEpoch ? successor : null;
  }

  /**
   * Stores the successor's epoch as acceptedEpoch. Does nothing if this peer already promised that
   * epoch or a later one; the leader then proceeds without this peer. `link` is the connection to
   * the current leader.
   */
  promiseEpoch(successor: Successor, link: number): void {
    const { sid, epoch } = successor;
    if (epoch <= this.ctx.history.acceptedEpoch) return;
    this.ctx.successor = successor;
    this.isPromiseDurable = false;
    this.ctx.promise(epoch, () => {
      if (this.pendingSuccessor !== successor) return;
      this.isPromiseDurable = true;
      const sendAck = (): void => this.ctx.send(link, { type: 'ack', zxid: makeZxid(epoch, 0) });
      if (this.isSuccessor) sendAck();
      else this.ctx.successorLink = new SuccessorLink(this.ctx, sid, sendAck);
    });
  }

  /**
   * Call when the leader has stepped down with `zxid` as its last proposal. Returns the successor,
   * or null if this peer is behind and cannot follow it immediately.
   */
  complete(zxid: Zxid): Successor | null {
    const { history } = this.ctx;
    // A correct leader waits for its successor's ACK, which follows the flush.
    if (this.isSuccessor && !this.isPromiseDurable) return null;
    const isCaughtUp = history.last === zxid && history.committed === zxid;
    return isCaughtUp ? this.pendingSuccessor : null;
  }
}
