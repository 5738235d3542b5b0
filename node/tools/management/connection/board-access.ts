/** Reads the ports and credentials with which a command connects to the server on its own board. */
import fs from 'node:fs';
import path from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { HostPort } from '../../../client/session/connect-string.ts';
import type { UserPassword } from '../../../client/session/login.ts';
import { ConfigError } from '../../../common/config/config-error.ts';
import { readSasl, type SaslConfig } from '../../../common/config/keys/sasl-keys.ts';
import { readTls, type TlsConfig } from '../../../common/config/keys/tls-keys.ts';
import type { PeerConfig } from '../../../common/config/peer-config.ts';
import { Findings, Settings } from '../../../common/config/settings.ts';
import { readTextFile, TextFileError } from '../../../common/config/text-file.ts';
import { attempt } from '../../../common/formats/optional-files.ts';
import { computeAuthDigest } from '../../../server/sessions/authentication.ts';
import { accessErrorCode } from '../../../storage/log/denied-access.ts';
import { RESERVE_SOCKET } from '../../../storage/log/layout.ts';
import { CommandError } from '../command/command-error.ts';
import { isReadable, readSuperLogin, secretFileOf } from './client-logins.ts';

export interface BoardAccess {
  readonly file: string;
  readonly plain: HostPort | undefined;
  readonly secure: HostPort | undefined;
  readonly tls: TlsConfig;
  readonly sasl: SaslConfig;
  readonly dataDir: string;
  /** Set if all of the file has been loaded. */
  readonly config?: PeerConfig;
}

export function boardAccessOf(config: PeerConfig): BoardAccess {
  return {
    file: config.file,
    plain: localAddress(config.clientPortAddress, config.clientPort),
    secure: localAddress(config.secureClientPortAddress, config.secureClientPort),
    tls: config.tls.client,
    sasl: config.sasl,
    dataDir: config.dataDir,
    config,
  };
}

/**
 * Reads only the keys that a client needs, because other keys may name files that this user cannot
 * read. Without `needsPort`, a port in a server line may be missing. Throws CommandError.
 */
export async function readBoardAccess(file: string, needsPort = true): Promise<BoardAccess> {
  const settings = readSettings(file);
  const address = (key: string): HostPort | undefined =>
    localAddress(settings.text(`${key}Address`), Number(settings.text(key)));
  const plain = address('clientPort');
  const mayHavePortInServerLine = [...settings.entries()].some(
    ([key, { value }]) => key === 'dynamicConfigFile' || (/^server\./.test(key) && /;/.test(value)),
  );
  if (plain === undefined && mayHavePortInServerLine) {
    const loaded = loadBoardAccess(file);
    const board = await (needsPort ? loaded : loaded.catch(() => undefined));
    if (board !== undefined) return board;
  }
  const secure = address('secureClientPort');
  const [tls, sasl] = [readTls(settings, 'ssl.'), readSasl(settings)];
  return { file, plain, secure, tls, sasl, dataDir: settings.text('dataDir') ?? '' };
}

/** Undefined unless this user can read the file, and it has a secure port. */
export async function findSecureBoard(file: string): Promise<BoardAccess | undefined> {
  try {
    if (!fs.existsSync(file) || !readSettings(file).text('secureClientPort')) return undefined;
    return await readBoardAccess(file);
  } catch (error) {
    if (error instanceof CommandError) return undefined;
    throw error;
  }
}

/** Whether this user can open the server's data or its secrets, as root can. */
export function isBoardOwner(file: string): boolean {
  const settings = fs.existsSync(file) ? attempt(() => readSettings(file)) : undefined;
  if (settings === undefined) return false;
  const secrets = [
    settings.text('picket.cluster.keyFile') ?? '',
    secretFileOf(file, 'super-login'),
  ];
  return hasReserve(settings.text('dataDir') ?? '') || secrets.some(isReadable);
}

/** Whether this board knows `login` as the super user's, from any file. */
export function isSuperLogin(file: string, login: UserPassword): boolean {
  const matchesDigest = attempt(() => {
    const settings = readSettings(file);
    const algorithm = settings.text('DigestAuthenticationProvider.digestAlg') ?? 'sha1';
    const digest = computeAuthDigest(`${login.user}:${login.password}`, algorithm);
    return digest === settings.text('DigestAuthenticationProvider.superDigest');
  });
  return matchesDigest || isDeepStrictEqual(login, readSuperLogin(file));
}

/** Whether the socket in the data directory exists, and this user may open it. */
export function hasReserve(dataDir: string): boolean {
  return !accessErrorCode(path.join(dataDir, RESERVE_SOCKET), fs.constants.W_OK);
}

function readSettings(file: string): Settings {
  try {
    return new Settings(file, readTextFile(file), new Findings());
  } catch (error) {
    throw error instanceof TextFileError ? new CommandError(error.message) : error;
  }
}

async function loadBoardAccess(file: string): Promise<BoardAccess> {
  const { loadLocalConfig, PermissionDeniedError } = await import('./own-config.ts');
  try {
    return boardAccessOf(loadLocalConfig(file));
  } catch (error) {
    const isFileError = error instanceof ConfigError || error instanceof PermissionDeniedError;
    throw isFileError ? new CommandError(error.message) : error;
  }
}

function localAddress(listenHost: string | undefined, port: number): HostPort | undefined {
  if (!(Number.isInteger(port) && port > 0)) return undefined;
  const host = listenHost?.replace(/^\[(.*)\]$/, '$1') ?? '';
  return { host: ['', '0.0.0.0', '::'].includes(host) ? 'localhost' : host, port };
}
