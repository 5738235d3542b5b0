/** Logins get the same replies from Picket as from ZooKeeper, and real clients can log in. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { Xid } from '../../../node/common/jute/xids.ts';
import { Prng } from '../../../node/core/prng.ts';
import { OpCode } from '../../../node/core/request/op-code.ts';
import { JARS as DEBIAN_JARS } from '../../../node/tools/lab/boards/local/apache-server.ts';
import { awaitAdminPort } from '../../helpers/admin/admin-port.ts';
import { openBrowser } from '../../helpers/admin/browser.ts';
import { WEB_UI_CONFIG } from '../../helpers/admin/web-ui.ts';
import { ApacheEnsemble, apacheClassPath, SMALL_JVM } from '../../helpers/apache/apache.ts';
import {
  LOGIN_MODULE,
  LoginClient,
  PASSWORDS,
  PROVIDER_PACKAGE,
  writeJaasFile,
} from '../../helpers/clients/login-client.ts';
import { interopTest, startKazoo, withEnsemble } from '../../helpers/interop/harness.ts';
import { Listener, TestBroker } from '../../helpers/mqtt/mqtt.ts';
import { PicketEnsemble } from '../../helpers/servers/picket.ts';
import { Program } from '../../helpers/system/processes.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';
import { BrowserUser, PHONE } from '../../integration/http/web-ui-user.ts';

const COMMON = [
  ...['SASL', 'X509', 'Ensemble'].map(
    (it) => `authProvider.${it}=${PROVIDER_PACKAGE}.${it}AuthenticationProvider`,
  ),
  'ensembleAuthName=rack',
  'superUser=admin',
  'letAnySaslUserDoX=staff',
  'fips-mode=false',
];
const CONFIGS: Readonly<Record<string, readonly string[]>> = {
  'SASL is optional': ['SASLAuthenticationProvider.superPassword=replaced'],
  'SASL is required': ['sessionRequireClientSASLAuth=true', 'allowSaslFailedClients=true'],
  'digest is required': [
    'enforce.auth.enabled=true',
    'enforce.auth.schemes=digest',
    'allowSaslFailedClients=true',
  ],
};

const LOGINS: Readonly<Record<string, (client: LoginClient) => Promise<unknown>>> = {
  none: async () => undefined,
  ping: (it) => it.call({ type: OpCode.ping }, Xid.ping),
  bob: (it) => it.logIn('bob'),
  'bob twice': (it) => it.logIn('bob').then(() => it.logIn('bob')),
  'a password in Latin-1': (it) => it.logIn('ana'),
  'the super user': (it) => it.logIn('admin'),
  'the user named super': (it) => it.logIn('super'),
  superPassword: (it) => it.logIn('super', 'replaced'),
  'a wrong password': (it) => it.logIn('bob', 'guess'),
  'a second attempt': (it) => it.logIn('bob', 'guess').then(() => it.logIn('bob')),
  'an unknown user': (it) => it.logIn('nobody', 'x'),
  'an initial token': (it) => it.sendToken(1, Buffer.from('x')).then((reply) => typeof reply),
  digest: (it) => it.addAuth('digest', 'eve:any'),
  'digest and SASL': (it) => it.addAuth('digest', 'eve:any').then(() => it.logIn('ana')),
  'a sasl packet': (it) => it.addAuth('sasl', 'bob'),
  'an x509 packet without TLS': (it) => it.addAuth('x509', 'CN=bob'),
  'this ensemble': (it) => it.addAuth('ensemble', 'rack'),
  'no ensemble': (it) => it.addAuth('ensemble', ''),
  'another ensemble': (it) => it.addAuth('ensemble', 'test'),
};

async function openOwner(port: number): Promise<LoginClient> {
  const owner = await LoginClient.openAs(port, 'bob');
  assert.equal(await owner.addAuth('digest', 'owner:secret'), 0);
  return owner;
}

async function recordLogins(port: number): Promise<Record<string, unknown>> {
  const owner = await openOwner(port);
  assert.deepEqual(
    [await owner.create('/bob', 'auth'), await owner.create('/staff', 'sasl', 'staff')],
    [0, 0],
  );
  const outcomes: Record<string, unknown> = {};
  for (const [name, logIn] of Object.entries(LOGINS)) {
    const it = await LoginClient.open(port);
    outcomes[name] = [
      await logIn(it),
      await it.whoAmI(),
      await it.get('/bob'),
      await it.set('/staff'),
      await it.create(`/${name} ACL`, 'auth'),
    ].join();
    it.wire.drop();
  }
  return outcomes;
}

/** Whether random ids are valid in an ACL. The znode exists, so nothing is created. */
async function recordValidity(port: number): Promise<Record<string, unknown>> {
  const owner = await openOwner(port);
  const prng = new Prng(1);
  const text = (parts: readonly string[]) =>
    Array.from({ length: prng.below(5) }, () => prng.pick(parts)).join('');
  const types = [
    'CN=',
    'cn = ',
    'O=',
    'EMAILADDRESS=',
    'OID.2.5.4.3=',
    '1.2.3=',
    '1.40=',
    'X=',
    '',
  ];
  const parts = [...'aé:,+;"<>=# ', '\\x', '\\,', '\\41', '"a,b"', '#160161', ',O=b', '+OU=c'];
  const outcomes: Record<string, unknown> = {};
  for (let count = 0; count < 300; count++) {
    const [scheme, id] = prng.oneIn(6)
      ? ['sasl', text([...'a/@'])]
      : ['x509', prng.pick(types) + text(parts)];
    outcomes[`${scheme}:${id}`] = await owner.create('/bob', scheme, id);
  }
  outcomes['ensemble:rack'] = await owner.create('/bob', 'ensemble', 'rack');
  return outcomes;
}

for (const [name, lines] of Object.entries(CONFIGS)) {
  interopTest(`logins as in ZooKeeper: ${name}`, ['zookeeper'], async () => {
    const dir = tempDir();
    const jaasFile = writeJaasFile(dir);
    const config = [...COMMON, ...lines, `picket.sasl.jaasFile=${jaasFile}`, 'forceSync=no'];
    const jvmFlags = [`-Djava.security.auth.login.config=${jaasFile}`];
    const records: Array<Record<string, unknown>> = [];
    for (const kind of [ApacheEnsemble, PicketEnsemble]) {
      await withEnsemble(kind.start(1, { config, jvmFlags }), async (ensemble) => {
        const port = ensemble.server(1).clientPort;
        const logins = await recordLogins(port);
        records.push({
          ...logins,
          ...(name === 'SASL is optional' && (await recordValidity(port))),
        });
      });
    }
    const [apache = {}, picket = {}] = records;
    const differences = Object.keys(apache)
      .filter((key) => picket[key] !== apache[key])
      .map((key) => `${key}: ${picket[key]} instead of ${apache[key]}`);
    assert.deepEqual(differences, []);
  });
}

interopTest('Java and kazoo log in, and MQTT needs no login', ['zookeeper', 'kazoo'], async (t) => {
  const dir = tempDir();
  const broker = await TestBroker.start();
  const listener = await Listener.start(broker.url);
  t.after(() => listener.stop().then(() => broker.stop()));
  const config = [
    `picket.mqtt.url=${broker.url}`,
    `picket.sasl.jaasFile=${writeJaasFile(dir)}`,
    'sessionRequireClientSASLAuth=true',
  ];
  await withEnsemble(PicketEnsemble.start(1, { config }), async ({ connectString }) => {
    const zkCli = async (classPath: string, password: string): Promise<string> => {
      const file = path.join(dir, 'client.conf');
      fs.writeFileSync(file, `Client { ${LOGIN_MODULE} username="ana" password="${password}"; };`);
      const program = new Program('java', [
        ...[
          ...SMALL_JVM,
          `-Djava.security.auth.login.config=${file}`,
          '-Dzookeeper.fips-mode=false',
        ],
        ...[
          '-cp',
          classPath,
          'org.apache.zookeeper.ZooKeeperMain',
          '-server',
          connectString,
          'whoami',
        ],
      ]);
      await program.exited;
      return program.output;
    };
    const password = PASSWORDS.ana;
    for (const classPath of new Set([apacheClassPath(), DEBIAN_JARS.join(path.delimiter)])) {
      assert.match(await zkCli(classPath, password), /^sasl: ana$/m);
    }
    assert.match(await zkCli(apacheClassPath(), 'guess'), /state:AuthFailed/);
    await startKazoo('kazoo_sasl.py', connectString, 'ana', password).awaitSuccess();
    await listener.until('the new znode', () =>
      listener.received.some(({ topic }) => topic.includes('/kazoo-')),
    );
  });
});

interopTest(
  'the web UI asks for a required login, and edits sasl and x509 ACLs',
  ['chromium'],
  async (t) => {
    const dir = tempDir();
    const jaasLine = `picket.sasl.jaasFile=${writeJaasFile(dir)}`;
    const config = [...WEB_UI_CONFIG, ...COMMON, jaasLine, 'sessionRequireClientSASLAuth=true'];
    const ensemble = await PicketEnsemble.start(1, { config });
    t.after(() => ensemble.stop());
    const browser = await openBrowser();
    t.after(() => browser.close());
    const { clientPort } = ensemble.server(1);
    assert.equal(await (await LoginClient.openAs(clientPort, 'ana')).create('/ana', 'auth'), 0);
    const ana = await BrowserUser.open(
      t,
      browser,
      `http://board.test:${await awaitAdminPort(ensemble, 1)}/`,
      PHONE,
    );
    await ana.goTo('tree/ana');
    await ana.expectText('This server requires a sasl login.', 'main');
    // A retry whose response is cut short keeps the notice.
    await ana.page.route('**/api/**', (route) => route.fulfill({ status: 401 }));
    for (const _ of [1, 2]) await ana.page.waitForRequest(/api\/live/);
    await ana.expectText('This server requires a sasl login.', 'main');
    await ana.page.unroute('**/api/**');
    await ana.logIn();
    await ana.click('Edit ACL', 'Add a SASL user');
    await ana.fill(/JAAS/, 'bob');
    await ana.click('Add a certificate');
    await ana.fill(/subject/, 'CN=a:b,O=Acme\\, Inc.');
    await ana.click('Review', 'Save');
    await ana.expectText('Certificate CN=a:b,O=Acme\\, Inc.', 'main');
    assert.equal(await (await LoginClient.openAs(clientPort, 'bob')).get('/ana'), 0);
    await ana.click('Log out');
    await ana.expectText('This server requires a sasl login.', 'main');
  },
);
