/**
 * A follower's pending ACKs. Each is sent, in order, once its transaction is durable. A peer that
 * lost its data has no vote, and withholds its ACKs until it regains the vote: see amnesia.ts.
 */
import type { Zxid } from '../../zxid.ts';
import type { ZabContext } from '../context.ts';
import type { TxnRecord } from '../journal-record.ts';
import { TxnsInFlight } from '../txns-in-flight.ts';

export class LearnerAcks {
  private readonly ctx: ZabContext;
  private readonly pending = new TxnsInFlight();
  private isVoteLogged = false;
  /** The first transaction that was proposed after UPTODATE. */
  private firstZxidAfterUpToDate = Number.POSITIVE_INFINITY;

  constructor(ctx: ZabContext) {
    this.ctx = ctx;
  }

  /** Appends proposals to the history and the journal. They must directly follow the history. */
  append(entries: readonly TxnRecord[]): void {
    const { config, history } = this.ctx;
    for (const entry of entries) history.append(entry);
    const token = this.ctx.append(entries);
    if (config.isObserver) return;
    for (const { zxid } of entries) this.pending.add(token, zxid);
  }

  /** Call for each proposal received after UPTODATE. */
  proposed(zxid: Zxid): void {
    this.firstZxidAfterUpToDate = Math.min(this.firstZxidAfterUpToDate, zxid);
  }

  committed(zxid: Zxid): void {
    const { config, history } = this.ctx;
    if (history.hasVote || this.isVoteLogged || zxid < this.firstZxidAfterUpToDate) return;
    this.isVoteLogged = true;
    this.ctx.append([{ type: 'vote', hasVote: true }], () => {
      history.hasVote = true;
      if (!config.isObserver)
        this.ctx.log('info', 'this server is synchronized and has regained its vote');
    });
  }

  /** With `isCumulative`, one ACK also covers all earlier transactions. */
  durable(token: number, link: number, isCumulative: boolean): void {
    if (!this.ctx.history.hasVote) return;
    const durable = this.pending.takeDurable(token);
    for (const zxid of isCumulative ? durable.slice(-1) : durable) {
      this.ctx.send(link, { type: 'ack', zxid });
    }
  }
}
