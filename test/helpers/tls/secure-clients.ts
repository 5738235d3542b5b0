/** Servers that need a certificate and a SASL login, and the checks that a client must pass. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { type ConnectOptions, connect, isError } from '../../../node/client/library/index.ts';
import { createDial } from '../../../node/client/session/dial.ts';
import type { Dial } from '../../../node/client/session/transport.ts';
import { createCertificates, EXPIRED, type TestCertificates } from './certificates.ts';

const MODULE = 'org.apache.zookeeper.server.auth.DigestLoginModule required';
const PATIENT = { timeoutMs: 60_000, sessionTimeoutMs: 30_000 };

export const BOB = { user: 'bob', password: 'pässword' };

export interface SecureSetup {
  readonly certificates: TestCertificates;
  /** The users bob and board, and a Client section for board. */
  readonly jaasFile: string;
  /** For zoo.cfg: the stores and required SASL, but no port and no JAAS file. */
  readonly lines: readonly string[];
  readonly tls: { readonly ca: string; readonly cert: string; readonly key: string };
  /** With the client's certificate, and without a login. */
  readonly dial: Dial;
  /** Writes a file into the certificates' directory, and returns its path. */
  write(name: string, content: string | Buffer): string;
}

export async function createSecureSetup(): Promise<SecureSetup> {
  const certificates = await createCertificates();
  const write = (name: string, content: string | Buffer): string => {
    const file = path.join(certificates.directory, name);
    fs.writeFileSync(file, content, { mode: 0o600 });
    return file;
  };
  const jaasFile = write(
    'jaas.conf',
    `Server { ${MODULE} user_bob="${BOB.password}" user_board="board-secret"; };\n` +
      `Client { ${MODULE} username="board" password="board-secret"; };\n`,
  );
  const { cert, key } = certificates.client;
  const tls = { ca: certificates.boardCa.cert, cert, key };
  const lines = [
    ...certificates.storeLines().filter((line) => !line.startsWith('ssl.quorum.')),
    'authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider',
    'sessionRequireClientSASLAuth=true',
  ];
  return { certificates, jaasFile, lines, tls, dial: createDial({ tls }), write };
}

/** The same for Picket and ZooKeeper. Both ports belong to a server that requires SASL. */
export async function checkLibraryLogins(
  { certificates, tls }: SecureSetup,
  secure: string,
  plain: string,
): Promise<void> {
  const client = await connect(secure, { ...PATIENT, tls, sasl: BOB });
  try {
    const ids = (await client.whoAmI()).map(({ scheme, id }) => `${scheme}:${id}`);
    assert.deepEqual(ids.sort(), ['ip:127.0.0.1', 'sasl:bob', 'x509:CN=client']);
  } finally {
    await client.close();
  }
  const withCertificate = ({ cert, key }: { cert: string; key: string }): ConnectOptions => ({
    tls: { ...tls, cert, key },
  });
  const stranger = await certificates.foreignCa.client('stranger');
  const expired = await certificates.clientCa.client('old', { validity: EXPIRED });
  const failures: ReadonlyArray<readonly [string, ConnectOptions, RegExp]> = [
    [secure, {}, /^TlsFailed: .*it expects TLS/],
    [plain, { tls }, /^TlsFailed: .*it does not use TLS on this port/],
    [
      secure,
      { tls: { ...tls, ca: certificates.foreignCa.cert } },
      /^TlsFailed: .*CN=board .*not trusted.*tls\.ca/,
    ],
    [secure, { tls: { ...tls, servername: 'other' } }, /^TlsFailed: .*not valid for other/],
    [
      secure,
      { tls: { ca: tls.ca } },
      /^TlsFailed: .*(requires a certificate; set|may require) tls\.cert/,
    ],
    [secure, withCertificate(stranger), /^TlsFailed: .*(rejected our certificate CN=stranger)/],
    [secure, withCertificate(expired), /^TlsFailed: .*CN=old, which expired on/],
    [
      secure,
      { tls, sasl: { ...BOB, password: 'wrong' } },
      /^AuthFailed: .*rejected the SASL login of "bob"/,
    ],
    [secure, { tls }, /^AuthFailed.*requires a login/],
  ];
  for (const [servers, options, expected] of failures) {
    const message = await describeFailure(servers, options);
    assert.match(message, expected);
    assert.ok(message.includes(servers) && !message.includes('\n'), message);
  }
}

/** The message of the error from connecting and reading. */
export async function describeFailure(servers: string, options: ConnectOptions): Promise<string> {
  try {
    const client = await connect(servers, { ...PATIENT, ...options });
    await client.get('/').finally(() => client.close());
  } catch (error) {
    if (isError(error)) return error.message;
    throw error;
  }
  return 'no failure';
}
