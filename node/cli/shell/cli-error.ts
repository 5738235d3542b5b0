/** The errors of shell commands, and zkCli's words for what a server refuses. */
import { hasCode, ZooKeeperError } from '../../client/client-error.ts';
import { ErrorCode } from '../../core/request/error-code.ts';

/** Exit status of an unknown command, as in zkCli and in sh. */
export const EXIT_NOT_FOUND = 127;

export class CliError extends Error {
  readonly exitCode: number;

  constructor(message: string, exitCode = 1) {
    super(message);
    this.name = 'CliError';
    this.exitCode = exitCode;
  }
}

/** The session is over. zkCli prints this as a result and does not count it as a failure. */
export class NotConnectedError extends Error {
  constructor() {
    super('Not connected');
    this.name = 'NotConnectedError';
  }
}

const TEXTS = new Map<number, string>([
  [ErrorCode.noNode, 'Node does not exist'],
  [ErrorCode.noChildrenForEphemerals, 'Ephemerals cannot have children'],
  [ErrorCode.nodeExists, 'Node already exists'],
  [ErrorCode.notEmpty, 'Node not empty'],
  [ErrorCode.notReadOnly, 'Not a read-only call'],
  [ErrorCode.invalidAcl, 'Acl is not valid '],
  [ErrorCode.noAuth, 'Insufficient permission '],
  [ErrorCode.badArguments, 'Arguments are not valid '],
  [ErrorCode.badVersion, 'version No is not valid '],
  [ErrorCode.quotaExceeded, 'Quota has exceeded '],
]);
/** Errors that concern no path. */
const WHOLE_TEXTS = new Map<number, string>([
  [
    ErrorCode.reconfigInProgress,
    'Another reconfiguration is in progress -- concurrent reconfigs not supported (yet)',
  ],
  [
    ErrorCode.newConfigNoQuorum,
    'No quorum of new config is connected and up-to-date with the leader of last commmitted ' +
      'config - try invoking reconfiguration after new servers are connected and synced',
  ],
]);

/** The line for an error, whatever was thrown. */
export function errorText(error: unknown): string {
  // When the client itself refuses a path, the cause names the error in it.
  if (hasCode(error, ErrorCode.badArguments) && error.cause instanceof Error) {
    return error.cause.message;
  }
  const text = error instanceof ZooKeeperError ? TEXTS.get(error.code) : undefined;
  if (text !== undefined && error instanceof ZooKeeperError) {
    return `${text}: ${error.path ?? 'null'}`;
  }
  const whole = error instanceof ZooKeeperError ? WHOLE_TEXTS.get(error.code) : undefined;
  if (whole !== undefined) return whole;
  return error instanceof Error ? error.message : String(error);
}
