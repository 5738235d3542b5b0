/**
 * Batches the Zab core's appends from one event-loop iteration into one journal append with one
 * flush. A follower that joins an epoch thus persists the first proposals together with the epoch.
 * For consecutive transactions, the core gets a single durability notification.
 */
import type { JournalRecord } from '../../core/zab/journal-record.ts';
import type { Output } from '../../core/zab/outputs.ts';
import type { Zxid } from '../../core/zxid.ts';
import type { Journal } from '../log/journal/journal.ts';

export type Append = Omit<Extract<Output, { readonly type: 'append' }>, 'type'>;

export interface AppendBatcherOptions {
  readonly journal: Pick<Journal, 'append'>;
  /** Schedules `run` after the I/O of this event-loop iteration. */
  readonly defer: (run: () => void) => void;
  /** The append with this token and all earlier ones are durable. */
  readonly onDurable: (token: number) => void;
  /** `share` of a long DIFF in the append with this token is durable. */
  readonly onProgress?: (token: number, share: number) => void;
}

/** The journal never splits an append, so a batched one must stay small. */
const BATCH_BYTES_MAX = 64 * 1024;
/** A long DIFF is written in parts. A crash between two leaves what a torn write would leave. */
const PART_BYTES = 1_000_000;

export class AppendBatcher {
  private readonly options: AppendBatcherOptions;
  private records: JournalRecord[] = [];
  /** Tokens to report as durable. Of consecutive transactions, only the last token is kept. */
  private tokens: number[] = [];
  private endsWithTxn = false;
  private bytes = 0;
  private committed: Zxid = 0;
  private isFlushScheduled = false;

  constructor(options: AppendBatcherOptions) {
    this.options = options;
  }

  add({ records, committed, token }: Append): void {
    const isTxn = records.every(({ type }) => type === 'txn');
    let count = 0;
    for (const record of records) {
      if (!isTxn && record.type === 'txn' && this.bytes >= PART_BYTES) {
        const share = count / records.length;
        this.flush(() => this.options.onProgress?.(token, share));
      }
      count += 1;
      this.records.push(record);
      if (record.type === 'txn') this.bytes += record.txn.length;
    }
    if (isTxn && this.endsWithTxn) this.tokens.pop();
    this.endsWithTxn = isTxn;
    this.tokens.push(token);
    this.committed = committed;
    if (this.bytes >= BATCH_BYTES_MAX) this.flush();
    else if (!this.isFlushScheduled) {
      this.isFlushScheduled = true;
      this.options.defer(this.deferredFlush);
    }
  }

  flush(done?: () => void): void {
    if (this.records.length === 0) return;
    const { records, tokens } = this;
    const { journal, onDurable } = this.options;
    this.records = [];
    this.tokens = [];
    this.endsWithTxn = false;
    this.bytes = 0;
    journal.append(records, this.committed, () => {
      for (const token of tokens) onDurable(token);
      done?.();
    });
  }

  private readonly deferredFlush = (): void => {
    this.isFlushScheduled = false;
    this.flush();
  };
}
