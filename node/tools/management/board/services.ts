/** Starts and stops this board's server, through systemd if its unit runs this zoo.cfg. */

import process from 'node:process';
import { picket } from '../../../common/formats/command-text.ts';
import { shellQuote } from '../../../common/formats/shell-quote.ts';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import { lockOwner } from '../../../storage/log/lock/lock-file.ts';
import { CommandError } from '../command/command-error.ts';
import { poll } from '../command/poll.ts';
import { print } from '../command/report.ts';
import type { LocalBoard } from './local-board.ts';
import { AGENT_UNIT, BACKUP_TIMER, SERVER_UNIT, systemctl } from './systemd.ts';

export type Board = Pick<LocalBoard, 'file' | 'server'>;

const UNITS = [SERVER_UNIT, AGENT_UNIT];
const STOP_TIMEOUT_MS = 40_000;

export function isRunning({ server }: Board): boolean {
  return lockOwner(server.config.dataDir) !== undefined;
}

export async function startServer(board: LocalBoard): Promise<void> {
  if (board.server.unit !== undefined) return await systemctl('enable', UNITS);
  await resumeServer(board);
}

/** Leaves the units enabled or disabled, as they are. */
export async function resumeServer(board: Board): Promise<void> {
  if (board.server.unit !== undefined) return await systemctl('start', [SERVER_UNIT]);
  if (!isRunning(board)) askToStart(board);
}

/** Without systemd, the user or a supervisor starts the server. */
export function askToStart(board: Board): void {
  print('Start the server in another terminal:', `  ${picket('server')} ${shellQuote(board.file)}`);
}

export async function stopServer(board: Board, units = UNITS): Promise<void> {
  if (board.server.unit !== undefined) await systemctl('stop', units);
  const { dataDir } = board.server.config;
  const pid = lockOwner(dataDir);
  // The lock may also belong to a command such as picket restore.
  const isServer =
    typeof pid === 'number' &&
    pid === board.server.process?.pid &&
    board.server.process.configFile !== undefined;
  if (isServer) {
    print(`Stopping the server, process ${pid}.`);
    process.kill(pid, 'SIGTERM');
  }
  if (await poll(isServer ? STOP_TIMEOUT_MS : 0, async () => !isRunning(board))) return;
  throw new CommandError(
    `${dataDir} is in use; stop the server, and repeat this command`,
    ExitCode.dataDirInUse,
  );
}

export async function disableServices({ server }: LocalBoard): Promise<void> {
  if (server.unit !== undefined) await systemctl('disable', [...UNITS, BACKUP_TIMER]);
}
