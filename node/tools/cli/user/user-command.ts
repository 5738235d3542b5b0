/** `picket user add`, `remove` and `list`. */

import fs from 'node:fs';
import path from 'node:path';
import { CONFIG_DEFAULT } from '../../../common/config/default-config.ts';
import { JAAS_FILE_KEY } from '../../../common/config/keys/sasl-keys.ts';
import { escapePropertyValue } from '../../../common/formats/property-value.ts';
import { shellQuote } from '../../../common/formats/shell-quote.ts';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import { lockOpenFile } from '../../../storage/log/lock/kernel-lock.ts';
import {
  checkPassword,
  checkUserName,
  generatePassword,
  jaasFileOf,
  readUsers,
  writeUsers,
} from '../../management/board/board-users.ts';
import { editConfig, writeEdit } from '../../management/board/config-editor.ts';
import type { LocalBoard } from '../../management/board/local-board.ts';
import { isRunning } from '../../management/board/services.ts';
import { CommandError } from '../../management/command/command-error.ts';
import { poll } from '../../management/command/poll.ts';
import { notify, print } from '../../management/command/report.ts';
import { readPassword } from '../common/password-input.ts';
import { runSetup } from '../setup/setup-run.ts';
import { applyUsers } from './apply-users.ts';

export interface UserOptions {
  readonly config: string;
  readonly passwordFile?: string;
}

const LOCK_TIMEOUT_MS = 60_000;

export function runAdd(name: string, { config, passwordFile }: UserOptions): Promise<number> {
  return runSetup('user', config, async (board) => {
    checkUserName(name);
    const password =
      passwordFile === undefined
        ? generatePassword()
        : await readPassword('--password-file', passwordFile, `Password for ${name}: `);
    checkPassword(password);
    const again = `user add ${name} --password-file -`;
    await change(board, () => {
      const previous = readUsers(board).get(name);
      // A repeated command must not lock out the user's clients.
      if (previous !== undefined && passwordFile === undefined)
        throw new CommandError(
          `the user ${name} exists already`,
          ExitCode.conflict,
          `To set its password, run ${commandFor(board, again)}`,
        );
      if (previous !== password) writeUsers(board, [[name, password]]);
      if (previous === undefined) print(`Added the user ${name}.`);
      else
        print(
          previous === password
            ? `${name} has this password already.`
            : `Changed the password of ${name}.`,
        );
      if (passwordFile === undefined) print(`Password, shown only now: ${password}`);
      if (board.config.logins.saslSuperUsers.includes(name))
        print(`${name} bypasses all ACLs, because superUser names it.`);
      printForOtherBoards(board, again, ', and paste the password');
    });
  });
}

export function runRemove(name: string, { config }: UserOptions): Promise<number> {
  return runSetup('user', config, (board) =>
    change(board, () => {
      const users = readUsers(board);
      if (!users.has(name)) {
        checkUserName(name);
        throw new CommandError(
          `this board has no user ${name}; see ${commandFor(board, 'user list')}`,
        );
      }
      writeUsers(board, [[name, null]]);
      print(`Removed the user ${name}.`);
      if (users.size === 1 && board.config.logins.requiredSchemes.join() === 'sasl')
        print('That was the last user, and logins are required: only root can use this server.');
      printForOtherBoards(board, `user remove ${shellQuote(name)}`);
    }),
  );
}

export function runList({ config }: UserOptions): Promise<number> {
  return runSetup('user', config, async (board) => {
    const names = board.config.sasl.jaasFile === undefined ? [] : [...readUsers(board).keys()];
    if (names.length > 0) print(...names.sort());
    else
      notify('user', `this board has no users; add one with ${commandFor(board, 'user add NAME')}`);
  });
}

/** Runs `edit` while no other command does, and returns once the server has applied it. */
async function change(board: LocalBoard, edit: () => void): Promise<void> {
  // The files are replaced, so only their directory can hold a lock.
  const lock = fs.openSync(path.dirname(board.file), 'r');
  try {
    const isLocked = await poll(LOCK_TIMEOUT_MS, async () => {
      const result = lockOpenFile(lock, 'exclusive');
      return 'problem' in result || result.isLocked;
    });
    if (!isLocked)
      throw new CommandError(
        "another command is changing this board's files; try again",
        ExitCode.conflict,
      );
    const file = jaasFileOf(board);
    edit();
    if (board.config.sasl.jaasFile === undefined) {
      const line = `${JAAS_FILE_KEY}=${escapePropertyValue(file)}`;
      writeEdit(editConfig('user', board.file, () => false, [line]));
    }
    await apply(board);
  } finally {
    fs.closeSync(lock);
  }
}

async function apply(board: LocalBoard): Promise<void> {
  if (!isRunning(board))
    return print('The server is not running; the change applies when it starts.');
  const result = await applyUsers(board.config.dataDir);
  if (result === 'applied') return;
  const restart = commandFor(board, 'restart');
  const problem = 'the change is saved, but the server';
  throw result === 'unreachable'
    ? new CommandError(
        `${problem} has not confirmed it`,
        ExitCode.unreachable,
        `To be sure, run ${restart}`,
      )
    : new CommandError(`${problem} keeps its previous users: ${result.problem}`, ExitCode.rejected);
}

function printForOtherBoards(board: LocalBoard, command: string, addition = ''): void {
  if (board.config.servers.length > 1)
    print(
      `Run this on each board that you have not changed yet${addition}:`,
      `  ${commandFor(board, command, 'FILE')}`,
    );
}

function commandFor({ file }: LocalBoard, command: string, config = shellQuote(file)): string {
  return file === CONFIG_DEFAULT
    ? `sudo picket ${command}`
    : `picket ${command} --config ${config}`;
}
