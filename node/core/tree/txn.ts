/**
 * Transactions, as stored in the journal and applied by every server. A transaction states absolute
 * results (the new version, the final path), so applying it involves no decisions. The records are
 * ZooKeeper's (zookeeper.jute); `type` is the op code in the transaction header.
 */
import type { OpCode } from '../request/op-code.ts';
import type { SessionId } from '../session-id.ts';
import type { Zxid } from '../zxid.ts';
import type { AclList } from './acl/acl.ts';

export interface TxnHeader {
  readonly session: SessionId;
  readonly cxid: number;
  readonly zxid: Zxid;
  /** The leader's wall clock, in milliseconds since the Unix epoch. */
  readonly timeMs: number;
}

/** Null data is distinct from empty data, and the difference is preserved. */
export type Data = Uint8Array | null;

export interface CreateTxn {
  readonly type: typeof OpCode.create | typeof OpCode.create2;
  readonly path: string;
  readonly data: Data;
  readonly acl: AclList;
  readonly ephemeral: boolean;
  /** The parent's stored cversion after this create; -1 in ZooKeeper 3.3 logs. */
  readonly parentCversion: number;
}
export interface CreateContainerTxn {
  readonly type: typeof OpCode.createContainer;
  readonly path: string;
  readonly data: Data;
  readonly acl: AclList;
  readonly parentCversion: number;
}
export interface CreateTtlTxn {
  readonly type: typeof OpCode.createTtl;
  readonly path: string;
  readonly data: Data;
  readonly acl: AclList;
  readonly parentCversion: number;
  readonly ttlMs: number;
}
export interface DeleteTxn {
  readonly type: typeof OpCode.delete | typeof OpCode.deleteContainer;
  readonly path: string;
}
export interface SetDataTxn {
  readonly type: typeof OpCode.setData | typeof OpCode.reconfig;
  readonly path: string;
  readonly data: Data;
  /** The version after the change. */
  readonly version: number;
}
export interface SetAclTxn {
  readonly type: typeof OpCode.setAcl;
  readonly path: string;
  readonly acl: AclList;
  /** The aversion after the change. */
  readonly aversion: number;
}
export interface CheckVersionTxn {
  readonly type: typeof OpCode.check;
  readonly path: string;
  readonly version: number;
}
export interface CreateSessionTxn {
  readonly type: typeof OpCode.createSession;
  readonly timeoutMs: number;
}
export interface CloseSessionTxn {
  readonly type: typeof OpCode.closeSession;
  /** The ephemerals to delete; null if the list is omitted (too long, or ZooKeeper before 3.6). */
  readonly paths: readonly string[] | null;
}
export interface ErrorTxn {
  readonly type: typeof OpCode.error;
  readonly err: number;
}
/** Atomic. If an operation failed, `txns` holds an ErrorTxn for every operation. */
export interface MultiTxn {
  readonly type: typeof OpCode.multi;
  readonly txns: readonly SingleTxn[];
}

export type SingleTxn =
  | CreateTxn
  | CreateContainerTxn
  | CreateTtlTxn
  | DeleteTxn
  | SetDataTxn
  | SetAclTxn
  | CheckVersionTxn
  | CreateSessionTxn
  | CloseSessionTxn
  | ErrorTxn;
export type Txn = SingleTxn | MultiTxn;
