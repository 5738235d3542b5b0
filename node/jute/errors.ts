/** A malformed record: too short, a bad length or trailing bytes. Closes only its connection. */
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

/** The client may be newer, so it gets ErrorCode.unimplemented before its connection is closed. */
export class UnknownOpCodeError extends JuteError {
  readonly opCode: number;

  constructor(opCode: number) {
    super(`op code ${opCode} is not supported`);
    this.name = 'UnknownOpCodeError';
    this.opCode = opCode;
  }
}
