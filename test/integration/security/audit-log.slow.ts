/** The audit log of a real server. audit-log.interop.ts compares it with ZooKeeper's. */
import assert from 'node:assert/strict';
import net from 'node:net';
import { after, before, test } from 'node:test';
import type { ZooKeeperClient } from '../../../node/client/session/zookeeper-client.ts';
import { OpCode } from '../../../node/core/request/op-code.ts';
import { OPEN_ACL_UNSAFE, Perms } from '../../../node/core/tree/acl/acl.ts';
import { computeAuthDigest } from '../../../node/server/sessions/authentication.ts';
import { SUPER_LOGIN, withLogin } from '../../helpers/admin/admin-port.ts';
import { awaitAuditLine, readAuditLines } from '../../helpers/admin/audit.ts';
import { type RegistryCaller, startRegistries } from '../../helpers/admin/registry.ts';
import { ANA, connectAsAna, WEB_UI_CONFIG, WebUiClient } from '../../helpers/admin/web-ui.ts';
import { connectClient } from '../../helpers/clients/client-tree.ts';
import { WireClient } from '../../helpers/clients/wire-client.ts';
import { claimPorts } from '../../helpers/net/ports.ts';
import type { PicketEnsemble } from '../../helpers/servers/picket.ts';

let ensemble: PicketEnsemble;
let registry: RegistryCaller;
let adminPort: number;
let ana: ZooKeeperClient;

before(async () => {
  [adminPort = 0] = await claimPorts(1);
  const started = await startRegistries(1, {
    config: [...WEB_UI_CONFIG, `admin.serverPort=${adminPort}`, 'audit.enable=true'],
    // The log level must not disable the audit log.
    env: { PICKET_LOG_LEVEL: 'error' },
  });
  ensemble = started.ensemble;
  registry = started.registryOf(1);
  ana = await connectAsAna(ensemble);
});

after(async () => {
  ana.detach();
  await ensemble.stop();
});

test('a client cannot forge a line or an identity, or log a megabyte', async () => {
  const client = await WireClient.open(ensemble.server(1).clientPort);
  await client.handshake();
  const auth = Buffer.from('10.0.0.9,x\n\u001b[2J:password');
  await client.call(-4, { type: OpCode.auth, scheme: 'digest', auth });
  const path = `/x\n{"operation":"serverStop","msg":"audit"}\n\u009b${'y'.repeat(500_000)}`;
  await client.call(1, { type: OpCode.delete, path, version: -1 });
  client.drop();
  const line = await awaitAuditLine(ensemble, ({ operation }) => operation === 'delete');
  assert.deepEqual(line.ids, ['ip:127.0.0.1', 'digest:10.0.0.9,x\n\u001b[2J']);
  assert.equal(line.znode, `${path.slice(0, 1024)}…`);
  assert.equal(line.result, 'failure');
  assert.doesNotMatch(ensemble.log(1, 1000), /[^\P{Cc}\n]|^\{"operation"/mu);
});

test('passwords, hashes and data stay out of the log', async () => {
  const hash = computeAuthDigest(ANA, 'sha1');
  await ana.setAcl('/ana', [
    { perms: Perms.all, id: { scheme: 'digest', id: hash } },
    { perms: Perms.read, id: { scheme: 'auth', id: ANA } },
    { perms: Perms.read, id: { scheme: 'ip', id: '10.0.0.0/8' } },
  ]);
  const line = await awaitAuditLine(ensemble, ({ operation }) => operation === 'setAcl');
  assert.equal(line.acl, 'digest:ana:x:cdrwa,auth:ana:x:r,ip:10.0.0.0/8:r');
  for (const secret of [hash, ANA, 'her secret'])
    assert.ok(!ensemble.log(1, 1000).includes(secret));
});

test('a write is logged although its client disconnects before the reply', async () => {
  const client = await WireClient.open(ensemble.server(1).clientPort);
  await client.handshake();
  const request = { path: '/gone', data: null, acl: OPEN_ACL_UNSAFE, flags: 0, ttlMs: 0 };
  client.send(1, { type: OpCode.create, ...request });
  // The server closes the connection on this frame, before the create is durable.
  client.sendRaw(Uint8Array.of(0, 0, 0, 1, 0));
  assert.equal(await client.reply(), null);
  const line = await awaitAuditLine(ensemble, ({ znode }) => znode === '/gone');
  assert.equal(line.result, 'success');
  assert.equal(Number(line.zxid), (await ana.exists('/gone'))?.czxid);
});

test('writes through the web UI and the registry name their caller', async () => {
  const call = { ...withLogin(ANA), localAddress: '127.0.0.7' };
  await registry.with(call).put('/ISoS/Farm/Barn/Milk/one', { endpoint: 'http://barn/' });
  const lease = await awaitAuditLine(ensemble, ({ znode }) => znode?.endsWith('/one') === true);
  assert.deepEqual([lease.user, lease.ip], ['127.0.0.7,ana', '127.0.0.7']);
  assert.equal(lease.znode_type, 'ephemeral');
  const webUi = new WebUiClient(adminPort, withLogin(SUPER_LOGIN));
  assert.equal((await webUi.put('data?path=/ana&version=0', { text: 'new' })).status, 200);
  const change = await awaitAuditLine(ensemble, ({ operation }) => operation === 'setData');
  assert.deepEqual(change.ids, ['ip:127.0.0.1', 'super:', 'digest:super']);
});

test('failed logins are logged, and the web UI shows no audit line', async () => {
  const client = await connectClient(ensemble, [1]);
  await assert.rejects(client.addAuth('ana:guess', 'digest'));
  client.detach();
  assert.equal((await registry.with(withLogin('ana:guess')).get('/ISoS')).status, 401);
  await awaitAuditLine(ensemble, ({ scheme }) => scheme === 'digest');
  const logins = readAuditLines(ensemble).filter(({ operation }) => operation === 'login');
  assert.deepEqual(
    logins.map(({ user, ip, scheme, result }) => [user, ip, scheme, result]),
    [
      [undefined, '127.0.0.1', 'unknown', 'failure'],
      ['ana', '127.0.0.1', 'digest', 'failure'],
    ],
  );
  assert.doesNotMatch(ensemble.log(1, 1000), /guess/);
  const events = JSON.stringify(await new WebUiClient(adminPort).get('events'));
  assert.match(events, /This server started/);
  assert.doesNotMatch(events, /audit|ana/);
});

test('the stop is logged last, and a failed start is logged', async () => {
  await ensemble.kill(1, 'SIGTERM');
  assert.equal(readAuditLines(ensemble).at(-1)?.operation, 'serverStop');
  const squatter = net.createServer().listen(ensemble.server(1).clientPort, '127.0.0.1').unref();
  await ensemble.restart(1, false);
  await awaitAuditLine(ensemble, (it) => it.operation === 'serverStart' && it.result === 'failure');
  squatter.close();
});
