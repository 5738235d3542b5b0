/**
 * Visits a subtree in the order of the znode table's rows. A znode keeps its row, so a row number
 * is all that is needed to continue later, however the tree has changed.
 */
import type { DataTree } from '../../../core/tree/data-tree.ts';
import type { Znode } from '../../../core/tree/table/znode.ts';

/** A smaller subtree is listed for each page. A larger one is filtered out of the whole table. */
const LISTED_MAX = 2048;
/** Bounds the time of one scan. A step is a look at a znode or at one of its ancestors. */
const STEPS_MAX = 16_384;

/**
 * Starts at `firstRow`, and stops at the first znode that `accept` declines. Returns the row from
 * which to continue, or undefined at the end.
 */
export function scanSubtree(
  tree: DataTree,
  path: string,
  firstRow: number,
  accept: (node: Znode) => boolean,
): number | undefined {
  const root = tree.get(path);
  if (root === undefined) return undefined;
  let steps = 0;
  for (const node of root.descendants < LISTED_MAX ? list(root, firstRow) : tree.all(firstRow)) {
    if (steps >= STEPS_MAX) return node.row;
    let ancestor = node;
    for (; ancestor.row !== root.row && ancestor.row !== 0; steps += 1) ancestor = ancestor.parent;
    if (ancestor.row === root.row && !accept(node)) return node.row;
  }
  return undefined;
}

function list(root: Znode, firstRow: number): Znode[] {
  const nodes = [root];
  for (const node of nodes) if (node.numChildren > 0) nodes.push(...node.children());
  return nodes.filter(({ row }) => row >= firstRow).sort((a, b) => a.row - b.row);
}
