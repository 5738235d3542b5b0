/** A client may send the `inherit` ACL only while the leader of its connection resolves it. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  decodeConnectResponse,
  encodeConnectRequest,
  PASSWORD_BYTES,
} from '../../../../node/common/jute/connect.ts';
import { OpCode } from '../../../../node/core/request/op-code.ts';
import { NO_SESSION } from '../../../../node/core/session-id.ts';
import { INHERITED_ACL } from '../../../../node/core/tree/acl/inheritance.ts';
import { ClientServiceHarness, TIMEOUT_MS } from '../../../helpers/clients/client-bench.ts';
import { create, setData } from '../../../helpers/tree/tree-driver.ts';

function connect(bench: ClientServiceHarness, wantsInheritance: boolean) {
  const client = bench.connect();
  const request = encodeConnectRequest({
    protocolVersion: 0,
    lastZxidSeen: 0,
    timeoutMs: TIMEOUT_MS,
    session: NO_SESSION,
    password: new Uint8Array(PASSWORD_BYTES),
    readOnly: false,
    hasReadOnly: true,
    wantsReplay: true,
    wantsInheritance,
  });
  client.socket.emit('data', Buffer.from(request));
  bench.clock.time.runFor(0);
  bench.commitSession();
  bench.clock.time.runFor(0);
  const nextFrame = (): Buffer => {
    client.connection.flush();
    return Buffer.from(client.socket.parser.next() ?? []);
  };
  return {
    client,
    nextFrame,
    isPromised: decodeConnectResponse(nextFrame()).inheritsAcls === true,
  };
}

function changeLeader(bench: ClientServiceHarness, lacksInheritance: boolean): void {
  bench.loseLeader();
  Object.assign(bench.upstream, { lacksInheritance });
  bench.connectLeader();
}

test('an older leader gets no request of a client that relies on inheritance', () => {
  const bench = new ClientServiceHarness();
  const [asking, older] = [connect(bench, true), connect(bench, false)];
  assert.deepEqual([asking.isPromised, older.isPromised], [true, false]);
  changeLeader(bench, false);
  asking.client.send(1, create('/b', 0, INHERITED_ACL));
  asking.client.send(2, setData('/a', 'after the create'));
  assert.ok(bench.forwarded.includes(`2:${OpCode.setData}`));
  changeLeader(bench, true);
  assert.deepEqual(bench.forwarded, []);
  assert.deepEqual([asking.client.isOpen, older.client.isOpen], [false, true]);
});

test('a client that has asked learns of a newer leader without reconnecting', () => {
  const bench = new ClientServiceHarness();
  changeLeader(bench, true);
  const [asking, older] = [connect(bench, true), connect(bench, false)];
  assert.equal(asking.isPromised, false);
  changeLeader(bench, false);
  assert.deepEqual([...asking.nextFrame().subarray(-2)], [0, 1]);
  assert.equal(older.nextFrame().length, 0);
});
