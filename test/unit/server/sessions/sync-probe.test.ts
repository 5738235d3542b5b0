/** Replies to the sync probe, and backpressure while syncs wait for their confirmation. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { JuteReader } from '../../../../node/common/jute/reader.ts';
import { decodePathReply, decodeReplyHeader } from '../../../../node/common/jute/reply-decoder.ts';
import { OpCode } from '../../../../node/core/request/op-code.ts';
import { SYNC_CONFIRMED_PATH, SYNC_PROBE_PATH } from '../../../../node/core/request/sync-probe.ts';
import { ClientServiceHarness, type TestClient } from '../../../helpers/clients/client-bench.ts';

const PROBE = { type: OpCode.sync, path: SYNC_PROBE_PATH } as const;

function nextPath({ connection, socket }: TestClient): string | null {
  connection.flush();
  const frame = socket.parser.next();
  if (frame === null) return null;
  const reader = new JuteReader(Buffer.from(frame));
  decodeReplyHeader(reader);
  return decodePathReply(reader);
}

test('a resent probe is answered according to the leader that served it', () => {
  const harness = new ClientServiceHarness();
  const client = harness.client();
  for (const isConfirmed of [true, false]) {
    client.send(1, PROBE);
    harness.loseLeader();
    harness.connectLeader();
    harness.clients.syncDone(isConfirmed);
    assert.equal(nextPath(client), isConfirmed ? SYNC_CONFIRMED_PATH : SYNC_PROBE_PATH);
  }
});

test('a probe that a later write completes is not confirmed', () => {
  const harness = new ClientServiceHarness();
  const client = harness.client();
  client.send(1, PROBE);
  client.send(2, { type: OpCode.setData, path: '/a', data: null, version: -1 });
  harness.loseLeader();
  harness.commitSetData(client, 2, 1);
  assert.equal(nextPath(client), SYNC_PROBE_PATH);
});

test('a probe gets no reply if its session is closed first', () => {
  const harness = new ClientServiceHarness();
  const client = harness.client();
  client.send(1, PROBE);
  harness.apply(client.session, 0, { type: OpCode.closeSession, paths: [] });
  harness.clients.syncDone(true);
  assert.deepEqual([nextPath(client), client.isOpen], [null, false]);
});

for (const [limit, path, sent] of [
  ['number', '/a', 600],
  ['size', `/${'a'.repeat(50_000)}`, 200],
] as const) {
  test(`the server stops reading at a limit on the ${limit} of waiting syncs`, () => {
    const harness = new ClientServiceHarness();
    const client = harness.client();
    for (let xid = 1; xid <= sent; xid += 1) client.send(xid, { type: OpCode.sync, path });
    harness.clock.time.runFor(10);
    const read = harness.forwarded.length;
    assert.ok(read < sent, `${read} syncs were read`);
    for (let i = 0; i < read; i += 1) {
      harness.clients.syncDone(true);
      assert.equal(nextPath(client), path);
    }
    harness.clock.time.runFor(10);
    assert.equal(harness.forwarded.length, sent);
  });
}
