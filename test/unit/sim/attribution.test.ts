/** Attributing transactions to writes, even if a client has reused an xid. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../../node/core/request/error-code.ts';
import { OpCode } from '../../../node/core/request/op-code.ts';
import type { Request } from '../../../node/core/request/requests.ts';
import type { Txn } from '../../../node/core/tree/txn.ts';
import { Attribution } from '../../../node/tools/lab/checkers/attribution.ts';
import type { Operation } from '../../../node/tools/lab/clients/history.ts';
import { HistoryBuilder, zxidOf } from '../../helpers/sim/history-builder.ts';

const FAILED: Txn = { type: OpCode.error, err: ErrorCode.noNode };

function setDataRequest(text: string): Request {
  return { type: OpCode.setData, path: '/a', data: Buffer.from(text), version: -1 };
}

function setDataTxn(text: string): Txn {
  return { type: OpCode.setData, path: '/a', data: Buffer.from(text), version: 1 };
}

class Fixture {
  readonly builder = new HistoryBuilder();
  readonly session = this.builder.session('c1', 1);

  /** Sends a request with xid 1, as on a new connection. */
  addRequest(request: Request): Operation {
    const operation = { ...this.builder.addRequest(this.session, request), xid: 1 };
    this.builder.history.operations.splice(-1, 1, operation);
    return operation;
  }

  get attribution(): Attribution {
    return new Attribution(this.builder.history.operations, this.builder.agreement.committed);
  }
}

test('matches a transaction to a write by its response, or else by its request', () => {
  const fixture = new Fixture();
  const [lost, answered, late] = [
    fixture.addRequest(setDataRequest('1')),
    fixture.addRequest(setDataRequest('2')),
    fixture.addRequest(setDataRequest('3')),
  ];
  for (const text of ['3', '2']) fixture.builder.commit(fixture.session, 1, setDataTxn(text));
  fixture.builder.addResponse(answered, zxidOf(2), {});
  const { zxids, writes } = fixture.attribution;
  assert.deepEqual(
    [lost, answered, late].map((write) => zxids.get(write)),
    [undefined, zxidOf(2), zxidOf(1)],
  );
  assert.equal(writes.get(zxidOf(1)), late);
});

test('a failed transaction that matches several writes is ambiguous', () => {
  const fixture = new Fixture();
  fixture.addRequest(setDataRequest('1'));
  fixture.builder.commit(fixture.session, 1, FAILED);
  assert.equal(fixture.attribution.ambiguous.size, 0);
  fixture.addRequest(setDataRequest('2'));
  assert.deepEqual([...fixture.attribution.ambiguous], [zxidOf(1)]);
});

test('detects a write that was applied twice', () => {
  const fixture = new Fixture();
  const write = fixture.addRequest(setDataRequest('1'));
  for (let i = 0; i < 2; i += 1) fixture.builder.commit(fixture.session, 1, setDataTxn('1'));
  assert.deepEqual(fixture.attribution.duplicates, [{ zxid: zxidOf(2), write }]);
});
