/** A committed change as the MQTT bridge receives it: one per znode that a transaction touches. */
import type { SessionId } from '../../core/session-id.ts';
import type { Stat } from '../../core/tree/stat.ts';
import type { Zxid } from '../../core/zxid.ts';
import type { PathFilter } from './path-filter.ts';

export interface CommittedChange {
  readonly zxid: Zxid;
  /** Position among the changes of the same transaction, ascending from 0. */
  readonly index: number;
  /** An `acl` change updates the retained state and has no event. */
  readonly kind: 'created' | 'changed' | 'deleted' | 'acl';
  readonly path: string;
  /** The data after the change; null when deleted, and when the znode's data is null. */
  readonly data: Uint8Array | null;
  /** The Stat after the change; null when deleted. The ring also has null for a hidden znode. */
  readonly stat: Stat | null;
  /** The leader's timestamp from the transaction header, in Unix milliseconds. */
  readonly timeMs: number;
  /** The session that requested the change. */
  readonly session: SessionId;
  /** After the change, `world:anyone` has no READ permission on the znode. */
  readonly isPrivate?: boolean;
  /** The znode is an ephemeral of `session`. */
  readonly isOwnEphemeral?: boolean;
  /** After the change, `world:anyone` may read neither the znode nor its parent. */
  readonly isHidden?: boolean;
  /** This `acl` change has hidden or revealed the znode. */
  readonly changesVisibility?: boolean;
  /** An `acl` change for each child that this one hides or reveals. Call it at once. */
  readonly children?: (() => Iterable<CommittedChange>) | undefined;
}

export interface ZnodeState {
  readonly path: string;
  readonly data: Uint8Array | null;
  readonly stat: Stat;
  /** `world:anyone` has no READ permission. */
  readonly isPrivate?: boolean;
}

/**
 * The committed tree, read during a resync. `nodes` is consumed a few znodes at a time while the
 * tree changes. It must yield every znode that exists for the whole walk, each in its current
 * state, and must tolerate concurrent changes.
 */
export interface TreeSource {
  nodes(): Iterable<ZnodeState>;
  get(path: string): ZnodeState | undefined;
  has(path: string): boolean;
  /** Whether the znode exists, and `world:anyone` may read neither it nor its parent. */
  isHidden?(path: string): boolean;
  /** An upper bound on the number of published znodes. */
  count(): number;
  /** The last change to the data or children of a znode that `filter` selects, or its ancestors. */
  lastChangeZxid(filter: PathFilter): Zxid;
  /** The bridge id (see bridge-id.ts). Undefined until a leader has assigned it. */
  bridgeId(): string | undefined;
  /** The first epoch after the restore that created this ensemble, if one did. */
  restoredEpoch?(): number | undefined;
}

/** Only `nodes` still has the hidden znodes, so that a walk can pause between them. */
export function withoutHidden(source: TreeSource): TreeSource {
  return {
    nodes: () => source.nodes(),
    get: (path) => (source.isHidden?.(path) ? undefined : source.get(path)),
    has: (path) => source.has(path) && !source.isHidden?.(path),
    count: () => source.count(),
    lastChangeZxid: (filter) => source.lastChangeZxid(filter),
    bridgeId: () => source.bridgeId(),
    restoredEpoch: () => source.restoredEpoch?.(),
  };
}
