/**
 * A voter with an empty card acknowledges nothing before a transaction that was proposed after its
 * UPTODATE has been committed, which others have done without it. It is told by what the peer hears
 * and says, whatever it thinks of itself.
 */
import type { Input } from '../../../node/core/zab/inputs.ts';
import type { Output } from '../../../node/core/zab/outputs.ts';
import { counterOf, formatZxid, type Zxid } from '../../../node/core/zxid.ts';
import { Violation } from '../../../node/lab/checkers/violation.ts';
import type { SimBoard } from '../world/sim-board.ts';
import type { Checker } from './checker.ts';

const RULE = 'amnesia';

export class Amnesia implements Checker {
  /** The first zxid proposed after UPTODATE to each board that has forgotten, or null before. */
  private readonly forgetful = new Map<SimBoard, Zxid | null>();
  private readonly cards = new Map<SimBoard, unknown>();

  started(board: SimBoard): void {
    const isNew = board.isCardEmpty && this.cards.get(board) !== board.medium;
    this.cards.set(board, board.medium);
    if (isNew || this.forgetful.has(board)) this.forgetful.set(board, null);
  }

  zabStepped(board: SimBoard, input: Input, outputs: readonly Output[]): void {
    if (!this.forgetful.has(board)) return;
    if (input.type === 'message') this.heard(board, input.message);
    if (!this.forgetful.has(board)) return;
    for (const output of outputs) {
      if (output.type === 'role' && output.role === 'looking') this.forgetful.set(board, null);
      if (output.type !== 'send' || output.message.type !== 'ack') continue;
      const { zxid } = output.message;
      if (counterOf(zxid) === 0) continue;
      const text = `board ${board.sid} acknowledges ${formatZxid(zxid)} and remembers nothing`;
      throw new Violation(RULE, text);
    }
  }

  private heard(board: SimBoard, message: Extract<Input, { type: 'message' }>['message']): void {
    const since = this.forgetful.get(board) ?? null;
    const isServing = board.peer?.peer.isServing === true;
    if (message.type === 'proposal' && isServing && since === null) {
      this.forgetful.set(board, message.zxid);
    } else if (message.type === 'commit' && since !== null && message.zxid >= since) {
      this.forgetful.delete(board);
    }
  }
}
