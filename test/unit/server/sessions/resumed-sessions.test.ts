/** A session that moves between connections: its timeout, and the fence behind it. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../../../node/core/request/error-code.ts';
import { OpCode } from '../../../../node/core/request/op-code.ts';
import { ClientServiceHarness, TIMEOUT_MS } from '../../../helpers/clients/client-bench.ts';

const SET = { type: OpCode.setData, path: '/a', data: null, version: -1 } as const;
const MOVED = { type: OpCode.error, err: ErrorCode.sessionMoved } as const;

test('a resumed session gets at most its stored timeout', () => {
  const harness = new ClientServiceHarness(['minSessionTimeout=40000']);
  const { session } = harness.resume(harness.client());
  assert.equal(harness.clients.connectedSession(session)?.timeoutMs, TIMEOUT_MS);
});

test('a write through another server closes the connection, unless it came too late', () => {
  const harness = new ClientServiceHarness();
  const client = harness.client();
  harness.apply(client.session, 1, MOVED);
  harness.apply(client.session, 2, { type: OpCode.multi, txns: [MOVED] });
  assert.ok(client.isOpen);
  harness.commitSetData(client, 3, 1);
  assert.ok(!client.isOpen);
});

test("another connection's write is not taken for one with the same xid", () => {
  const [first, second, third] = [1, 2, 3].map(
    (sid) => new ClientServiceHarness([], undefined, sid),
  );
  assert.ok(first && second && third);
  const original = first.client();
  const clients = [original, second.resume(original), third.resume(original)];
  for (const client of clients) client.send(1, SET);
  const cxids = [first, second, third].map((it) => Number.parseInt(it.forwarded.at(-1) ?? '', 10));
  assert.equal(new Set(cxids).size, 3);
  for (const harness of [first, second, third]) harness.commitSetData(original, cxids[1] ?? 0, 1);
  assert.deepEqual(
    clients.map((it) => it.isOpen && it.replies()),
    [false, ['1@2'], false],
  );
});

test("a closed connection's queued writes outlast neither the leader nor a new handshake", () => {
  for (const isResumed of [false, true]) {
    const lines = ['request_throttle_drop_stale=false', 'request_throttle_max_requests=1'];
    const harness = new ClientServiceHarness(lines);
    const client = harness.client();
    for (const xid of [1, 2]) client.send(xid, SET);
    client.socket.destroy();
    if (isResumed) harness.resume(client);
    else harness.loseLeader();
    harness.commitSetData(client, 1, 1);
    if (!isResumed) harness.connectLeader();
    harness.clock.time.runFor(1000);
    assert.ok(!harness.forwarded.includes('2:5'));
  }
});
