import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../../node/core/request/error-code.ts';
import { OpCode } from '../../../node/core/request/op-code.ts';
import { Violation } from '../../../node/tools/lab/checkers/violation.ts';
import { HistoryBuilder } from '../../helpers/sim/history-builder.ts';
import { Linearizable, REGISTER, type RegisterOp } from '../../sim/checkers/linearizable.ts';
import { type Interval, linearize } from '../../sim/checkers/wing-gong.ts';

const STATES_MAX = 10_000;

/**
 * An operation from `from` to `to`, where `?` means that no response arrived. `text` is the type,
 * the expected version and the result: `ok`, the new version or an error code.
 */
function op(from: number, to: number | '?', text: string): Interval<RegisterOp> {
  const [type = '', version = '-1', result = 'ok'] = text.split(' ');
  const isUnknown = to === '?';
  const err = isUnknown ? null : result === 'ok' || /^\d+$/.test(result) ? 0 : Number(result);
  return {
    invokedMs: from,
    doneMs: isUnknown ? Infinity : to,
    op: {
      type: type === 'set' || type === 'delete' ? type : 'create',
      version: Number(version),
      err,
      newVersion: isUnknown || !/^\d+$/.test(result) ? null : Number(result),
    },
  };
}

function verdict(...history: Interval<RegisterOp>[]): string {
  return linearize(history, REGISTER, STATES_MAX);
}

test('finds a linearization, even if calls overlap', () => {
  assert.equal(verdict(), 'ok');
  assert.equal(verdict(op(0, 1, 'create'), op(2, 3, 'set -1 1'), op(4, 5, 'delete 1')), 'ok');
  // The set that was invoked last took effect first.
  assert.equal(verdict(op(0, 1, 'create'), op(2, 9, 'set -1 2'), op(3, 8, 'set -1 1')), 'ok');
  assert.equal(verdict(op(0, 9, 'set -1 1'), op(1, 8, 'create')), 'ok');
});

test('detects two conditional sets that both succeed on the same version', () => {
  const both = [op(2, 5, 'set 0 1'), op(3, 6, 'set 0 1')];
  assert.equal(verdict(op(0, 1, 'create'), ...both), 'violated');
});

test('detects a result that ignores an earlier completed write', () => {
  assert.equal(verdict(op(0, 1, 'create'), op(2, 3, 'create -1 ok')), 'violated');
  assert.equal(verdict(op(0, 1, 'create'), op(2, 3, 'set -1 -101')), 'violated');
  assert.equal(verdict(op(0, 1, 'create'), op(2, 3, 'set -1 2'), op(4, 5, 'set -1 1')), 'violated');
});

test('an operation without a response takes effect at most once', () => {
  const lost = op(2, '?', 'set -1');
  assert.equal(verdict(op(0, 1, 'create'), lost, op(3, 4, 'set -1 1')), 'ok');
  assert.equal(verdict(op(0, 1, 'create'), lost, op(3, 4, 'set -1 2')), 'ok');
  assert.equal(verdict(op(0, 1, 'create'), lost, op(3, 4, 'set -1 3')), 'violated');
  assert.equal(verdict(op(0, 1, 'create'), op(3, 4, 'set -1 2'), op(5, '?', 'set -1')), 'violated');
});

test('returns undecided if the search is too large', () => {
  const many = Array.from({ length: 12 }, () => op(0, 100, 'set -1'));
  const impossible = op(200, 201, 'set -1 99');
  assert.equal(linearize([op(0, 1, 'create'), ...many, impossible], REGISTER, 100), 'undecided');
});

test('checks each key separately, and names the key in a violation', () => {
  const builder = new HistoryBuilder({ workload: 'registers' });
  const [a, b] = [builder.session('c1', 1), builder.session('c2', 2)];
  const del = (path: string) => ({ type: OpCode.delete, path, version: -1 }) as const;
  builder.addResponse(builder.addRequest(a, del('/r1'), 0), 1, ErrorCode.noNode, 1);
  builder.addResponse(builder.addRequest(b, del('/r2'), 2), 1, ErrorCode.noNode, 3);
  const checker = new Linearizable(builder.scene);
  checker.finish();
  assert.deepEqual(checker.counts, { ok: 2, undecided: 0 });
  builder.addResponse(builder.addRequest(b, del('/r2'), 4), 1, {}, 5);
  assert.throws(
    () => new Linearizable(builder.scene).finish(),
    (error) => {
      return error instanceof Violation && /the 2 writes of \/r2/.test(error.message);
    },
  );
});
