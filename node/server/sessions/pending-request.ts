/** A session's request that has no reply yet. */
import type { Ids, ReadRequest } from '../../core/request/requests.ts';
import type { TxnResult } from '../../core/tree/txn-result.ts';

export type Pending =
  | {
      readonly kind: 'write';
      readonly xid: number;
      /** Its number in the transaction: see core/request/cxid.ts. */
      readonly cxid: number;
      readonly opCode: number;
      /** Kept, with the client's auth `ids`, in case the write must be resent to a new leader. */
      readonly body: Buffer;
      readonly ids: Ids;
      readonly startMs: number;
      /** Set once it has been resent to a second leader. */
      isResent?: true;
    }
  | {
      readonly kind: 'sync';
      readonly xid: number;
      readonly path: string;
      readonly body: Buffer;
      readonly ids: Ids;
      readonly startMs: number;
    }
  | {
      readonly kind: 'read';
      readonly xid: number;
      readonly request: ReadRequest;
      readonly startMs: number;
      /** How many requests this read counts as. Set by the queue: see `readWeight`. */
      weight?: number;
    }
  | { readonly kind: 'ping'; readonly xid: number; readonly startMs: number; isAnswered?: true }
  /** A write whose result is known locally, so it was not sent to the leader. */
  | {
      readonly kind: 'unsent';
      readonly xid: number;
      readonly opCode: number;
      readonly result: TxnResult;
      readonly startMs: number;
    }
  /** A closeSession for a local session. */
  | { readonly kind: 'close'; readonly xid: number; readonly startMs: number }
  /** An in-order error reply; `isLast` closes the connection after it. */
  | {
      readonly kind: 'refusal';
      readonly xid: number;
      readonly err: number;
      readonly isLast: boolean;
    };

export type PendingRead = Extract<Pending, { readonly kind: 'read' }>;
