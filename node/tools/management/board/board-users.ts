/** Reads and edits the SASL users in a board's JAAS file. Functions throw CommandError. */
import { isUtf8 } from 'node:buffer';
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import process from 'node:process';
import { isDeepStrictEqual } from 'node:util';
import { JAAS_BYTES_MAX, JaasError, JaasFile, readJaasFile } from '../../../common/config/jaas.ts';
import type { SaslUsers } from '../../../common/formats/digest-md5.ts';
import { attempt, realPath, statOf } from '../../../common/formats/optional-files.ts';
import { OsDisk } from '../../../storage/log/os-disk.ts';
import { replaceFileSync } from '../../../storage/log/replace-file.ts';
import { CommandError } from '../command/command-error.ts';
import { secretFileOf } from '../connection/client-logins.ts';
import type { LocalBoard } from './local-board.ts';

/** Starts a file that these commands have created. */
export const JAAS_HEADING = '// Written by picket. picket leave deletes this file.\n';
const PASSWORD_BYTES_MAX = 256;

/** The configured file, or the one that the first user gets. */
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

/**
 * Sets each user's password, or removes the user for null, atomically and durably. It leaves
 * zoo.cfg alone: the caller sets `picket.sasl.jaasFile` to `jaasFileOf(board)` afterwards.
 */
export function writeUsers(
  board: LocalBoard,
  changes: Iterable<readonly [string, string | null]>,
): void {
  const file = realPath(jaasFileOf(board)) ?? jaasFileOf(board);
  const section = board.config.sasl.serverSection;
  const expected = new Map(readUsers(board));
  const existing = statOf(file);
  const bytes = existing === undefined ? Buffer.from(JAAS_HEADING) : fs.readFileSync(file);
  const edited = attempt(() => {
    let text = bytes.toString();
    for (const [user, password] of changes) {
      text = new JaasFile(file, text).withUser(section, user, password);
      if (password === null) expected.delete(user);
      else expected.set(user, password);
    }
    // Read it as the server will.
    const users = usersOf(readJaasFile(file, Buffer.from(text)), section);
    const fits = Buffer.byteLength(text) <= JAAS_BYTES_MAX;
    return fits && isUtf8(bytes) && isDeepStrictEqual(users, expected) ? text : undefined;
  });
  if (edited === undefined)
    throw new CommandError(
      `cannot edit ${file}; save it as UTF-8 with LF or CRLF line endings, and keep it under ` +
        `${JAAS_BYTES_MAX / 1024} KiB`,
    );
  const gid = board.server.user?.gid ?? 0;
  const forServer = process.geteuid?.() === 0 ? { uid: 0, gid, mode: 0o640 } : 0o600;
  replaceFileSync(new OsDisk(), file, edited, { permissions: existing ?? forServer });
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
    /\$\{.*\}/.test(password) && 'contains $\u007b…}, which means a Java property in a JAAS file',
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
