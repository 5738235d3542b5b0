/**
 * A point-in-time listing of the children of a znode or the ephemerals of a session, written out in
 * time slices while the tree keeps changing. Before the tree removes a znode that the walk has not
 * visited, it notifies the walk, which saves the name. Znodes created later are skipped.
 *
 * Like `TreeWalk`, the walk tracks the visited rows of the znode table in a bitmap.
 */
import { Field, VisitedRows } from './table/znode-rows.ts';
import type { NameSink, ZnodeTable } from './table/znode-table.ts';

/** Supplies the rows to list and the text of each. */
export interface RowSource {
  has(row: number): boolean;
  /** Returns undefined at the end. */
  next(): number | undefined;
  /** Called before the znode in this row is removed. */
  removing(row: number): void;
  textOf(row: number): string;
  write(row: number, sink: NameSink): void;
}

export class NameWalk {
  private readonly source: RowSource;
  private readonly visited: VisitedRows;
  private readonly onClose: (walk: NameWalk) => void;
  private remainingCount: number;
  /** Names of znodes that were removed before the walk reached them. */
  private savedNames: string[] = [];
  private isOpen = true;

  /** `count` is the number of rows in `source`; `endRow` is the current end of the table. */
  constructor(source: RowSource, count: number, endRow: number, onClose: (walk: NameWalk) => void) {
    this.source = source;
    this.remainingCount = count;
    this.visited = new VisitedRows(endRow);
    this.onClose = onClose;
  }

  get remaining(): number {
    return this.remainingCount;
  }

  write(limit: number, sink: NameSink): void {
    const { source, savedNames } = this;
    for (let i = 0; i < limit && this.remainingCount > 0; i += 1) {
      this.remainingCount -= 1;
      const name = savedNames.pop();
      if (name !== undefined) {
        sink.string(name);
        continue;
      }
      let row = source.next();
      while (row !== undefined && this.visited.has(row)) row = source.next();
      if (row === undefined) break;
      this.visited.add(row);
      source.write(row, sink);
    }
    if (this.remainingCount === 0) this.close();
  }

  close(): void {
    if (!this.isOpen) return;
    this.isOpen = false;
    this.remainingCount = 0;
    this.savedNames = [];
    this.onClose(this);
  }

  /** Called after a znode is created. Its row may be a reused one, so mark it to be skipped. */
  created(row: number): void {
    if (this.source.has(row)) this.visited.add(row);
  }

  /** Called before the znode in `row` is removed. */
  removing(row: number): void {
    if (!this.source.has(row)) return;
    this.source.removing(row);
    if (this.visited.has(row)) return;
    this.visited.add(row);
    this.savedNames.push(this.source.textOf(row));
  }
}

/** The child names of `parent`, in creation order. */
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

/** The ephemeral paths of a session, oldest first. */
export class EphemeralRows implements RowSource {
  private readonly table: ZnodeTable;
  private readonly owned: ReadonlySet<number>;
  private readonly rows: Iterator<number>;

  /** `owned` is a live set that changes with the tree. */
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
