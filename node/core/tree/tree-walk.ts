/**
 * A point-in-time walk over a changing tree. It yields every znode as it was at one zxid, so the
 * resulting snapshot is exact and, unlike a fuzzy snapshot, needs no idempotent replay.
 *
 * The walk scans the table's rows and tracks the visited ones in a bitmap. Before the tree modifies
 * an unvisited znode, it notifies the walk, which queues the old values (copy-on-write). Parents
 * are always yielded before their children, regardless of row order.
 */
import { invariant } from '../invariant.ts';
import type { SessionId } from '../session-id.ts';
import type { Zxid } from '../zxid.ts';
import { recordOf, Znode, type ZnodeRecord } from './table/znode.ts';
import { Field, VisitedRows } from './table/znode-rows.ts';
import type { ZnodeTable } from './table/znode-table.ts';

export interface WalkedSession {
  readonly id: SessionId;
  readonly timeoutMs: number;
}

/** Limits the size of a slice (the result of one `next` call) when znodes are large. */
const SLICE_BYTES = 1024 * 1024;

export class TreeWalk {
  readonly zxid: Zxid;
  readonly sessions: readonly WalkedSession[];
  private readonly table: ZnodeTable;
  private readonly onClose: (walk: TreeWalk) => void;
  private cursor = 0;
  private isOpen = true;
  /** Rows that were yielded, are queued, or were created after the start. */
  private readonly covered: VisitedRows;
  private queue: ZnodeRecord[] = [];
  private queueBytes = 0;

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
    this.covered = new VisitedRows(table.rows.end);
  }

  /** The number of znodes queued because they were about to change. */
  get backlog(): number {
    return this.queue.length;
  }

  get backlogBytes(): number {
    return this.queueBytes;
  }

  /** Returns up to `limit` znodes, parents before their children; empty at the end. */
  next(limit: number): readonly ZnodeRecord[] {
    invariant(limit > 0, 'a slice of a walk has a positive limit', { limit });
    if (!this.isOpen) return [];
    const { rows } = this.table;
    while (
      this.queue.length < limit &&
      this.queueBytes < SLICE_BYTES &&
      this.cursor < this.covered.end
    ) {
      const row = this.cursor;
      this.cursor += 1;
      if (rows.isUsed(row)) this.beforeChange(row);
    }
    let count = 0;
    let bytes = 0;
    for (const record of this.queue) {
      if (count === limit || bytes >= SLICE_BYTES) break;
      count += 1;
      bytes += bytesOf(record);
    }
    this.queueBytes -= bytes;
    const out = this.queue.splice(0, count);
    if (out.length === 0) this.close();
    return out;
  }

  close(): void {
    if (!this.isOpen) return;
    this.isOpen = false;
    this.queue = [];
    this.queueBytes = 0;
    this.onClose(this);
  }

  /** Called after a znode is created, possibly in a reused row. */
  created(row: number): void {
    this.covered.add(row);
  }

  /** Called before the znode in `row` is modified or deleted. */
  beforeChange(row: number): void {
    if (this.covered.has(row)) return;
    const { rows } = this.table;
    const pendingRows = [row];
    // If an ancestor is covered, so are all of its ancestors.
    for (let at = row; at !== 0; ) {
      at = rows.get(at, Field.parent);
      if (this.covered.has(at)) break;
      pendingRows.push(at);
    }
    for (const pendingRow of pendingRows.reverse()) {
      this.covered.add(pendingRow);
      const record = recordOf(new Znode(this.table, pendingRow, null));
      this.queue.push(record);
      this.queueBytes += bytesOf(record);
    }
  }
}

/** Overhead of a record: the object, its numbers, and the headers of its path and data. */
const RECORD_BYTES = 350;

function bytesOf({ path, data }: ZnodeRecord): number {
  return RECORD_BYTES + path.length + (data?.length ?? 0);
}
