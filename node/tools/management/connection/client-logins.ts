/** Reads a command's logins from files, so that no password appears on a command line. */
import fs from 'node:fs';
import path from 'node:path';
import type { Logins, UserPassword } from '../../../client/session/login.ts';
import { parseLoginFile } from '../../../client/session/variables.ts';
import { JaasError, readJaasFile } from '../../../common/config/jaas.ts';
import { attempt } from '../../../common/formats/optional-files.ts';
import { accessErrorCode } from '../../../storage/log/denied-access.ts';
import { CommandError } from '../command/command-error.ts';
import type { BoardAccess } from './board-access.ts';

/** Each costs a connection, and a warning in the log of a server that refuses it. */
const FALLBACK_USERS_MAX = 4;

/** Where `picket init` keeps a secret. Several servers may have their files in one directory. */
export function secretFileOf(configFile: string, name: string): string {
  const file = path.resolve(configFile);
  return path.basename(file) === 'zoo.cfg'
    ? path.join(path.dirname(file), name)
    : `${file}.${name}`;
}

export function isReadable(file: string): boolean {
  return fs.existsSync(file) && !accessErrorCode(file, fs.constants.R_OK);
}

/**
 * The logins with which root manages this board's ensemble. Where logins are required, a server
 * without a cluster key refuses the super user alone, so SASL users are the fallback.
 */
export function readRootLogins({ file, sasl }: BoardAccess, warn: (text: string) => void): Logins {
  const loginFile = secretFileOf(file, 'super-login');
  const digest = isReadable(loginFile)
    ? readLoginFile('the super user', loginFile, warn)
    : undefined;
  const { jaasFile = '', clientSection, serverSection } = sasl;
  const client = attempt(() => readJaasLogin(jaasFile, clientSection, true));
  const users = attempt(() => [...readJaasFile(jaasFile).users(serverSection)]) ?? [];
  const saslLogins = [
    ...(client && digest ? [client] : []),
    ...users.slice(-FALLBACK_USERS_MAX).map(([user, password]) => ({ user, password })),
  ];
  const isDenied = [loginFile, jaasFile].some((it) => fs.existsSync(it) && !isReadable(it));
  const remedy = isDenied
    ? "only root can read this board's; run this command with sudo"
    : `refuses the super user in ${loginFile} and this board's SASL users; ` +
      'compare the boards with sudo picket doctor';
  return { digest, sasl: digest ? undefined : client, fallback: { saslLogins, remedy } };
}

/** `flag` is the option that names the file. Throws CommandError. */
export function readLoginFile(
  flag: string,
  file: string,
  warn: (message: string) => void,
): UserPassword {
  const login = parseLoginFile(flag, file, warn);
  if (typeof login === 'string') throw new CommandError(login);
  return login;
}

/**
 * With `isOptional`, a missing section is not an error, because the file may be meant for servers
 * only. Throws CommandError.
 */
export function readJaasLogin(
  file: string,
  section: string,
  isOptional: boolean,
): UserPassword | undefined {
  try {
    const jaas = readJaasFile(file);
    if (isOptional && !jaas.has(section)) return undefined;
    const { username, password } = jaas.login(section);
    return { user: username, password };
  } catch (error) {
    throw error instanceof JaasError ? new CommandError(error.message) : error;
  }
}
