/** Turns the errors of storage commands into a message and an exit code. */

import {
  ApacheDataDamagedError,
  ApacheDataInUseError,
  NotApacheDataError,
} from '../../apache/errors.ts';
import { ConfigError } from '../../config/config-error.ts';
import { printableLines } from '../../core/printable.ts';
import { errorCode } from '../../core/system-error.ts';
import { explainDiskError, LOCKED_REMEDY, StorageError } from '../../log/errors.ts';
import { NotPicketDataError } from '../../offline/picket-data.ts';
import { TargetExistsError } from '../../offline/staging.ts';
import { ExitCode } from '../../runtime/exit-codes.ts';
import { exitCodeOf } from '../../runtime/halt.ts';
import type { Progress } from '../common/progress.ts';
import { withPicketInvocation } from '../invocation.ts';

/** A failure of a command, with its exit code. */
export class ToolError extends StorageError {
  readonly exitCode: ExitCode;

  constructor(exitCode: ExitCode, problem: string, remedy: string) {
    super('ToolError', problem, remedy);
    this.exitCode = exitCode;
  }
}

/** Runs `body`, which resolves to the exit code. Known errors are printed without a stack trace. */
export async function runTool(progress: Progress, body: () => Promise<ExitCode>): Promise<number> {
  try {
    return await body();
  } catch (error) {
    const explained = explainDiskError(error, 'the files');
    const isKnown = explained instanceof StorageError || explained instanceof ConfigError;
    if (!isKnown && errorCode(error) === '') throw error;
    progress.clear();
    // The advice in the lock error is meant for a starting server, so replace it for a command.
    const message =
      explained instanceof StorageError && explained.remedy === LOCKED_REMEDY
        ? `${explained.problem}. Stop the server, then run this command again`
        : explained.message;
    process.stderr.write(`${printableLines(withPicketInvocation(message))}\n`);
    return toolExitCode(explained);
  } finally {
    progress.clear();
  }
}

function toolExitCode(error: Error): ExitCode {
  if (error instanceof ToolError) return error.exitCode;
  if (error instanceof ApacheDataDamagedError) return ExitCode.journalDamaged;
  if (error instanceof ApacheDataInUseError) return ExitCode.dataDirInUse;
  const isWrongPath =
    error instanceof NotApacheDataError ||
    error instanceof NotPicketDataError ||
    error instanceof TargetExistsError;
  if (isWrongPath) return ExitCode.invalidInvocation;
  const code = exitCodeOf(error);
  return code === ExitCode.unexpected ? ExitCode.dataDir : code;
}
