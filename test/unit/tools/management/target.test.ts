/** Which address and credentials a command uses, given its options, properties and zoo.cfg. */
import assert from 'node:assert/strict';
import { before, describe, it } from 'node:test';
import type { ConnectionOptions } from '../../../../node/tools/management/connection/connection-options.ts';
import { resolveTarget } from '../../../../node/tools/management/connection/target.ts';
import { createSecureSetup, type SecureSetup } from '../../../helpers/tls/secure-clients.ts';

describe('the target of a command', () => {
  let setup: SecureSetup;
  let fileCount = 0;

  const file = (...lines: string[]): string =>
    setup.write(`file${fileCount++}`, lines.join('\r\n'));
  const board = (...lines: string[]): string =>
    file(...setup.lines, `picket.sasl.jaasFile=${setup.jaasFile}`, ...lines);
  /** The address, `tls` if it is used, the SASL user, and the warnings. */
  async function summarize(options: ConnectionOptions): Promise<string> {
    const warnings: string[] = [];
    const context = { warn: (line: string) => warnings.push(line), opensSession: true };
    const { server, isSecure, logins } = await resolveTarget(options, context);
    return [server, isSecure && 'tls', logins.sasl?.user, ...warnings].filter(Boolean).join(' ');
  }

  before(async () => {
    setup = await createSecureSetup();
  });

  it("is a board's secure port only if there is no plain one, or it is asked for", async () => {
    const both = board('clientPort=1', 'secureClientPort=2');
    const secureOnly = board('secureClientPort=2', 'secureClientPortAddress=::1');
    for (const [options, expected] of [
      [{ config: both }, 'localhost:1 board'],
      [{ config: both, tls: true }, 'localhost:2 tls board'],
      [{ config: both, server: 'b:2' }, 'b:2 tls board'],
      [{ config: secureOnly }, '[::1]:2 tls board'],
      [{ config: secureOnly, server: 'b:1' }, 'b:1 board'],
      [{ config: secureOnly, saslFile: file('bob:x') }, '[::1]:2 tls bob'],
      [{ config: secureOnly, certFile: setup.certificates.client.file }, '[::1]:2 tls'],
    ] as const) {
      assert.equal(await summarize(options), expected);
    }
  });

  it("follows ZooKeeper's client properties, and warns about those without effect", async () => {
    const jaas = `java.security.auth.login.config=${setup.jaasFile}`;
    const serverOnly = `java.security.auth.login.config=${file('Server { M required; };')}`;
    const utf16 = Buffer.from('\ufeffzookeeper.client.secure=TRUE\r\n', 'utf16le');
    for (const [clientConfig, expected] of [
      [setup.write('utf16', utf16), /^a tls$/],
      [file(jaas), /^a board$/],
      [file(jaas, 'zookeeper.sasl.client=false'), /^a$/],
      [file(serverOnly), /^a$/],
      [file('zookeeper.request.timeout=5'), /^a \S+ zookeeper.request.timeout has no effect here$/],
      [
        file('zookeeper.ssl.keyStore.location=k'),
        /no effect without zookeeper.client.secure=true$/,
      ],
      [file('hunter2'), /^a \S+ line 1 has no effect here$/],
    ] as const) {
      assert.match(await summarize({ server: 'a', clientConfig }), expected);
    }
  });

  it('is refused, not left unprotected, if a setting is unusable', async () => {
    const jaas = (text: string): string => file(`picket.sasl.jaasFile=${file(text)}`);
    const kerberos = 'Client { com.sun.security.auth.module.Krb5LoginModule required; };';
    const pkcs12Start = Buffer.from('30820a52020103', 'hex');
    const lostKey = board('secureClientPort=2', 'ssl.keyStore.location=/missing');
    for (const [options, message] of [
      [{ clientConfig: file('zookeeper.client.secure=ture') }, /secure must be true or false/],
      [{ clientConfig: setup.certificates.client.file }, /not a properties file.*--cert-file/],
      [{ clientConfig: setup.write('p12', pkcs12Start) }, /not a properties file/],
      [{ clientConfig: '/missing' }, /cannot be read.*does not exist/],
      [{ clientConfig: jaas('Server { M required; };') }, /has no section Client/],
      [{ clientConfig: jaas(kerberos) }, /Kerberos/],
      [{ caFile: '/missing' }, /^--ca-file: .*does not exist/],
      [{ certFile: setup.certificates.boardCa.file }, /^--cert-file: .*has no private key/],
      [
        { saslFile: 'bob:hunter2' },
        /^--sasl-file: no such file; give a file, not the login itself$/,
      ],
      [{ config: lostKey }, /cannot use this board's certificate.*ssl.keyStore.location/],
      [{ config: board() }, /has no client port/],
    ] as const) {
      await assert.rejects(summarize(options), { exitCode: 2, message });
    }
  });
});
