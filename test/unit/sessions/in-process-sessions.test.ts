/** In-process sessions are local until their first write, regardless of the configuration. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OpCode } from '../../../node/core/request/op-code.ts';
import type { Request } from '../../../node/core/request/requests.ts';
import { ClientBench, TIMEOUT_MS } from '../../helpers/clients/client-bench.ts';

const SET: Request = { type: OpCode.setData, path: '/a', data: null, version: -1 };
const READ: Request = { type: OpCode.exists, path: '/a', watch: false };
const CLOSE: Request = { type: OpCode.closeSession };
const SESSION = `0:${OpCode.createSession}`;

test('reading and closing send nothing to the leader', () => {
  const bench = new ClientBench();
  const caller = bench.inProcessCaller();
  caller.send(1, READ);
  caller.send(2, CLOSE);
  assert.deepEqual(caller.replies(), ['1@1', '2@1']);
  assert.deepEqual(bench.forwarded, []);
  assert.equal(bench.clients.localSessions?.size, 0);
});

test('only the first write upgrades the session', () => {
  const bench = new ClientBench();
  const caller = bench.inProcessCaller();
  for (const xid of [1, 2]) caller.send(xid, SET);
  caller.send(3, READ);
  assert.deepEqual(bench.forwarded, [SESSION, '1:5', '2:5']);
  bench.sessionMade();
  bench.found(caller, 1, 1);
  bench.found(caller, 2, 2);
  assert.deepEqual(caller.replies(), ['1@3', '2@4', '3@4']);
  caller.send(4, CLOSE);
  assert.equal(bench.forwarded.at(-1), `4:${OpCode.closeSession}`);
});

test('an upgrade lost with its leader is resent before its write', () => {
  const bench = new ClientBench();
  const caller = bench.inProcessCaller();
  caller.send(1, SET);
  bench.lose();
  bench.gain();
  assert.deepEqual(bench.forwarded, [SESSION, '1:5']);
  bench.sessionMade();
  bench.found(caller, 1, 1);
  assert.deepEqual(caller.replies(), ['1@3']);
});

test('an in-process session survives a leader change, and expires when idle', () => {
  const bench = new ClientBench();
  const [silent, caller] = [bench.inProcessCaller(), bench.inProcessCaller()];
  for (let ms = 0; ms < 2 * TIMEOUT_MS; ms += TIMEOUT_MS / 2) {
    caller.send(1, READ);
    bench.clock.time.runFor(TIMEOUT_MS / 2);
  }
  assert.deepEqual([silent.isOpen, caller.isOpen], [false, true]);
  caller.send(2, READ);
  caller.replies();
  bench.lose();
  bench.gain();
  caller.send(3, READ);
  assert.deepEqual(caller.replies(), ['3@1']);
  assert.deepEqual(bench.forwarded, []);
});

test('the sessions of other clients stay global', () => {
  const bench = new ClientBench();
  bench.inProcessCaller();
  const caller = bench.connect();
  caller.hello();
  assert.deepEqual(bench.forwarded, [SESSION]);
  bench.sessionMade();
  caller.readConnectResponse();
  caller.send(1, SET);
  assert.deepEqual(bench.forwarded, [SESSION, '1:5']);
});
