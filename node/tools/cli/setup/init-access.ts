/** Who may connect to the ensemble of `picket init`: its mode, and its first user. */
import { boardCommand } from '../../../common/config/remedies.ts';
import { OsDisk } from '../../../storage/log/os-disk.ts';
import { replaceFileSync } from '../../../storage/log/replace-file.ts';
import { readLocalState } from '../../../storage/offline/start-prediction.ts';
import { AccessStore } from '../../management/access/access-store.ts';
import { loginLines } from '../../management/access/login-lines.ts';
import { listUsers, withPassword } from '../../management/access/stored-users.ts';
import { checkUserName, generatePassword, readUsers } from '../../management/board/board-users.ts';
import type { LocalBoard, Values } from '../../management/board/local-board.ts';
import { CommandError } from '../../management/command/command-error.ts';
import { print } from '../../management/command/report.ts';
import { firstLoginFileOf } from './shared-files.ts';

export interface AccessOptions {
  readonly open?: boolean;
  readonly requireLogin?: string | true;
  readonly unattended?: boolean;
}

const FIRST_USER = 'admin';

/** Without an option, only a new ensemble is closed, so that no existing client is cut off. */
export function planAccess(board: LocalBoard, { open, requireLogin }: AccessOptions): Values {
  const { config, settings } = board.read();
  const { requiredSchemes } = config.logins;
  if (open) {
    if (requiredSchemes.length === 0) return { 'picket.access': null };
    const keys = 'enforce.auth.enabled and sessionRequireClientSASLAuth';
    throw new CommandError(`--open: ${board.file} requires logins; first remove ${keys}`);
  }
  if (requireLogin !== undefined) {
    if (requireLogin !== true) checkUserName(requireLogin);
    return {
      'picket.access': 'closed',
      'enforce.auth.enabled': 'true',
      'enforce.auth.schemes': requiredSchemes.includes('x509') ? 'sasl,x509' : 'sasl',
    };
  }
  const isRepeated = config.servers.length > 0 && config.clusterKeyFile !== undefined;
  const hasHadClients = readLocalState(config).hasTransactions;
  const isDecided = hasHadClients || isRepeated || settings.text('picket.access') === 'open';
  return isDecided ? {} : { 'picket.access': 'closed' };
}

/** Needs a serving ensemble. Ends with a line on who may connect. */
export function applyAccess(board: LocalBoard, options: AccessOptions): Promise<void> {
  return AccessStore.open(board, async (store) => {
    const { access, requiredSchemes } = board.config.logins;
    const closed = access === 'closed';
    // A backup has the record, but not the key.
    if (closed || options.open) await store.update((it) => ({ ...it, closed }));
    if (options.requireLogin !== undefined) await addFirstUser(board, store, options);
    if (requiredSchemes.length > 0)
      print(
        `Every client must log in. To add a user, run: ${boardCommand(board, 'user add NAME')}`,
      );
    else if ((await store.read()).closed)
      print(
        'Only programs on the boards may connect. To admit another machine, such as your laptop, ' +
          `run: ${boardCommand(board, 'allow ADDRESS')}`,
      );
    else
      print(`Any machine may connect. To change that, run: ${boardCommand(board, 'access close')}`);
  });
}

async function addFirstUser(
  board: LocalBoard,
  store: AccessStore,
  { requireLogin, unattended }: AccessOptions,
): Promise<void> {
  const jaasNames = board.config.sasl.jaasFile === undefined ? [] : readUsers(board).keys();
  const names = listUsers(await store.read(), jaasNames);
  const user = typeof requireLogin === 'string' ? requireLogin : FIRST_USER;
  if (requireLogin === true ? names.length > 0 : names.includes(user))
    return print(`These users keep their passwords: ${names.join(', ')}.`);
  const password = generatePassword();
  // Before it is stored, so that an interruption cannot leave a password that nobody knows.
  if (unattended) {
    // The output of an unattended command goes into a log.
    const file = firstLoginFileOf(board);
    replaceFileSync(new OsDisk(), file, `${user}:${password}\n`, { permissions: 0o600 });
    print(`The password of ${user} is in ${file}.`);
  } else {
    print('This password is shown only once:', `  user      ${user}`, `  password  ${password}`);
  }
  await store.update((it) => withPassword(it, user, password));
  print(...loginLines(user));
}
