/**
 * A record does not match its layout: it is too short, a length is out of range, or it has trailing
 * bytes. The remote side is at fault, so this closes only that connection.
 */
export class JuteError extends Error {
  constructor(message: string) {
    super(message);
    this.name = 'JuteError';
  }
}

/** The record exceeds the writer's size limit. */
export class WriterFullError extends Error {
  constructor(limit: number) {
    super(`it exceeds ${limit} bytes`);
    this.name = 'WriterFullError';
  }
}

/**
 * An unsupported op code. The client may be newer than this server, so it receives
 * ErrorCode.unimplemented before its connection is closed.
 */
export class UnknownOpCodeError extends JuteError {
  readonly opCode: number;

  constructor(opCode: number) {
    super(`op code ${opCode} is not supported`);
    this.name = 'UnknownOpCodeError';
    this.opCode = opCode;
  }
}
