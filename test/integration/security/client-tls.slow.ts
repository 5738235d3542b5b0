import assert from 'node:assert/strict';
import { once } from 'node:events';
import fs from 'node:fs';
import net from 'node:net';
import path from 'node:path';
import { describe, it, type TestContext } from 'node:test';
import { dialTls } from '../../../node/common/tls/dial.ts';
import { OpCode } from '../../../node/core/request/op-code.ts';
import { fourLetter, parseMntr } from '../../helpers/admin/four-letter.ts';
import { WireClient } from '../../helpers/clients/wire-client.ts';
import { claimPorts } from '../../helpers/net/ports.ts';
import { RawSocket } from '../../helpers/net/raw-sockets.ts';
import { PicketEnsemble } from '../../helpers/servers/picket.ts';
import { ServerHome } from '../../helpers/servers/server-home.ts';
import { until } from '../../helpers/system/processes.ts';
import {
  createCertificates,
  EXPIRED,
  type TestCertificate,
} from '../../helpers/tls/certificates.ts';
import { credentialsOf, exchange } from '../../helpers/tls/handshakes.ts';

const certificates = await createCertificates();
const { board, client, boardCa, clientCa, foreignCa } = certificates;
const WAIT_MS = 60_000;

async function startServer(t: TestContext, lines: readonly string[], hasPlainPort = true) {
  const [plainPort = 0, securePort = 0, adminPort = 0] = await claimPorts(3);
  const home = new ServerHome();
  const config = [
    ...[`dataDir=${home.dataDir}`, `admin.serverPort=${adminPort}`, '4lw.commands.whitelist=*'],
    ...(hasPlainPort ? [`clientPort=${plainPort}`, 'clientPortAddress=127.0.0.1'] : []),
    ...[`secureClientPort=${securePort}`, 'secureClientPortAddress=127.0.0.1'],
    ...certificates.storeLines(),
    ...lines,
  ];
  fs.writeFileSync(home.configFile, config.join('\n'));
  const program = await home.serve();
  t.after(async () => {
    await program.stop();
    home.remove();
  });
  const command = async (name: string): Promise<string> =>
    await (await fetch(`http://127.0.0.1:${adminPort}/commands/${name}`)).text();
  const metric = async (name: string): Promise<number> => JSON.parse(await command('mntr'))[name];
  await until('the server to serve', WAIT_MS, async () => (await metric('uptime')) !== undefined);
  return { plainPort, securePort, program, command, metric };
}

async function dial(port: number, certificate: TestCertificate | null = client) {
  const keys = { 'keyStore.location': certificate?.file, 'trustStore.location': boardCa.file };
  return dialTls(await credentialsOf(keys), { host: '127.0.0.1', port });
}

/** Opens a session. Resolves to its x509 ids, or to null if the server closes the connection. */
async function identify(socket: net.Socket): Promise<string[] | null> {
  const wire = new WireClient(socket);
  if ((await wire.handshake()) === null) return null;
  const reply = await wire.call(1, { type: OpCode.whoAmI });
  assert.ok(reply !== null);
  const { body } = reply;
  const ids = Array.from({ length: body.int() }, () => `${body.string()}:${body.string()}`);
  return ids.filter((id) => id.startsWith('x509:'));
}

describe('client TLS', { concurrency: true }, () => {
  it('without a plain port, serves only callers with a valid certificate', async (t) => {
    const { securePort, program, metric } = await startServer(t, [], false);
    const strangers: Array<[() => Promise<net.Socket>, RegExp]> = [
      [async () => net.connect(securePort, '127.0.0.1'), /it does not use TLS/],
      [() => dial(securePort, null), /it sent no certificate/],
      [async () => dial(securePort, await foreignCa.client('eve')), /CN=eve was issued by/],
      [
        async () => dial(securePort, await clientCa.client('old', { validity: EXPIRED })),
        /CN=old expired on/,
      ],
    ];
    for (const [connect, reason] of strangers) {
      assert.equal(await identify(await connect()), null);
      assert.match(await exchange(await connect(), 'srvr'), /^(error: .*)?$/);
      await program.waitFor(
        new RegExp(`connection from /127\\.0\\.0\\.1:\\d+: .*${reason.source}`),
      );
    }
    assert.equal(await metric('unsuccessful_handshake'), 8);
    assert.equal(await metric('auth_failed_count'), 8);
    assert.deepEqual(await identify(await dial(securePort)), ['x509:CN=client']);
    const conf = await exchange(await dial(securePort), 'conf');
    assert.match(conf, new RegExp(`^clientPort=-1\nsecureClientPort=${securePort}\n`));
    assert.deepEqual(await program.stop('SIGTERM'), { code: 0, signal: null });
  });

  it('lists the connections of each port, and unifies the plain one', async (t) => {
    const lines = ['client.portUnification=true', 'ssl.clientAuth=want'];
    const { plainPort, securePort, command, metric } = await startServer(t, lines);
    assert.deepEqual(await identify(net.connect(plainPort, '127.0.0.1')), []);
    assert.deepEqual(await identify(await dial(plainPort)), ['x509:CN=client']);
    assert.deepEqual(await identify(await dial(securePort, null)), []);
    for (const name of ['cons', 'stat']) {
      const { connections, secure_connections } = JSON.parse(await command(name));
      assert.deepEqual([connections.length, secure_connections.length], [2, 1]);
    }
    assert.equal(await metric('non_mtls_local_conn_count'), 1);
    assert.equal((await fourLetter(plainPort, 'cons', WAIT_MS)).match(/sid=/g)?.length, 2);
    assert.equal((await exchange(await dial(securePort), 'cons')).match(/sid=/g)?.length, 1);
  });

  it('sends each frame in a TLS record of its own, as the C client needs', async (t) => {
    const { plainPort, securePort } = await startServer(t, ['client.portUnification=true']);
    const ping = Buffer.from('00000008fffffffe0000000b', 'hex');
    const [count, replyBytes] = [20, 20];
    for (const port of [securePort, plainPort]) {
      const socket = await dial(port);
      await identify(socket);
      // Node emits one chunk for each record.
      const records: number[] = [];
      socket.on('data', (chunk: Buffer) => records.push(chunk.length));
      socket.write(Buffer.concat(Array(count).fill(ping)));
      const received = (): number => records.reduce((sum, bytes) => sum + bytes, 0);
      await until('the replies', WAIT_MS, () => received() >= count * replyBytes);
      assert.deepEqual(records, Array(count).fill(replyBytes));
    }
  });

  it('counts incomplete handshakes toward the connection limits', async (t) => {
    for (const limit of ['maxClientCnxns', 'maxCnxns', 'netty.server.outstandingHandshake.limit']) {
      const lines = [`${limit}=2`, 'ssl.handshakeDetectionTimeoutMillis=600000'];
      const { securePort, metric } = await startServer(t, lines);
      const idle = [await RawSocket.connect(securePort), await RawSocket.connect(securePort)];
      idle[0]?.write('\x16\x03\x01');
      assert.equal(await identify(await dial(securePort)), null);
      assert.equal(await metric('outstanding_tls_handshake'), 2);
      const counter = limit.startsWith('max') ? 'connection_rejected' : 'tls_handshake_exceeded';
      assert.equal(await metric(counter), 1);
      for (const { socket } of idle) socket.destroy();
      await until('free slots', WAIT_MS, async () => !(await metric('outstanding_tls_handshake')));
      for (const _ of idle) assert.notEqual(await identify(await dial(securePort)), null);
    }
  });

  it('with unusable stores, serves plain clients, and opens the port once they are fixed', async (t) => {
    const file = path.join(certificates.directory, 'late.pem');
    const lines = [`ssl.keyStore.location=${file}`, 'ssl.keyStore.password={{hunter2}}'];
    const { plainPort, securePort, program, command } = await startServer(t, lines);
    assert.match(program.output, /no client can use TLS: ssl\.keyStore\.location: .* not exist/);
    await assert.rejects(RawSocket.connect(securePort), { code: 'ECONNREFUSED' });
    const conf = await fourLetter(plainPort, 'conf', WAIT_MS);
    assert.match(conf, /^secureClientPort=-1$/m);
    assert.equal(await identify(await dial(plainPort)), null);
    await program.waitFor(/it uses TLS, which this port does not offer/);
    fs.copyFileSync(board.file, file);
    await until('the secure port', WAIT_MS, async () =>
      /secureClientPort=\d/.test(await fourLetter(plainPort, 'conf')),
    );
    assert.equal(await exchange(await dial(securePort), 'ruok'), 'imok');
    assert.doesNotMatch([program.output, conf, await command('icfg')].join(), /hunter2/);
  });

  it('shows a renewed certificate to new connections, and keeps the old ones', async (t) => {
    const file = path.join(certificates.directory, 'renewed.pem');
    fs.copyFileSync(board.file, file);
    const { securePort, program } = await startServer(t, [`ssl.keyStore.location=${file}`]);
    const old = new WireClient(await dial(securePort));
    await old.handshake({ timeoutMs: WAIT_MS });
    fs.renameSync((await boardCa.board('renewed')).file, file);
    await program.waitFor(/reloaded the ssl\.\* stores/);
    const socket = await dial(securePort);
    await once(socket, 'secureConnect');
    assert.equal(socket.getPeerCertificate().subject.CN, 'renewed');
    socket.destroy();
    assert.equal((await old.call(1, { type: OpCode.whoAmI }))?.xid, 1);
  });

  it('serves plain clients while the secure port is in use', async (t) => {
    const other = net.createServer();
    await once(other.listen(0, '127.0.0.1'), 'listening');
    t.after(() => other.close());
    const { port } = other.address() as net.AddressInfo;
    const { plainPort, program } = await startServer(t, [`secureClientPort=${port}`]);
    assert.equal(
      parseMntr(await fourLetter(plainPort, 'mntr', WAIT_MS)).get('zk_server_state'),
      'standalone',
    );
    other.close();
    await program.waitFor(/the secure client port \d+ now listens/);
    assert.equal(await exchange(await dial(port), 'ruok'), 'imok');
  });
});

it('a server without TLS settings does not load node:tls', async (t) => {
  const preload = path.join(certificates.directory, 'report-tls.cjs');
  const isLoaded = "process.moduleLoadList.includes('NativeModule tls')";
  fs.writeFileSync(preload, `setInterval(() => console.log('node:tls', ${isLoaded}), 50).unref();`);
  const ensemble = await PicketEnsemble.start(1, { env: { NODE_OPTIONS: `-r "${preload}"` } });
  t.after(() => ensemble.stop());
  const reports = (): string[] => ensemble.log(1, 10_000).match(/node:tls \w+/g) ?? [];
  const count = reports().length;
  assert.equal(await until('a report', WAIT_MS, () => reports()[count]), 'node:tls false');
});
