/**
 * Names of znodes as they were at one moment, written a slice at a time while the tree goes on
 * changing: the children of a znode, or the ephemerals of a session. Before a znode whose turn is
 * still to come leaves the tree, the tree tells the walk, which puts its name aside. A znode that
 * is created later is left out.
 *
 * The walk keeps a bit for each row that is dealt with, as `TreeWalk` does.
 */
import { Field } from './table/znode-rows.ts';
import type { NameSink, ZnodeTable } from './table/znode-table.ts';

/** Where the rows come from, and what is written of each. */
export interface RowSource {
  /** Whether the znode of this row belongs to the source. */
  has(row: number): boolean;
  /** The next row; undefined when there is none. */
  next(): number | undefined;
  /** The znode of this row is about to leave the tree. */
  removing(row: number): void;
  textOf(row: number): string;
  write(row: number, sink: NameSink): void;
}

export class NameWalk {
  private readonly source: RowSource;
  private readonly endRow: number;
  private readonly covered: Uint8Array;
  private readonly onClose: (walk: NameWalk) => void;
  private left: number;
  /** Names of znodes that have left the tree before their turn. */
  private early: string[] = [];
  private isOpen = true;

  /** `count` rows come from `source`, of a table that goes up to `endRow`. */
  constructor(source: RowSource, count: number, endRow: number, onClose: (walk: NameWalk) => void) {
    this.source = source;
    this.left = count;
    this.endRow = endRow;
    this.covered = new Uint8Array((endRow + 7) >> 3);
    this.onClose = onClose;
  }

  /** Names that are still to be written. */
  get remaining(): number {
    return this.left;
  }

  /** Writes up to `limit` names. */
  write(limit: number, sink: NameSink): void {
    const { source, early } = this;
    for (let i = 0; i < limit && this.left > 0; i += 1) {
      this.left -= 1;
      const name = early.pop();
      if (name !== undefined) {
        sink.string(name);
        continue;
      }
      let row = source.next();
      while (row !== undefined && this.isCovered(row)) row = source.next();
      if (row === undefined) break;
      this.cover(row);
      source.write(row, sink);
    }
    if (this.left === 0) this.close();
  }

  /** Ends the walk, and the tree forgets it. */
  close(): void {
    if (!this.isOpen) return;
    this.isOpen = false;
    this.left = 0;
    this.early = [];
    this.onClose(this);
  }

  /** The tree has made a znode, maybe in a row that was free. */
  created(row: number): void {
    if (this.source.has(row)) this.cover(row);
  }

  /** The tree is about to take the znode of `row` out. */
  removing(row: number): void {
    if (!this.source.has(row)) return;
    this.source.removing(row);
    if (this.isCovered(row)) return;
    this.cover(row);
    this.early.push(this.source.textOf(row));
  }

  private isCovered(row: number): boolean {
    return row >= this.endRow || ((this.covered[row >> 3] ?? 0) & (1 << (row & 7))) !== 0;
  }

  private cover(row: number): void {
    if (row >= this.endRow) return;
    this.covered[row >> 3] = (this.covered[row >> 3] ?? 0) | (1 << (row & 7));
  }
}

/** The children of `parent`, by their names, in order of creation. */
export class ChildRows implements RowSource {
  private readonly table: ZnodeTable;
  private readonly parent: number;
  private cursor: number;

  constructor(table: ZnodeTable, parent: number) {
    this.table = table;
    this.parent = parent;
    this.cursor = table.rows.get(parent, Field.firstChild);
  }

  has(row: number): boolean {
    return row !== 0 && this.table.rows.get(row, Field.parent) === this.parent;
  }

  next(): number {
    const row = this.cursor;
    this.cursor = this.table.rows.get(row, Field.next);
    return row;
  }

  removing(row: number): void {
    if (row === this.cursor) this.cursor = this.table.rows.get(row, Field.next);
  }

  textOf(row: number): string {
    return this.table.nameOf(row);
  }

  write(row: number, sink: NameSink): void {
    this.table.writeName(row, sink);
  }
}

/** The ephemerals of a session, by their paths, oldest first. */
export class OwnedRows implements RowSource {
  private readonly table: ZnodeTable;
  private readonly owned: ReadonlySet<number>;
  private readonly rows: Iterator<number>;

  /** `owned` goes on changing with the tree. */
  constructor(table: ZnodeTable, owned: ReadonlySet<number>) {
    this.table = table;
    this.owned = owned;
    this.rows = owned.values();
  }

  has(row: number): boolean {
    return this.owned.has(row);
  }

  next(): number | undefined {
    const { done, value } = this.rows.next();
    return done === true ? undefined : value;
  }

  removing(): void {}

  textOf(row: number): string {
    return this.table.pathOf(row);
  }

  write(row: number, sink: NameSink): void {
    sink.string(this.table.pathOf(row));
  }
}
