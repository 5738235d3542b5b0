/**
 * Zab's local and global primary order, integrity and primary integrity. Counters within an epoch
 * are contiguous from 1, epochs never decrease, and each epoch has one established leader. Every
 * applied transaction was proposed byte for byte by that leader, after it had everything that any
 * server had applied before.
 */
import type { HistoryEntry } from '../../../node/core/zab/history.ts';
import type { Input } from '../../../node/core/zab/inputs.ts';
import type { Leader } from '../../../node/core/zab/leader/leader.ts';
import { counterOf, epochOf, formatZxid, type Zxid } from '../../../node/core/zxid.ts';
import { Violation } from '../../../node/tools/lab/checkers/violation.ts';
import type { SimBoard } from '../world/sim-board.ts';
import type { Agreement } from './agreement.ts';
import type { Checker, CheckerContext } from './checker.ts';

const RULE = 'primary order';

interface EpochLeader {
  readonly sid: number;
  /** Tells two terms of the same board apart: each has its own `Leader` object. */
  readonly leader: Leader;
}

export class PrimaryOrder implements Checker {
  private readonly scene: CheckerContext;
  private readonly agreement: Agreement;
  private readonly leaders = new Map<number, EpochLeader>();
  private readonly proposed = new Map<Zxid, Uint8Array>();
  /** The last transaction in each board's tree. */
  private readonly lastZxids = new Map<number, Zxid>();

  constructor(scene: CheckerContext, agreement: Agreement) {
    this.scene = scene;
    this.agreement = agreement;
  }

  onStart(board: SimBoard): void {
    this.lastZxids.set(board.sid, board.peer?.replica.tree.lastZxid ?? 0);
  }

  onTreeReplaced(board: SimBoard): void {
    this.onStart(board);
  }

  afterEvent(): void {
    for (const board of this.scene.ensemble.boards) this.checkLeader(board);
  }

  onZabStep(board: SimBoard, input: Input): void {
    if (input.type !== 'propose') return;
    for (const record of input.batch ?? [input]) this.checkProposal(board, record);
  }

  private checkProposal(board: SimBoard, { zxid, txn }: HistoryEntry): void {
    const leader = board.peer?.peer.leading ?? null;
    // If the leader has stepped down, the proposal was never sent.
    if (leader === null || !leader.isServing) return;
    this.checkLeader(board);
    const epoch = epochOf(zxid);
    if (epoch !== leader.establishedEpoch) {
      this.fail(board, `proposes ${formatZxid(zxid)} in epoch ${leader.establishedEpoch}`);
    }
    const earlier = this.proposed.get(zxid);
    if (earlier !== undefined) this.fail(board, `proposes ${formatZxid(zxid)} twice`);
    if (counterOf(zxid) === 1) this.expectAllBefore(board, epoch);
    this.proposed.set(zxid, new Uint8Array(txn));
  }

  beforeApply(board: SimBoard, { zxid, txn }: HistoryEntry): void {
    const last = this.lastZxids.get(board.sid) ?? 0;
    const isNext =
      epochOf(zxid) === epochOf(last)
        ? zxid === last + 1
        : epochOf(zxid) > epochOf(last) && counterOf(zxid) === 1;
    if (!isNext) this.fail(board, `applies ${formatZxid(zxid)} after ${formatZxid(last)}`);
    this.lastZxids.set(board.sid, zxid);
    const proposed = this.proposed.get(zxid);
    if (proposed === undefined) {
      this.fail(board, `applies ${formatZxid(zxid)}, which no leader has proposed`);
    } else if (Buffer.compare(proposed, txn) !== 0) {
      this.fail(board, `applies ${formatZxid(zxid)}, which differs from the proposal`);
    }
  }

  private checkLeader(board: SimBoard): void {
    const leader = board.peer?.peer.leading ?? null;
    if (leader === null || !leader.isServing) return;
    const epoch = leader.establishedEpoch;
    const recordedLeader = this.leaders.get(epoch);
    if (recordedLeader === undefined) this.leaders.set(epoch, { sid: board.sid, leader });
    else if (recordedLeader.leader !== leader) {
      this.fail(
        board,
        `leads in epoch ${epoch}, which had board ${recordedLeader.sid} as its leader`,
      );
    }
  }

  /**
   * The leader must have applied everything that was committed in earlier epochs. Later epochs are
   * ignored, because a leader that was frozen may be unaware of them.
   */
  private expectAllBefore(board: SimBoard, epoch: number): void {
    const { committed } = this.agreement;
    let count = committed.length;
    while (epochOf(committed[count - 1]?.zxid ?? 0) >= epoch) count -= 1;
    const last = committed[count - 1]?.zxid ?? 0;
    const treeZxid = board.peer?.replica.tree.lastZxid ?? 0;
    if (treeZxid >= last) return;
    const text = `starts its epoch at ${formatZxid(treeZxid)}, but ${formatZxid(last)} is applied`;
    this.fail(board, text);
  }

  private fail(board: SimBoard, text: string): never {
    throw new Violation(RULE, `board ${board.sid} ${text}`);
  }
}
