/**
 * A malformed record: too short, a bad length or trailing bytes. Only the connection that sent it
 * is closed.
 */
export class JuteError extends Error {
  constructor(message: string) {
    super(message);
    this.name = 'JuteError';
  }
}

export class WriterFullError extends Error {
  constructor(limit: number) {
    super(`it exceeds ${limit} bytes`);
    this.name = 'WriterFullError';
  }
}

/** An op code from a newer client. The client gets ErrorCode.unimplemented and is disconnected. */
export class UnknownOpCodeError extends JuteError {
  readonly opCode: number;

  constructor(opCode: number) {
    super(`op code ${opCode} is not supported`);
    this.name = 'UnknownOpCodeError';
    this.opCode = opCode;
  }
}
