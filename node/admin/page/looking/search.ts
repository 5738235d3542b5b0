/**
 * Searches names and data in a subtree. It scans the znode table in storage order, which is several
 * times faster than a tree traversal.
 * Must never examine a name or data that the caller could not reach by listing down from the
 * subtree root: even the search time would leak information.
 */
import type { DataTree } from '../../../core/tree/data-tree.ts';
import type { Znode } from '../../../core/tree/table/znode.ts';
import { WorkUnits } from '../../../sessions/sliced-work.ts';
import type { Row, Rows } from '../answers.ts';
import { Needle } from './needle.ts';
import type { Rights } from './rights.ts';
import { BYTES_A_UNIT, type Scan, STEP_UNITS } from './scan.ts';

export function* search(
  tree: DataTree,
  rights: Rights,
  top: string,
  text: string,
  limit: number,
): Scan<Rows> {
  const needle = new Needle(text);
  const rows = new Map<string, Row>();
  let reach = new Reach(tree.get(top), rights);
  let units = 0;
  for (const node of tree.all()) {
    if (
      reach.has(node) &&
      (needle.isInName(node) || (rights.mayRead(node.acl) && needle.isInData(node)))
    ) {
      if (rows.size === limit) return { rows: byPath(rows), hasMore: true };
      rows.set(node.path, rights.rowOf(node));
      units += node.path.length;
    }
    units += WorkUnits.name;
    const done = units + reach.units + needle.looked / BYTES_A_UNIT;
    if (done < STEP_UNITS) continue;
    yield done;
    units = 0;
    needle.looked = 0;
    reach = new Reach(tree.get(top), rights);
  }
  return { rows: byPath(rows), hasMore: false };
}

/** The znodes that the caller can reach by listing from `top`. Valid until the tree changes. */
class Reach {
  private readonly rights: Rights;
  private readonly topRow: number | undefined;
  /** By row: whether the znode and all its ancestors up to `top` can be listed. */
  private readonly listable = new Map([[0, false]]);

  constructor(top: Znode | undefined, rights: Rights) {
    this.rights = rights;
    this.topRow = top?.row;
    if (top !== undefined) this.listable.set(top.row, rights.mayRead(top.acl));
  }

  get units(): number {
    return this.listable.size * WorkUnits.name;
  }

  has(node: Znode): boolean {
    if (node.row === this.topRow) return true;
    return this.listable.get(node.parentRow) ?? this.judge(node.parent);
  }

  private judge(node: Znode): boolean {
    const unknown: Znode[] = [];
    let known = node;
    for (; !this.listable.has(known.row); known = known.parent) unknown.push(known);
    let isListable = this.listable.get(known.row) === true;
    for (const each of unknown.reverse()) {
      isListable &&= this.rights.mayRead(each.acl);
      this.listable.set(each.row, isListable);
    }
    return isListable;
  }
}

function byPath(rows: ReadonlyMap<string, Row>): Row[] {
  return [...rows.values()].sort((a, b) => (a.path < b.path ? -1 : 1));
}
