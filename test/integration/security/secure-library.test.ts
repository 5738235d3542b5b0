/** TLS and SASL in the client and the library, against a server with a secure and a plain port. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { after, before, describe, it } from 'node:test';
import { pathToFileURL } from 'node:url';
import { type ConnectOptions, connect } from '../../../node/client/library/index.ts';
import { LoginError, TlsError } from '../../../node/client/session/client-error.ts';
import { createDial } from '../../../node/client/session/dial.ts';
import { sendFourLetterWord } from '../../../node/client/session/four-letter-word.ts';
import { ZooKeeperClient } from '../../../node/client/session/zookeeper-client.ts';
import { Perms } from '../../../node/core/tree/acl/acl.ts';
import { type Tamper, TamperingProxy } from '../../helpers/clients/tampering-proxy.ts';
import { claimPorts } from '../../helpers/net/ports.ts';
import { TcpProxy } from '../../helpers/net/tcp-proxy.ts';
import { PicketEnsemble, REPO_DIR } from '../../helpers/servers/picket.ts';
import { run, until } from '../../helpers/system/processes.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';
import {
  BOB,
  checkLibraryLogins,
  createSecureSetup,
  describeFailure,
  type SecureSetup,
} from '../../helpers/tls/secure-clients.ts';

const WAIT_MS = 60_000;
const dropToken: Tamper = (frame) => [Buffer.concat([frame.subarray(0, 16), Buffer.alloc(4, 255)])];

describe('a client with TLS and SASL', () => {
  let setup: SecureSetup;
  let ensemble: PicketEnsemble;
  let secure: string;
  let unused: string;

  before(async () => {
    setup = await createSecureSetup();
    const [port, unusedPort] = await claimPorts(2);
    [secure, unused] = [`127.0.0.1:${port}`, `127.0.0.1:${unusedPort}`];
    const config = [
      ...setup.lines,
      `picket.sasl.jaasFile=${setup.jaasFile}`,
      `secureClientPort=${port}`,
      'secureClientPortAddress=127.0.0.1',
    ];
    ensemble = await PicketEnsemble.start(1, { config });
  });
  after(() => ensemble.stop());

  it('logs in, and explains each failure in one line', () =>
    checkLibraryLogins(setup, secure, ensemble.connectString));

  it("takes what the program omits from the commands' variables", async (t) => {
    const dir = tempDir();
    const write = (name: string, text: unknown): string => {
      fs.writeFileSync(path.join(dir, name), `${text}\n`, { mode: 0o600 });
      return path.join(dir, name);
    };
    const { ca, cert, key } = setup.tls;
    const variables = {
      PICKET_SERVER: secure,
      PICKET_CA_FILE: write('ca', ca),
      PICKET_CERT_FILE: write('cert', cert === key ? cert : `${key}\n${cert}`),
      PICKET_SASL_FILE: write('sasl', `${BOB.user}:${BOB.password}`),
      PICKET_LOGIN_FILE: write('login', 'eve:x'),
    };
    t.after(() => {
      for (const name of Object.keys(variables)) delete process.env[name];
    });
    const schemes = async (changes: object, servers?: string, options?: ConnectOptions) => {
      Object.assign(process.env, variables, changes);
      await using client = await connect(servers, options);
      return (await client.whoAmI())
        .map(({ scheme }) => scheme)
        .sort()
        .join();
    };
    assert.equal(await schemes({}), 'digest,ip,sasl,x509');
    assert.equal(
      await schemes({ PICKET_SERVER: '', PICKET_LOGIN_FILE: '' }, secure),
      'ip,sasl,x509',
    );
    assert.equal(await schemes({}, undefined, { sasl: BOB }), 'ip,sasl,x509');
    // These are other servers than the variable names.
    await assert.rejects(schemes({}, ensemble.connectString), /requires a login/);
    for (const [changes, message] of [
      [{ PICKET_SASL_FILE: 'bob:hunter2' }, /PICKET_SASL_FILE: no such file; give a file, not/],
      [{ PICKET_CA_FILE: variables.PICKET_SASL_FILE }, /PICKET_CA_FILE: .* no PEM certificate/],
      [{ PICKET_CERT_FILE: variables.PICKET_CA_FILE }, /PICKET_CERT_FILE must have .* key/],
      [{ PICKET_SERVER: 'a:b:c' }, /PICKET_SERVER must be/],
    ] as const)
      await assert.rejects(schemes(changes), { code: 'BadArguments', message });
  });

  it('logs in again before it restores watches and sends waiting requests', async (t) => {
    let connections = 0;
    const tls = () => {
      connections += 1;
      return setup.tls;
    };
    const client = new ZooKeeperClient({ connectString: secure, tls, sasl: BOB });
    t.after(() => client.close());
    await client.connect();
    const acl = [{ id: { scheme: 'sasl', id: 'bob' }, perms: Perms.all }];
    await client.create('/own', '', { acl });
    const events: string[] = [];
    await client.getData('/own', ({ type }) => events.push(type));
    const { sessionId } = client;
    client.reconnect();
    await client.setData('/own', 'changed');
    await until('the restored watch', WAIT_MS, () => events.length > 0);
    assert.deepEqual([events, client.sessionId, connections], [['NodeDataChanged'], sessionId, 2]);
  });

  it('learns the result of an interrupted write after a new handshake and login', async (t) => {
    const proxy = new TcpProxy();
    let onReply: (() => void) | undefined;
    await proxy.listen((client) => {
      const link = proxy.connect(client, Number(secure.split(':')[1]));
      link.forward({ onServerData: (chunk) => (onReply ? onReply() : client.write(chunk)) });
    });
    const options = { tls: setup.tls, sasl: BOB, sessionTimeoutMs: WAIT_MS };
    const zk = await connect(proxy.connectString, options);
    t.after(() => zk.close().then(() => proxy.close()));
    await zk.create('/once', '', { acl: [{ scheme: 'sasl', id: 'bob', perms: 'rw' }] });
    onReply = () => {
      onReply = undefined;
      for (const link of proxy.links) link.destroy();
    };
    assert.equal((await zk.set('/once', 'x')).version, 1);
  });

  it('explains a certificate that a server rejects after it has accepted another', async () => {
    let current = setup.tls;
    let failure: Error | undefined;
    const request = {
      host: '127.0.0.1',
      port: Number(secure.split(':')[1]),
      timeoutMs: WAIT_MS,
      dial: createDial({ tls: () => current }),
      onError: (error: Error) => {
        failure = error;
      },
    };
    assert.match(await sendFourLetterWord('srvr', request), /^Mode: /m);
    const { cert, key } = await setup.certificates.foreignCa.client('withdrawn');
    current = { ...setup.tls, cert, key };
    for (let attempt = 0; attempt < 50 && !(failure instanceof TlsError); attempt += 1) {
      assert.equal(await sendFourLetterWord('srvr', request), '');
    }
    assert.match(String(failure), /rejected our certificate CN=withdrawn/);
  });

  it('rejects with typed errors', async (t) => {
    const wrongLogin = { tls: setup.tls, sasl: { ...BOB, user: 'eve' } };
    for (const [options, type] of [
      [{ tls: {} }, TlsError],
      [{}, TlsError],
      [wrongLogin, LoginError],
    ] as const) {
      const client = new ZooKeeperClient({ connectString: secure, ...options });
      t.after(() => client.close());
      await Promise.all([
        assert.rejects(client.connect(), type),
        assert.rejects(client.sync('/'), type),
      ]);
    }
  });

  it('refuses a server that does not know the password, or has no SASL', async (t) => {
    const forgeProof: Tamper = (frame) => [
      Buffer.from(frame.toString('latin1').replace(/(?<=rspauth=)\w+/, '0'.repeat(32)), 'latin1'),
    ];
    for (const [tamper, expected] of [
      [forgeProof, /^AuthFailed: .*did not prove that it knows the password/],
      [dropToken, /^AuthFailed: .*does not offer SASL/],
    ] as const) {
      const proxy = await TamperingProxy.listen(ensemble.server(1).clientPort, () => tamper);
      t.after(() => proxy.close());
      assert.match(await describeFailure(`127.0.0.1:${proxy.port}`, { sasl: BOB }), expected);
    }
  });

  it('uses the one server that admits its login, and reports when none does', async (t) => {
    let admitting = 0;
    const listen = (index: number) =>
      TamperingProxy.listen(ensemble.server(1).clientPort, () =>
        index === admitting ? (frame) => [frame] : dropToken,
      );
    const proxies = await Promise.all([0, 1, 2].map(listen));
    t.after(() => proxies.map((it) => it.close()));
    const servers = proxies.map(({ port }) => `127.0.0.1:${port}`);
    const errors: Error[] = [];
    const onError = (error: Error): void => void errors.push(error);
    const zk = await connect(servers.join(), { sasl: BOB, sessionTimeoutMs: WAIT_MS, onError });
    t.after(() => zk.close());
    const lock = await zk.lock('/admitted');
    for (admitting of [1, 0, -1]) {
      for (const link of proxies.flatMap((it) => it.links)) link.destroy();
      if (admitting === -1) await assert.rejects(zk.sync(), { code: 'AuthFailed' });
      else assert.equal(await zk.sync().then(() => zk.server), servers[admitting]);
    }
    assert.match(errors.join(), /AuthFailed: .*does not offer SASL/);
    assert.match(`${lock.signal.reason}`, /the client is closed: .*does not offer SASL/);
    assert.match(await describeFailure(`${servers},${unused}`, { sasl: BOB }), /^AuthFailed/);
  });

  it('uses a server that works, although TLS fails with another', async () => {
    const servers = `${ensemble.connectString},${unused},${secure}`;
    for (let round = 0; round < 4; round += 1) {
      assert.equal(await describeFailure(servers, { tls: setup.tls, sasl: BOB }), 'no failure');
    }
  });

  it('refuses invalid options, and names them', async () => {
    const { cert } = setup.tls;
    const { key } = setup.certificates.board;
    for (const [options, expected] of [
      [{ tls: { ca: 'ca.pem' } }, /ca must be PEM text, not a file name/],
      [{ tls: { cert } }, /tls\.cert and tls\.key must be given together/],
      [{ tls: { cert, key } }, /tls: the key.* is unusable/],
      [{ tls: { ca: cert, rejectUnauthorized: false } }, /unknown option "rejectUnauthorized"/],
      [{ sasl: { user: '', password: 'x' } }, /sasl\.user must be/],
    ] as const) {
      await assert.rejects(connect(secure, options as ConnectOptions), {
        code: 'BadArguments',
        message: expected,
      });
    }
  });

  it('loads node:tls only when it is used, and verifies whatever the environment says', async () => {
    const library = pathToFileURL(path.join(REPO_DIR, 'dist/node/exports/index.js'));
    const program = `
      import { connect } from '${library}';
      const isLoaded = () => process.moduleLoadList.includes('NativeModule tls');
      await (await connect('${ensemble.connectString}', { sasl: ${JSON.stringify(BOB)} })).close();
      const wasLoaded = isLoaded();
      const { message } = await connect('${secure}', { tls: true }).catch((error) => error);
      console.log(wasLoaded, isLoaded(), message);`;
    const file = setup.write('program.mjs', program);
    const output = await run(process.execPath, [file], {
      env: { NODE_TLS_REJECT_UNAUTHORIZED: '0' },
    });
    assert.match(output, /^false true TlsFailed: .*not trusted/m);
  });
});
