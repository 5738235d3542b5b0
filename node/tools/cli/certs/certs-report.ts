/** The output of `picket certs`: its result, and the settings needed to use the files. */
import type { X509Certificate } from 'node:crypto';
import { escapePropertyValue } from '../../../common/formats/property-value.ts';
import { shellQuote } from '../../../common/formats/shell-quote.ts';
import { displayPath, picketInvocation } from '../../management/command/invocation.ts';
import { formatTable } from '../common/table-lines.ts';
import {
  BUNDLE_FILE,
  type CertsDirectory,
  keyStoreFile,
  propertiesFile,
  trustFile,
} from './files.ts';
import type { Holder } from './holders.ts';
import { type Role, UNLIMITED } from './issue.ts';
import { LOOPBACK_HOSTS } from './names.ts';

const BOARD_FOLDER = '/etc/picket/tls';

const CHANGES = {
  created: 'created',
  renewed: 'renewed',
  hosts: 'reissued: new hosts',
  lifetime: 'reissued: new lifetime',
  'new-ca': 'reissued: new CA',
} as const;
export type Change = keyof typeof CHANGES;

/** The output of `--json`. */
export interface CertsReport {
  readonly directory: string;
  readonly changed: boolean;
  readonly certificates: readonly CertificateReport[];
  /** The names of the boards and clients that were passed to `--withdraw`. */
  readonly withdrawn: readonly string[];
  /** The roles (board, client) whose CA was replaced while the old CA is still trusted. */
  readonly oldCas: readonly Role[];
  readonly zooCfg: readonly string[];
}

interface CertificateReport {
  readonly kind: Role;
  readonly name: string;
  readonly file: string;
  readonly properties?: string;
  readonly hosts: readonly string[];
  /** ISO 8601; null if it never expires. */
  readonly expires: string | null;
  /** Null if this run left the certificate as it was. */
  readonly change: Change | null;
}

export function describeHolder(
  directory: CertsDirectory,
  { role, name, hosts }: Holder,
  certificate: X509Certificate,
  change: Change | null,
): CertificateReport {
  const end = new Date(certificate.validTo);
  return {
    kind: role,
    name,
    file: directory.path(keyStoreFile(role, name)),
    ...(role === 'client' ? { properties: directory.path(propertiesFile(name)) } : {}),
    hosts,
    expires: end < UNLIMITED.notAfter ? end.toISOString() : null,
    change,
  };
}

export function zooCfgLines(): string[] {
  return [
    'secureClientPort=2281',
    `ssl.keyStore.location=${BOARD_FOLDER}/board.pem`,
    `ssl.trustStore.location=${BOARD_FOLDER}/${BUNDLE_FILE}`,
    `ssl.quorum.keyStore.location=${BOARD_FOLDER}/board.pem`,
    `ssl.quorum.trustStore.location=${BOARD_FOLDER}/${trustFile('board')}`,
  ];
}

/** Uses absolute paths: ZooKeeper's client resolves relative ones against its working directory. */
export function clientProperties(directory: CertsDirectory, name: string): string {
  const location = (file: string): string => escapePropertyValue(directory.path(file));
  return `# For --client-config and ZooKeeper's Java client. Adjust the paths if you move the files.
zookeeper.client.secure=true
zookeeper.clientCnxnSocket=org.apache.zookeeper.ClientCnxnSocketNetty
zookeeper.ssl.keyStore.location=${location(keyStoreFile('client', name))}
zookeeper.ssl.trustStore.location=${location(trustFile('board'))}
`;
}

export function certsLines(report: CertsReport): string[] {
  const rows = report.certificates.map(({ kind, name, change, expires, hosts }) => [
    kind,
    name,
    change === null ? 'unchanged' : CHANGES[change],
    expires?.slice(0, 10) ?? 'never',
    hosts.filter((host) => !LOOPBACK_HOSTS.includes(host)).join(', '),
  ]);
  const table = formatTable([['kind', 'name', 'certificate', 'expires', 'hosts'], ...rows], '');
  return [table, ...nextSteps(report)].flatMap((lines) => ['', ...lines]).slice(1);
}

function* nextSteps(report: CertsReport): Generator<string[]> {
  const { certificates, oldCas, withdrawn } = report;
  const directory = shellQuote(displayPath(report.directory));
  const issued = certificates.filter(({ change }) => change !== null);
  const created = issued.filter(({ change }) => change === 'created');
  if (created.some(({ kind }) => kind === 'board')) {
    yield [
      `Copy to ${BOARD_FOLDER} on each board, readable by the server's user:`,
      `  its own boards/NAME.pem as board.pem, ${BUNDLE_FILE} and ${trustFile('board')}`,
      'Add these lines to its zoo.cfg, and run sudo picket restart:',
      ...report.zooCfg.map((line) => `  ${line}`),
      'The CA keys are in the folder "private". Back it up, and keep it off the boards.',
    ];
  }
  const properties = created.find(({ kind }) => kind === 'client')?.properties;
  if (properties !== undefined) {
    const board = certificates.find(({ kind }) => kind === 'board')?.hosts[0] ?? 'HOST';
    const server = shellQuote(board.includes(':') ? `[${board}]:2281` : `${board}:2281`);
    const config = shellQuote(displayPath(properties));
    yield [
      `A client needs its clients/NAME.pem and ${trustFile('board')}. For example:`,
      `  ${picketInvocation()} ls / --server ${server} --client-config ${config}`,
    ];
  }
  if (oldCas.length === 0 && issued.length > created.length) {
    yield ['Copy the reissued files to their boards and clients. Servers need no restart.'];
  }
  for (const role of oldCas) {
    const ca = role === 'board' ? `, and ${trustFile(role)} to every board and client` : '';
    yield [
      `The old ${role} CA and all its certificates are still trusted. To finish replacing it:`,
      `  1. Copy ${BUNDLE_FILE} to every board${ca}.`,
      `  2. Copy the new certificate to each ${role}.`,
      `  3. Run: ${picketInvocation()} certs ${directory} --drop-old-ca ${role}`,
      '  4. Repeat step 1, and run sudo picket restart on each board to close old connections.',
    ];
  }
  if (oldCas.length === 0 && report.changed && (issued.length === 0 || withdrawn.length > 0)) {
    yield [
      `Copy ${BUNDLE_FILE} and ${trustFile('board')} to the boards and clients that use them.`,
    ];
  }
}
