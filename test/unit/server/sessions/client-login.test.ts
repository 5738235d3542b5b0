/** Logins while a server has no leader, on virtual time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { JaasFile } from '../../../../node/common/config/jaas.ts';
import { loadConfig } from '../../../../node/common/config/load-config.ts';
import { CLIENT_SERVICE, DigestMd5Client } from '../../../../node/common/formats/digest-md5.ts';
import { Xid } from '../../../../node/common/jute/xids.ts';
import { OpCode } from '../../../../node/core/request/op-code.ts';
import { readJaasUsers } from '../../../../node/server/sessions/access/user-table.ts';
import { ClientServiceHarness, type TestClient } from '../../../helpers/clients/client-bench.ts';
import { encodeSaslFrame, LOGIN_MODULE } from '../../../helpers/clients/login-client.ts';

const SET_DATA = { type: OpCode.setData, path: '/a', data: null, version: -1 } as const;
/** The reply header and the length of the token. */
const TOKEN_OFFSET = 20;

function exchange(client: TestClient, token: Uint8Array): Buffer {
  client.socket.emit('data', encodeSaslFrame(1, token));
  client.connection.flush();
  const frame = client.socket.parser.next();
  assert.ok(frame !== null, 'the reply is immediate');
  return Buffer.from(frame).subarray(TOKEN_OFFSET);
}

function createSaslHarness(lines: readonly string[] = []): ClientServiceHarness {
  const bench = new ClientServiceHarness(lines);
  const { config } = loadConfig('dataDir=/d\nclientPort=2181', { file: 'zoo.cfg' });
  const jaas = new JaasFile('jaas.conf', `Server { ${LOGIN_MODULE} user_bob="secret"; };`);
  bench.clients.access.setJaasUsers(readJaasUsers(jaas, config));
  return bench;
}

test('a SASL login completes during an election, and later writes carry its id', () => {
  const bench = createSaslHarness();
  const [other, client] = [bench.client(), bench.client()];
  const digest = new DigestMd5Client(CLIENT_SERVICE, { username: 'bob', password: 'secret' });
  const challenge = exchange(client, Buffer.alloc(0));
  bench.loseLeader();
  other.send(7, SET_DATA);
  digest.verify(exchange(client, digest.respond(challenge)));
  client.send(1, SET_DATA);
  assert.deepEqual(bench.forwarded, []);
  bench.connectLeader();
  const [write] = bench.clients.sessionOf(client.connection)?.pendingRequests() ?? [];
  assert.deepEqual(write?.kind === 'write' && write.ids.at(-1), { scheme: 'sasl', id: 'bob' });
});

test('requests that wait out an election still need the login, which is never throttled', () => {
  const required = ['enforce.auth.enabled=true', 'enforce.auth.schemes=digest'];
  const bench = new ClientServiceHarness([
    ...required,
    'throttled_op_wait_time=10',
    'request_throttle_drop_stale=false',
  ]);
  const [anonymous, bob] = [bench.connect(), bench.connect()];
  for (const client of [anonymous, bob]) client.sendConnectRequest();
  bench.loseLeader();
  bob.send(Xid.auth, { type: OpCode.auth, scheme: 'digest', auth: Buffer.from('bob:secret') });
  bench.clock.time.runFor(100);
  anonymous.send(1, SET_DATA);
  anonymous.send(2, SET_DATA);
  bob.send(3, SET_DATA);
  bench.connectLeader();
  bench.commitSession();
  bench.clock.time.runFor(0);
  assert.deepEqual(bench.forwarded, [`0:${OpCode.createSession}`, `3:${OpCode.setData}`]);
  assert.equal(anonymous.connection.isUsable, false);
});

test('a write that waits behind the name of another ensemble is not executed', () => {
  const bench = new ClientServiceHarness([
    'authProvider.1=EnsembleAuthenticationProvider',
    'ensembleAuthName=staging',
    'request_throttle_drop_stale=false',
  ]);
  const clients = ['production', 'staging'].map((name) => ({ name, client: bench.client() }));
  bench.loseLeader();
  for (const [index, { name, client }] of clients.entries()) {
    client.send(Xid.auth, { type: OpCode.auth, scheme: 'ensemble', auth: Buffer.from(name) });
    client.send(index + 1, SET_DATA);
  }
  bench.connectLeader();
  assert.deepEqual(bench.forwarded, [`2:${OpCode.setData}`]);
});

test('a client that stays after a failed SASL login is reported once', () => {
  const bench = createSaslHarness(['allowSaslFailedClients=true']);
  const client = bench.client();
  for (let count = 0; count < 5; count++) exchange(client, Buffer.from('wrong'));
  assert.equal(client.connection.isUsable, true);
  assert.equal(bench.clients.authFailures, 1);
});
