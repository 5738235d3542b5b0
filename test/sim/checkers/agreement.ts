/**
 * Zab's integrity, total order and agreement: the first peer to apply a transaction fixes it and
 * its place for all. Every other peer applies the same bytes in the same place, or takes over a
 * tree that has them; in the end all have all.
 *
 * A leader's snapshot is adopted before that leader is established, and may hold what is never
 * committed. It is judged when the board serves, which says that its tree is committed.
 */
import type { HistoryEntry } from '../../../node/core/zab/history.ts';
import type { Input } from '../../../node/core/zab/inputs.ts';
import type { Output } from '../../../node/core/zab/outputs.ts';
import { epochOf, formatZxid, makeZxid, type Zxid } from '../../../node/core/zxid.ts';
import { Violation } from '../../../node/lab/checkers/violation.ts';
import type { SimBoard } from '../world/sim-board.ts';
import type { Checker, Scene } from './checker.ts';

const RULE = 'agreement';

export class Agreement implements Checker {
  /** What was applied somewhere, in order. */
  readonly committed: HistoryEntry[] = [];
  private readonly places = new Map<Zxid, number>();
  /** How many of them each board's present process has applied or recovered. */
  private readonly positions = new Map<number, number>();
  /** Boards whose tree ends with a transaction that nobody has applied yet. */
  private readonly ahead = new Map<number, Zxid>();
  private readonly proposed = new Map<Zxid, Uint8Array>();
  private readonly scene: Scene;

  constructor(scene: Scene) {
    this.scene = scene;
  }

  /** The place of a transaction among the committed ones; -1 when it is not among them. */
  placeOf(zxid: Zxid): number {
    return this.places.get(zxid) ?? -1;
  }

  started(board: SimBoard): void {
    this.locate(board);
  }

  replaced(board: SimBoard): void {
    this.locate(board);
  }

  zabStepped(board: SimBoard, input: Input, outputs: readonly Output[]): void {
    const proposals = input.type === 'propose' ? (input.run ?? [input]) : [];
    for (const { zxid, txn } of proposals) this.proposed.set(zxid, new Uint8Array(txn));
    if (!this.ahead.has(board.sid)) return;
    if (outputs.some(({ type }) => type === 'apply')) this.catchUp(board);
    const serves = outputs.some((output) => output.type === 'role' && output.role !== 'looking');
    if (serves) this.catchUp(board);
  }

  applying(board: SimBoard, entry: HistoryEntry): void {
    const position = this.positions.get(board.sid) ?? 0;
    const agreed = this.committed[position];
    if (agreed === undefined) this.commit(board, entry);
    else if (agreed.zxid !== entry.zxid) {
      const both = `${formatZxid(entry.zxid)} where ${formatZxid(agreed.zxid)} is due`;
      throw new Violation(RULE, `board ${board.sid} applies ${both}`);
    } else if (Buffer.compare(agreed.txn, entry.txn) !== 0) {
      const zxid = formatZxid(entry.zxid);
      throw new Violation(RULE, `board ${board.sid} applies another ${zxid} than was applied`);
    }
    this.positions.set(board.sid, position + 1);
  }

  finished(): void {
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
    this.places.set(entry.zxid, this.committed.length);
    this.committed.push({ zxid: entry.zxid, txn: new Uint8Array(entry.txn) });
  }

  private locate({ sid, peer }: SimBoard): void {
    const zxid = peer?.replica.tree.lastZxid ?? 0;
    const place = this.placeOf(zxid);
    this.positions.set(sid, place + 1);
    if (zxid !== 0 && place === -1) this.ahead.set(sid, zxid);
    else this.ahead.delete(sid);
  }

  /** The board's tree is committed; what of it nobody has applied follows all that somebody has. */
  private catchUp(board: SimBoard): void {
    const { sid } = board;
    const zxid = this.ahead.get(sid);
    if (zxid === undefined) return;
    this.ahead.delete(sid);
    const last = this.committed.at(-1)?.zxid ?? 0;
    // A leader has applied all that comes before its epoch.
    const first = epochOf(last) === epochOf(zxid) ? last + 1 : makeZxid(epochOf(zxid), 1);
    for (let next = first; next <= zxid && this.placeOf(zxid) === -1; next += 1) {
      const txn = this.proposed.get(next);
      if (txn === undefined) {
        const text = `serves a tree at ${formatZxid(zxid)}; nobody proposed ${formatZxid(next)}`;
        throw new Violation(RULE, `board ${sid} ${text}`);
      }
      this.commit(board, { zxid: next, txn });
    }
    if (this.placeOf(zxid) === -1) {
      const text = `serves a tree at ${formatZxid(zxid)}, which nobody has committed`;
      throw new Violation(RULE, `board ${sid} ${text}`);
    }
    this.positions.set(sid, this.placeOf(zxid) + 1);
  }
}
