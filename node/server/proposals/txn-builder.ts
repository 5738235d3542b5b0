/**
 * Prepares and encodes a transaction within the size limit that every follower accepts. An
 * oversized transaction is rolled back and replaced by an error transaction.
 */

import { encodeTxn } from '../../common/jute/txns.ts';
import { JuteWriter } from '../../common/jute/writer.ts';
import type { Timers } from '../../core/clock.ts';
import type { Log } from '../../core/log-sink.ts';
import { ErrorCode } from '../../core/request/error-code.ts';
import type { Preparer } from '../../core/request/prepare.ts';
import { errorTxn, type PrepareContext } from '../../core/request/prepare-scope.ts';
import type { WriteRequest } from '../../core/request/requests.ts';
import type { TxnHeader } from '../../core/tree/txn.ts';
import { LogLimiter } from '../net/log-limiter.ts';

export interface TxnBuilderOptions {
  readonly preparer: Preparer;
  readonly txnBytesMax: number;
  readonly log: Log;
  readonly timers: Timers;
}

/** The size of the buffer that consecutive transactions share. */
const WRITER_BYTES = 16 * 1024;

export class TxnBuilder {
  private readonly options: TxnBuilderOptions;
  private readonly logLimiter: LogLimiter;
  private writer = new JuteWriter(WRITER_BYTES);

  constructor(options: TxnBuilderOptions) {
    this.options = options;
    this.logLimiter = new LogLimiter(options.timers);
  }

  /** Encodes the transaction for `request`, or an error transaction for an error code. */
  build(request: WriteRequest | ErrorCode, header: TxnHeader & PrepareContext): Buffer {
    const { preparer, txnBytesMax } = this.options;
    const mark = preparer.mark();
    const txn = typeof request === 'number' ? errorTxn(request) : preparer.prepare(request, header);
    const bytes = encodeTxn(this.writer, header, txn);
    if (bytes.length <= txnBytesMax) return bytes;
    preparer.rollback(mark);
    this.writer = new JuteWriter(WRITER_BYTES);
    this.warn(header, bytes.length);
    // Same code as for an oversized reply: every client knows it, and none retries.
    return encodeTxn(this.writer, header, errorTxn(ErrorCode.marshallingError));
  }

  private warn({ session }: TxnHeader, bytes: number): void {
    const { log, txnBytesMax } = this.options;
    const text = `refused a request of session ${session}: its transaction is ${bytes} bytes`;
    const remedy = 'use fewer ids in the ACL, or fewer operations in the multi';
    this.logLimiter.warn(
      log,
      String(session),
      `${text}, and the limit is ${txnBytesMax}; ${remedy}`,
    );
  }
}
