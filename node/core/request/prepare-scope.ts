/** What a preparation is told and what it works with. */

import { invariant } from '../invariant.ts';
import { LIMITS, type Limits } from '../limits.ts';
import type { SessionId } from '../session-id.ts';
import { aclBytes, checkAcl, fixupAcl } from '../tree/acl/access.ts';
import type { AclList } from '../tree/acl/acl.ts';
import type { DataTree } from '../tree/data-tree.ts';
import type { QuotaExcess } from '../tree/quota.ts';
import type { ErrorTxn } from '../tree/txn.ts';
import type { Zxid } from '../zxid.ts';
import { ErrorCode } from './error-code.ts';
import { OpCode } from './op-code.ts';
import type { Overlay } from './overlay.ts';
import type { Ids } from './requests.ts';

export interface PrepareContext {
  /** Who asks: the session of the transaction's header. */
  readonly session: SessionId;
  readonly ids: Ids;
  /** The zxid of the transaction, larger than that of any before. */
  readonly zxid: Zxid;
  /** The time in the transaction's header; no check depends on it. */
  readonly timeMs: number;
  /** What the session tracker says: `ok`, `sessionExpired` or `sessionMoved`. */
  readonly sessionError: ErrorCode;
  /** Why the session can own no ephemeral, although it may write: it is local to some peer. */
  readonly ephemeralError?: ErrorCode;
}

export type TxnSizes = Pick<Limits, 'txnBytesMax' | 'closeSessionBytesMax'>;

export interface PrepareOptions {
  /** ZooKeeper's `skipACL`: permissions are not checked; the lists still have to be valid. */
  readonly skipAcl: boolean;
  /** ZooKeeper's `extendedTypesEnabled`, on unless said: createTTL is unimplemented without it. */
  readonly hasTtlNodes?: boolean;
  /** ZooKeeper's `enforceQuota`, on unless said. */
  readonly hasQuotas?: boolean;
  /** Hears of each exceeded quota, enforced or not. */
  readonly onQuotaExcess?: (excess: QuotaExcess) => void;
  /** True when there is no memory for more; never, unless said. */
  readonly isTreeFull?: (tree: DataTree) => boolean;
  /** `LIMITS`, unless said: what bounds the size of a transaction. */
  readonly sizes?: TxnSizes;
}

/**
 * What the functions that prepare a request work with. One object serves all requests, because a
 * leader has many.
 */
export class PrepareScope {
  readonly overlay: Overlay;
  readonly options: PrepareOptions;
  private readonly tree: DataTree;
  private present: PrepareContext | null = null;
  /**
   * Bytes left for all lists of a request: a multi of many small operations can hold as many large
   * lists.
   */
  private aclBytesLeft = 0;

  constructor(tree: DataTree, overlay: Overlay, options: PrepareOptions) {
    this.tree = tree;
    this.overlay = overlay;
    this.options = options;
  }

  /** The next request is about to be prepared. */
  begin(context: PrepareContext): void {
    this.present = context;
    this.aclBytesLeft = this.sizes.txnBytesMax;
  }

  get context(): PrepareContext {
    invariant(this.present !== null, 'a preparation has begun');
    return this.present;
  }

  /** The paths of a closeSession, in bytes; beyond, it lists none. */
  get closeSessionBytesMax(): number {
    return this.sizes.closeSessionBytesMax;
  }

  /** True when the caller has one of the permission bits `perm` by the list `acl`. */
  may(acl: AclList, perm: number): boolean {
    return this.options.skipAcl || checkAcl(acl, perm, this.context.ids);
  }

  /** The list to store for the one that was sent; an error code when it cannot be stored. */
  fixAcl(acl: AclList | null): AclList | ErrorCode {
    const fixed = fixupAcl(acl, this.context.ids, this.aclBytesLeft);
    if (typeof fixed !== 'number') this.aclBytesLeft -= aclBytes(fixed);
    return fixed;
  }

  /**
   * The error that forbids this growth at `path`: a hard quota is exceeded, or the memory is full.
   * Full memory is a SystemError because every client library knows that code: on a code that it
   * does not know, such as QuotaExceeded, kazoo 2.8 ends its connection for good, and the program
   * hangs.
   */
  growthError(path: string, bytesDiff: number, countDiff: number): ErrorCode {
    const isMore = bytesDiff > 0 || countDiff > 0;
    if (isMore && this.options.isTreeFull?.(this.tree) === true) return ErrorCode.systemError;
    const { hasQuotas = true, onQuotaExcess } = this.options;
    const verdict = this.tree.quotas.check(path, bytesDiff, countDiff, onQuotaExcess);
    return hasQuotas && verdict === 'hardExceeded' ? ErrorCode.quotaExceeded : ErrorCode.ok;
  }

  private get sizes(): TxnSizes {
    return this.options.sizes ?? LIMITS;
  }
}

export function errorTxn(err: ErrorCode): ErrorTxn {
  return { type: OpCode.error, err };
}
