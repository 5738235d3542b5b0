/**
 * Checks that writes are linearizable without using zxids: for each key, it searches the clients'
 * history of creates, conditional and unconditional sets, and deletes. Keys are leaves under the
 * root, so they are independent. Reads may be stale and are left to other checkers. It applies only
 * to the `registers` workload, which keeps each key's history short.
 */
import { ErrorCode } from '../../../node/core/request/error-code.ts';
import { OpCode } from '../../../node/core/request/op-code.ts';
import { Violation } from '../../../node/tools/lab/checkers/violation.ts';
import type { Operation } from '../../../node/tools/lab/clients/history.ts';
import type { Checker, CheckerContext } from './checker.ts';
import { type Interval, linearize, type Spec } from './wing-gong.ts';

const RULE = 'linearizable writes';
const STATES_MAX = 50_000;
/** Each operation with an unknown outcome doubles the search space. */
const UNKNOWN_MAX = 12;

/** A request for one key, with its outcome if known. */
export interface RegisterOp {
  readonly type: 'create' | 'set' | 'delete';
  /** -1 matches any version; 0 for a create. */
  readonly version: number;
  /** The error code, or null if the outcome is unknown. */
  readonly err: number | null;
  /** The version after a set that succeeded. */
  readonly newVersion: number | null;
}

/** The state is the znode's version, or -1 if it does not exist. */
export const REGISTER: Spec<number, RegisterOp> = {
  initial: -1,
  step(state, op) {
    const [err, next] = execute(state, op);
    if (op.err !== null && op.err !== err) return null;
    if (op.newVersion !== null && op.newVersion !== next) return null;
    return next;
  },
};

function execute(state: number, { type, version }: RegisterOp): readonly [number, number] {
  if (type === 'create') return state === -1 ? [ErrorCode.ok, 0] : [ErrorCode.nodeExists, state];
  if (state === -1) return [ErrorCode.noNode, state];
  if (version !== -1 && version !== state) return [ErrorCode.badVersion, state];
  return [ErrorCode.ok, type === 'set' ? state + 1 : -1];
}

export class Linearizable implements Checker {
  /** Keys whose history was accepted, and keys whose search was too large. */
  readonly counts = { ok: 0, undecided: 0 };
  private readonly scene: Pick<CheckerContext, 'plan' | 'history'>;

  constructor(scene: Pick<CheckerContext, 'plan' | 'history'>) {
    this.scene = scene;
  }

  finish(): void {
    if (this.scene.plan.workload !== 'registers') return;
    const histories = new Map<string, Interval<RegisterOp>[]>();
    for (const operation of this.scene.history.operations) {
      const op = toRegisterOp(operation);
      if (op === null || !('path' in operation.request)) continue;
      const { path } = operation.request;
      const isUnknown = op.err === null;
      const { invokedMs, doneMs } = operation;
      const interval = { invokedMs, doneMs: isUnknown ? Infinity : doneMs, op };
      const history = histories.get(path);
      if (history === undefined) histories.set(path, [interval]);
      else history.push(interval);
    }
    for (const [path, history] of histories) this.check(path, history);
  }

  private check(path: string, history: readonly Interval<RegisterOp>[]): void {
    const unknown = history.filter(({ op }) => op.err === null).length;
    const verdict = unknown > UNKNOWN_MAX ? 'undecided' : linearize(history, REGISTER, STATES_MAX);
    if (verdict === 'violated') {
      const text = `the ${history.length} writes of ${path} are not linearizable`;
      throw new Violation(RULE, text);
    }
    this.counts[verdict] += 1;
  }
}

function toRegisterOp({ request, outcome }: Operation): RegisterOp | null {
  const err = outcome.type === 'ok' ? ErrorCode.ok : outcome.type === 'error' ? outcome.err : null;
  switch (request.type) {
    case OpCode.create2:
      return { type: 'create', version: 0, err, newVersion: null };
    case OpCode.delete:
      return { type: 'delete', version: request.version, err, newVersion: null };
    case OpCode.setData: {
      const newVersion = outcome.type === 'ok' ? (outcome.result.stat?.version ?? null) : null;
      return { type: 'set', version: request.version, err, newVersion };
    }
    default:
      return null;
  }
}
