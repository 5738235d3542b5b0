/** `picket join --unattended`: waits for the invitation, and finishes an interrupted join. */
import { formatHostPort, type HostPort } from '../../../client/session/connect-string.ts';
import { findServer } from '../../../core/zab/membership/configuration.ts';
import type { ServerSpec } from '../../../core/zab/membership/server-line.ts';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import { chooseAddress, isSameAddress } from '../../management/board/addresses.ts';
import type { LocalBoard } from '../../management/board/local-board.ts';
import { CommandError } from '../../management/command/command-error.ts';
import { print } from '../../management/command/report.ts';
import { toFailure } from '../../management/connection/failure.ts';
import { accessEnsemble } from '../../management/members/ensemble-state.ts';
import { turnOnBackups } from './daily-backups.ts';
import { connect } from './invitation.ts';
import { readInvitation } from './invitation-argument.ts';
import {
  earlierId,
  finishJoin,
  IDS_TAKEN,
  type JoinOptions,
  join,
  refuseForeignData,
} from './join-command.ts';
import { checkDomainOption, requireLiteralValues } from './setup-run.ts';
import { keepTrying, rejoinAdvice, runUnattended } from './unattended.ts';

export function runJoinUnattended(argument: string, options: JoinOptions): Promise<number> {
  const read = () => {
    if (options.secretFile === undefined)
      throw new CommandError('--unattended needs --secret-file FILE');
    return readInvitation(argument, options.secretFile);
  };
  const work = async (board: LocalBoard): Promise<void> => {
    if (options.replace)
      throw new CommandError(
        '--replace is for a person who knows that the disk is gone; omit --unattended',
      );
    checkDomainOption(options.domain);
    requireLiteralValues(board);
    const { inviter, secret } = await read();
    const deadlineMs = performance.now() + options.for;
    const address = await keepTrying(board, deadlineMs, () => chooseAddress(options.address));
    refuseForeignData(board, address);
    await keepTrying(board, deadlineMs, async () => {
      const channel = await connect(inviter, secret).catch(toFailure);
      if (!(channel instanceof CommandError)) {
        if (await join(board, channel, address, options).finally(() => channel.close())) return;
        throw new CommandError(IDS_TAKEN, ExitCode.unreachable, 'Repeat this command');
      }
      const resumed = resume(board, address, options);
      if (channel.exitCode !== ExitCode.denied) {
        if (!(await resumed)) throw noInvitation(board, inviter);
      } else if (!(await resumed.catch(() => false))) throw refusedSecret(inviter, options);
    });
    await turnOnBackups(board);
    board.finish();
  };
  // A member's call keeps a reflashed first card from founding.
  return runUnattended('join', options.config, work, async () => {
    const { inviter, secret } = await read();
    const channel = await connect(inviter, secret);
    channel.send({ isMember: true });
    channel.close();
  });
}

/**
 * The invitation may have ended during a power cut, but a board that was added can finish alone.
 * Returns false for any other, because a person may have removed it.
 */
async function resume(
  board: LocalBoard,
  address: ServerSpec,
  options: JoinOptions,
): Promise<boolean> {
  const { servers } = board.config;
  const sid = earlierId(board, address);
  const own = servers.find((it) => it.sid === sid);
  if (own === undefined) return false;
  const ensemble = await accessEnsemble(
    board,
    servers.filter((it) => it !== own),
  );
  const listed = findServer((await ensemble.findLeader()).current, own.sid);
  if (listed === undefined || !isSameAddress(listed, own)) return false;
  print(`Joined as server ${own.sid}.`, ...(await finishJoin(board, ensemble, own, options.wait)));
  return true;
}

function refusedSecret(inviter: HostPort, { secretFile }: JoinOptions): CommandError {
  return new CommandError(
    `${formatHostPort(inviter)} does not accept this secret`,
    ExitCode.denied,
    `Put the inviting board's secret into ${secretFile}, and repeat this command`,
  );
}

function noInvitation(board: LocalBoard, inviter: HostPort): CommandError {
  return new CommandError(
    `found no invitation at ${formatHostPort(inviter)}`,
    ExitCode.unreachable,
    'Check that address, and that the board there runs picket init or picket invite, and repeat ' +
      `this command. If this is a member's reflashed card, ${rejoinAdvice(board)}`,
  );
}
