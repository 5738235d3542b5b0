/**
 * Searches names and data in a subtree by scanning the znode table in storage order, which is
 * several times faster than a traversal. It must never examine a znode that the caller could not
 * reach by listing from the subtree root, because even the search time would leak information.
 */
import type { DataTree } from '../../../core/tree/data-tree.ts';
import type { Znode } from '../../../core/tree/table/znode.ts';
import { WorkUnits } from '../../../sessions/sliced-work.ts';
import type { Row, Rows } from '../api-types.ts';
import type { AccessChecker } from './access-checker.ts';
import { BYTES_PER_UNIT, type Scan, STEP_UNITS } from './scan.ts';
import { TextMatcher } from './text-matcher.ts';

export function* search(
  tree: DataTree,
  access: AccessChecker,
  top: string,
  text: string,
  limit: number,
): Scan<Rows> {
  const matcher = new TextMatcher(text);
  const rows = new Map<string, Row>();
  let reachable = new ReachableSet(tree.get(top), access);
  let units = 0;
  for (const node of tree.all()) {
    if (
      reachable.has(node) &&
      (matcher.isInName(node) || (access.mayRead(node.acl) && matcher.isInData(node)))
    ) {
      if (rows.size === limit) return { rows: byPath(rows), hasMore: true };
      rows.set(node.path, access.rowOf(node));
      units += node.path.length;
    }
    units += WorkUnits.name;
    const done = units + reachable.units + matcher.scanned / BYTES_PER_UNIT;
    if (done < STEP_UNITS) continue;
    yield done;
    units = 0;
    matcher.scanned = 0;
    reachable = new ReachableSet(tree.get(top), access);
  }
  return { rows: byPath(rows), hasMore: false };
}

/** The znodes that the caller can reach by listing from `top`. Valid until the tree changes. */
class ReachableSet {
  private readonly access: AccessChecker;
  private readonly topRow: number | undefined;
  /** By row: whether the znode and all its ancestors up to `top` can be listed. */
  private readonly listable = new Map([[0, false]]);

  constructor(top: Znode | undefined, access: AccessChecker) {
    this.access = access;
    this.topRow = top?.row;
    if (top !== undefined) this.listable.set(top.row, access.mayRead(top.acl));
  }

  get units(): number {
    return this.listable.size * WorkUnits.name;
  }

  has(node: Znode): boolean {
    if (node.row === this.topRow) return true;
    return this.listable.get(node.parentRow) ?? this.resolve(node.parent);
  }

  private resolve(node: Znode): boolean {
    const unknown: Znode[] = [];
    let known = node;
    for (; !this.listable.has(known.row); known = known.parent) unknown.push(known);
    let isListable = this.listable.get(known.row) === true;
    for (const each of unknown.reverse()) {
      isListable &&= this.access.mayRead(each.acl);
      this.listable.set(each.row, isListable);
    }
    return isListable;
  }
}

function byPath(rows: ReadonlyMap<string, Row>): Row[] {
  return [...rows.values()].sort((a, b) => (a.path < b.path ? -1 : 1));
}
