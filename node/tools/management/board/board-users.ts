/** Reads the users in a board's JAAS file, and checks new ones. Functions throw CommandError. */
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import { JaasError, type JaasFile, readJaasFile } from '../../../common/config/jaas.ts';
import type { SaslUsers } from '../../../common/formats/digest-md5.ts';
import { CommandError } from '../command/command-error.ts';
import { secretFileOf } from '../connection/client-logins.ts';
import type { LocalBoard } from './local-board.ts';

/** Starts a file that Picket has created. */
export const JAAS_HEADING = '// Written by picket. picket leave deletes this file.\n';
const PASSWORD_BYTES_MAX = 256;

/** The configured file, or the one that `join` would create. */
export function jaasFileOf({ config, file }: LocalBoard): string {
  return config.sasl.jaasFile ?? secretFileOf(file, 'jaas.conf');
}

/** Passwords by name. Empty if the file or its section does not exist. */
export function readUsers(board: LocalBoard): SaslUsers {
  const file = jaasFileOf(board);
  try {
    return fs.existsSync(file)
      ? usersOf(readJaasFile(file), board.config.sasl.serverSection)
      : new Map();
  } catch (error) {
    if (!(error instanceof JaasError)) throw error;
    const isDenied = error.code === 'EACCES';
    throw new CommandError(
      isDenied ? `cannot read ${file}; run this command with sudo` : error.message,
    );
  }
}

export function checkUserName(name: string): void {
  if (name === 'super')
    throw new CommandError('the name super is reserved for the super user; choose another');
  // Do not repeat the name: it may be USER:PASSWORD.
  if (!/^\w[\w.-]{0,63}$/.test(name))
    throw new CommandError(
      'a user name has up to 64 ASCII letters, digits and underscores, and . or - after the first',
    );
}

export function checkPassword(password: string): void {
  const problem = [
    password === '' && 'is empty',
    Buffer.byteLength(password) > PASSWORD_BYTES_MAX &&
      `is longer than ${PASSWORD_BYTES_MAX} bytes`,
    /\p{Cc}/u.test(password) && 'has a control character or more than one line',
    password !== password.trim() && 'starts or ends with a space',
  ].find(Boolean);
  if (problem) throw new CommandError(`the password ${problem}; choose another`);
}

/** 128 bits, in characters that need no quoting and that a double click selects. */
export function generatePassword(): string {
  return randomBytes(16).toString('hex');
}

function usersOf(jaas: JaasFile, section: string): SaslUsers {
  return jaas.has(section) ? jaas.users(section) : new Map();
}
