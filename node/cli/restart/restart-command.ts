/** `picket restart`: restarts this board's services when that is safe. */
import process from 'node:process';
import { ExitCode } from '../../runtime/exit-codes.ts';
import { CommandError } from '../common/command-error.ts';
import { warn } from '../common/report.ts';
import { runTool } from '../common/tool-errors.ts';
import { describeUnfinished } from '../config/undo-file.ts';
import { packageVersion } from '../package-files.ts';
import { LocalBoard } from '../setup/local-board.ts';
import { print } from '../setup/setup-run.ts';
import { type RestartOptions, safeRestart } from './safe-restart.ts';

export function runRestart(file: string, options: RestartOptions): Promise<number> {
  return runTool('restart', async () => {
    const board = new LocalBoard('restart', file, { editsConfig: false });
    const { unit, user } = board.server;
    const uid = process.geteuid?.() ?? 0;
    if (uid !== 0 && (unit !== undefined || uid !== user?.uid))
      throw new CommandError(
        'cannot restart the services as this user; run this command with sudo',
      );
    const unfinished = describeUnfinished(board.file);
    if (unfinished !== undefined) warn(unfinished);
    if ((await safeRestart(board, options)) === 'noLeader') {
      const problem = 'the server has restarted, but the ensemble still has no leader';
      throw new CommandError(problem, ExitCode.noQuorum, 'Run picket status');
    }
    print(`The server is serving, with Picket ${packageVersion()}.`);
    return ExitCode.ok;
  });
}
