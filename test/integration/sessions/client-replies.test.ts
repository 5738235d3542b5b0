/** A single server's replies in edge cases, checked at the wire level. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { readIds } from '../../../node/common/jute/records.ts';
import { decodeWatcherEvent } from '../../../node/common/jute/reply-decoder.ts';
import { Xid } from '../../../node/common/jute/xids.ts';
import { ErrorCode } from '../../../node/core/request/error-code.ts';
import { OpCode } from '../../../node/core/request/op-code.ts';
import type { Request } from '../../../node/core/request/requests.ts';
import { type AclList, OPEN_ACL_UNSAFE } from '../../../node/core/tree/acl/acl.ts';
import { WireClient } from '../../helpers/clients/wire-client.ts';
import { PicketEnsemble } from '../../helpers/servers/picket.ts';

const PING: Request = { type: OpCode.ping };

let ensemble: PicketEnsemble;

before(async () => {
  ensemble = await PicketEnsemble.start(1);
});

after(() => ensemble.stop());

async function openSession(): Promise<WireClient> {
  const connection = await WireClient.open(ensemble.server(1).clientPort);
  const response = await connection.handshake();
  assert.ok(response !== null && response.timeoutMs > 0);
  return connection;
}

function rawRequest(xid: number, opCode: number, hex: string): Buffer {
  const body = Buffer.from(hex, 'hex');
  const frame = Buffer.alloc(12 + body.length);
  frame.writeInt32BE(8 + body.length, 0);
  frame.writeInt32BE(xid, 4);
  frame.writeInt32BE(opCode, 8);
  frame.set(body, 12);
  return frame;
}

function buildCreate(path: string, acl: AclList): Request {
  return { type: OpCode.create, path, data: null, acl, flags: 0, ttlMs: 0 };
}

test('a malformed read or sync gets an in-order error, and the connection stays open', async () => {
  const connection = await openSession();
  connection.sendRaw(
    Buffer.concat([
      rawRequest(1, OpCode.getData, '000000022f61'),
      rawRequest(2, OpCode.sync, ''),
      rawRequest(3, OpCode.getChildren, '00ffffff'),
    ]),
  );
  for (const xid of [1, 2, 3]) {
    const reply = await connection.reply();
    assert.deepEqual([reply?.xid, reply?.err], [xid, ErrorCode.marshallingError]);
  }
  assert.equal((await connection.call(Xid.ping, PING))?.err, ErrorCode.ok);
  connection.drop();
});

test('an unknown op code gets a reply without a zxid, then the connection closes', async () => {
  const connection = await openSession();
  connection.sendRaw(rawRequest(7, 99, ''));
  const reply = await connection.reply();
  assert.deepEqual([reply?.xid, reply?.zxid, reply?.err], [7, -1, ErrorCode.unimplemented]);
  await connection.awaitClosed();
});

test('authenticating twice with the same credentials adds one id', async () => {
  const connection = await openSession();
  const auth: Request = { type: OpCode.auth, scheme: 'digest', auth: Buffer.from('bob:pw') };
  await connection.call(Xid.auth, auth);
  await connection.call(Xid.auth, auth);
  const reply = await connection.call(1, { type: OpCode.whoAmI });
  assert.ok(reply !== null);
  assert.deepEqual(
    readIds(reply.body).map(({ scheme, id }) => `${scheme}:${id}`),
    ['ip:127.0.0.1', 'digest:bob'],
  );
  connection.drop();
});

test('a client gets no watch events for znodes that it cannot read', async () => {
  const watcher = await openSession();
  const writer = await openSession();
  const ownerAcl: AclList = [{ perms: 31, id: { scheme: 'auth', id: '' } }];
  await writer.call(Xid.auth, { type: OpCode.auth, scheme: 'digest', auth: Buffer.from('eve:pw') });
  assert.equal((await writer.call(1, buildCreate('/hall', OPEN_ACL_UNSAFE)))?.err, ErrorCode.ok);
  await watcher.call(1, { type: OpCode.addWatch, path: '/hall', mode: 1 });
  assert.equal((await writer.call(2, buildCreate('/hall/secret', ownerAcl)))?.err, ErrorCode.ok);
  const set: Request = { type: OpCode.setData, path: '/hall/secret', data: null, version: -1 };
  assert.equal((await writer.call(3, set))?.err, ErrorCode.ok);
  assert.equal((await writer.call(4, buildCreate('/hall/poster', OPEN_ACL_UNSAFE)))?.err, 0);
  const event = await watcher.reply();
  assert.equal(event?.xid, Xid.notification);
  assert.equal(event && decodeWatcherEvent(event.body).path, '/hall/poster');
  watcher.drop();
  writer.drop();
});

test('without SASL, a SASL request gets an immediate reply with no token or zxid', async () => {
  const connection = await openSession();
  connection.sendRaw(rawRequest(3, OpCode.sasl, '00000002abcd'));
  const reply = await connection.reply();
  assert.deepEqual([reply?.xid, reply?.zxid, reply?.err], [3, 0, ErrorCode.ok]);
  assert.equal(reply?.body.bufferOrNull(), null);
  assert.equal((await connection.call(Xid.ping, PING))?.err, ErrorCode.ok);
  connection.sendRaw(rawRequest(4, OpCode.sasl, 'ffffffff'));
  connection.send(Xid.ping, PING);
  assert.equal(await connection.reply(), null);
});

test('a ping reply always has the ping xid', async () => {
  const connection = await openSession();
  assert.equal((await connection.call(7, PING))?.xid, Xid.ping);
  connection.drop();
});

test('a rejected reconfig consumes a zxid, like every failed write', async () => {
  const connection = await openSession();
  const names = { joiningServers: null, leavingServers: '1', newMembers: null };
  const request: Request = { type: OpCode.reconfig, ...names, configVersion: -1 };
  const before = await connection.call(1, { type: OpCode.whoAmI });
  const reply = await connection.call(2, request);
  assert.equal(reply?.err, ErrorCode.reconfigDisabled);
  assert.equal(reply?.zxid, (before?.zxid ?? 0) + 1);
  connection.drop();
});
