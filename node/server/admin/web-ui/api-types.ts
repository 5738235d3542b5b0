/**
 * JSON types of the web UI's API, shared by the server and the browser. Times are Unix
 * milliseconds. Zxids and session ids are hex strings, because a browser would round them as
 * numbers.
 */

import type { BoardView } from '../../../core/boards/board-report.ts';
import type { Verdict } from '../../../core/boards/finding.ts';
import type { VoterStatus } from '../../../core/boards/self-care.ts';
import type { ServerStats } from '../../../core/boards/server-stats.ts';
import type { OwnerKind } from '../../../core/tree/owner.ts';
import type { RegistryElement } from '../../isos/api-types.ts';
import type { PeerEvent, RefusalGroup } from '../events/peer-event.ts';

export interface CurrentUser {
  readonly user: string | null;
  /** `user` is the subject of the browser's certificate, so there is no login to end. */
  readonly isCertificate?: boolean;
  /** False if the configuration gives this caller read-only access. */
  readonly isWritable: boolean;
}

export interface Board extends BoardView {
  /** The declared failure domains by kind, such as `rack`. */
  readonly domains: Readonly<Record<string, string>>;
  /** Null if the server is offline, or if it or the leader runs ZooKeeper. */
  readonly stats: ServerStats | null;
}

export interface BoardsResponse {
  readonly timeMs: number;
  /** The sid of the responding server. */
  readonly askedSid: number;
  readonly leaderSid: number | null;
  /** The number of further failures that the quorum tolerates. */
  readonly mayFail: number | null;
  /** The reason why the server is not serving; null if it is. */
  readonly waitsFor: string | null;
  readonly boards: readonly Board[];
  /** The verdict and the problems, as in `picket status`. */
  readonly health: Verdict;
  /** Warnings about failure domains (racks, supplies, switches) that the quorum depends on. */
  readonly risks: readonly string[];
  /** The failure domains whose loss would break the quorum, such as `rack=a`. */
  readonly criticalDomains: readonly string[];
  /** Absent without `picket.voters`, or without a leader. */
  readonly automaticVoters?: VoterStatus;
  /** `current` with a quorum; otherwise `old` (stale, read-only) or `closed` (unavailable). */
  readonly tree: 'current' | 'old' | 'closed';
}

export type ServerSeriesName =
  | 'readsPerSecond'
  | 'writesPerSecond'
  | 'writeLatencyMs'
  | 'clients'
  | 'memoryBytes'
  | 'celsius';

/** One value for each of `timesMs`; null where it is unknown. */
export type Series = readonly (number | null)[];

export interface Samples {
  /** The number of samples since the server started, including the last one here. */
  readonly serial: number;
  readonly timesMs: readonly number[];
  /** Transactions of the whole ensemble. */
  readonly commitsPerSecond: Series;
  readonly servers: readonly ({ readonly sid: number } & Record<ServerSeriesName, Series>)[];
}

export interface EventsResponse {
  readonly events: readonly PeerEvent[];
  readonly refusals: readonly RefusalGroup[];
}

/** `text` if the data is readable UTF-8, otherwise `base64`. Neither is set for null data. */
export interface Content {
  readonly text?: string;
  readonly base64?: string;
}

export interface AclEntry {
  readonly scheme: string;
  readonly id: string;
  readonly perms: number;
  /** Only in requests: `id` is then the user name, and the server computes the hash. */
  readonly password?: string;
}

export interface ZnodeResponse extends Content {
  readonly path: string;
  readonly owner: OwnerKind;
  readonly session: string | null;
  readonly ttlMs: number | null;
  readonly czxid: string;
  readonly mzxid: string;
  readonly ctime: number;
  readonly mtime: number;
  readonly version: number;
  readonly aversion: number;
  readonly acl: readonly AclEntry[];
  /** The caller's permissions on the znode and on its parent, as bits of `Perms`. */
  readonly perms: number;
  readonly parentPerms: number;
}

export interface Row {
  readonly path: string;
  /** Null if the caller may see only the name. */
  readonly stat: {
    readonly bytes: number;
    readonly children: number;
    readonly isEphemeral: boolean;
  } | null;
  /** Only with `values=true`: an excerpt of the data, unless that is binary or unreadable. */
  readonly preview?: string | undefined;
}

export interface Rows {
  readonly rows: readonly Row[];
  readonly hasMore: boolean;
}

export interface Children extends Rows {
  readonly count: number;
  readonly pzxid: string;
}

export type ChangeKind = 'created' | 'data' | 'acl' | 'deleted';

export interface Change {
  readonly id: string;
  readonly kind: ChangeKind;
  readonly path: string;
  readonly timeMs: number;
  readonly zxid: string;
  readonly session: string;
  /** Only with `group=true`: the number of descendants deleted with this znode, if any. */
  readonly descendants?: number;
}

export interface Changes {
  readonly changes: readonly Change[];
  readonly hasMore: boolean;
  /** Changes up to this time may be missing. Null if the server has dropped none. */
  readonly droppedUntilMs: number | null;
}

/** The changed value: the ACL for kind `acl`, otherwise the data. */
export interface Values extends Content {
  readonly acl?: readonly AclEntry[];
}

/** What an undo of a delete leaves out. */
export interface UndoGaps {
  /** The deleted znodes that exist again. They keep their current data and ACL. */
  readonly existing: readonly string[];
  /** The number of descendants that stay deleted, because the caller may not read them. */
  readonly hidden: number;
  /** True if more descendants may have been deleted than the history retains. */
  readonly isPartial: boolean;
}

export interface ChangeDetail extends Change, UndoGaps {
  /** Null if the znode did not or does not exist. */
  readonly before: Values | null;
  readonly after: Values | null;
  /** The history has dropped the data that the znode was created with, so `after` is null. */
  readonly isAfterLost: boolean;
  /** The znode's current value. */
  readonly now: Values | null;
  /** Whether a later change has replaced `after`. */
  readonly isSuperseded: boolean;
  /** The version (or ACL version) of `now`. An undo is conditional on it. */
  readonly version: number;
  /** The number of descendants deleted with this znode, which exist after an undo. */
  readonly below: number;
  /** The ephemeral descendants deleted with this znode, which an undo cannot restore. */
  readonly ephemerals: readonly string[];
  /** The reason why the change cannot be undone; null if it can. */
  readonly obstacle: string | null;
}

export interface SubtreeCount {
  readonly count: number;
  readonly ephemerals: readonly string[];
  /** False if the subtree does not fit in the history, or the caller may not create all of it. */
  readonly isUndoable: boolean;
  /** Whether a delete with `keep=true` can be reverted by `PUT restore`. */
  readonly isRestorable: boolean;
  /** True if only ACLs in this subtree name the caller, so deleting it invalidates the login. */
  readonly endsLogin: boolean;
  /** The latest create or delete in the subtree. A newer one prevents the delete. */
  readonly zxid: string;
}

export interface DeleteResponse {
  /** The parameter of `PUT restore`; absent if the server kept no copy. */
  readonly token?: string;
}

export interface Restoration extends Pick<UndoGaps, 'existing'> {
  /** The number of znodes to create. */
  readonly missing: number;
}

export interface ExportedZnode extends Content {
  /** Relative to the subtree root, whose path is the empty string. */
  readonly path: string;
  readonly isContainer?: boolean;
  /**
   * Omitted if this znode and its parent have the open ACL. An import then uses the parent's ACL.
   */
  readonly acl?: readonly AclEntry[];
}

export interface Export {
  readonly znodes: readonly ExportedZnode[];
  /** Ephemeral and TTL znodes, /zookeeper, and znodes that the caller may not read. */
  readonly skipped: readonly string[];
}

export interface ImportPlan {
  readonly created: readonly string[];
  readonly changed: readonly string[];
  /** The number of znodes that the import leaves unchanged. */
  readonly equal: number;
  /** The existing znodes that keep their ACL, although the file has another. */
  readonly ignoredAcls: readonly string[];
  /** Identifies the compared versions. The import is rejected if they have changed. */
  readonly plan: string;
}

export interface SessionConnection {
  readonly address: string;
  /** Null for an in-process client, which acts for an HTTP or MQTT caller or for the server. */
  readonly port: number | null;
  readonly sinceMs: number;
  /** Null without a verified login. */
  readonly user: string | null;
  readonly watches: number;
  readonly requests: number;
  /** Since an earlier query, or else since the connection began. It includes pings. */
  readonly requestsPerSecond: number;
}

export interface Session {
  readonly id: string;
  readonly timeoutMs: number;
  /**
   * The server that holds the session if `isSidCurrent` is true. Otherwise the server that created
   * it; the session may have moved since.
   */
  readonly sid: number;
  readonly isSidCurrent: boolean;
  /**
   * The time of the session's connection or oldest ephemeral, whichever is earlier. The session may
   * be older, but no server stores when it began.
   */
  readonly sinceMs: number | null;
  readonly ephemerals: number;
  /** A lease of the service registry, which has no connection on any server. */
  readonly isLease: boolean;
  /** Null unless it is connected to the responding server. */
  readonly connection: SessionConnection | null;
}

/** A session's part in a lock. A long `path` is truncated. */
export type LockRole = Pick<Lock, 'path' | 'kind'> & Pick<Contender, 'isHolder' | 'identifier'>;

export interface Sessions {
  /** `lock` is one that the session holds, or else one that it waits for. */
  readonly sessions: readonly (Session & { readonly lock?: LockRole | undefined })[];
  /** The matching sessions on all pages, and those of them connected to the responding server. */
  readonly count: number;
  readonly connected: number;
}

export interface SessionDetail extends Session {
  /** The session's ephemerals that the caller may see. A long list is truncated. */
  readonly paths: readonly string[];
  readonly locks: readonly Lock[];
}

/** `ctime` and the fields after it need READ on the contender's znode. */
export interface Contender {
  readonly path: string;
  readonly isHolder: boolean;
  /** Only in a read-write lock. */
  readonly mode?: 'read' | 'write';
  readonly ctime?: number;
  readonly session?: string;
  /** Its data, if that is text. */
  readonly identifier?: string;
  /** Why it lets healthy contenders of an election go first. */
  readonly problem?: string;
  /** Only if the caller has logged in and the contender is connected to the responding server. */
  readonly address?: string;
}

export interface Lock {
  readonly path: string;
  /** Curator's LeaderSelector and kazoo's Election count as `lock`: they create the same znodes. */
  readonly kind: 'lock' | 'readWrite' | 'semaphore' | 'election';
  readonly layout: 'curator' | 'kazoo' | 'mixed';
  /** The number of permits of a semaphore. Only kazoo stores it. */
  readonly permits?: number;
  /** Holders and waiters, including those that `contenders` omits. */
  readonly count: number;
  /** Holders, then waiters in order. */
  readonly contenders: readonly Contender[];
}

export interface Locks {
  readonly locks: readonly Lock[];
  readonly hasMore: boolean;
}

/** A message of the live stream. A field is present only if it changed. */
export interface LiveMessage {
  readonly boards?: BoardsResponse;
  /** The newest sample; sent with `boards`. */
  readonly samples?: Samples;
  /** Incremented on each event. */
  readonly events?: number;
  readonly znode?: LiveZnode;
  /** Paths in the watched subtree that changed since the last message. */
  readonly paths?: readonly string[];
  /** The id of the newest change in the watched subtree. */
  readonly newest?: string;
  /** The tree changed faster than the history could hold, so `paths` may be incomplete. */
  readonly hasGap?: true;
  /** The state of each path listed in the request's `branches` parameter. */
  readonly branches?: Readonly<Record<string, LiveBranch>>;
}

export type LiveBranch =
  | 'missing'
  | 'forbidden'
  | { readonly pzxid: string; readonly descendants: number };

export type LiveZnode =
  | 'missing'
  | 'forbidden'
  | { readonly mzxid: string; readonly pzxid: string; readonly aversion: number };

/** The Curator-style services under one base path. */
export interface Services {
  readonly services: readonly RegistryElement[];
  readonly hasMore: boolean;
  /** The caller may not list the base path. */
  readonly isHidden: boolean;
}
