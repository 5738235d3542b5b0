/** In-process sessions are local until their first write, regardless of the configuration. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OpCode } from '../../../../node/core/request/op-code.ts';
import type { Request } from '../../../../node/core/request/requests.ts';
import { ClientServiceHarness, TIMEOUT_MS } from '../../../helpers/clients/client-bench.ts';

const SET: Request = { type: OpCode.setData, path: '/a', data: null, version: -1 };
const READ: Request = { type: OpCode.exists, path: '/a', watch: false };
const CLOSE: Request = { type: OpCode.closeSession };
const SESSION = `0:${OpCode.createSession}`;

test('reading and closing send nothing to the leader', () => {
  const harness = new ClientServiceHarness();
  const testClient = harness.inProcessClient();
  testClient.send(1, READ);
  testClient.send(2, CLOSE);
  assert.deepEqual(testClient.replies(), ['1@1', '2@1']);
  assert.deepEqual(harness.forwarded, []);
  assert.equal(harness.clients.localSessions?.size, 0);
});

test('only the first write upgrades the session', () => {
  const harness = new ClientServiceHarness();
  const testClient = harness.inProcessClient();
  for (const xid of [1, 2]) testClient.send(xid, SET);
  testClient.send(3, READ);
  assert.deepEqual(harness.forwarded, [SESSION, '1:5', '2:5']);
  harness.commitSession();
  harness.commitSetData(testClient, 1, 1);
  harness.commitSetData(testClient, 2, 2);
  assert.deepEqual(testClient.replies(), ['1@3', '2@4', '3@4']);
  testClient.send(4, CLOSE);
  assert.equal(harness.forwarded.at(-1), `4:${OpCode.closeSession}`);
});

test('an upgrade lost with its leader is resent before its write', () => {
  const harness = new ClientServiceHarness();
  const testClient = harness.inProcessClient();
  testClient.send(1, SET);
  harness.loseLeader();
  harness.connectLeader();
  assert.deepEqual(harness.forwarded, [SESSION, '1:5']);
  harness.commitSession();
  harness.commitSetData(testClient, 1, 1);
  assert.deepEqual(testClient.replies(), ['1@3']);
});

test('an in-process session survives a leader change, and expires when idle', () => {
  const harness = new ClientServiceHarness();
  const [idle, testClient] = [harness.inProcessClient(), harness.inProcessClient()];
  for (let ms = 0; ms < 2 * TIMEOUT_MS; ms += TIMEOUT_MS / 2) {
    testClient.send(1, READ);
    harness.clock.time.runFor(TIMEOUT_MS / 2);
  }
  assert.deepEqual([idle.isOpen, testClient.isOpen], [false, true]);
  testClient.send(2, READ);
  testClient.replies();
  harness.loseLeader();
  harness.connectLeader();
  testClient.send(3, READ);
  assert.deepEqual(testClient.replies(), ['3@1']);
  assert.deepEqual(harness.forwarded, []);
});

test('the sessions of other clients stay global', () => {
  const harness = new ClientServiceHarness();
  harness.inProcessClient();
  const testClient = harness.connect();
  testClient.sendConnectRequest();
  assert.deepEqual(harness.forwarded, [SESSION]);
  harness.commitSession();
  testClient.readConnectResponse();
  testClient.send(1, SET);
  assert.deepEqual(harness.forwarded, [SESSION, '1:5']);
});
