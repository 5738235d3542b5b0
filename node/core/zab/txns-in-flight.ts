/**
 * Transactions that a leader or learner has appended to the journal and that are not durable yet,
 * oldest first. Uses plain numbers instead of objects, because this is on the path of every write.
 */
import type { Zxid } from '../zxid.ts';

export class TxnsInFlight {
  private readonly tokens: number[] = [];
  private readonly zxids: Zxid[] = [];

  add(token: number, zxid: Zxid): void {
    this.tokens.push(token);
    this.zxids.push(zxid);
  }

  /** Removes and returns, in order, the zxids of the append with `token` and all earlier ones. */
  takeDurable(token: number): readonly Zxid[] {
    let count = 0;
    while ((this.tokens[count] ?? Number.POSITIVE_INFINITY) <= token) count += 1;
    this.tokens.splice(0, count);
    return this.zxids.splice(0, count);
  }
}
