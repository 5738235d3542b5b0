/** Maps fatal errors and halt causes to exit codes. */

import { ConfigError } from '../../common/config/config-error.ts';
import { JaasError } from '../../common/config/jaas.ts';
import { SecretFileError } from '../../common/config/secret-file.ts';
import { InvariantError } from '../../core/invariant.ts';
import { errorMessage } from '../../core/system-error.ts';
import type { HaltCause } from '../../core/zab/outputs.ts';
import {
  ApacheDataError,
  DataDirLockedError,
  DirectoryNotWritableError,
  DiskFullError,
  FilesDeniedError,
  ForeignFilesError,
  ForeignJournalError,
  JournalDamagedError,
  JournalMissingError,
  NotRepairedError,
  OldJournalError,
  RecoveryUnfinishedError,
  RepairUnfinishedError,
  SnapshotDamagedError,
  VotersFileError,
  WritesDroppedError,
} from '../../storage/log/errors.ts';
import { ExitCode } from './exit-codes.ts';

/** A fatal error that carries the process's exit code. */
export class HaltError extends Error {
  readonly exitCode: ExitCode;

  constructor(exitCode: ExitCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.name = 'HaltError';
    this.exitCode = exitCode;
  }
}

export const HALT_EXIT_CODES: Readonly<Record<HaltCause, ExitCode>> = {
  unmatchedCommit: ExitCode.unmatchedCommit,
  lostWrites: ExitCode.lostWrites,
  epochExhausted: ExitCode.unexpected,
};

/** The exit code for a startup error. */
export function exitCodeOf(error: unknown): ExitCode {
  if (error instanceof HaltError) return error.exitCode;
  if (
    error instanceof ConfigError ||
    error instanceof SecretFileError ||
    error instanceof JaasError
  ) {
    return ExitCode.invalidInvocation;
  }
  if (error instanceof InvariantError) return ExitCode.invariantBroken;
  if (error instanceof DataDirLockedError) return ExitCode.dataDirInUse;
  if (error instanceof DiskFullError || error instanceof WritesDroppedError) {
    return ExitCode.journalIo;
  }
  if (
    error instanceof JournalDamagedError ||
    error instanceof NotRepairedError ||
    error instanceof OldJournalError ||
    error instanceof RepairUnfinishedError ||
    error instanceof SnapshotDamagedError
  ) {
    return ExitCode.journalDamaged;
  }
  if (
    error instanceof ForeignJournalError ||
    error instanceof ApacheDataError ||
    error instanceof DirectoryNotWritableError ||
    error instanceof FilesDeniedError ||
    error instanceof ForeignFilesError ||
    error instanceof JournalMissingError ||
    error instanceof RecoveryUnfinishedError ||
    error instanceof VotersFileError
  ) {
    return ExitCode.dataDir;
  }
  return ExitCode.unexpected;
}

/** Waits for a port to start, and converts a failure to a HaltError with the port's exit code. */
export async function startPort(exitCode: ExitCode, starting: Promise<void>): Promise<void> {
  try {
    await starting;
  } catch (error) {
    throw new HaltError(exitCode, errorMessage(error), { cause: error });
  }
}
