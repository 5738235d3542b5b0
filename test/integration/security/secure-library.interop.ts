/** The library and the commands with TLS and SASL, against Apache ZooKeeper. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { ApacheEnsemble, apacheUnavailableReason } from '../../helpers/apache/apache.ts';
import { picketOutput } from '../../helpers/commands/run-picket.ts';
import { claimPorts } from '../../helpers/net/ports.ts';
import { run } from '../../helpers/system/processes.ts';
import {
  checkLibraryLogins,
  createSecureSetup,
  type SecureSetup,
} from '../../helpers/tls/secure-clients.ts';

describe('TLS and SASL with ZooKeeper', { skip: apacheUnavailableReason() ?? false }, () => {
  let setup: SecureSetup;
  let ensemble: ApacheEnsemble;
  let secure: string;

  before(async () => {
    setup = await createSecureSetup();
    const [port] = await claimPorts(1);
    secure = `127.0.0.1:${port}`;
    ensemble = await ApacheEnsemble.start(1, {
      config: [
        ...setup.lines,
        'serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory',
        `secureClientPort=${port}`,
        'secureClientPortAddress=127.0.0.1',
        // Before 3.9, ZooKeeper also wants a client's certificate to name its host.
        'ssl.hostnameVerification=false',
        // Since 3.9, this mode turns DIGEST-MD5 off.
        'fips-mode=false',
      ],
      jvmFlags: [`-Djava.security.auth.login.config=${setup.jaasFile}`],
    });
  });
  after(() => ensemble?.stop());

  it('logs in, and explains each failure in one line', () =>
    checkLibraryLogins(setup, secure, ensemble.connectString));

  it('reads a key store of keytool in the shell', async () => {
    const { certificates, jaasFile } = setup;
    const [p12, jks] = ['p12', 'jks'].map((type) => `${certificates.directory}/client.${type}`);
    const password = 'changeit';
    await run(
      'openssl',
      `pkcs12 -export -in ${certificates.client.file} -out ${p12} -passout pass:${password}`.split(
        ' ',
      ),
    );
    const from = `-srckeystore ${p12} -srcstorepass ${password}`;
    const to = `-destkeystore ${jks} -deststorepass ${password} -deststoretype JKS`;
    await run('keytool', `-importkeystore ${from} ${to}`.split(' '));
    for (const store of [p12, jks]) {
      const file = certificates.clientProperties(certificates.client, [
        `zookeeper.ssl.keyStore.location=${store}`,
        `zookeeper.ssl.keyStore.passwordPath=${setup.write('password', `${password}\n`)}`,
        `picket.sasl.jaasFile=${jaasFile}`,
      ]);
      const args = ['cli', '-server', secure, '-client-configuration', file, 'whoami'];
      const output = await picketOutput(args);
      assert.match(output, /^(?=.*x509: CN=client)(?=.*sasl: board)/s);
    }
  });
});
