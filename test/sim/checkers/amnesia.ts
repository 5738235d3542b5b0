/**
 * A voter with an empty SD card acknowledges nothing until the others have committed a transaction
 * that was proposed after its UPTODATE. The check uses only the server's messages, not its internal
 * state.
 */
import type { Input } from '../../../node/core/zab/inputs.ts';
import type { Output } from '../../../node/core/zab/outputs.ts';
import { counterOf, formatZxid, type Zxid } from '../../../node/core/zxid.ts';
import { Violation } from '../../../node/tools/lab/checkers/violation.ts';
import type { SimBoard } from '../world/sim-board.ts';
import type { Checker } from './checker.ts';

const RULE = 'amnesia';

export class Amnesia implements Checker {
  /** For each board that lost its data: the first zxid proposed after UPTODATE, or null. */
  private readonly amnesicBoards = new Map<SimBoard, Zxid | null>();
  private readonly cards = new Map<SimBoard, unknown>();
  private hasCommitted = false;

  onStart(board: SimBoard): void {
    const isNew = board.isCardEmpty && this.cards.get(board) !== board.drive;
    this.cards.set(board, board.drive);
    // Before the first commit there is no data to lose, and the rule for a first start applies.
    if (!this.hasCommitted) return;
    if (isNew || this.amnesicBoards.has(board)) this.amnesicBoards.set(board, null);
  }

  /** A repair has set the board's data aside. */
  onDataLost(board: SimBoard): void {
    this.amnesicBoards.set(board, null);
  }

  isAmnesic(board: SimBoard): boolean {
    return this.amnesicBoards.has(board);
  }

  beforeApply(): void {
    this.hasCommitted = true;
  }

  onZabStep(board: SimBoard, input: Input, outputs: readonly Output[]): void {
    if (!this.amnesicBoards.has(board)) return;
    if (input.type === 'message') this.onMessage(board, input.message);
    if (!this.amnesicBoards.has(board)) return;
    for (const output of outputs) {
      if (output.type === 'role' && output.role === 'looking') this.amnesicBoards.set(board, null);
      if (output.type !== 'send' || output.message.type !== 'ack') continue;
      const { zxid } = output.message;
      if (counterOf(zxid) === 0) continue;
      const text = `board ${board.sid} acknowledges ${formatZxid(zxid)} after losing its data`;
      throw new Violation(RULE, text);
    }
  }

  private onMessage(
    board: SimBoard,
    message: Extract<Input, { type: 'message' }>['message'],
  ): void {
    const firstZxid = this.amnesicBoards.get(board) ?? null;
    const isServing = board.peer?.peer.isServing === true;
    const isCommit = message.type === 'commit' || message.type === 'activate';
    // An observer gets proposal and commit in one message, and a reconfiguration may promote it.
    const isInform =
      message.type === 'inform' || (message.type === 'activate' && message.txn !== null);
    if (message.type === 'proposal' && isServing && firstZxid === null) {
      this.amnesicBoards.set(board, message.zxid);
    } else if (isInform && isServing) {
      this.amnesicBoards.delete(board);
    } else if (isCommit && firstZxid !== null && message.zxid >= firstZxid) {
      this.amnesicBoards.delete(board);
    }
  }
}
