/** The Ansible modules with TLS and SASL, against Picket and ZooKeeper. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { ApacheEnsemble } from '../helpers/apache/apache.ts';
import { runPlaybook } from '../helpers/commands/ansible.ts';
import { interopTest, PROGRAMS_DIR, withEnsemble } from '../helpers/interop/harness.ts';
import { claimPorts } from '../helpers/net/ports.ts';
import { PicketEnsemble } from '../helpers/servers/picket.ts';
import { tempDir } from '../helpers/system/temp-dir.ts';
import { createCertificates } from '../helpers/tls/certificates.ts';

type Case = readonly [options: Readonly<Record<string, unknown>>, expected: RegExp];

interface Result {
  readonly msg?: string;
  readonly why?: string;
  readonly value?: string;
  readonly acl?: readonly string[];
}

const certificates = await createCertificates();
const foreign = await certificates.foreignCa.client('stranger');
// Its certificate does not name 127.0.0.1.
const board = await certificates.boardCa.board('board', { hosts: ['localhost'] });
const { client } = certificates;
const JAAS_FILE = path.join(certificates.directory, 'jaas.conf');
const LOGIN_MODULE = 'org.apache.zookeeper.server.auth.DigestLoginModule';
fs.writeFileSync(JAAS_FILE, `Server { ${LOGIN_MODULE} required user_ann="sésame:1"; };`);
const ANN = { auth: 'ann:sésame:1', auth_scheme: 'sasl' };
const GET = { op: 'get' };

const ZNODE_CASES: readonly Case[] = [
  [{ ...ANN, value: 'one', acl: ['auth::cdrwa'] }, /^one sasl:ann:cdrwa$/],
  [GET, /denies access/],
  [{ ...GET, ...ANN, auth: 'ann:guessed' }, /rejected the credentials/],
  [{ ...ANN, acl: ['x509:CN=client:ra'] }, /^one x509:CN=client:ra$/],
  [{ ...GET, client_cert: client.certFile, client_key: client.keyFile }, /^one /],
];
const OPTION_CASES: readonly Case[] = [
  [{ ...GET, client_cert: foreign.file, timeout: 2 }, /client_cert/],
  [{ ...GET, client_cert: client.certFile }, /^client_cert: .* its key in the same file/],
  [{ ...GET, ca_path: JAAS_FILE }, /^ca_path: .* PEM/],
];
const ENSEMBLE_CASES: readonly Case[] = [
  [{}, /^Server 1 is serving\.$/],
  [{ ca_path: certificates.foreignCa.file, validate_hostname: false }, /certificate .* rejected/],
];

function tlsLines(port: number): string[] {
  return [
    `secureClientPort=${port}`,
    'secureClientPortAddress=127.0.0.1',
    'authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider',
    ...certificates.storeLines(board),
  ];
}

async function check(port: number, znodeCases: readonly Case[], ensembleCases: readonly Case[]) {
  const dir = tempDir();
  const variables = {
    address: `localhost:${port}`,
    tls: { ca_path: certificates.boardCa.file, client_cert: client.file },
    znode_options: znodeCases.map(([options]) => options),
    ensemble_options: ensembleCases.map(([options]) => options),
    results: path.join(dir, 'results.json'),
  };
  await runPlaybook(path.join(PROGRAMS_DIR, 'picket_tls.yml'), variables, dir);
  const results: Result[] = JSON.parse(fs.readFileSync(variables.results, 'utf8'));
  for (const [index, [, expected]] of [...znodeCases, ...ensembleCases].entries()) {
    const { msg, why, value, acl } = results[index] ?? {};
    assert.match(msg ?? why ?? `${value} ${acl}`, expected);
  }
}

interopTest('the modules with TLS and SASL: Picket', ['ansible'], async () => {
  const [port = 0] = await claimPorts(1);
  const config = [...tlsLines(port), `picket.sasl.jaasFile=${JAAS_FILE}`];
  const servers = { 1: `127.0.0.1:${port}` };
  await withEnsemble(PicketEnsemble.start(1, { config }), () =>
    check(
      port,
      [...ZNODE_CASES, ...OPTION_CASES],
      [
        ...ENSEMBLE_CASES,
        [{ servers }, /certificate .* rejected .*mismatch/],
        [{ servers, validate_hostname: false }, /^Server 1 is serving\.$/],
      ],
    ),
  );
});

interopTest('the modules with TLS and SASL: ZooKeeper', ['ansible', 'zookeeper'], async () => {
  const [port = 0] = await claimPorts(1);
  const config = [
    ...tlsLines(port),
    'serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory',
    'fips-mode=false',
  ];
  const jvmFlags = [`-Djava.security.auth.login.config=${JAAS_FILE}`];
  await withEnsemble(ApacheEnsemble.start(1, { config, jvmFlags }), () =>
    check(port, ZNODE_CASES, ENSEMBLE_CASES),
  );
});
