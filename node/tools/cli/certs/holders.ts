/** Combines the boards and clients of a certificate directory with those on the command line. */
import type { X509Certificate } from 'node:crypto';
import { ConfigError } from '../../../common/config/config-error.ts';
import { readConfig, readConfigText } from '../../../common/config/load-config.ts';
import { isMembershipKey } from '../../../common/config/membership.ts';
import { CommandError } from '../../management/command/command-error.ts';
import {
  type CertsDirectory,
  keyStoreFile,
  parseCertificates,
  parseKey,
  roleFolder,
} from './files.ts';
import type { Role } from './issue.ts';
import { expandHosts, LOOPBACK_HOSTS, parseHost, parseName } from './names.ts';

/** A board or client that has a certificate, or needs one. */
export interface Holder {
  readonly role: Role;
  readonly name: string;
  hosts: readonly string[];
  /** Whether the holder is named on the command line or in the zoo.cfg given with --config. */
  isNamed: boolean;
  readonly existing?: X509Certificate;
}

export interface HolderOptions {
  readonly board?: readonly string[];
  readonly client?: readonly string[];
  readonly config?: string;
}

/**
 * Skips a file unless one of `issuers` signed its certificate and the common name matches the file
 * name. Any other file was put there by the user.
 */
export function readHolders(
  directory: CertsDirectory,
  role: Role,
  issuers: readonly X509Certificate[],
): Holder[] {
  return directory.list(roleFolder(role)).flatMap((file) => {
    if (!file.endsWith('.pem')) return [];
    const name = file.slice(0, -'.pem'.length).normalize('NFC');
    const text = directory.read(keyStoreFile(role, name)) ?? '';
    const [existing] = parseCertificates(text);
    if (existing === undefined || existing.toLegacyObject().subject?.CN !== name) return [];
    const isOurs = issuers.some(({ publicKey }) => existing.verify(publicKey));
    if (!isOurs || parseKey(text, existing) === undefined) return [];
    return [{ role, name, hosts: listHosts(existing), isNamed: false, existing }];
  });
}

export function listHosts({ subjectAltName }: X509Certificate): string[] {
  const entries = subjectAltName?.split(', ') ?? [];
  return entries.map((entry) => parseHost(entry.replace(/^[^:]*:/, ''), 'subjectAltName'));
}

/** Marks the named holders, updates their hosts, and appends the new ones. */
export function addNamedHolders(holders: Holder[], options: HolderOptions): void {
  const hostsByBoard = new Map<Holder, string[]>();
  for (const text of options.board ?? []) {
    const [name = '', ...rest] = text.split(',');
    const board = findOrAdd(holders, 'board', parseName(name, '--board'));
    // A board given without hosts keeps those of its existing certificate.
    if (rest.length === 0) continue;
    const hosts = rest.map((host) => parseHost(host, `--board ${name}`));
    hostsByBoard.set(board, [...(hostsByBoard.get(board) ?? []), ...hosts]);
  }
  for (const [board, hosts] of hostsByBoard) board.hosts = expandHosts(board.name, hosts);
  for (const host of options.config === undefined ? [] : readServerHosts(options.config)) {
    const owner = holders.find((it) => it.hosts.includes(host) && !LOOPBACK_HOSTS.includes(host));
    const name = owner?.name ?? parseName(host.replaceAll(':', '-'), '--config');
    const board = findOrAdd(holders, 'board', name);
    board.hosts = expandHosts(name, [...board.hosts, host]);
  }
  for (const name of options.client ?? []) {
    findOrAdd(holders, 'client', parseName(name, '--client'));
  }
}

function findOrAdd(holders: Holder[], role: Role, name: string): Holder {
  // Names must be unique ignoring case, because some file systems ignore it. They must also be
  // unique across roles, or a board and a client would have the same x509 id.
  const found = holders.find((it) => it.name.toLowerCase() === name.toLowerCase());
  if (found !== undefined && (found.role !== role || found.name !== name)) {
    const problem = `there is a ${found.role} named "${found.name}"`;
    throw new CommandError(`--${role} "${name}": ${problem}; choose another name`);
  }
  const hosts = role === 'board' ? expandHosts(name, []) : [];
  const holder = found ?? { role, name, hosts, isNamed: true };
  if (found === undefined) holders.push(holder);
  holder.isNamed = true;
  return holder;
}

/** Fails only on membership errors: the file may name certificates that do not exist yet. */
function readServerHosts(file: string): string[] {
  const { config, findings } = readConfig(readConfigText(file), { file, allowsRemoteCheck: true });
  const problems = findings.problems.filter(
    ({ key }) => isMembershipKey(key) || key === 'dynamicConfigFile',
  );
  if (problems.length > 0) throw new ConfigError(problems);
  if (config.servers.length === 0) {
    throw new CommandError(`--config ${file}: it has no server lines; name the board with --board`);
  }
  return config.servers.map(({ sid, host }) => parseHost(host, `${file}: server.${sid}`));
}
