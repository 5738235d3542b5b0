/** Turns the errors of storage commands into a message and an exit code. */

import { errorCode } from '../../../core/system-error.ts';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import { exitCodeOf } from '../../../server/runtime/halt.ts';
import {
  ApacheDataDamagedError,
  ApacheDataInUseError,
  NotApacheDataError,
} from '../../../storage/apache/errors.ts';
import { DataDirLockedError, explainDiskError, StorageError } from '../../../storage/log/errors.ts';
import { NotPicketDataError } from '../../../storage/offline/picket-data.ts';
import { TargetExistsError } from '../../../storage/offline/staging.ts';
import { SplitOffError } from '../../../storage/offline/start-prediction.ts';
import { CommandError } from './command-error.ts';
import { Progress } from './progress.ts';
import { runCommand } from './report.ts';

/** `runCommand` for the commands that work on stored data. */
export function runTool(
  name: string,
  work: (progress: Progress) => Promise<number>,
): Promise<number> {
  const progress = new Progress();
  return runCommand(name, () => work(progress).finally(() => progress.clear()), explain);
}

function explain(cause: unknown): CommandError | undefined {
  const error = explainDiskError(cause, 'the files');
  const isKnown = error instanceof StorageError || error instanceof CommandError;
  if (!isKnown && errorCode(cause) === '') return undefined;
  // The advice in the lock error is meant for a starting server, so replace it for a command.
  const message =
    error instanceof DataDirLockedError && error.isHeld
      ? `${error.problem}. Stop the server, then run this command again`
      : error.message;
  return CommandError.multiline(message, toolExitCode(error));
}

function toolExitCode(error: Error): number {
  if (error instanceof CommandError) return error.exitCode;
  if (error instanceof ApacheDataDamagedError) return ExitCode.journalDamaged;
  if (error instanceof ApacheDataInUseError) return ExitCode.dataDirInUse;
  const isWrongPath =
    error instanceof NotApacheDataError ||
    error instanceof NotPicketDataError ||
    error instanceof TargetExistsError;
  if (isWrongPath || error instanceof SplitOffError) return ExitCode.invalidInvocation;
  const code = exitCodeOf(error);
  return code === ExitCode.unexpected ? ExitCode.dataDir : code;
}
