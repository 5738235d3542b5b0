/** `picket user add`, `remove` and `list`. */
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import { listUsers, withPassword, withUser } from '../../management/access/stored-users.ts';
import {
  checkPassword,
  checkUserName,
  generatePassword,
  readUsers,
} from '../../management/board/board-users.ts';
import { CommandError } from '../../management/command/command-error.ts';
import { readPassword } from '../common/password-input.ts';
import { type AccessOptions, runAccessCommand } from './access-run.ts';

export interface UserOptions extends AccessOptions {
  readonly passwordFile?: string;
}

export function runAdd(name: string, options: UserOptions): Promise<number> {
  const { passwordFile } = options;
  return runAccessCommand('user', options, async (board) => {
    checkUserName(name);
    const isGenerated = passwordFile === undefined;
    const password = isGenerated
      ? generatePassword()
      : await readPassword('--password-file', passwordFile, `Password for ${name}: `);
    checkPassword(password);
    return async (store) => {
      const { changed } = await store.update((document) => {
        if (isGenerated && listUsers(document, readUsers(board).keys()).includes(name))
          throw new CommandError(`the user ${name} exists already`, ExitCode.conflict);
        return withPassword(document, name, password);
      }, options);
      const shown = isGenerated ? [`Password, shown only now: ${password}`] : [];
      return {
        lines: [
          changed ? `Added the user ${name}.` : `${name} has this password already.`,
          ...shown,
        ],
        json: { changed, name, ...(isGenerated && { password }) },
      };
    };
  });
}

export function runRemove(name: string, options: UserOptions): Promise<number> {
  return runAccessCommand('user', options, async (board) => async (store) => {
    const marker = readUsers(board).has(name) ? [] : undefined;
    const { changed } = await store.update((it) => withUser(it, name, marker), options);
    return { lines: [`Removed the user ${name}.`], json: { changed, name } };
  });
}

export function runList(options: UserOptions): Promise<number> {
  return runAccessCommand('user', options, async (board) => async (store) => {
    const names = listUsers(await store.read(), readUsers(board).keys());
    return { lines: names, json: { changed: false, users: names.map((name) => ({ name })) } };
  });
}
