/**
 * Asserts what must hold before a message or an append leaves the core, whichever role emits it.
 * Each rule is about this peer's own state, so that no input from another peer can break it.
 *
 * Only the newest record of each kind is tracked, which needs no allocation. The simulator checks
 * every append, and the disk itself (test/sim/checkers/durable-state.ts).
 */
import { failInvariant } from '../invariant.ts';
import { counterOf, epochOf, formatZxid, type Zxid } from '../zxid.ts';
import type { History } from './history.ts';
import type { JournalRecord } from './journal-record.ts';
import type { ZabMessage } from './messages.ts';

interface RuleContext {
  readonly history: History;
  readonly config: { readonly isObserver: boolean };
  readonly mayVote: boolean;
}

export class OutputRules {
  private readonly ctx: RuleContext;
  private durableToken = 0;
  private promiseToken = 0;
  private epochToken = 0;
  /** The newest append with transactions, and the first of them. */
  private txnToken = 0;
  private txnZxid: Zxid = 0;

  constructor(ctx: RuleContext) {
    this.ctx = ctx;
  }

  appended(records: readonly JournalRecord[], token: number): void {
    const { acceptedEpoch } = this.ctx.history;
    for (const record of records) {
      if (record.type === 'txn' && token !== this.txnToken) {
        this.txnToken = token;
        this.txnZxid = record.zxid;
      } else if (record.type === 'promise') {
        this.require(record.epoch === acceptedEpoch, 'the stored promise is the latest one');
        this.promiseToken = token;
      } else if (record.type === 'epoch') {
        this.require(record.epoch <= acceptedEpoch, 'an epoch is promised before it is joined');
        this.epochToken = token;
      }
    }
  }

  durable(token: number): void {
    this.durableToken = Math.max(this.durableToken, token);
  }

  checkSend(message: ZabMessage): void {
    const { history } = this.ctx;
    switch (message.type) {
      case 'ack':
        if (counterOf(message.zxid) === 0) return this.checkEpochAck(epochOf(message.zxid));
        return this.checkProposalAck(message.zxid);
      case 'ackEpoch':
        if (message.currentEpoch === -1) return;
        this.require(this.ctx.mayVote, 'only a server with a vote promises');
        this.require(message.lastZxid === history.last, 'a promise reports the whole history');
        return this.checkPromise(history.acceptedEpoch);
      case 'leaderInfo':
        return this.checkPromise(message.epoch);
      case 'newLeader':
        return this.require(message.epoch === history.currentEpoch, 'a leader joins first');
      case 'proposal':
      case 'commit':
        return this.require(message.zxid <= history.last, 'a leader sends only its own history');
      case 'inform':
      case 'activate':
        return this.require(message.zxid <= history.committed, 'only commits are announced');
      case 'succeed':
        return this.require(history.outstanding === 0, 'SUCCEED follows the last COMMIT');
      default:
        return;
    }
  }

  private checkPromise(epoch: number): void {
    const { acceptedEpoch } = this.ctx.history;
    const isDurable = epoch === acceptedEpoch && this.promiseToken <= this.durableToken;
    // A leadership transfer promises the next epoch while this one is still in use.
    this.require(isDurable || epoch < acceptedEpoch, 'a promise is durable before it is sent');
  }

  /** The ACK of NEWLEADER, UPTODATE or SUCCESSOR. */
  private checkEpochAck(epoch: number): void {
    this.checkPromise(epoch);
    if (epoch !== this.ctx.history.currentEpoch) return;
    this.require(this.epochToken <= this.durableToken, 'an epoch is durable before its ACK');
  }

  private checkProposalAck(zxid: Zxid): void {
    const { history, config } = this.ctx;
    this.require(history.hasVote && !config.isObserver, 'only a server with a vote sends ACKs');
    const isDurable = zxid < this.txnZxid || this.txnToken <= this.durableToken;
    this.require(isDurable && zxid <= history.last, 'a proposal is durable before its ACK');
  }

  private require(condition: boolean, name: string): void {
    if (condition) return;
    const { acceptedEpoch, currentEpoch, last, committed } = this.ctx.history;
    const zxids = { last: formatZxid(last), committed: formatZxid(committed) };
    failInvariant(name, { acceptedEpoch, currentEpoch, ...zxids });
  }
}
