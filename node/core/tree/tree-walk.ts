/**
 * An exact walk over a tree that goes on changing: it yields every znode as it was at one zxid, so
 * a snapshot made from it needs no idempotent replay, as a fuzzy
 * snapshot does.
 *
 * The walk goes through the rows of the table and keeps a bit for each that is dealt with. Before
 * the tree changes a znode whose turn is still to come, it tells the walk, which puts the old
 * values of the znode in line at once. Parents go first, wherever their rows are.
 */
import { invariant } from '../invariant.ts';
import type { SessionId } from '../session-id.ts';
import type { Zxid } from '../zxid.ts';
import { recordOf, Znode, type ZnodeRecord } from './table/znode.ts';
import { Field } from './table/znode-rows.ts';
import type { ZnodeTable } from './table/znode-table.ts';

export type WalkedNode = ZnodeRecord;

export interface WalkedSession {
  readonly id: SessionId;
  readonly timeoutMs: number;
}

/** A slice of large znodes ends early, so that whoever holds it holds little. */
const SLICE_BYTES = 1024 * 1024;

export class TreeWalk {
  readonly zxid: Zxid;
  readonly sessions: readonly WalkedSession[];
  private readonly table: ZnodeTable;
  private readonly onClose: (walk: TreeWalk) => void;
  private readonly endRow: number;
  private cursor = 0;
  private isOpen = true;
  /** A bit for each row that was yielded, is in line, or is younger than the walk. */
  private readonly covered: Uint8Array;
  private line: ZnodeRecord[] = [];
  private lineBytes = 0;

  constructor(
    table: ZnodeTable,
    zxid: Zxid,
    sessions: readonly WalkedSession[],
    onClose: (walk: TreeWalk) => void,
  ) {
    this.table = table;
    this.zxid = zxid;
    this.sessions = sessions;
    this.onClose = onClose;
    this.endRow = table.rows.end;
    this.covered = new Uint8Array((this.endRow + 7) >> 3);
  }

  /** Znodes that had to be put in line because they were about to change. */
  get backlog(): number {
    return this.line.length;
  }

  /** About how much memory those take. */
  get backlogBytes(): number {
    return this.lineBytes;
  }

  /** Up to `limit` znodes, parents always before their children; empty when there are no more. */
  next(limit: number): readonly WalkedNode[] {
    invariant(limit > 0, 'a walk is asked for at least one znode', { limit });
    if (!this.isOpen) return [];
    const { rows } = this.table;
    while (this.line.length < limit && this.lineBytes < SLICE_BYTES && this.cursor < this.endRow) {
      const row = this.cursor;
      this.cursor += 1;
      if (rows.isUsed(row)) this.beforeChange(row);
    }
    let count = 0;
    let bytes = 0;
    for (const record of this.line) {
      if (count === limit || bytes >= SLICE_BYTES) break;
      count += 1;
      bytes += bytesOf(record);
    }
    this.lineBytes -= bytes;
    const out = this.line.splice(0, count);
    if (out.length === 0) this.close();
    return out;
  }

  /** Ends the walk early; the tree forgets it. */
  close(): void {
    if (!this.isOpen) return;
    this.isOpen = false;
    this.line = [];
    this.lineBytes = 0;
    this.onClose(this);
  }

  /** The tree has made a znode, maybe in a row that was free. */
  created(row: number): void {
    this.cover(row);
  }

  /** The tree is about to change the znode of `row` (its fields, its data or its being there). */
  beforeChange(row: number): void {
    if (this.isCovered(row)) return;
    const { rows } = this.table;
    const images = [row];
    // An ancestor that is covered has its own ancestors covered too.
    for (let at = row; at !== 0; ) {
      at = rows.get(at, Field.parent);
      if (this.isCovered(at)) break;
      images.push(at);
    }
    for (const image of images.reverse()) {
      this.cover(image);
      const record = recordOf(new Znode(this.table, image, null));
      this.line.push(record);
      this.lineBytes += bytesOf(record);
    }
  }

  private isCovered(row: number): boolean {
    return row >= this.endRow || ((this.covered[row >> 3] ?? 0) & (1 << (row & 7))) !== 0;
  }

  private cover(row: number): void {
    if (row < this.endRow)
      this.covered[row >> 3] = (this.covered[row >> 3] ?? 0) | (1 << (row & 7));
  }
}

/** The object of a record with its numbers, and the heads of its path and data. */
const RECORD_BYTES = 350;

function bytesOf({ path, data }: ZnodeRecord): number {
  return RECORD_BYTES + path.length + (data?.length ?? 0);
}
