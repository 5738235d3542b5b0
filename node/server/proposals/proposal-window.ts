/**
 * Limits the bytes that a leader has proposed and a quorum has not yet acknowledged. Each proposal
 * is sent to all followers, so without a window a burst of large writes would overflow every
 * learner's link and close it, and the leader would lose its quorum. Excess requests queue here in
 * order.
 *
 * The same limit applies to the leader's own journal. Its followers can commit without it, so its
 * backlog would otherwise grow until it counts as stalled.
 */

import { PendingQueue } from '../../core/pending-queue.ts';
import type { Zxid } from '../../core/zxid.ts';

export interface WindowLimits {
  readonly proposalBytesMax: number;
  readonly unproposedBytesMax: number;
}

/** Measures how long requests are queued. */
export interface WindowMetrics {
  nowMs(): number;
  /** A request arrived with `queueLength` requests ahead of it. */
  recordQueued(queueLength: number): void;
  recordDequeued(waitedMs: number): void;
}

/** The origin of a request: a learner's link, or null for local clients. */
export type RequestOrigin = number | null;

interface QueuedRequest {
  readonly origin: RequestOrigin;
  readonly bytes: number;
  readonly propose: () => void;
  readonly sinceMs: number;
}

const NO_METRICS: WindowMetrics = {
  nowMs: () => 0,
  recordQueued: () => undefined,
  recordDequeued: () => undefined,
};

export class ProposalWindow {
  private readonly limits: WindowLimits;
  private readonly metrics: WindowMetrics;
  private readonly journalBacklogBytes: () => number;
  private readonly inFlight = new PendingQueue<{ readonly zxid: Zxid; readonly bytes: number }>();
  private inFlightBytes = 0;
  private queue = new PendingQueue<QueuedRequest>();
  private queuedBytes = 0;
  private readonly bytesByOrigin = new Map<RequestOrigin, number>();

  constructor(limits: WindowLimits, metrics = NO_METRICS, journalBacklogBytes = (): number => 0) {
    this.journalBacklogBytes = journalBacklogBytes;
    this.limits = limits;
    this.metrics = metrics;
  }

  get isOpen(): boolean {
    return Math.max(this.inFlightBytes, this.journalBacklogBytes()) < this.limits.proposalBytesMax;
  }

  get queuedCount(): number {
    return this.queue.length;
  }

  /** The queue exceeds its limit, so the learner with the largest backlog must be disconnected. */
  get isOverfull(): boolean {
    return this.queuedBytes > this.limits.unproposedBytesMax;
  }

  /** True if the caller must call `propose` now; otherwise `next` returns it later. */
  admit(origin: RequestOrigin, bytes: number, propose: () => void): boolean {
    this.metrics.recordQueued(this.queue.length);
    if (this.queue.length === 0 && this.isOpen) {
      this.metrics.recordDequeued(0);
      return true;
    }
    this.queue.push({ origin, bytes, propose, sinceMs: this.metrics.nowMs() });
    this.queuedBytes += bytes;
    this.bytesByOrigin.set(origin, (this.bytesByOrigin.get(origin) ?? 0) + bytes);
    return false;
  }

  /** The oldest queued request, if the window has space. */
  next(): (() => void) | null {
    const { head } = this.queue;
    if (head === undefined || !this.isOpen) return null;
    this.queue.shift();
    this.subtractBytes(head);
    this.metrics.recordDequeued(this.metrics.nowMs() - head.sinceMs);
    return head.propose;
  }

  recordProposed(zxid: Zxid, bytes: number): void {
    this.inFlight.push({ zxid, bytes });
    this.inFlightBytes += bytes;
  }

  /** Everything up to `zxid` is committed. */
  recordApplied(zxid: Zxid): void {
    const { inFlight } = this;
    for (let at = inFlight.head; at !== undefined && at.zxid <= zxid; at = inFlight.head) {
      inFlight.shift();
      this.inFlightBytes -= at.bytes;
    }
  }

  /** The learner with the most queued bytes; undefined if only local requests are queued. */
  learnerWithLargestBacklog(): number | undefined {
    let heaviestLearner: number | undefined;
    let largestBytes = 0;
    for (const [origin, bytes] of this.bytesByOrigin) {
      if (origin === null || bytes <= largestBytes) continue;
      largestBytes = bytes;
      heaviestLearner = origin;
    }
    return heaviestLearner;
  }

  /** Drops the queued requests of this learner. */
  drop(origin: RequestOrigin): void {
    const remaining = new PendingQueue<QueuedRequest>();
    for (let next = this.queue.shift(); next !== undefined; next = this.queue.shift()) {
      if (next.origin === origin) this.subtractBytes(next);
      else remaining.push(next);
    }
    this.queue = remaining;
  }

  private subtractBytes({ origin, bytes }: QueuedRequest): void {
    this.queuedBytes -= bytes;
    const remaining = (this.bytesByOrigin.get(origin) ?? 0) - bytes;
    if (remaining > 0) this.bytesByOrigin.set(origin, remaining);
    else this.bytesByOrigin.delete(origin);
  }
}
