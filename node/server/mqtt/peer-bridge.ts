/**
 * Connects the server to the MQTT bridge: converts each tree change to a `CommittedChange`,
 * numbered within its transaction, and gives the bridge access to the tree for resyncs.
 */

import type { Ids } from '../../core/request/requests.ts';
import { checkAcl } from '../../core/tree/acl/access.ts';
import { type AclList, Perms } from '../../core/tree/acl/acl.ts';
import type { DataTree } from '../../core/tree/data-tree.ts';
import { parentOf } from '../../core/tree/path.ts';
import { SPECIAL_PATHS } from '../../core/tree/special-znodes.ts';
import { statOf, type Znode } from '../../core/tree/table/znode.ts';
import type { TxnHeader } from '../../core/tree/txn.ts';
import type { Zxid } from '../../core/zxid.ts';
import type { ChangeKind } from '../../storage/replica/replica.ts';
import type { LeaderService } from '../proposals/leader-service.ts';
import { BRIDGE_ID_PATH, newBridgeIdData, parseBridgeId } from './bridge-id.ts';
import type { CommittedChange, TreeSource, ZnodeState } from './committed-change.ts';
import type { PathFilter } from './path-filter.ts';

/** ACLs are checked as for a client without any identity, because subscribers are unknown. */
const ANYONE: Ids = [];

export class ChangeNumbering {
  private zxid: Zxid = -1;
  private index = 0;

  /** The change's data is valid only until the tree changes again. */
  change(kind: ChangeKind, node: Znode, header: TxnHeader, oldAcl?: AclList): CommittedChange {
    this.index = header.zxid === this.zxid ? this.index + 1 : 0;
    this.zxid = header.zxid;
    const isDeleted = kind === 'deleted';
    const isNowPrivate = isPrivate(node);
    const hasFlipped = oldAcl !== undefined && isUnreadable(oldAcl) !== isNowPrivate;
    return {
      zxid: header.zxid,
      index: this.index,
      kind,
      path: node.path,
      data: isDeleted ? null : node.dataView,
      stat: isDeleted ? null : statOf(node),
      timeMs: header.timeMs,
      session: header.session,
      isPrivate: isNowPrivate,
      isOwnEphemeral: node.isEphemeral && node.ephemeralOwner.equals(header.session),
      isHidden: isNowPrivate && hasPrivateParent(node),
      changesVisibility: hasFlipped && hasPrivateParent(node),
      children: hasFlipped ? () => this.privateChildren(node, header) : undefined,
    };
  }

  private *privateChildren(parent: Znode, header: TxnHeader): Generator<CommittedChange> {
    for (const child of parent.children()) {
      if (isPrivate(child)) yield { ...this.change('acl', child, header), changesVisibility: true };
    }
  }
}

/** `tree` is a getter because a snapshot from the leader replaces the tree. */
export function treeSource(tree: () => DataTree): TreeSource {
  return {
    *nodes() {
      for (const node of tree().all()) yield stateOf(node);
    },
    get: (path) => {
      const node = tree().get(path);
      return node && stateOf(node);
    },
    has: (path) => tree().get(path) !== undefined,
    isHidden: (path) => {
      const node = tree().get(path);
      return node !== undefined && isHidden(node);
    },
    // `nodeCount` counts the root twice and includes the unpublished /zookeeper znodes.
    count: () => tree().nodeCount - SPECIAL_PATHS.length,
    lastChangeZxid: (filter) => lastChangeZxid(tree(), filter),
    bridgeId: () => {
      const node = tree().get(BRIDGE_ID_PATH);
      return node === undefined ? undefined : parseBridgeId(node.data, node.mtime);
    },
  };
}

/** Stores a new bridge id if the tree has none. `leader` is null unless this server leads. */
export function assignBridgeId(leader: LeaderService | null): void {
  // The parity of this znode's version is the lease of `picket restart`, and must not change.
  leader?.setDataIfEmpty(BRIDGE_ID_PATH, newBridgeIdData(), 2);
}

/** Blocks the event loop, so for speed it visits only selected znodes and builds no paths. */
function lastChangeZxid(tree: DataTree, { included, hidden, appliesAcls }: PathFilter): Zxid {
  const hiddenRows = new Set(hidden.map((path) => tree.get(path)?.row));
  const parents: Znode[] = [];
  let last = 0;
  const visit = (node: Znode | undefined, isSelected: boolean): void => {
    if (node === undefined || hiddenRows.has(node.row)) return;
    last = Math.max(last, node.pzxid);
    if (node.mzxid > last && !(appliesAcls && wasAlwaysHidden(node))) last = node.mzxid;
    if (isSelected && node.numChildren > 0) parents.push(node);
  };
  for (const root of included) {
    visit(tree.get(root), true);
    // If the subtree was deleted, only the pzxid of an ancestor records that change.
    for (let path = root; path !== '/'; path = parentOf(path))
      visit(tree.get(parentOf(path)), false);
  }
  for (let parent = parents.pop(); parent !== undefined; parent = parents.pop()) {
    for (const child of parent.children()) visit(child, true);
  }
  return last;
}

export function stateOf(node: Znode): ZnodeState {
  return { path: node.path, data: node.data, stat: statOf(node), isPrivate: isPrivate(node) };
}

export function isPrivate(node: Znode): boolean {
  return isUnreadable(node.acl);
}

/** A client without any identity can neither read the znode nor list its name. */
export function isHidden(node: Znode): boolean {
  return isPrivate(node) && hasPrivateParent(node);
}

function wasAlwaysHidden(node: Znode): boolean {
  return isHidden(node) && node.aversion === 0 && node.parent.aversion === 0;
}

function hasPrivateParent(node: Znode): boolean {
  return node.row !== 0 && isPrivate(node.parent);
}

function isUnreadable(acl: AclList): boolean {
  return !checkAcl(acl, Perms.read, ANYONE);
}
