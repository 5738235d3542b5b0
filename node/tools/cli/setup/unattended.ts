/** What `init` and `join` share with --unattended, which lets them run at every boot. */
import { setTimeout as delay } from 'node:timers/promises';
import { boardCommand } from '../../../common/config/remedies.ts';
import { picket } from '../../../common/formats/command-text.ts';
import { errorMessage } from '../../../core/system-error.ts';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import { MissingAddressError } from '../../management/board/addresses.ts';
import { LocalBoard } from '../../management/board/local-board.ts';
import { CommandError } from '../../management/command/command-error.ts';
import { notify, print } from '../../management/command/report.ts';
import { runTool } from '../../management/command/tool-errors.ts';
import { toFailure } from '../../management/connection/failure.ts';
import { runSetup } from './setup-run.ts';

const RETRY_MS_MIN = 500;
const RETRY_MS_MAX = 5000;
const TEMPORARY_CODES: readonly number[] = [
  ExitCode.unreachable,
  ExitCode.noQuorum,
  ExitCode.outcomeUnknown,
];

class AlreadyMemberError extends Error {}

/** On a member, this runs only `onMember`, which may fail: the secret may be gone by then. */
export function runUnattended(
  name: string,
  file: string,
  work: (board: LocalBoard) => Promise<void>,
  onMember?: () => Promise<void>,
): Promise<number> {
  return runTool(name, async () => {
    try {
      stopIfMember(new LocalBoard(name, file, { editsConfig: false }));
      return await runSetup(name, file, work);
    } catch (error) {
      if (!(error instanceof AlreadyMemberError)) throw error;
      await onMember?.().catch(() => undefined);
      print('This board is a member of an ensemble. Nothing was changed.');
      return ExitCode.ok;
    }
  });
}

/** Ends the command with success. A person may also set up the board while the command waits. */
export function stopIfMember(board: LocalBoard): void {
  if (board.config.servers.length > 0 && !board.isUnfinished) throw new AlreadyMemberError();
}

/** Repeats `attempt` while it fails for a reason that can pass, such as a board that is off. */
export async function keepTrying<T>(
  board: LocalBoard,
  deadlineMs: number,
  attempt: () => Promise<T>,
): Promise<T> {
  const report = reportOnce(board);
  for (let retryMs = RETRY_MS_MIN; ; retryMs = Math.min(2 * retryMs, RETRY_MS_MAX)) {
    stopIfMember(board);
    try {
      return await attempt();
    } catch (error) {
      const { exitCode, problem, message } = toFailure(error);
      const isTemporary =
        TEMPORARY_CODES.includes(exitCode) ||
        error instanceof MissingAddressError ||
        // The ensemble rejects a change of its members while too few of them are online.
        (exitCode === ExitCode.rejected && board.isUnfinished);
      if (!isTemporary) throw error;
      const leftMs = deadlineMs - performance.now();
      if (leftMs <= 0)
        throw new CommandError(`the time has run out: ${message}`, ExitCode.unreachable);
      report(`waiting: ${problem}`);
      await delay(Math.min(retryMs, leftMs));
    }
  }
}

/** Retries would fill the log with the same lines. */
export function reportOnce(board: LocalBoard): (error: unknown) => void {
  const reported = new Set<string>();
  return (error) => {
    const text = errorMessage(error);
    if (!reported.has(text)) notify(board.command, text);
    reported.add(text);
  };
}

export function rejoinAdvice(board: LocalBoard): string {
  const join = boardCommand(board, 'join --replace HOST');
  return `run ${picket('invite', true)} on a member, and here: ${join}`;
}
