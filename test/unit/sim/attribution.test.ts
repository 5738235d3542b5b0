/** Attributing transactions to writes, even if a client has reused an xid. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../../node/core/request/error-code.ts';
import { OpCode } from '../../../node/core/request/op-code.ts';
import type { Request } from '../../../node/core/request/requests.ts';
import type { Txn } from '../../../node/core/tree/txn.ts';
import { Attribution } from '../../../node/lab/checkers/attribution.ts';
import type { Operation } from '../../../node/lab/clients/history.ts';
import { HistoryBuilder, zxidOf } from '../../helpers/sim/history-builder.ts';

const FAILED: Txn = { type: OpCode.error, err: ErrorCode.noNode };

function set(text: string): Request {
  return { type: OpCode.setData, path: '/a', data: Buffer.from(text), version: -1 };
}

function hasSet(text: string): Txn {
  return { type: OpCode.setData, path: '/a', data: Buffer.from(text), version: 1 };
}

class Bench {
  readonly builder = new HistoryBuilder();
  readonly session = this.builder.session('c1', 1);

  /** Sends a request with xid 1, as on a new connection. */
  ask(request: Request): Operation {
    const operation = { ...this.builder.ask(this.session, request), xid: 1 };
    this.builder.history.operations.splice(-1, 1, operation);
    return operation;
  }

  get attribution(): Attribution {
    return new Attribution(this.builder.history.operations, this.builder.agreement.committed);
  }
}

test('attributes by the response, or by the request if there was none', () => {
  const bench = new Bench();
  const [lost, answered, late] = [bench.ask(set('1')), bench.ask(set('2')), bench.ask(set('3'))];
  for (const text of ['3', '2']) bench.builder.commit(bench.session, 1, hasSet(text));
  bench.builder.answer(answered, zxidOf(2), {});
  const { zxids, writes } = bench.attribution;
  assert.deepEqual(
    [lost, answered, late].map((write) => zxids.get(write)),
    [undefined, zxidOf(2), zxidOf(1)],
  );
  assert.equal(writes.get(zxidOf(1)), late);
});

test('does not attribute a failure that matches several writes', () => {
  const bench = new Bench();
  bench.ask(set('1'));
  bench.builder.commit(bench.session, 1, FAILED);
  assert.equal(bench.attribution.unclear.size, 0);
  bench.ask(set('2'));
  assert.deepEqual([...bench.attribution.unclear], [zxidOf(1)]);
});

test('detects a write that was applied twice', () => {
  const bench = new Bench();
  const write = bench.ask(set('1'));
  for (let i = 0; i < 2; i += 1) bench.builder.commit(bench.session, 1, hasSet('1'));
  assert.deepEqual(bench.attribution.repeated, [{ zxid: zxidOf(2), write }]);
});
