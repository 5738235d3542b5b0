/**
 * Prepares a multi as one atomic transaction. Each operation is validated against the effects of
 * the earlier ones; if one fails, none takes effect.
 */
import type { ErrorTxn, MultiTxn, SingleTxn } from '../tree/txn.ts';
import { ErrorCode } from './error-code.ts';
import { OpCode } from './op-code.ts';
import type { Overlay } from './overlay.ts';
import { errorTxn } from './prepare-scope.ts';
import { CreateMode, isTtlMode, type MultiOp, type MultiRequest } from './requests.ts';

/**
 * On failure, the transaction holds an error for every operation: 0 before the failed one, the
 * actual code for the failed one, and runtimeInconsistency after it.
 */
export function prepareMulti(
  request: MultiRequest,
  overlay: Overlay,
  prepareOp: (op: MultiOp) => SingleTxn,
): MultiTxn | ErrorTxn {
  const mark = overlay.mark();
  const txns: SingleTxn[] = [];
  for (const op of request.ops) {
    const normalized = normalizeCreateType(op);
    if (normalized === null) {
      overlay.rollback(mark);
      return errorTxn(ErrorCode.marshallingError);
    }
    const txn = prepareOp(normalized);
    if (txn.type === OpCode.error) {
      overlay.rollback(mark);
      return buildFailedMulti(request.ops.length, txns.length, txn.err);
    }
    txns.push(txn);
  }
  return { type: OpCode.multi, txns };
}

/**
 * In a multi, the mode determines the kind of create regardless of the op code, as in ZooKeeper
 * (MultiOperationRecord.java, Op.java). A create2 becomes a create, because ZooKeeper servers would
 * skip a create2 in a multi transaction. Returns null for a TTL mode without a TTL, which ZooKeeper
 * cannot prepare either.
 */
function normalizeCreateType(op: MultiOp): MultiOp | null {
  switch (op.type) {
    case OpCode.create:
    case OpCode.create2:
    case OpCode.createContainer:
    case OpCode.createTtl: {
      const { flags } = op;
      if (flags === CreateMode.container) return { ...op, type: OpCode.createContainer, ttlMs: 0 };
      if (!isTtlMode(flags)) return { ...op, type: OpCode.create, ttlMs: 0 };
      return op.type === OpCode.createTtl ? op : null;
    }
    default:
      return op;
  }
}

function buildFailedMulti(count: number, failedIndex: number, err: number): MultiTxn {
  const txns = Array.from({ length: count }, (_, index): SingleTxn => {
    if (index === failedIndex) return { type: OpCode.error, err };
    const otherError = index < failedIndex ? ErrorCode.ok : ErrorCode.runtimeInconsistency;
    return { type: OpCode.error, err: otherError };
  });
  return { type: OpCode.multi, txns };
}
