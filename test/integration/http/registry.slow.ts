/**
 * The service registry on three real servers: entries, leases, ACLs, errors and server failures.
 */
import assert from 'node:assert/strict';
import http from 'node:http';
import process from 'node:process';
import { after, before, test } from 'node:test';
import { ZooKeeperClient } from '../../../node/client/session/zookeeper-client.ts';
import { parseAcl } from '../../../node/common/formats/acl-text.ts';
import { SPRING_PAYLOAD } from '../../../node/common/formats/curator-instance.ts';
import { OpCode } from '../../../node/core/request/op-code.ts';
import { CreateMode } from '../../../node/core/request/requests.ts';
import { SessionId } from '../../../node/core/session-id.ts';
import { awaitAdminPort } from '../../helpers/admin/admin-port.ts';
import { serverReport } from '../../helpers/admin/four-letter.ts';
import {
  awaitSelfRegistrations,
  OWN_SERVICE,
  type RegistryCaller,
  startRegistries,
} from '../../helpers/admin/registry.ts';
import { WEB_UI_CONFIG, WebUiClient } from '../../helpers/admin/web-ui.ts';
import { awaitLeader } from '../../helpers/servers/ensemble.ts';
import type { PicketEnsemble } from '../../helpers/servers/picket.ts';
import { until } from '../../helpers/system/processes.ts';

const endpoint = 'http://pi3.local:2060/Vector';
const TIMEOUT_MS = 40_000;
let ensemble: PicketEnsemble;
let registryOf: (sid: number) => RegistryCaller;
let client: ZooKeeperClient;

before(async () => {
  // Without heartbeats, an unreachable leader is detected as slowly as with ZooKeeper.
  const config = ['picket.heartbeat.intervalMs=0', 'maxClientCnxns=60', 'maxSessionTimeout=120000'];
  ({ ensemble, registryOf } = await startRegistries(3, { config }));
  client = new ZooKeeperClient({ connectString: ensemble.connectString });
  await client.connect();
  await client.addAuth('digest', 'group7:secret');
});
after(async () => {
  await client.close();
  await ensemble.stop();
});

async function zxid() {
  const report = await serverReport(ensemble.server(await awaitLeader(ensemble)).clientPort);
  assert.ok(report);
  return report.zxid;
}

async function setAcl(path: string, text: string): Promise<void> {
  await client.sync('/');
  await client.setAcl(path, parseAcl(text, assert.fail) ?? []);
}

test('serves callers from more addresses than it has in-process clients', async (t) => {
  if (process.platform !== 'linux') return t.skip('only Linux has all of 127/8 on loopback');
  const { ensemble: standalone, registryOf: standaloneRegistry } = await startRegistries(1);
  t.after(() => standalone.stop());
  const callers = Array.from({ length: 200 }, (_, i) => {
    const agent = new http.Agent({ keepAlive: true });
    t.after(() => agent.destroy());
    return standaloneRegistry(1).with({ localAddress: `127.0.1.${i + 1}`, agent });
  });
  const statuses = async (method: string, path: (i: number) => string) => {
    const responses = await Promise.all(callers.map((it, i) => it.call(method, path(i))));
    return [...new Set(responses.map(({ status }) => status))].join();
  };
  const statusSets = [
    await statuses('PUT', (i) => `/ISoS/S${i}`),
    await statuses('GET', () => `${OWN_SERVICE}?any`),
    await statuses('GET', () => `${OWN_SERVICE}/server1`),
    await statuses('DELETE', (i) => `/ISoS/S${i}`),
  ];
  assert.deepEqual(statusSets, ['201', '200', '200', '204']);
});

test('a registration that exceeds a quota writes nothing', async () => {
  await registryOf(1).put('/ISoS/Full/C/S');
  const quota = '/zookeeper/quota/ISoS/Full';
  for (const path of ['/zookeeper/quota/ISoS', quota]) await client.create(path, '');
  await client.create(`${quota}/zookeeper_limits`, 'count=-1,bytes=-1=;countHardLimit=3');
  await client.create(`${quota}/zookeeper_stats`, 'count=0,bytes=0');
  const before = await zxid();
  assert.equal((await registryOf(1).put('/ISoS/Full/C/S/a', { endpoint })).status, 507);
  assert.equal(await zxid(), before);
});

test('a registration under an ephemeral znode is rejected and writes nothing', async () => {
  await client.create('/ISoS/Fleeting', '', { flags: CreateMode.ephemeral });
  const before = await zxid();
  assert.equal((await registryOf(1).put('/ISoS/Fleeting/C/S/a', { endpoint })).status, 409);
  assert.equal(await zxid(), before);
});

test('a registry over 16 MiB must be read in parts, and the web UI points to the tree view', async (t) => {
  const { ensemble: standalone, registryOf: standaloneRegistry } = await startRegistries(1, {
    config: WEB_UI_CONFIG,
  });
  t.after(() => standalone.stop());
  const padding = { text: 'x'.repeat(65_000) };
  await Promise.all(
    Array.from({ length: 260 }, (_, i) => standaloneRegistry(1).put(`/ISoS/A/C${i}`, padding)),
  );
  assert.match((await standaloneRegistry(1).get('/ISoS')).body.error, /add \?depth=1/);
  assert.equal((await standaloneRegistry(1).get('/ISoS?depth=1')).status, 200);
  const { status, error } = await new WebUiClient(await awaitAdminPort(standalone, 1)).get(
    'registry',
  );
  assert.equal(status, 413);
  assert.match(error, /open \/ISoS in the Tree tab/);
});

test('retries against a full tree write nothing, and succeed once space is freed', async (t) => {
  const config = ['picket.tree.bytesMax=1048576', 'maxSessionTimeout=120000'];
  const { ensemble: standalone, registryOf: standaloneRegistry } = await startRegistries(1, {
    config,
  });
  t.after(() => standalone.stop());
  const put = async (path: string, body: object) =>
    (await standaloneRegistry(1).put(path, body)).status;
  const register = (id: string) => put(`/ISoS/A/C/S/${id}?ttl=120`, { endpoint });
  const lastZxid = async () => (await serverReport(standalone.server(1).clientPort))?.zxid;
  assert.equal(await register('early'), 201);
  const padding = { text: 'x'.repeat(60_000) };
  let count = 0;
  while (count < 30 && (await put(`/ISoS/B${count}`, padding)) === 201) count += 1;

  const before = await lastZxid();
  const statuses = [await register('late'), await put('/ISoS/A', padding), await register('early')];
  assert.deepEqual(statuses, [507, 507, 200]);
  assert.equal(await lastZxid(), before);

  assert.equal(await put('/ISoS/B0', {}), 200);
  assert.equal((await standaloneRegistry(1).call('DELETE', '/ISoS/B1')).status, 204);
  assert.equal(await register('late'), 201);
});

test('a declaration is visible on other servers, and incomplete until it has children', async () => {
  assert.equal((await registryOf(1).put('/ISoS/K%C3%BCche', { a: 1 })).status, 201);
  const system = { path: '/ISoS/Küche', data: { a: 1 }, children: [], instances: [] };
  assert.deepEqual((await registryOf(2).get('/ISoS/K%C3%BCche/')).body, {
    ...system,
    incomplete: true,
  });
  await registryOf(3).put('/ISoS/K%C3%BCche/Ces');
  const path = '/ISoS/Küche/Ces';
  const children = [{ path, data: {}, children: [], instances: [], incomplete: true }];
  assert.deepEqual((await registryOf(2).get('/ISoS/K%C3%BCche')).body, { ...system, children });
  assert.deepEqual((await registryOf(1).get('/ISoS/K%C3%BCche?depth=1')).body.children, [{ path }]);
  assert.equal((await registryOf(1).call('DELETE', '/ISoS/K%C3%BCche')).status, 409);
  assert.equal((await registryOf(1).call('DELETE', '/ISoS/K%C3%BCche/Ces')).status, 204);
  assert.equal((await registryOf(2).get('/ISoS/K%C3%BCche/Ces')).status, 404);
});

test('renewals, unchanged declarations and lookups write nothing, on any server', async () => {
  await registryOf(1).put('/ISoS/Quiet', { a: 1, b: [2] });
  const body = { endpoint, room: 'lab', payload: { '@class': 'x.Y' } };
  assert.equal((await registryOf(1).put('/ISoS/Quiet/C/S/i?ttl=999', body)).body.ttl, 120);
  const before = await zxid();
  for (const sid of [1, 2, 3]) {
    const other = registryOf(sid).with({ localAddress: `127.0.0.${sid + 1}` });
    assert.equal((await other.put('/ISoS/Quiet', '{ "b": [2], "a": 1 }')).status, 200);
    assert.equal((await other.put('/ISoS/Quiet')).status, 200);
    assert.equal((await other.put('/ISoS/Quiet/C/S/i?ttl=999', body)).status, 200);
    assert.deepEqual(await other.get('/ISoS/Quiet/C/S?any'), { status: 200, body: endpoint });
  }
  assert.equal(await zxid(), before);
  const newRegistration = { endpoint: 'tcp://[::1]:7', room: 'hall' };
  assert.equal(
    (await registryOf(2).put('/ISoS/Quiet/C/S/i?ttl=999', newRegistration)).body.result,
    'replaced',
  );
  const { body: found } = await registryOf(3).get('/ISoS/Quiet/C/S/i');
  assert.deepEqual(found, { id: 'i', endpoint: newRegistration.endpoint, data: { room: 'hall' } });
});

test('ACLs apply to later entries, renewals and lookups, and rejections write nothing', async () => {
  await registryOf(1).put('/ISoS/Own');
  await setAcl('/ISoS/Own', 'ip:127.0.0.1:r,auth::cdrwa');
  const otherCaller = registryOf(2).with({ localAddress: '127.0.0.9' });
  // A server checks a login against its own ACLs, without a `sync`.
  const hasAcl = async () => (await otherCaller.get('/ISoS/Own')).status === 403;
  await until('the ACL to reach server 2', TIMEOUT_MS, hasAcl);
  const owner = registryOf(2).with({ auth: 'group7:secret' });
  assert.equal((await owner.put('/ISoS/Own/C/S/i?ttl=120', { endpoint })).status, 201);
  const before = await zxid();
  for (const path of ['/ISoS/Own/C/S/i?ttl=120', '/ISoS/Own/C/S/j', '/ISoS/Own/C']) {
    assert.equal((await registryOf(2).put(path, { endpoint })).status, 403, path);
  }
  assert.equal((await registryOf(2).call('DELETE', '/ISoS/Own/C/S/i')).status, 403);
  assert.equal((await registryOf(2).with({ auth: 'group7:typo' }).get('/ISoS')).status, 401);
  assert.equal(await zxid(), before);
  for (const path of ['/ISoS/Own', '/ISoS/Own/C/S?any', '/ISoS/Own/C/S/i']) {
    assert.equal((await otherCaller.get(path)).status, 403, path);
  }
  const all = JSON.stringify((await otherCaller.get('/ISoS')).body);
  assert.ok(all.includes('{"path":"/ISoS/Own","hidden":true}') && !all.includes('/Own/C'), all);
});

test('a subscriber gets the tree, then changes, and nothing that it may not list', async (t) => {
  await registryOf(1).put('/ISoS/Shy/C');
  await setAcl('/ISoS/Shy', 'auth::cdrwa');
  const stream = await registryOf(3).live('/ISoS');
  t.after(stream.close);
  const awaitText = (text: string) => until(text, TIMEOUT_MS, () => stream.text.includes(text));
  await awaitText(`"path":"${OWN_SERVICE}"`);
  await client.create('/ISoS/Shy/C/secret', '');
  await registryOf(1).put('/ISoS/Live/C/S/i', { endpoint });
  await awaitText(`{"path":"/ISoS/Live/C/S/i","instance":{"id":"i","endpoint":"${endpoint}"}}`);
  await registryOf(1).call('DELETE', '/ISoS/Live/C/S/i');
  await awaitText('event: changes\ndata: [{"path":"/ISoS/Live/C/S/i","gone":true}]');
  assert.equal(stream.text.split('event: tree').length, 2);
  assert.ok(!stream.text.includes('secret'));
  await setAcl('/ISoS/Shy', 'world:anyone:r');
  await awaitText('/ISoS/Shy/C/secret');
});

test("renewals do not keep a dead client's session alive, even if it forges a lease", async () => {
  await registryOf(1).put('/ISoS/Dead/C/S/real?ttl=2', { endpoint });
  await client.sync('/');
  const template = JSON.parse(String((await client.getData('/ISoS/Dead/C/S/real')).data));
  const { connectString } = ensemble;
  const doomedClient = new ZooKeeperClient({ connectString, sessionTimeoutMs: 2000 });
  await doomedClient.connect();
  const path = '/ISoS/Dead/C/S/i';
  await doomedClient.create(path, JSON.stringify(template), { flags: CreateMode.ephemeral });
  await doomedClient.create('/lock', '', { flags: CreateMode.ephemeral });
  assert.equal((await registryOf(2).put(`${path}?ttl=2`, { endpoint })).status, 409);
  template.isos.lease = String(SessionId.fromBigInt(doomedClient.sessionId));
  await client.setData(path, JSON.stringify(template));
  doomedClient.detach();
  await until('the lock to expire', 15_000, async () => {
    await registryOf(2).put(`${path}?ttl=2`, { endpoint });
    return (await client.exists('/lock')) === null;
  });
});

test('concurrent registrations from one address succeed under missing parents', async () => {
  const puts = Array.from({ length: 240 }, (_, i) => {
    return registryOf(1 + (i % 3)).put(`/ISoS/Many/C/S/${i}?ttl=120`, {
      endpoint: `${endpoint}${i}`,
    });
  });
  for (const { status, body } of await Promise.all(puts)) assert.equal(status, 201, body.error);
  assert.equal((await registryOf(1).ids('/ISoS/Many/C/S'))?.length, 240);
  const picks = await Promise.all(
    [1, 2, 3, 1, 2].map((sid) => registryOf(sid).get('/ISoS/Many/C/S?any')),
  );
  assert.ok(new Set(picks.map(({ body }) => body)).size > 1);
});

test('identical concurrent registrations do not replace each other', async () => {
  const puts = Array.from({ length: 90 }, (_, i) => {
    return registryOf(1 + (i % 3)).put(`/ISoS/Equal/C/S/${Math.floor(i / 30)}?ttl=120`, {
      endpoint,
    });
  });
  const results = (await Promise.all(puts)).map(({ body }) => body.result);
  const writes = results.filter((result) => result !== 'unchanged');
  assert.deepEqual(writes, ['created', 'created', 'created']);
});

test('each invalid request gets a status and a helpful message', async () => {
  const id = '/ISoS/a/b/c/d';
  const spring = { '@class': SPRING_PAYLOAD };
  await registryOf(1).put('/ISoS/Empty/C/S');
  await registryOf(1).put('/ISoS/Empty/C/NoId', { endpoint });
  const cases: [string, string, unknown, number, RegExp][] = [
    ['PUT', id, undefined, 400, /endpoint is missing/],
    ['PUT', id, { endpoint: 'pi3:2060' }, 400, /must be a URL/],
    ['PUT', id, { endpoint: 'http://a/\u001b[2J' }, 400, /must be a URL/],
    ['PUT', id, { endpoint: 'tcp://pi3' }, 400, /needs a port/],
    ['PUT', id, { endpoint: 'http://pi3:99999' }, 400, /port up to 65535/],
    ['PUT', id, { endpoint, ttl: 40 }, 400, /as in \?ttl=15/],
    ['PUT', id, { endpoint, enabled: false }, 400, /DELETE the instance/],
    ['PUT', id, { endpoint, payload: {} }, 400, /@class/],
    ['PUT', id, { endpoint: 'http://{host}:80/' }, 400, /host of the endpoint cannot contain \{/],
    ['PUT', id, { endpoint, payload: { ...spring, metadata: { a: [] } } }, 400, /metadata\.a/],
    ['PUT', id, { endpoint, payload: { ...spring, metadata: null } }, 400, /needs an object/],
    ['PUT', id, { endpoint, a: [{ ['n'.repeat(50_001)]: 1 }] }, 400, /at most 50000 bytes/],
    ['PUT', id, { endpoint, '\ud800': 1 }, 400, /valid Unicode/],
    ['PUT', id, "{'endpoint':1}", 400, /not valid JSON: Expected property name/],
    ['PUT', id, '{"endpoint":"x",}', 400, /not valid JSON: .* at position 16/],
    ['PUT', id, '{"password":hunter2}', 400, /not valid JSON: Unexpected token(?!.*hunter)/],
    ['PUT', '/ISoS/a', '{\n// mine\n}', 400, /not valid JSON: .* at position 2/],
    ['PUT', `${id}?ttl=15s`, { endpoint }, 400, /number of seconds/],
    ['PUT', '/ISoS/a/b/c?ttl=15', { endpoint }, 400, /ends with its id/],
    ['PUT', '/ISoS/a', Buffer.from('{"room":"Küche"}', 'latin1'), 400, /UTF-8/],
    ['PUT', '/ISoS/a', '\ufeff[]', 400, /JSON object/],
    ['PUT', '/ISoS/a', [], 400, /JSON object/],
    ['PUT', '/ISoS/a', '{"n":72057681102635009}', 400, /"n" would be rounded/],
    ['PUT', '/ISoS/a', `{"a":${'['.repeat(9000)}${']'.repeat(9000)}}`, 400, /32 levels/],
    ['PUT', '/ISoS/a', { text: 'x'.repeat(70_000) }, 413, /limit is 65536 bytes/],
    ['PUT', '/ISoS/a%2Fb', {}, 400, /contains a slash/],
    ['PUT', `${id}/e`, { endpoint }, 400, /slash/],
    ['PUT', `/ISoS/${'a'.repeat(256)}`, {}, 400, /255 characters/],
    ['PUT', '/ISoS/100%', {}, 400, /%25/],
    ['GET', '/ISoS/%2e%2e/zookeeper', undefined, 400, /names \. and \.\./],
    ['GET', '/zookeeper', undefined, 404, /start with \/ISoS/],
    ['PUT', '/ISoSx', {}, 404, /start with \/ISoS/],
    ['GET', '/ISoS?any', undefined, 400, /GET on a service/],
    ['GET', '/ISoS/Empty/C/S?any', undefined, 503, /No instance/],
    ['GET', '/ISoS/Empty/C/NoId?any', undefined, 503, /PUT \/ISoS\/Empty\/C\/NoId\/ID/],
    ['POST', '/ISoS/a', {}, 405, /GET, PUT, DELETE/],
  ];
  for (const [method, path, body, status, message] of cases) {
    const response = await registryOf(1).call(method, path, body);
    assert.equal(response.status, status, `${method} ${path}`);
    assert.match(response.body.error, message);
  }
  const foreign = registryOf(1).with({ headers: { Origin: 'http://other.example' } });
  assert.equal((await foreign.put('/ISoS/a')).status, 403);
  const customHost = registryOf(1).with({ headers: { Host: 'isos.example.org:2058' } });
  assert.equal((await customHost.get('/ISoS/a')).status, 404);
});

test('a registration without an instance id gets a hint', async () => {
  const fetchHint = async (path: string, body: object) =>
    (await registryOf(1).put(path, body)).body.hint;
  const service = '/ISoS/Hint/C/S';
  // Send the request twice, as a loop would, and with the trailing slash that an empty id variable
  // leaves.
  for (const path of [service, service, `${service}/`]) {
    assert.match(
      await fetchHint(path, { endpoint }),
      /id is missing; .* \/ISoS\/Hint\/C\/S\/ID\.$/,
    );
  }
  assert.match(await fetchHint('/ISoS/Hint', { endpoint }), /\/ISoS\/Hint\/CES\/SERVICE\/ID/);
  assert.match(await fetchHint(service, { address: 'pi3', port: 80 }), /id is missing/);
  assert.equal(await fetchHint(service, { owner: 'group 7' }), undefined);
  assert.equal(await fetchHint(`${service}/i`, { endpoint }), undefined);
});

test('a declaration that would vanish with a container gets a hint', async () => {
  const service = '/ISoS/Container/C/S';
  const declare = async () => (await registryOf(1).put(service, { owner: 'group 7' })).body.hint;
  await registryOf(1).put('/ISoS/Container/C');
  await client.create(service, '', { flags: CreateMode.container });
  await registryOf(1).put(`${service}/i`, { endpoint });
  assert.match(await declare(), /is a container/);
  for (const path of [`${service}/i`, service]) await registryOf(1).call('DELETE', path);
  assert.equal(await declare(), undefined);
});

test('Curator sees a payload once the service is declared with its class', async () => {
  const payload = { '@class': 'com.example.Details', load: 1 };
  const path = '/ISoS/Payload/C/S/i';
  const register = async () => {
    const { result, hint } = (await registryOf(1).put(path, { endpoint, payload })).body;
    assert.deepEqual((await registryOf(1).get(path)).body.data, { payload });
    await client.sync(path);
    const stored = JSON.parse(String((await client.getData(path)).data));
    return [result, stored.payload, /"payloadClass"/.test(hint)];
  };
  assert.deepEqual(await register(), ['created', null, true]);
  assert.deepEqual(await register(), ['unchanged', null, true]);
  await registryOf(1).put('/ISoS/Payload/C/S', { payloadClass: payload['@class'] });
  assert.deepEqual(await register(), ['replaced', payload, false]);
});

test('a lookup explains why a live instance is unusable', async () => {
  await registryOf(1).put('/ISoS/Odd/C/S');
  await client.sync('/');
  const path = await client.create('/ISoS/Odd/C/S/i', 'no ServiceInstance');
  const rejection = async () => (await registryOf(1).get('/ISoS/Odd/C/S?any')).body.error;
  assert.match(await rejection(), /i has no URL/);
  await client.setData(path, JSON.stringify({ address: 'pi3', port: 80, enabled: false }));
  assert.match(await rejection(), /i is out of service/);
  await setAcl(path, 'auth::cdrwa');
  assert.match(await rejection(), /i is protected by an ACL/);
});

test('every server registers itself under ISystem0, which is recreated if deleted', async () => {
  const own = await registryOf(1).get(`${OWN_SERVICE}/server2`);
  assert.equal(own.body.endpoint, `http://127.0.0.1:${registryOf(2).port}/ISoS`);
  const paths = [1, 2, 3].map((sid) => `${OWN_SERVICE}/server${sid}`);
  paths.push(OWN_SERVICE, '/ISoS/ISystem0/CES0', '/ISoS/ISystem0');
  await client.multi(paths.map((path) => ({ type: OpCode.delete, path, version: -1 })));
  await awaitSelfRegistrations(registryOf(1), 3);
});

test('a server that cannot reach its leader serves lookups but confirms no renewal', async () => {
  const leader = await awaitLeader(ensemble);
  const [isolated = 0, third = 0] = [1, 2, 3].filter((sid) => sid !== leader);
  await registryOf(isolated).put('/ISoS/Cut/C/S/i?ttl=120', { endpoint });
  // Some of these writes will block on the leader, and lookups must not queue behind them.
  let written = 0;
  let isWriting = true;
  const writers = Array.from({ length: 20 }, async (_, i) => {
    for (; isWriting; written += 1) await registryOf(isolated).put('/ISoS/Cut', { i, written });
  });
  await until('writes to be in progress', TIMEOUT_MS, () => written > 100);
  for (const sid of [leader, third]) await ensemble.kill(sid, 'SIGSTOP');
  isWriting = false;
  try {
    // Each lookup waits 250 ms for the leader.
    for (let i = 0; i < 3; i += 1)
      assert.deepEqual(await registryOf(isolated).ids('/ISoS/Cut/C/S'), ['i']);
    const rejection = {
      status: 503,
      body: { error: 'This server has no quorum; try another server.' },
    };
    assert.deepEqual(
      await registryOf(isolated).put('/ISoS/Cut/C/S/i?ttl=120', { endpoint }),
      rejection,
    );
    assert.deepEqual(await registryOf(isolated).get('/ISoS'), rejection);
    await Promise.all(writers);
  } finally {
    for (const sid of [leader, third]) await ensemble.kill(sid, 'SIGCONT');
  }
  await until('the server to serve again', TIMEOUT_MS, async () => {
    return (await registryOf(isolated).put('/ISoS/Cut/C/S/i?ttl=120', { endpoint })).status === 200;
  });
});

test('a renewed lease survives the failure of its leader, and an abandoned one expires', async () => {
  await ensemble.awaitServing();
  const leader = await awaitLeader(ensemble);
  const [next = 0, third = 0] = [1, 2, 3].filter((sid) => sid !== leader);
  const service = '/ISoS/Moves/C/S';
  assert.equal((await registryOf(leader).put(`${service}/lives?ttl=4`, { endpoint })).status, 201);
  assert.equal((await registryOf(leader).put(`${service}/silent?ttl=5`, { endpoint })).status, 201);
  await ensemble.kill(leader);
  await until('the abandoned lease to expire', TIMEOUT_MS, async () => {
    const { status, body } = await registryOf(next).put(`${service}/lives?ttl=4`, { endpoint });
    if (status !== 503) assert.equal(body.result, 'unchanged');
    const ids = await registryOf(third).ids(service);
    assert.notEqual(ids?.includes('lives'), false);
    return ids?.length === 1;
  });
});
