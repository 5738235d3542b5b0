/** Gives the library's errors the remedies and exit codes of commands such as `picket get`. */

import { type ErrorCode, isError } from '../../../client/library/index.ts';
import { LoginError, LoginRequiredError } from '../../../client/session/client-error.ts';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import { CommandError } from '../command/command-error.ts';
import { runCommand } from '../command/report.ts';
import { LOGIN_HINT, LOGIN_OPTIONS } from './login-hint.ts';

const EXIT_CODES: Partial<Record<ErrorCode, ExitCode>> = {
  BadArguments: ExitCode.invalidInvocation,
  NoNode: ExitCode.noZnode,
  BadVersion: ExitCode.conflict,
  NotEmpty: ExitCode.conflict,
  NoChildrenForEphemerals: ExitCode.conflict,
  NoAuth: ExitCode.denied,
  AuthFailed: ExitCode.denied,
  TlsFailed: ExitCode.denied,
  Timeout: ExitCode.unreachable,
  ConnectionLoss: ExitCode.unreachable,
  SessionExpired: ExitCode.unreachable,
};

const REMEDIES: Partial<Record<ErrorCode, string>> = {
  NotEmpty: '; add -r to delete them too',
  NoAuth: ` (log in with ${LOGIN_OPTIONS})`,
  AuthFailed: LOGIN_HINT,
};

/** `runCommand` for the commands that use the library. */
export function runClientCommand(name: string, work: () => Promise<number>): Promise<number> {
  return runCommand(name, work, toClientFailure);
}

/** Like `toFailure`, but it may recommend the options of a client command. */
export function toClientFailure(error: unknown): CommandError {
  return toFailure(error, REMEDIES);
}

export function toFailure(
  error: unknown,
  remedies: Partial<Record<ErrorCode, string>> = {},
): CommandError {
  if (error instanceof CommandError) return error;
  if (!isError(error)) throw error;
  const { message, code, detail, outcome, cause } = error;
  const exitCode = outcome === 'unknown' ? ExitCode.outcomeUnknown : EXIT_CODES[code];
  // A login that was tried and rejected has its own explanation.
  const hasRemedy = cause instanceof LoginError && !(cause instanceof LoginRequiredError);
  const remedy = hasRemedy ? '' : (remedies[code] ?? '');
  // The remedy goes before the warning about an unknown outcome.
  const end = message.lastIndexOf(detail) + detail.length;
  const text = message.slice(0, end) + remedy + message.slice(end);
  return new CommandError(text, exitCode ?? ExitCode.rejected);
}
