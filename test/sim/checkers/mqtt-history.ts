/** What MQTT subscribers may see, derived from the committed transactions without the bridge. */
import type { AclList } from '../../../node/core/tree/acl/acl.ts';
import { DataTree } from '../../../node/core/tree/data-tree.ts';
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
  readonly deletesOwnEphemeral?: boolean;
}

const ROOT: Revision = { kind: 'created', path: '/', zxid: 0, index: 0, version: 0, data: '' };

export class MqttHistory {
  private readonly transactions: Revision[][] = [[ROOT]];
  private readonly byPath = new Map<string, Revision[]>();
  private readonly eventsByFilter = new Map<string | undefined, Revision[]>();

  constructor(committed: readonly HistoryEntry[]) {
    const revisions: Revision[] = [];
    const replica = new Replica(new DataTree(), (kind, node, { zxid, session }) => {
      const { path, version, data } = node;
      const revision = {
        ...{ kind, path, zxid, version },
        index: revisions.length,
        data: data && Buffer.from(data).toString(),
        isPrivate: !isPublic(node.acl),
        deletesOwnEphemeral:
          kind === 'deleted' && node.isEphemeral && node.ephemeralOwner.equals(session),
      };
      revisions.push(revision);
      if (!this.byPath.has(path)) this.byPath.set(path, []);
      this.byPath.get(path)?.push(revision);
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

  /** Whether the znode was private after any transaction from `first` to `last`. */
  wasPrivate(path: string, first: Zxid, last: Zxid): boolean {
    const revisions = this.byPath.get(path) ?? [];
    return revisions.some(
      ({ isPrivate, zxid }, i) =>
        isPrivate && zxid <= last && (revisions[i + 1]?.zxid ?? Number.POSITIVE_INFINITY) > first,
    );
  }
}

export function isPublic(acl: AclList | undefined): boolean {
  return acl === undefined || isAllowed(acl, AclBit.read, ANONYMOUS);
}

/** With a filter, the deletions of a session's ephemerals are sorted and renumbered. */
function eventsOf(transaction: readonly Revision[], filter: PathFilter): Revision[] {
  const events = transaction.filter(({ kind, path }) => kind !== 'acl' && filter.isSelected(path));
  if (filter.fingerprint === undefined || !events.every((it) => it.deletesOwnEphemeral))
    return events;
  return events.sort((a, b) => (a.path < b.path ? -1 : 1)).map((it, index) => ({ ...it, index }));
}
