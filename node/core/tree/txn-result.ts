/**
 * The result of applying a transaction: the part of the response that depends on the tree. Every
 * server computes it, but only the one with the client's connection sends a response.
 */
import { ErrorCode } from '../request/error-code.ts';
import { OpCode } from '../request/op-code.ts';
import type { Stat } from './stat.ts';

export interface TxnResult {
  /** The op code of the transaction (create 1, create2 15, delete 2 ...); -1 for a failed one. */
  readonly type: number;
  /** An error code (`ErrorCode`); 0 when the transaction took effect. */
  readonly err: number;
  /** The path that was created, with its sequence suffix; null except for the four creates. */
  readonly path: string | null;
  /** For create2, createContainer, createTtl, setData, setAcl and reconfig; null otherwise. */
  readonly stat: Stat | null;
  /** One for each operation of a multi, in order; null otherwise. */
  readonly results: readonly TxnResult[] | null;
  /** Only for a reconfiguration: the text of the new configuration. */
  readonly data?: Uint8Array | null;
}

/** `path` is set for a create, and `stat` if the response includes one. */
export function successResult(type: number, path: string | null, stat: Stat | null): TxnResult {
  return { type, err: ErrorCode.ok, path, stat, results: null };
}

export function errorResult(err: number): TxnResult {
  return { type: OpCode.error, err, path: null, stat: null, results: null };
}

/** Whether the write was rejected because its session has another connection now. */
export function isSessionMoved({ err, results }: TxnResult): boolean {
  return (results?.[0]?.err ?? err) === ErrorCode.sessionMoved;
}
