/** What MQTT subscribers may see, derived from the committed transactions without the bridge. */
import type { AclList } from '../../../node/core/tree/acl/acl.ts';
import { DataTree } from '../../../node/core/tree/data-tree.ts';
import { isInSubtree } from '../../../node/core/tree/path.ts';
import type { Znode } from '../../../node/core/tree/table/znode.ts';
import type { TxnHeader } from '../../../node/core/tree/txn.ts';
import type { HistoryEntry } from '../../../node/core/zab/history.ts';
import type { Zxid } from '../../../node/core/zxid.ts';
import type { PathFilter } from '../../../node/server/mqtt/path-filter.ts';
import { type ChangeKind, Replica } from '../../../node/storage/replica/replica.ts';
import { AclBit, isAllowed } from '../../../node/tools/lab/checkers/access-model.ts';
import { ANONYMOUS } from '../../../node/tools/lab/clients/identity.ts';

/** A change, and the znode after it. */
export interface Revision {
  readonly kind: ChangeKind;
  readonly path: string;
  readonly zxid: Zxid;
  readonly index: number;
  readonly version: number;
  readonly data: string | null;
  readonly isPrivate?: boolean;
  readonly isHidden?: boolean;
  readonly deletesOwnEphemeral?: boolean;
}

const ROOT: Revision = { kind: 'created', path: '/', zxid: 0, index: 0, version: 0, data: '' };

export class MqttHistory {
  /** The revisions that hid or revealed a znode. They have no events. */
  readonly visibilityChanges: Revision[] = [];
  private readonly transactions: Revision[][] = [[ROOT]];
  private readonly byPath = new Map<string, Revision[]>();
  private readonly eventsByFilter = new Map<string | undefined, Revision[]>();

  constructor(committed: readonly HistoryEntry[]) {
    const revisions: Revision[] = [];
    const record = (kind: ChangeKind, node: Znode, { zxid, session }: TxnHeader): void => {
      const { path, version, data } = node;
      const revision = {
        ...{ kind, path, zxid, version },
        index: revisions.length,
        data: data && Buffer.from(data).toString(),
        isPrivate: !isPublic(node.acl),
        isHidden: isHidden(node),
        deletesOwnEphemeral:
          kind === 'deleted' && node.isEphemeral && node.ephemeralOwner.equals(session),
      };
      revisions.push(revision);
      const wasHidden = this.byPath.get(path)?.at(-1)?.isHidden ?? false;
      if (kind === 'acl' && wasHidden !== revision.isHidden) this.visibilityChanges.push(revision);
      if (!this.byPath.has(path)) this.byPath.set(path, []);
      this.byPath.get(path)?.push(revision);
    };
    const replica = new Replica(new DataTree(), (kind, node, header) => {
      record(kind, node, header);
      if (kind === 'acl') for (const child of node.children()) record(kind, child, header);
    });
    for (const entry of committed) {
      replica.apply(entry);
      if (revisions.length > 0) this.transactions.push(revisions.splice(0));
    }
  }

  /** In the order of publication, beginning with the root's creation. */
  events(filter: PathFilter): readonly Revision[] {
    const events =
      this.eventsByFilter.get(filter.fingerprint) ??
      this.transactions.flatMap((revisions) => eventsOf(revisions, filter));
    this.eventsByFilter.set(filter.fingerprint, events);
    return events;
  }

  /** Whether the znode's name was public at any time from transaction `first` to `last`. */
  wasVisible(path: string, first: Zxid, last: Zxid): boolean {
    const revisions = this.byPath.get(path) ?? [];
    const isVisible = ({ isHidden, kind, zxid }: Revision, i: number): boolean => {
      const next = kind === 'deleted' ? zxid : (revisions[i + 1]?.zxid ?? Number.POSITIVE_INFINITY);
      return !isHidden && zxid <= last && (zxid >= first || next > first);
    };
    return path === '/' || revisions.some(isVisible);
  }

  /** Whether events alone do not determine the znode, because an ACL has hidden or revealed it. */
  hasChangedVisibility(path: string): boolean {
    return this.visibilityChanges.some((it) => it.path === path);
  }

  /** The last write of each znode in the subtree that is published in the end. */
  lastWrites(filter: PathFilter, root: string): Revision[] {
    const writes = new Map([['/', ROOT]]);
    for (const [path, revisions] of this.byPath) {
      const write = revisions.findLast(({ kind }) => kind !== 'acl');
      if (write && write.kind !== 'deleted' && !revisions.at(-1)?.isHidden) writes.set(path, write);
    }
    return [...writes.values()].filter(
      (it) => filter.isSelected(it.path) && isInSubtree(it.path, root),
    );
  }

  /**
   * Whether the znode was private after any transaction from `first` to `last`. One that is created
   * hidden does not count, because it leaves the events of an earlier one at its path as they were.
   */
  wasPrivate(path: string, first: Zxid, last: Zxid): boolean {
    const revisions = this.byPath.get(path) ?? [];
    return revisions.some(
      (it, i) =>
        it.isPrivate &&
        (!it.isHidden || this.visibilityChanges.includes(it)) &&
        it.zxid <= last &&
        (revisions[i + 1]?.zxid ?? Number.POSITIVE_INFINITY) > first,
    );
  }
}

export function isPublic(acl: AclList | undefined): boolean {
  return acl === undefined || isAllowed(acl, AclBit.read, ANONYMOUS);
}

export function isHidden(node: Znode): boolean {
  return node.path !== '/' && !isPublic(node.acl) && !isPublic(node.parent.acl);
}

/** The deletions of a session's ephemerals are sorted and renumbered. */
function eventsOf(transaction: readonly Revision[], filter: PathFilter): Revision[] {
  const events = transaction.filter(
    (it) => it.kind !== 'acl' && !it.isHidden && filter.isSelected(it.path),
  );
  if (!events.every((it) => it.deletesOwnEphemeral)) return events;
  return events.sort((a, b) => (a.path < b.path ? -1 : 1)).map((it, index) => ({ ...it, index }));
}
