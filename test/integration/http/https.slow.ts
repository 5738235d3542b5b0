/** HTTPS on the admin, registry and metrics ports of a real server. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import net from 'node:net';
import { text } from 'node:stream/consumers';
import { after, before, describe, it } from 'node:test';
import tls from 'node:tls';
import { httpRequest } from '../../helpers/admin/admin-port.ts';
import { awaitAuditLine } from '../../helpers/admin/audit.ts';
import { HttpsServer } from '../../helpers/admin/https-server.ts';
import { OWN_SERVICE } from '../../helpers/admin/registry.ts';
import { openIdleConnections } from '../../helpers/net/idle-connections.ts';
import { createCertificates, EXPIRED, NOT_YET_VALID } from '../../helpers/tls/certificates.ts';

const certificates = await createCertificates();
const { board, client, boardCa, clientCa, foreignCa } = certificates;
const root = await clientCa.client('root');
const ONLY_CLIENT = [{ scheme: 'x509', id: 'CN=client', perms: 31 }];

describe('ports that require a certificate', () => {
  let server: HttpsServer;

  before(async () => {
    server = await HttpsServer.start(certificates, [
      ...certificates.storeLines(),
      ...['admin.forceHttps=true', 'admin.needClientAuth=true', 'audit.enable=true'],
      'X509AuthenticationProvider.superUser=CN=root',
    ]);
    await server.ownEndpoint(client);
  });
  after(() => server.stop());

  it('give nothing for a missing, foreign, expired or future certificate, and say why', async () => {
    const cases = [
      [undefined, 'it sent no certificate'],
      [await foreignCa.client('client'), 'issued by CN=.*foreign CA.* to ssl\\.trustStore'],
      [await clientCa.client('old', { validity: EXPIRED }), 'CN=old expired on'],
      [await clientCa.client('new', { validity: NOT_YET_VALID }), 'CN=new is not valid before'],
    ] as const;
    for (const name of ['admin', 'registry', 'metrics'] as const) {
      for (const [certificate, reason] of cases) {
        await assert.rejects(server.request(name, certificate));
        await server.awaitLog(new RegExp(`127.0.0.1 on the ${name} port failed: .*${reason}`));
      }
      assert.equal((await server.request(name, board)).status, 200);
    }
  });

  it('tell a plain caller to use HTTPS, and survive damaged handshakes', async () => {
    for (const name of ['admin', 'registry', 'metrics'] as const) {
      const port = server.ports[name];
      await once(net.connect(port, '127.0.0.1').end('\x16\x03\x01\xff\xffx').resume(), 'close');
      const { status, text } = await httpRequest(port, '/');
      assert.deepEqual([status, /requires HTTPS/.test(text)], [400, true]);
      assert.equal((await server.request(name, board)).status, 200);
    }
    const { text: events } = await server.admin('/api/events', client);
    assert.match(events, /"cause":"httpTls".*"the port requires HTTPS".*CN=old expired on/);
  });

  it('give a resumed session no identity', async () => {
    for (const maxVersion of ['TLSv1.2', 'TLSv1.3'] as const) {
      const options = { host: '127.0.0.1', port: server.ports.admin, ca: boardCa.cert, maxVersion };
      const request = 'GET /api/me HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n';
      const first = tls.connect({ ...options, ...client });
      let session: Buffer | undefined;
      first.on('session', (offered) => (session = offered)).write(request);
      assert.match(await text(first), /CN=client/);
      const second = tls.connect({ ...options, session });
      second.write(request);
      assert.equal(await text(second).catch(() => ''), '');
    }
  });

  it('run commands only for a certificate of the quorum trust store', async () => {
    const ruok = (certificate: typeof client) => server.admin('/commands/ruok', certificate);
    assert.equal((await ruok(board)).status, 200);
    assert.match((await ruok(client)).text, /requires a certificate that ssl.quorum.trustStore/);
    // Other certificates in the chain prove nothing.
    const padded = { ...client, cert: client.cert + board.cert + boardCa.cert };
    assert.equal((await ruok(padded)).status, 403);
  });

  it('make the certificate an x509 id for the web UI', async () => {
    const put = (path: string, body: unknown) =>
      server.admin(`/api/${path}`, client, { method: 'PUT', body: JSON.stringify(body) });
    assert.equal((await put('znode?path=/own', { text: 'mine' })).status, 200);
    assert.equal((await put('acl?path=/own&version=0', { acl: ONLY_CLIENT })).status, 200);
    assert.equal((await put('data?path=/own&version=0', { text: 'still mine' })).status, 200);
    const line = await awaitAuditLine(server.ensemble, ({ operation }) => operation === 'setData');
    assert.deepEqual(line.ids, ['ip:127.0.0.1', 'x509:CN=client']);
    const canRead = async (certificate: typeof client, headers = {}): Promise<boolean> =>
      /still mine/.test(
        (await server.admin('/api/subtree?path=/own', certificate, { headers })).text,
      );
    assert.equal(await canRead(client), true);
    assert.equal(await canRead(root), true);
    assert.equal(await canRead(board), false);
    assert.equal(await canRead(client, { via: '1.1 proxy' }), false);
    const link = { 'sec-fetch-site': 'cross-site', 'sec-fetch-mode': 'navigate' };
    assert.equal(await canRead(client, link), false);
  });

  it('make it an x509 id for the registry, which registers its https URL', async () => {
    const path = '/ISoS/Farm/Barn/Milk/one';
    const body = JSON.stringify({ endpoint: 'http://barn/' });
    const put = await server.request('registry', client, { method: 'PUT', body }, path);
    assert.equal(put.status, 201);
    const line = await awaitAuditLine(server.ensemble, ({ znode }) => znode === path);
    assert.equal(line.user, '127.0.0.1,CN=client');
    assert.equal(
      await server.ownEndpoint(client),
      `https://127.0.0.1:${server.ports.registry}/ISoS`,
    );
  });

  it('send a backup for the certificate of the super user only', async () => {
    const backup = (certificate: typeof client, headers = {}) =>
      server.admin('/commands/snapshot', certificate, { headers });
    assert.match((await backup(client, { authorization: 'x509' })).text, /Not authorized/);
    assert.match((await backup(root)).text, /^ZKSN/);
  });

  it('answer despite many idle connections, from the same and another address', async (t) => {
    for (const name of HttpsServer.PATHS.keys()) {
      for (const from of ['127.0.0.1', '127.0.0.2'])
        await openIdleConnections(t, server.ports[name], 24, from);
      assert.equal((await server.request(name, board)).status, 200);
    }
  });

  it('treat a plain page as a foreign origin, and know the names of the certificate', async () => {
    const status = async (host: string, origin: string): Promise<number> =>
      (await server.admin('/api/me', client, { headers: { host, origin } })).status;
    assert.equal(await status('board:8080', 'https://board:8080'), 200);
    assert.equal(await status('board:8080', 'http://board:8080'), 403);
    assert.equal(await status('other:8080', 'https://other:8080'), 421);
  });
});

describe('unified ports', () => {
  let server: HttpsServer;

  before(async () => {
    server = await HttpsServer.start(certificates, (ports) => [
      ...certificates.storeLines(),
      `ssl.trustStore.location=${clientCa.file}`,
      ...[
        'admin.portUnification=true',
        'ssl.clientAuth=want',
        `picket.isos.port=${ports.registry}`,
      ],
      ...[
        `metricsProvider.httpPort=${ports.metrics}`,
        'metricsProvider.ssl.need.client.auth=false',
      ],
    ]);
    await server.ownEndpoint(client);
  });
  after(() => server.stop());

  it('serve HTTP, and HTTPS without a certificate but not with a wrong one', async () => {
    const foreign = await foreignCa.client('client');
    for (const [name, path] of HttpsServer.PATHS) {
      assert.equal((await httpRequest(server.ports[name], path)).status, 200);
      assert.equal((await server.request(name, undefined)).status, 200);
      await assert.rejects(server.request(name, foreign));
    }
    assert.match((await server.request('metrics', undefined)).text, /^insecure_admin_count 1$/m);
  });

  it('take no x509 id from a certificate that only the quorum trusts', async () => {
    const userOf = async (certificate?: typeof client): Promise<unknown> =>
      JSON.parse((await server.admin('/api/me', certificate)).text).user;
    assert.equal(await userOf(client), 'CN=client');
    assert.equal(await userOf(await boardCa.client('client')), null);
    assert.equal(await userOf(), null);
    assert.equal(
      (await server.admin('/api/me', undefined, { headers: { authorization: 'x509' } })).status,
      401,
    );
  });

  it('register the plain URL, and the secure one beside it', async () => {
    const url = `://127.0.0.1:${server.ports.registry}/ISoS`;
    assert.equal(await server.ownEndpoint(client), `http${url}`);
    const { text } = await httpRequest(server.ports.registry, `${OWN_SERVICE}/server1`);
    assert.ok(text.includes(`"secureEndpoint":"https${url}"`), text);
  });
});

describe('unusable stores', () => {
  it('leave the secure ports closed and the admin port on loopback, with the reason', async (t) => {
    const server = await HttpsServer.start(certificates, [
      ...[`ssl.keyStore.location=${boardCa.file}`, `ssl.trustStore.location=${clientCa.file}`],
      ...['admin.forceHttps=true', 'admin.needClientAuth=true', 'admin.serverAddress=127.0.0.2'],
    ]);
    t.after(() => server.stop());
    for (const start of [
      'admin port stays on loopback',
      'registry port is not',
      'metrics are not',
    ]) {
      await server.awaitLog(new RegExp(`${start}.*ssl.keyStore.location: .* has no private key`));
    }
    const { admin, registry, metrics } = server.ports;
    for (const [port, host] of [
      [admin, '127.0.0.2'],
      [registry, '127.0.0.1'],
      [metrics, '127.0.0.1'],
    ] as const) {
      await assert.rejects(once(net.connect(port, host), 'connect'), { code: 'ECONNREFUSED' });
    }
    assert.equal((await httpRequest(admin, '/commands/ruok')).status, 200);
    const proxied = await httpRequest(admin, '/commands/ruok', { headers: { via: '1.1 proxy' } });
    assert.equal(proxied.status, 403);
  });
});
