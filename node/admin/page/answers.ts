/**
 * The JSON that the page's calls send and take, as types that the server and the browser share.
 * Times are milliseconds since 1970. Zxids and session ids are hexadecimal texts, because a browser
 * would round them as numbers.
 */
import type { BoardView } from '../../core/boards/board-report.ts';
import type { OwnerKind } from '../../core/tree/owner.ts';

export interface Me {
  /** Null without a login. */
  readonly user: string | null;
  /** False where the configuration lets this caller only look. */
  readonly isWritable: boolean;
}

export interface Boards {
  readonly timeMs: number;
  readonly askedSid: number;
  readonly leaderSid: number | null;
  readonly mayFail: number | null;
  /** Why the peer does not serve; null when it does. */
  readonly waitsFor: string | null;
  readonly boards: readonly BoardView[];
  /** Sentences about the racks, supplies or switches that must not fail. */
  readonly risks: readonly string[];
  /** Without a quorum the tree is `old` in read-only mode, and `closed` otherwise. */
  readonly tree: 'current' | 'old' | 'closed';
}

export interface PeerEvent {
  readonly timeMs: number;
  readonly kind: 'fault' | 'recovery' | 'election' | 'warning';
  readonly text: string;
  /** How often a warning was repeated; `timeMs` is the last time. */
  readonly count: number;
}

/** `text` where the data are readable UTF-8, else `base64`; neither where they are null. */
export interface Content {
  readonly text?: string;
  readonly base64?: string;
}

export interface AclEntry {
  readonly scheme: string;
  readonly id: string;
  readonly perms: number;
  /** In a request only: `id` is then the user, and the server makes the hash. */
  readonly password?: string;
}

export interface ZnodeAnswer extends Content {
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
  /** Null where the caller may see the name only. */
  readonly stat: {
    readonly bytes: number;
    readonly children: number;
    readonly isEphemeral: boolean;
  } | null;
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
}

export interface Changes {
  readonly changes: readonly Change[];
  readonly hasMore: boolean;
}

/** What a change is about: the ACL for the kind `acl`, else the data. */
export interface Values extends Content {
  readonly acl?: readonly AclEntry[];
}

export interface ChangeDetail extends Change {
  /** Null where the znode did not, or does not, exist. */
  readonly before: Values | null;
  readonly after: Values | null;
  readonly now: Values | null;
  /** Whether a later change has replaced `after`. */
  readonly isSuperseded: boolean;
  /** The version, or ACL version, of `now`: an undo is written against it. */
  readonly version: number;
  /** Znodes below that were deleted with this one, and that an undo brings back too. */
  readonly below: number;
  /** More may have been deleted below it than the peer remembers. */
  readonly isPartial: boolean;
  /** Why it cannot be undone; null when it can. */
  readonly obstacle: string | null;
}

export interface SubtreeCount {
  readonly count: number;
  readonly ephemerals: readonly string[];
  /** False where the peer cannot remember so much, or the caller may not create all of it. */
  readonly isUndoable: boolean;
  /** No ACL outside the subtree names the caller. */
  readonly endsLogin: boolean;
  /** The last change anywhere in the subtree: a delete is refused after a later one. */
  readonly zxid: string;
}

export interface ExportedZnode extends Content {
  /** Relative to the top of the subtree, which is the empty text. */
  readonly path: string;
  readonly isContainer?: boolean;
  /** Left out where it is open like the parent's. Without one, an import takes the parent's. */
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
  readonly equal: number;
  /** Stands for the versions that were compared: an import is refused when they have changed. */
  readonly plan: string;
}

/** One message of the live stream. Each field comes when it has changed. */
export interface Live {
  readonly boards?: Boards;
  /** Counts up with each event. */
  readonly events?: number;
  readonly znode?: LiveZnode;
  /** Paths at or below the stream's own that have changed since the last message. */
  readonly paths?: readonly string[];
  /** The id of the newest change there. */
  readonly newest?: string;
}

export type LiveZnode =
  | 'missing'
  | 'forbidden'
  | { readonly mzxid: string; readonly pzxid: string; readonly aversion: number };
