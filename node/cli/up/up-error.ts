/** The errors of `picket up`. Each message includes the remedy. */
import { ExitCode } from '../../runtime/exit-codes.ts';

export class UpError extends Error {
  readonly exitCode: ExitCode;

  constructor(message: string, exitCode: ExitCode = ExitCode.unexpected) {
    super(message);
    this.name = 'UpError';
    this.exitCode = exitCode;
  }

  /** For errors that the user can fix by changing the arguments or what they refer to. */
  static usage(message: string): UpError {
    return new UpError(message, ExitCode.invalidInvocation);
  }
}
