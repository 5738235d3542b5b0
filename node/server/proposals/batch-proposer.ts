/**
 * Batches the leader's proposals. All proposals of one event-loop iteration pass through the core,
 * the journal and the follower links together, which amortizes the overhead that dominates their
 * cost. Batching adds no latency, because nothing is sent before the end of the iteration anyway.
 */
import type { Timers } from '../../core/clock.ts';
import type { Input } from '../../core/zab/inputs.ts';
import { type TxnRecord, toTxnRecord } from '../../core/zab/journal-record.ts';
import type { ZabMessage } from '../../core/zab/messages.ts';
import type { ZabPeer } from '../../core/zab/peer.ts';
import { COUNTER_MAX, counterOf, type Zxid } from '../../core/zxid.ts';
import type { Store } from '../../storage/replica/store.ts';
import type { Proposer } from './leader-service.ts';

/** A batch is checked against the packet size limit as a whole, so it must stay small. */
const BATCH_BYTES_MAX = 64 * 1024;

/** The links to the learners. */
export interface LearnerLinks {
  send(link: number, message: ZabMessage): void;
  failLink(link: number, reason: string): void;
  /** Writes the messages buffered in this event-loop iteration. */
  flush(): void;
}

export interface BatchProposerOptions {
  readonly zab: Pick<ZabPeer, 'nextZxid' | 'history' | 'isOnlyVoter'>;
  readonly step: (input: Input) => void;
  readonly timers: Pick<Timers, 'afterIteration'>;
  readonly store: Pick<Store, 'flush'> & { readonly journal: { readonly queuedBytes: number } };
  /** Null for a standalone server. */
  readonly net: LearnerLinks | null;
}

export class BatchProposer implements Proposer {
  private readonly options: BatchProposerOptions;
  private batch: TxnRecord[] = [];
  private bytes = 0;
  /** The core may not know it yet: a batch that is submitted during a step waits for its end. */
  private lastProposed: Zxid = 0;
  private isFlushScheduled = false;

  constructor(options: BatchProposerOptions) {
    this.options = options;
  }

  nextZxid(): Zxid | null {
    const { lastZxid } = this;
    if (lastZxid === this.options.zab.history.last) return this.options.zab.nextZxid();
    return counterOf(lastZxid) >= COUNTER_MAX ? null : lastZxid + 1;
  }

  get lastZxid(): Zxid {
    return Math.max(this.lastProposed, this.options.zab.history.last);
  }

  get isOnlyVoter(): boolean {
    return this.options.zab.isOnlyVoter;
  }

  journalBacklogBytes(): number {
    return this.options.store.journal.queuedBytes;
  }

  propose(zxid: Zxid, txn: Uint8Array): void {
    if (this.bytes + txn.length > BATCH_BYTES_MAX) this.submitBatch();
    this.batch.push(toTxnRecord({ zxid, txn }));
    this.lastProposed = zxid;
    this.bytes += txn.length;
    if (this.isFlushScheduled) return;
    this.isFlushScheduled = true;
    this.options.timers.afterIteration(this.flush);
  }

  /** Orders the sync after everything proposed so far. */
  sync(token: number): void {
    this.submitBatch();
    this.options.step({ type: 'sync', token });
  }

  confirm(token: number, isLazy: boolean): void {
    this.options.step({ type: 'confirm', token, isLazy });
  }

  send(link: number, message: ZabMessage): void {
    this.options.net?.send(link, message);
  }

  disconnect(link: number, reason: string): void {
    this.options.net?.failLink(link, reason);
  }

  resign(reason: string): void {
    this.options.step({ type: 'resign', reason });
  }

  /** Discards the transactions not yet submitted to the core, for example on losing leadership. */
  discardBatch(): void {
    this.batch = [];
    this.bytes = 0;
  }

  private readonly flush = (): void => {
    this.isFlushScheduled = false;
    if (this.batch.length === 0) return;
    this.submitBatch();
    this.options.store.flush();
    this.options.net?.flush();
  };

  private submitBatch(): void {
    const { batch } = this;
    const [first] = batch;
    if (first === undefined) return;
    this.discardBatch();
    const { zxid, txn } = first;
    this.options.step({ type: 'propose', zxid, txn, ...(batch.length > 1 && { batch }) });
  }
}
