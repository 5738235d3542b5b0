/** CAs and certificates for tests, issued by the code of `picket certs`. Needs only Node.js. */
import fs from 'node:fs';
import path from 'node:path';
import {
  createAuthority,
  issueCertificate,
  type KeyAndCertificate,
  type Role,
  UNLIMITED,
  type Validity,
} from '../../../node/tools/cli/certs/issue.ts';
import { tempDir } from '../system/temp-dir.ts';

const DAY_MS = 86_400_000;

/** Valid from `fromDays` to `toDays`, both relative to now. */
export function validDays(fromDays: number, toDays: number): Validity {
  const date = (days: number): Date => new Date(Date.now() + days * DAY_MS);
  return { notBefore: date(fromDays), notAfter: date(toDays) };
}

export const EXPIRED = validDays(-20, -10);
export const NOT_YET_VALID = validDays(100, 200);

/** `key` and `cert` are PEM, named as in the options of `tls.connect`. */
export interface TestCertificate extends KeyAndCertificate {
  /** A PEM key store: the key, the certificate and its CA. */
  readonly file: string;
  /** For programs that take the key and the certificate separately. */
  readonly keyFile: string;
  readonly certFile: string;
}

export interface IssueOptions {
  /** For a board, the default is its name and the loopback names and addresses. */
  readonly hosts?: readonly string[];
  readonly validity?: Validity;
}

export interface TestAuthority {
  /** The CA's certificate as PEM, for the `ca` option. */
  readonly cert: string;
  /** A PEM trust store with only this CA. */
  readonly file: string;
  /** Issues a certificate with the subject `CN=name`, for both ends of a connection. */
  board(name: string, options?: IssueOptions): Promise<TestCertificate>;
  /** Issues a certificate with the subject `CN=name`, for the connecting end only. */
  client(name: string, options?: IssueOptions): Promise<TestCertificate>;
}

export interface TestCertificates {
  /** A temporary directory, removed when the process exits. */
  readonly directory: string;
  readonly boardCa: TestAuthority;
  readonly clientCa: TestAuthority;
  /** Not in the bundle, so nobody trusts its certificates. */
  readonly foreignCa: TestAuthority;
  /** A PEM trust store with the board CA and the client CA. */
  readonly bundleFile: string;
  /** `CN=board`, valid for localhost, 127.0.0.1 and ::1. */
  readonly board: TestCertificate;
  /** `CN=client`. */
  readonly client: TestCertificate;
  /** The zoo.cfg lines for the `ssl.` and `ssl.quorum.` stores. They open no port. */
  storeLines(board?: TestCertificate): string[];
  /** Writes a client properties file and returns its path. */
  clientProperties(client?: TestCertificate, extraLines?: readonly string[]): string;
}

export async function createCertificates(): Promise<TestCertificates> {
  const boardCa = await createTestAuthority('board CA');
  const clientCa = await createTestAuthority('client CA');
  const bundleFile = writeFile('ca-bundle.pem', boardCa.cert + clientCa.cert);
  const board = await boardCa.board('board');
  const client = await clientCa.client('client');
  return {
    directory: path.dirname(bundleFile),
    boardCa,
    clientCa,
    foreignCa: await createTestAuthority('foreign CA'),
    bundleFile,
    board,
    client,
    storeLines: ({ file } = board) => [
      `ssl.keyStore.location=${file}`,
      `ssl.trustStore.location=${bundleFile}`,
      `ssl.quorum.keyStore.location=${file}`,
      `ssl.quorum.trustStore.location=${boardCa.file}`,
    ],
    clientProperties: ({ file } = client, extraLines = []) => {
      const lines = [
        'zookeeper.client.secure=true',
        'zookeeper.clientCnxnSocket=org.apache.zookeeper.ClientCnxnSocketNetty',
        `zookeeper.ssl.keyStore.location=${file}`,
        `zookeeper.ssl.trustStore.location=${boardCa.file}`,
        ...extraLines,
      ];
      return writeFile('client.properties', `${lines.join('\n')}\n`);
    },
  };
}

export async function createTestAuthority(
  name: string,
  validity = UNLIMITED,
): Promise<TestAuthority> {
  const authority = await createAuthority(name, validity);
  const issue = async (role: Role, name: string, options: IssueOptions = {}) => {
    const defaultHosts = role === 'board' ? [name, 'localhost', '127.0.0.1', '::1'] : [];
    const { hosts = defaultHosts, validity = UNLIMITED } = options;
    const { key, cert } = await issueCertificate(authority, { role, name, hosts, validity });
    const file = writeFile(`${role}.pem`, key + cert + authority.cert);
    const keyFile = writeFile('key.pem', key);
    return { key, cert, file, keyFile, certFile: writeFile('cert.pem', cert) };
  };
  return {
    cert: authority.cert,
    file: writeFile('ca.pem', authority.cert),
    board: (name, options) => issue('board', name, options),
    client: (name, options) => issue('client', name, options),
  };
}

let directory: string | undefined;
let fileCount = 0;

function writeFile(name: string, text: string): string {
  directory ??= tempDir();
  const file = path.join(directory, `${++fileCount}-${name}`);
  fs.writeFileSync(file, text, { mode: 0o600 });
  return file;
}
