/** Context, options and shared state for preparing requests. */

import { invariant } from '../invariant.ts';
import { LIMITS, type Limits } from '../limits.ts';
import type { SessionId } from '../session-id.ts';
import { isAccessPath } from '../tree/access-znodes.ts';
import { aclBytes, checkAcl, fixupAcl } from '../tree/acl/access.ts';
import type { AclList } from '../tree/acl/acl.ts';
import type { DataTree } from '../tree/data-tree.ts';
import type { QuotaExcess } from '../tree/quota.ts';
import type { ErrorTxn } from '../tree/txn.ts';
import type { MembershipRules } from '../zab/membership/change-membership.ts';
import type { Configurations } from '../zab/membership/configurations.ts';
import type { QuorumVerifier } from '../zab/quorum-verifier.ts';
import type { Zxid } from '../zxid.ts';
import { ErrorCode } from './error-code.ts';
import { OpCode } from './op-code.ts';
import type { Overlay } from './overlay.ts';
import type { Ids } from './requests.ts';

export interface PrepareContext {
  readonly session: SessionId;
  readonly ids: Ids;
  /** The zxid of the transaction, larger than all earlier ones. */
  readonly zxid: Zxid;
  /** The time in the transaction's header; no check depends on it. */
  readonly timeMs: number;
  /** The session tracker's result: `ok`, `sessionExpired` or `sessionMoved`. */
  readonly sessionError: ErrorCode;
  /** The error for creating an ephemeral. Set for a local session, which cannot own one. */
  readonly ephemeralError?: ErrorCode;
}

export type TxnSizes = Pick<Limits, 'txnBytesMax' | 'closeSessionBytesMax'>;

/** What the leader knows about its ensemble. */
export interface ReconfigState {
  readonly configurations: Pick<Configurations, 'committed' | 'pending' | 'visibleVersion'>;
  /** Whether the leader and its synchronized followers are a quorum according to `verifier`. */
  isQuorumSynced(verifier: QuorumVerifier): boolean;
  /**
   * The sid of a connected server that does not support reconfiguration, and is a voter now or in
   * `verifier`.
   */
  findVoterWithoutReconfig(verifier: QuorumVerifier): number | undefined;
}

export interface ReconfigOptions extends MembershipRules {
  /** Null on a standalone server. */
  readonly state: ReconfigState | null;
  /** Called with the reason for a refusal, if the error code alone does not explain it. */
  readonly onRefused: (reason: string) => void;
}

export interface PrepareOptions {
  /** ZooKeeper's `skipACL`: permissions are not checked, but ACLs must still be valid. */
  readonly skipAcl: boolean;
  /** Whether the ensemble is closed right now. Default: false. */
  readonly isClosed?: (() => boolean) | undefined;
  /** The optional schemes that any client may name in an ACL. Default: none. */
  readonly aclSchemes?: readonly string[] | undefined;
  /** ZooKeeper's `letAnySaslUserDoX`. */
  readonly anySaslUser?: string | undefined;
  /** ZooKeeper's `extendedTypesEnabled`, default true. If false, createTTL is unimplemented. */
  readonly hasTtlNodes?: boolean;
  /** ZooKeeper's `enforceQuota`, default true. */
  readonly enforcesQuota?: boolean;
  /** Called for each exceeded quota, enforced or not. */
  readonly onQuotaExcess?: (excess: QuotaExcess) => void;
  /** Called for each write that a hard quota rejects. */
  readonly onQuotaError?: (path: string) => void;
  /** Returns true if the tree has reached its memory limit. Default: no limit. */
  readonly isTreeFull?: (tree: DataTree) => boolean;
  /** Default: `LIMITS`. */
  readonly sizes?: TxnSizes;
  /** Present only with `reconfigEnabled`. */
  readonly reconfig?: ReconfigOptions | undefined;
}

/** State shared by the prepare functions. Reused for all requests, to avoid allocations. */
export class PrepareScope {
  readonly overlay: Overlay;
  readonly options: PrepareOptions;
  /** The zxid of the last reconfiguration prepared. Zab may not list it as `pending` yet. */
  reconfigZxid: Zxid = 0;
  private readonly tree: DataTree;
  private current: PrepareContext | null = null;
  /** Bytes left for this request's ACLs. Expanding `auth` can enlarge every ACL in a multi. */
  private aclBytesLeft = 0;

  constructor(tree: DataTree, overlay: Overlay, options: PrepareOptions) {
    this.tree = tree;
    this.overlay = overlay;
    this.options = options;
  }

  /** Call before preparing each request. */
  begin(context: PrepareContext): void {
    this.current = context;
    this.aclBytesLeft = this.sizes.txnBytesMax;
  }

  get context(): PrepareContext {
    invariant(this.current !== null, 'begin() was called before preparing a request');
    return this.current;
  }

  /** Size limit of a closeSession's path list. Above it, each server finds the paths itself. */
  get closeSessionBytesMax(): number {
    return this.sizes.closeSessionBytesMax;
  }

  /** Whether `acl` grants the caller any of the permission bits in `perm`. */
  isAllowed(acl: AclList, perm: number): boolean {
    const { skipAcl, anySaslUser } = this.options;
    return skipAcl || checkAcl(acl, perm, this.context.ids, anySaslUser);
  }

  /** Returns the ACL to store for the one that the client sent, or an error code. */
  fixAcl(acl: AclList | null): AclList | ErrorCode {
    const fixed = fixupAcl(acl, this.context.ids, this.aclBytesLeft, this.options.aclSchemes);
    if (typeof fixed !== 'number') this.aclBytesLeft -= aclBytes(fixed);
    return fixed;
  }

  /**
   * Returns an error if this growth at `path` exceeds a hard quota or the tree's memory limit. The
   * memory limit yields SystemError, which every client library recognizes. On an unknown code such
   * as QuotaExceeded, kazoo 2.8 closes its connection permanently and the application hangs.
   */
  growthError(path: string, bytesDiff: number, countDiff: number): ErrorCode {
    // A full tree must still admit the clients that can empty it.
    if (isAccessPath(path)) return ErrorCode.ok;
    const isGrowing = bytesDiff > 0 || countDiff > 0;
    if (isGrowing && this.options.isTreeFull?.(this.tree) === true) return ErrorCode.systemError;
    const { enforcesQuota = true, onQuotaExcess } = this.options;
    const verdict = this.tree.quotas.check(path, bytesDiff, countDiff, onQuotaExcess);
    if (!enforcesQuota || verdict !== 'hardExceeded') return ErrorCode.ok;
    this.options.onQuotaError?.(path);
    return ErrorCode.quotaExceeded;
  }

  private get sizes(): TxnSizes {
    return this.options.sizes ?? LIMITS;
  }
}

export function errorTxn(err: ErrorCode): ErrorTxn {
  return { type: OpCode.error, err };
}
