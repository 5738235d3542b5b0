import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OpCode } from '../../../../node/core/request/op-code.ts';
import { SessionId } from '../../../../node/core/session-id.ts';
import { errorResult, successResult } from '../../../../node/core/tree/txn-result.ts';
import { AuditLog } from '../../../../node/server/sessions/audit-log.ts';

const SESSION = SessionId.fromBigInt(7n);

function setUp() {
  const lines: string[] = [];
  const iterations: Array<() => void> = [];
  const audit = new AuditLog(
    { info: (_, { user, znode, result } = {}) => lines.push(`${user} ${znode} ${result}`) },
    { afterIteration: (action) => iterations.push(action) },
  );
  const connect = (id: string) => ({
    id: SESSION,
    ids: [{ scheme: 'sasl', id }],
    isDisconnected: false,
  });
  const apply = (cxid: number): void =>
    audit.onApplied({
      header: { session: SESSION, cxid, zxid: 1, timeMs: 0 },
      txn: { type: OpCode.delete, path: '/' },
      result: successResult(OpCode.delete, null, null),
    });
  return { audit, lines, iterations, connect, apply };
}

/** The body of a delete request for `/NAME`. */
function deleteBody(name: string): Buffer {
  return Buffer.from(`\0\0\0\x02/${name}\0\0\0\0`);
}

test('after an election, a resent write is logged once and an abandoned one as invoked', () => {
  const { audit, lines, connect, apply } = setUp();
  const [gone, staying] = [connect('gone'), connect('staying')];
  audit.onWrite(gone, 1, OpCode.delete, deleteBody('a'), null);
  audit.onWrite(staying, 1, OpCode.delete, deleteBody('b'), null);
  gone.isDisconnected = true;
  audit.onResumed();
  apply(1);
  apply(1);
  assert.deepEqual(lines, ['gone /a invoked', 'staying /b success']);
});

test('a write keeps the ids that it was sent with, and a malformed one is logged too', () => {
  const { audit, lines, connect, apply } = setUp();
  const client = connect('before');
  audit.onWrite(client, 1, OpCode.delete, deleteBody('a'), null);
  client.ids = connect('after').ids;
  apply(1);
  audit.onWrite(client, 2, OpCode.create, Buffer.of(1), errorResult(-5));
  assert.deepEqual(lines, ['before /a success', 'after undefined failure']);
});

test('a burst is spread over iterations in order, in bounded memory and without a gap', () => {
  const { audit, lines, iterations } = setUp();
  const names = Array.from({ length: 40_000 }, (_, index) => String(index));
  for (const name of names.slice(0, 1000)) audit.onLoginFailed('::1', 'sasl', name);
  assert.equal(lines.length, 128);
  iterations.shift()?.();
  assert.equal(lines.length, 256);
  for (const name of names.slice(1000)) audit.onLoginFailed('::1', 'sasl', name);
  assert.equal(names.length - lines.length, 32_768);
  audit.onExit();
  assert.deepEqual(
    lines.slice(0, -1).map((line) => line.split(' ')[0]),
    names,
  );
});
