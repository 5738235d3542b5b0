/** Finds what changes of ACLs may have done since a given zxid, to data and to visibility. */
import type { DataTree } from '../../../core/tree/data-tree.ts';
import { isInSubtree } from '../../../core/tree/path.ts';
import type { Znode } from '../../../core/tree/table/znode.ts';
import type { Zxid } from '../../../core/zxid.ts';
import type { ChangeRing } from '../change-ring.ts';
import { endOf } from '../event-chain.ts';
import { isPrivate } from '../peer-bridge.ts';
import type { Leadership } from '../start-position.ts';

/** In the order of their rows. Undefined if the leader does not know all of them. */
export function listAclChanges(
  { ring, leadership }: { readonly ring: ChangeRing; readonly leadership: Leadership },
  tree: DataTree,
  path: string,
  after: Zxid,
): Znode[] | undefined {
  // An earlier leader may have had another `picket.mqtt.publish`.
  if (after < leadership.zxid || !ring.hasChangesAfter(endOf(after), path)) return undefined;
  const paths = new Set<string>();
  for (const change of ring.changesAfter(endOf(after)))
    if (change.kind === 'acl' && isInSubtree(change.path, path)) paths.add(change.path);
  return [...paths].flatMap((it) => tree.get(it) ?? []).sort((a, b) => a.row - b.row);
}

/** Whether a znode in the subtree was hidden or revealed. Undefined if only the tree can tell. */
export function hasVisibilityChanged(
  ring: ChangeRing,
  path: string,
  after: Zxid,
): boolean | undefined {
  const isPossible = ring.lastVisibilityZxid > after;
  if (!ring.hasChangesAfter(endOf(after), path)) return isPossible || undefined;
  for (const change of isPossible ? ring.changesAfter(endOf(after)) : [])
    if (change.changesVisibility && isInSubtree(change.path, path)) return true;
  return false;
}

/** The tree records how often an ACL has changed, but not when. */
export function mayHaveChangedVisibility(node: Znode): boolean {
  if (node.row === 0 || !mayHaveBeenPrivate(node)) return false;
  const { parent } = node;
  return mayHaveBeenPrivate(parent) && (node.aversion !== 0 || parent.aversion !== 0);
}

export function mayHaveBeenPrivate(node: Znode): boolean {
  return node.aversion !== 0 || isPrivate(node);
}
