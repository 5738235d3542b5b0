/** Reads a command's logins from files, so that no password appears on a command line. */
import fs from 'node:fs';
import path from 'node:path';
import type { UserPassword } from '../../../client/session/login.ts';
import { parseLoginFile } from '../../../client/session/variables.ts';
import { JaasError, readJaasFile } from '../../../common/config/jaas.ts';
import { attempt } from '../../../common/formats/optional-files.ts';
import { accessErrorCode } from '../../../storage/log/denied-access.ts';
import { CommandError } from '../command/command-error.ts';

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

/** Undefined also if the file is damaged, which must not lock out root, who rarely needs it. */
export function readSuperLogin(
  configFile: string,
  warn: (message: string) => void = () => undefined,
): UserPassword | undefined {
  const file = secretFileOf(configFile, 'super-login');
  return attempt(() => readLoginFile('the super user', file, warn));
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
