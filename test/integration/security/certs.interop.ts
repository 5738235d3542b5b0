/**
 * The files of `picket certs`, used as it describes. Every program, including the command and the
 * server, runs on 1 January 1970, as on a board without a clock.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { ZKCLI_JAVA_ARGS } from '../../helpers/apache/apache.ts';
import { picketOutput } from '../../helpers/commands/run-picket.ts';
import { interopTest } from '../../helpers/interop/harness.ts';
import { PYTHON } from '../../helpers/interop/software.ts';
import { claimPorts } from '../../helpers/net/ports.ts';
import { ServerHome } from '../../helpers/servers/server-home.ts';
import { FAKETIME, fakeDateEnv, setDate } from '../../helpers/system/faked-date.ts';
import { run } from '../../helpers/system/processes.ts';

/** The strict flag is the default since Python 3.13. */
const PYTHON_CLIENT = `
import socket, ssl, sys, time
context = ssl.create_default_context(cafile=sys.argv[1])
context.verify_flags |= ssl.VERIFY_X509_STRICT
context.load_cert_chain(sys.argv[2])
plain = socket.create_connection(('127.0.0.1', int(sys.argv[3])))
with context.wrap_socket(plain, server_hostname='pi1.local') as secure:
    secure.sendall(b'srvr')
    print(time.gmtime().tm_year, secure.makefile().read())
`;

interopTest(
  'picket certs: Java, Python and OpenSSL accept the files in 1970',
  ['zookeeper', 'kazoo'],
  async (t) => {
    if (FAKETIME === undefined) return t.skip('faketime is not installed');
    const home = new ServerHome();
    t.after(() => home.remove());
    setDate(home.dir, `-${Math.floor(Date.now() / 1000) - 60}`);
    // Without the second setting, faketime makes Java's timed waits spin.
    const env = { ...fakeDateEnv(home.dir), FAKETIME_FORCE_MONOTONIC_FIX: '0' };
    const file = (name: string): string => path.join(home.dir, 'tls', name);
    const certs = ['certs', file(''), '--board', 'pi1', '--client', 'Acme, Inc'];
    const output = await picketOutput(certs, { env });
    fs.copyFileSync(file('boards/pi1.pem'), file('board.pem'));
    const [port = 0, securePort = 0] = await claimPorts(2);
    const lines = Array.from(output.matchAll(/^ +([\w.]+=.*)$/gm), ([, line = '']) =>
      line.replace('2281', String(securePort)).replace('/etc/picket/tls', file('')),
    );
    home.configure(port, [
      ...lines,
      'secureClientPortAddress=127.0.0.1',
      'admin.enableServer=false',
    ]);
    await home.start(home.configFile, env).waitFor(/"time":"1970-01-01.*picket is up/);

    const [ca, client] = [file('board-ca.pem'), file('clients/Acme, Inc.pem')];
    const python = await run(PYTHON, ['-c', PYTHON_CLIENT, ca, client, String(securePort)], {
      env,
    });
    assert.match(python, /^1970 .*Mode: standalone/s);
    const verify = ['verify', '-x509_strict', '-CAfile', file('ca-bundle.pem'), '-purpose'];
    await run('openssl', [...verify, 'sslserver', '-verify_ip', '::1', file('board.pem')], { env });
    await run('openssl', [...verify, 'sslclient', file('board.pem'), client], { env });
    const zkCli = [
      ...['-server', `localhost:${securePort}`, '-waitforconnection'],
      ...['-client-configuration', file('clients/Acme, Inc.properties'), 'whoami'],
    ];
    assert.match(
      await run('java', [...ZKCLI_JAVA_ARGS, ...zkCli], { env }),
      /x509: CN=Acme\\, Inc$/m,
    );
  },
);
