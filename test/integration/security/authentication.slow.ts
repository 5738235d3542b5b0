/**
 * Client logins in an ensemble halfway through a rolling change: the leader knows nothing of SASL,
 * the follower requires it, and the observer offers it.
 */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import tls from 'node:tls';
import { Xid } from '../../../node/common/jute/xids.ts';
import { ErrorCode } from '../../../node/core/request/error-code.ts';
import { OpCode } from '../../../node/core/request/op-code.ts';
import {
  ADMIN_CONFIG,
  awaitAdminPort,
  httpRequest,
  SUPER_LOGIN,
  withLogin,
} from '../../helpers/admin/admin-port.ts';
import { fourLetter, parseMntr } from '../../helpers/admin/four-letter.ts';
import {
  awaitSelfRegistrations,
  OWN_SERVICE,
  RegistryCaller,
} from '../../helpers/admin/registry.ts';
import {
  LoginClient,
  PASSWORDS,
  PROVIDER_PACKAGE,
  writeJaasFile,
} from '../../helpers/clients/login-client.ts';
import { claimPorts } from '../../helpers/net/ports.ts';
import { PicketEnsemble, STABLE_LEADER } from '../../helpers/servers/picket.ts';
import { until } from '../../helpers/system/processes.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';
import { createCertificates, type TestCertificate } from '../../helpers/tls/certificates.ts';

const { noAuth, authFailed, invalidAcl, sessionClosedRequireSaslAuth: loginRequired } = ErrorCode;
const BOB = `bob:${PASSWORDS.bob}`;
const SUPER_PASSWORD = 'replaced-secret';
const dir = tempDir();
let ensemble: PicketEnsemble;
let [strict, leader, lenient, registryPort] = [0, 0, 0, 0];

before(async () => {
  [registryPort = 0] = await claimPorts(1);
  const sasl = [
    `picket.sasl.jaasFile=${writeJaasFile(dir)}`,
    'allowSaslFailedClients=true',
    'superUser.1=admin',
    `SASLAuthenticationProvider.superPassword=${SUPER_PASSWORD}`,
  ];
  const configs = [
    [
      ...sasl,
      ...ADMIN_CONFIG,
      'sessionRequireClientSASLAuth=true',
      'readonlymode.enabled=true',
      'picket.page=write',
      `picket.isos.port=${registryPort}`,
      'letAnySaslUserDoX=staff',
      'audit.enable=true',
    ],
    ['letAnySaslUserDoX=staff'],
    [
      ...sasl,
      `authProvider.1=${PROVIDER_PACKAGE}.EnsembleAuthenticationProvider`,
      'ensembleAuthName=old, rack',
    ],
  ];
  ensemble = await PicketEnsemble.start(3, {
    observers: 1,
    config: STABLE_LEADER,
    configOf: (sid) => configs[sid - 1] ?? [],
  });
  [strict = 0, leader = 0, lenient = 0] = ensemble.clientPorts;
  assert.equal(await ensemble.leader(), 2);
});

after(() => ensemble.stop());

async function metric(port: number, name: string): Promise<number> {
  return Number(parseMntr(await fourLetter(port, 'mntr')).get(`zk_${name}`));
}

test('a login applies to the next read, even after earlier reads', async () => {
  const client = await LoginClient.open(lenient);
  assert.notEqual(await client.whoAmI(), 'sasl:bob');
  assert.equal(await client.logIn('bob'), 0);
  assert.equal(await client.whoAmI(), 'sasl:bob');
});

test('a SASL user owns its znodes on every server, whatever the leader supports', async () => {
  const bob = await LoginClient.openAs(lenient, 'bob');
  assert.equal(await bob.whoAmI(), 'sasl:bob');
  assert.equal(await bob.create('/bob', 'auth'), 0);
  assert.equal(await bob.create('/staff', 'sasl', 'staff'), 0);
  assert.equal(await bob.create('/x509', 'x509', 'CN=bob'), invalidAcl);

  const ana = await LoginClient.openAs(strict, 'ana');
  assert.deepEqual([await ana.set('/bob'), await ana.get('/bob')], [noAuth, noAuth]);
  assert.deepEqual([await ana.set('/staff'), await ana.get('/staff')], [0, 0]);
  const admin = await LoginClient.openAs(strict, 'admin');
  assert.deepEqual([await admin.whoAmI(), await admin.set('/bob')], ['sasl:admin super:', 0]);

  const anonymous = await LoginClient.open(leader);
  assert.equal(await anonymous.logIn('bob'), 'no token');
  assert.equal(await anonymous.create('/ana', 'sasl', 'ana'), invalidAcl);
  assert.deepEqual(
    [await anonymous.set('/staff'), await anonymous.get('/staff')],
    [noAuth, noAuth],
  );
});

test('the user named super has superPassword, and matches sasl entries only', async () => {
  const client = await LoginClient.open(lenient);
  assert.equal(await client.logIn('super', SUPER_PASSWORD), 0);
  assert.equal(await client.create('/elsewhere', 'ip', '192.0.2.1'), 0);
  assert.deepEqual([await client.set('/bob'), await client.set('/elsewhere')], [0, noAuth]);
  assert.equal(await (await LoginClient.open(strict)).logIn('super'), loginRequired);
});

test('without the required login, a client gets nothing, even from a valid session', async () => {
  const bob = await LoginClient.openAs(strict, 'bob');
  const { session, password } = bob.response;
  const failuresBefore = await metric(strict, 'auth_failed_count');
  const attempts: ReadonlyArray<(client: LoginClient) => Promise<unknown>> = [
    (it) => it.get('/bob'),
    (it) => it.create('/intruder', 'world', 'anyone'),
    (it) => it.call({ type: OpCode.ping }, Xid.ping),
    (it) => it.call({ type: OpCode.closeSession }),
    (it) => it.logIn('bob', 'guess'),
    (it) => it.logIn('nobody', ''),
    (it) => it.sendToken(1, Buffer.from('600b06092a864886f712010202', 'hex')),
    (it) => it.sendToken(1, Buffer.alloc(0)).then(() => it.get('/')),
    (it) => it.sendToken(1, Buffer.alloc(0)).then(() => it.sendToken(2, Buffer.alloc(100_000))),
    (it) => it.addAuth('digest', SUPER_LOGIN).then(() => it.get('/')),
  ];
  for (const attempt of attempts) {
    const client = await LoginClient.open(strict, { session, password });
    assert.equal(await attempt(client), loginRequired, String(attempt));
    assert.equal(await client.get('/'), 'closed');
  }
  // These packets are for in-process connections only.
  for (const scheme of ['sasl', 'x509']) {
    assert.equal(await (await LoginClient.open(strict)).addAuth(scheme, 'admin'), authFailed);
  }
  assert.equal(await metric(strict, 'auth_failed_count'), failuresBefore + 6);
  const resumed = await LoginClient.openAs(strict, 'bob', { session, password });
  assert.deepEqual(
    [await resumed.set('/bob'), await resumed.get('/intruder')],
    [0, ErrorCode.noNode],
  );
  await until('the failures to be logged', 10_000, () => {
    return /"nobody".*"login".*must use DIGEST-MD5, not Kerberos/s.test(ensemble.log(1, 1000));
  });
  assert.match(ensemble.log(1, 1000), /this server requires a sasl login/);
});

test('allowSaslFailedClients keeps a client anonymous, and gives it no second attempt', async () => {
  const client = await LoginClient.open(lenient);
  assert.equal(await client.logIn('bob', 'guess'), 'no token');
  assert.equal(await client.logIn('bob'), 'no token');
  assert.deepEqual([await client.whoAmI(), await client.get('/bob')], ['', noAuth]);
});

test('another ensemble name closes the connection without a reply', async () => {
  const client = await LoginClient.open(lenient);
  for (const name of ['rack', 'old', '']) assert.equal(await client.addAuth('ensemble', name), 0);
  assert.equal(await client.whoAmI(), '');
  assert.equal(await client.addAuth('ensemble', 'test'), 'closed');
  const counts = ['success', 'skip', 'fail'].map((it) => metric(lenient, `ensemble_auth_${it}`));
  assert.deepEqual(await Promise.all(counts), [2, 1, 1]);
  assert.equal(await (await LoginClient.open(leader)).addAuth('ensemble', 'rack'), authFailed);
});

test('the web UI and the registry require the login too, and accept SASL users', async () => {
  const port = await awaitAdminPort(ensemble, 1);
  const status = async (url: string, login?: string, headers = {}) =>
    (await httpRequest(port, url, login === undefined ? {} : withLogin(login, headers))).status;
  const owner = await LoginClient.openAs(strict, 'bob');
  await owner.addAuth('digest', 'eve:own');
  assert.equal(await owner.create('/eve', 'auth'), 0);
  for (const login of [undefined, 'bob:guess', 'nobody:', 'eve:own']) {
    for (const route of ['znode', 'children', 'live', 'subtree', 'events', 'registry']) {
      assert.equal(await status(`/api/${route}?path=/`, login), 401, `${route} as ${login}`);
    }
  }
  const ana = `ana:${PASSWORDS.ana}`;
  assert.equal(await status('/api/znode?path=/bob', BOB), 200);
  assert.equal(await status('/api/znode?path=/bob', ana), 403);
  assert.equal(await status('/api/znode?path=/staff', ana), 200);
  for (const login of [`admin:${PASSWORDS.admin}`, `super:${SUPER_PASSWORD}`, SUPER_LOGIN]) {
    assert.equal(await status('/api/znode?path=/bob', login), 200);
    assert.equal(await status('/api/znode?path=/bob', login, { via: 'proxy' }), 401);
  }
  const setAcl = (...entries: Array<[scheme: string, id: string]>) => {
    const body = JSON.stringify({
      acl: entries.map(([scheme, id]) => ({ scheme, id, perms: 31 })),
    });
    return httpRequest(port, '/api/acl?path=/bob&version=0', {
      ...withLogin(BOB),
      method: 'PUT',
      body,
    });
  };
  assert.match((await setAcl(['sasl', 'ana'])).text, /would lock you out/);
  assert.match((await setAcl(['auth', ''], ['x509', 'bob'])).text, /not a certificate subject/);
  assert.equal((await setAcl(['auth', ''], ['sasl', 'a,b:c'])).status, 200);

  const registry = new RegistryCaller(registryPort);
  await awaitSelfRegistrations(registry.with({ auth: BOB }), 1);
  assert.equal((await registry.get(OWN_SERVICE)).status, 401);
  const register = (caller: RegistryCaller) =>
    caller.put(`${OWN_SERVICE}/a`, { endpoint: 'http://a' });
  assert.equal((await register(registry)).status, 401);
  assert.equal((await register(registry.with({ auth: BOB }))).status, 201);

  const configuration = (await httpRequest(port, '/commands/configuration')).text;
  const events = (await httpRequest(port, '/api/events', withLogin(BOB))).text;
  assert.match(events, /"user":"bob","reason":"unknown user or wrong password"/);
  assert.doesNotMatch(events, /nobody/);
  assert.doesNotMatch(
    configuration + events + (await fourLetter(strict, 'conf')) + ensemble.log(1, 1000),
    /-secret|guess/,
  );
});

test('a certificate is a login, and only its exact subject matches', async (t) => {
  const { boardCa, clientCa, foreignCa, client, storeLines } = await createCertificates();
  const [port = 0] = await claimPorts(1);
  const server = await PicketEnsemble.start(1, {
    config: [
      ...[...storeLines(), `secureClientPort=${port}`, 'ssl.clientAuth=want'],
      ...['enforce.auth.enabled=true', 'enforce.auth.schemes=x509'],
      'X509AuthenticationProvider.superUser=CN=admin',
      ...ADMIN_CONFIG,
    ],
  });
  t.after(() => server.stop());
  const open = (certificate?: TestCertificate, request = {}) => {
    const { key, cert } = certificate ?? {};
    return LoginClient.open(
      tls.connect({ host: '127.0.0.1', port, ca: boardCa.cert, key, cert }),
      request,
    );
  };
  const owner = await open(client);
  assert.deepEqual(
    [await owner.addAuth('x509', 'CN=admin'), await owner.whoAmI()],
    [0, 'x509:CN=client'],
  );
  assert.equal(await owner.create('/own', 'auth'), 0);
  assert.equal(await owner.create('/spaced', 'x509', 'CN= client'), 0);
  assert.equal(await owner.create('/bad', 'x509', 'client'), invalidAcl);
  assert.deepEqual([await owner.get('/own'), await owner.get('/spaced')], [0, noAuth]);
  assert.equal(await (await open(await clientCa.client('other'))).get('/own'), noAuth);
  const admin = await open(await clientCa.client('admin'));
  assert.deepEqual([await admin.whoAmI(), await admin.set('/own')], ['super: x509:CN=admin', 0]);

  const { session, password } = owner.response;
  assert.equal(await (await open(undefined, { session, password })).get('/own'), loginRequired);
  assert.equal(await (await open()).addAuth('x509', 'CN=admin'), authFailed);
  assert.equal(await (await LoginClient.open(server.server(1).clientPort)).get('/'), loginRequired);
  await assert.rejects(open(await foreignCa.client('admin')), /accepts a session/);
  assert.equal(await admin.get('/own'), 0);
  const adminPort = await awaitAdminPort(server, 1);
  await until('the web UI to count the refused certificate', 30_000, async () => {
    const { text } = await httpRequest(adminPort, '/api/events', withLogin(SUPER_LOGIN));
    return text.includes('"cause":"clientTls"');
  });
});

test('a read-only server accepts and requires logins', async () => {
  await ensemble.kill(2);
  await until('read-only mode', 30_000, async () => (await fourLetter(strict, 'isro')) === 'ro');
  const bob = await LoginClient.openAs(strict, 'bob', { readOnly: true });
  assert.deepEqual([await bob.get('/bob'), await bob.set('/bob')], [0, ErrorCode.notReadOnly]);
  assert.equal(await (await LoginClient.open(strict, { readOnly: true })).set('/'), loginRequired);
});
