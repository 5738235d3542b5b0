/**
 * Zab's integrity, total order and agreement. The first server to apply a transaction fixes its
 * content and position. Every other server applies the same bytes at the same position, or adopts a
 * snapshot that contains them. In the end every server has every transaction.
 *
 * A learner adopts a snapshot before its leader is established, so the snapshot may contain
 * transactions that are never committed. It is checked when the board starts serving, which implies
 * that its tree is committed.
 */
import type { HistoryEntry } from '../../../node/core/zab/history.ts';
import type { Input } from '../../../node/core/zab/inputs.ts';
import type { Output } from '../../../node/core/zab/outputs.ts';
import { epochOf, formatZxid, makeZxid, type Zxid } from '../../../node/core/zxid.ts';
import { Violation } from '../../../node/tools/lab/checkers/violation.ts';
import type { SimBoard } from '../world/sim-board.ts';
import type { Checker, CheckerContext } from './checker.ts';

const RULE = 'agreement';

export class Agreement implements Checker {
  /** Transactions that any server has applied, in order. */
  readonly committed: HistoryEntry[] = [];
  private readonly indexes = new Map<Zxid, number>();
  /** How many of them each board's current process has applied or recovered. */
  private readonly positions = new Map<number, number>();
  /** Boards whose tree ends with a transaction that no server has applied yet. */
  private readonly boardsAhead = new Map<number, Zxid>();
  private readonly proposed = new Map<Zxid, Uint8Array>();
  private readonly scene: CheckerContext;

  constructor(scene: CheckerContext) {
    this.scene = scene;
  }

  /** The index of a transaction in `committed`, or -1. */
  indexOfZxid(zxid: Zxid): number {
    return this.indexes.get(zxid) ?? -1;
  }

  onStart(board: SimBoard): void {
    this.locate(board);
  }

  onTreeReplaced(board: SimBoard): void {
    this.locate(board);
  }

  onZabStep(board: SimBoard, input: Input, outputs: readonly Output[]): void {
    const proposals = input.type === 'propose' ? (input.batch ?? [input]) : [];
    for (const { zxid, txn } of proposals) this.proposed.set(zxid, new Uint8Array(txn));
    if (!this.boardsAhead.has(board.sid)) return;
    if (outputs.some(({ type }) => type === 'apply')) this.catchUp(board);
    const isServing = outputs.some((output) => output.type === 'role' && output.role !== 'looking');
    if (isServing) this.catchUp(board);
  }

  beforeApply(board: SimBoard, entry: HistoryEntry): void {
    const position = this.positions.get(board.sid) ?? 0;
    const committedEntry = this.committed[position];
    if (committedEntry === undefined) this.commit(board, entry);
    else if (committedEntry.zxid !== entry.zxid) {
      const detail = `${formatZxid(entry.zxid)} instead of ${formatZxid(committedEntry.zxid)}`;
      throw new Violation(RULE, `board ${board.sid} applies ${detail}`);
    } else if (Buffer.compare(committedEntry.txn, entry.txn) !== 0) {
      const zxid = formatZxid(entry.zxid);
      throw new Violation(RULE, `board ${board.sid} applies ${zxid} with different content`);
    }
    this.positions.set(board.sid, position + 1);
  }

  finish(): void {
    for (const { sid } of this.scene.ensemble.boards) {
      const position = this.positions.get(sid) ?? 0;
      if (position === this.committed.length) continue;
      const text = `board ${sid} has ${position} of ${this.committed.length} transactions`;
      throw new Violation(RULE, text);
    }
  }

  private commit(board: SimBoard, entry: HistoryEntry): void {
    const last = this.committed.at(-1)?.zxid ?? 0;
    if (entry.zxid <= last) {
      const text = `board ${board.sid} applies ${formatZxid(entry.zxid)} after ${formatZxid(last)}`;
      throw new Violation(RULE, text);
    }
    this.indexes.set(entry.zxid, this.committed.length);
    this.committed.push({ zxid: entry.zxid, txn: new Uint8Array(entry.txn) });
  }

  private locate({ sid, peer }: SimBoard): void {
    const zxid = peer?.replica.tree.lastZxid ?? 0;
    const index = this.indexOfZxid(zxid);
    this.positions.set(sid, index + 1);
    if (zxid !== 0 && index === -1) this.boardsAhead.set(sid, zxid);
    else this.boardsAhead.delete(sid);
  }

  /** Marks the board's tree as committed, appending transactions that no server has applied. */
  private catchUp(board: SimBoard): void {
    const { sid } = board;
    const zxid = this.boardsAhead.get(sid);
    if (zxid === undefined) return;
    this.boardsAhead.delete(sid);
    const last = this.committed.at(-1)?.zxid ?? 0;
    // A leader has applied everything before its epoch, so only transactions of the epoch of `zxid`
    // can be missing from `committed`.
    const first = epochOf(last) === epochOf(zxid) ? last + 1 : makeZxid(epochOf(zxid), 1);
    for (let next = first; next <= zxid && this.indexOfZxid(zxid) === -1; next += 1) {
      const txn = this.proposed.get(next);
      if (txn === undefined) {
        const text = `serves a tree at ${formatZxid(zxid)}; no leader proposed ${formatZxid(next)}`;
        throw new Violation(RULE, `board ${sid} ${text}`);
      }
      this.commit(board, { zxid: next, txn });
    }
    if (this.indexOfZxid(zxid) === -1) {
      const text = `serves a tree at ${formatZxid(zxid)}, which was never committed`;
      throw new Violation(RULE, `board ${sid} ${text}`);
    }
    this.positions.set(sid, this.indexOfZxid(zxid) + 1);
  }
}
