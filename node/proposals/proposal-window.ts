/**
 * Limits the bytes that a leader has proposed and a quorum has not yet acknowledged. Each proposal
 * is sent to all followers, so without a window a burst of large writes would overflow and close
 * every link, and the leader would lose its quorum. Excess requests queue here in order.
 */

import { PendingQueue } from '../core/pending-queue.ts';
import type { Zxid } from '../core/zxid.ts';

export interface WindowLimits {
  readonly proposalBytesMax: number;
  readonly unproposedBytesMax: number;
}

/** Measures how long requests are queued. */
export interface WindowMeter {
  nowMs(): number;
  /** A request arrived with `before` requests ahead of it. */
  queued(before: number): void;
  dequeued(waitedMs: number): void;
}

/** The origin of a request: a learner's link, or null for local clients. */
export type RequestOrigin = number | null;

interface Waiting {
  readonly origin: RequestOrigin;
  readonly bytes: number;
  readonly propose: () => void;
  readonly sinceMs: number;
}

const NO_METER: WindowMeter = {
  nowMs: () => 0,
  queued: () => undefined,
  dequeued: () => undefined,
};

export class ProposalWindow {
  private readonly limits: WindowLimits;
  private readonly meter: WindowMeter;
  private readonly inFlight = new PendingQueue<{ readonly zxid: Zxid; readonly bytes: number }>();
  private inFlightBytes = 0;
  private waiting = new PendingQueue<Waiting>();
  private waitingBytes = 0;
  private readonly bytesOf = new Map<RequestOrigin, number>();

  constructor(limits: WindowLimits, meter = NO_METER) {
    this.limits = limits;
    this.meter = meter;
  }

  get isOpen(): boolean {
    return this.inFlightBytes < this.limits.proposalBytesMax;
  }

  get waitingCount(): number {
    return this.waiting.length;
  }

  /** The queue exceeds its limit, so a learner must be disconnected. */
  get isOverfull(): boolean {
    return this.waitingBytes > this.limits.unproposedBytesMax;
  }

  /** True if the caller must call `propose` now; otherwise `next` returns it later. */
  admit(origin: RequestOrigin, bytes: number, propose: () => void): boolean {
    this.meter.queued(this.waiting.length);
    if (this.waiting.length === 0 && this.isOpen) {
      this.meter.dequeued(0);
      return true;
    }
    this.waiting.push({ origin, bytes, propose, sinceMs: this.meter.nowMs() });
    this.waitingBytes += bytes;
    this.bytesOf.set(origin, (this.bytesOf.get(origin) ?? 0) + bytes);
    return false;
  }

  /** The oldest queued request, if the window has space. */
  next(): (() => void) | null {
    const { head } = this.waiting;
    if (head === undefined || !this.isOpen) return null;
    this.waiting.shift();
    this.left(head);
    this.meter.dequeued(this.meter.nowMs() - head.sinceMs);
    return head.propose;
  }

  proposed(zxid: Zxid, bytes: number): void {
    this.inFlight.push({ zxid, bytes });
    this.inFlightBytes += bytes;
  }

  /** Everything up to `zxid` is committed. */
  applied(zxid: Zxid): void {
    for (
      let at = this.inFlight.head;
      at !== undefined && at.zxid <= zxid;
      at = this.inFlight.head
    ) {
      this.inFlight.shift();
      this.inFlightBytes -= at.bytes;
    }
  }

  /** The learner with the most queued bytes; undefined if only local requests are queued. */
  heaviestLearner(): number | undefined {
    let heaviestLearner: number | undefined;
    let most = 0;
    for (const [origin, bytes] of this.bytesOf) {
      if (origin === null || bytes <= most) continue;
      most = bytes;
      heaviestLearner = origin;
    }
    return heaviestLearner;
  }

  /** Drops the queued requests of this learner. */
  drop(origin: RequestOrigin): void {
    const rest = new PendingQueue<Waiting>();
    for (let next = this.waiting.shift(); next !== undefined; next = this.waiting.shift()) {
      if (next.origin === origin) this.left(next);
      else rest.push(next);
    }
    this.waiting = rest;
  }

  private left({ origin, bytes }: Waiting): void {
    this.waitingBytes -= bytes;
    const rest = (this.bytesOf.get(origin) ?? 0) - bytes;
    if (rest > 0) this.bytesOf.set(origin, rest);
    else this.bytesOf.delete(origin);
  }
}
