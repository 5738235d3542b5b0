/**
 * Writes are linearizable, shown without the help of zxids: for each key a search over what the
 * clients asked and heard of creates, conditional and unconditional sets and deletes. The keys are
 * leaves below the root, so they are independent of one another. Reads may be stale, and are left
 * to other checkers. Only for the workload that is made for it, which never asks too much of a key.
 */
import { ErrorCode } from '../../../node/core/request/error-code.ts';
import { OpCode } from '../../../node/core/request/op-code.ts';
import { Violation } from '../../../node/lab/checkers/violation.ts';
import type { Operation } from '../../../node/lab/clients/history.ts';
import type { Checker, Scene } from './checker.ts';
import { type Interval, linearize, type Spec } from './wing-gong.ts';

const RULE = 'linearizable writes';
const STATES_MAX = 50_000;
/** Each of them doubles what there is to search. */
const UNKNOWN_MAX = 12;

/** A request for one key and what came of it, as far as that is known. */
export interface RegisterOp {
  readonly type: 'create' | 'set' | 'delete';
  /** -1 matches any; of a create 0. */
  readonly version: number;
  /** The error, or null when nobody knows. */
  readonly err: number | null;
  /** The version after a set that succeeded. */
  readonly newVersion: number | null;
}

/** -1: there is no znode; otherwise its version. */
export const REGISTER: Spec<number, RegisterOp> = {
  initial: -1,
  step(state, op) {
    const [err, next] = carryOut(state, op);
    if (op.err !== null && op.err !== err) return null;
    if (op.newVersion !== null && op.newVersion !== next) return null;
    return next;
  },
};

function carryOut(state: number, { type, version }: RegisterOp): readonly [number, number] {
  if (type === 'create') return state === -1 ? [ErrorCode.ok, 0] : [ErrorCode.nodeExists, state];
  if (state === -1) return [ErrorCode.noNode, state];
  if (version !== -1 && version !== state) return [ErrorCode.badVersion, state];
  return [ErrorCode.ok, type === 'set' ? state + 1 : -1];
}

export class Linearizable implements Checker {
  /** Keys whose history was accepted, and that were too much to search. */
  readonly counts = { ok: 0, undecided: 0 };
  private readonly scene: Pick<Scene, 'plan' | 'history'>;

  constructor(scene: Pick<Scene, 'plan' | 'history'>) {
    this.scene = scene;
  }

  finished(): void {
    if (this.scene.plan.workload !== 'registers') return;
    const histories = new Map<string, Interval<RegisterOp>[]>();
    for (const operation of this.scene.history.operations) {
      const op = registerOpOf(operation);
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
      const text = `the ${history.length} writes of ${path} have no order that explains them`;
      throw new Violation(RULE, text);
    }
    this.counts[verdict] += 1;
  }
}

function registerOpOf({ request, outcome }: Operation): RegisterOp | null {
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
