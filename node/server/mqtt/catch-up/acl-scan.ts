/** Selects the znodes whose data may have become private or public since a given zxid. */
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

export function mayHaveBeenPrivate(node: Znode): boolean {
  return node.aversion !== 0 || isPrivate(node);
}
