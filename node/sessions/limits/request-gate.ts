/**
 * Decides when a request of a client begins: ZooKeeper's request throttler (RequestThrottler.java)
 * and a limit on the bytes of writes that are on their way, which ZooKeeper does not have. Requests
 * that must wait do so in the order in which they came, and no request overtakes an earlier one of
 * its client. Reads, which a peer answers alone, do not wait for bytes.
 *
 * It is handed the time and reads no clock.
 */
import type { ThrottleRules } from '../../config/keys/throttle-rules.ts';
import { PendingQueue } from '../../core/pending-queue.ts';
import { isWrite, OpCode } from '../../core/request/op-code.ts';

/** ZooKeeper's defaults: no limit of requests. */
export const NO_THROTTLE: ThrottleRules = {
  maxRequests: 0,
  stallTimeMs: 100,
  dropsStale: true,
  checksLatency: false,
  checksConnection: true,
  throttledOpWaitMs: 0,
};

/** A connection with its session. */
export interface Requester {
  readonly isGone: boolean;
  readonly timeoutMs: number;
}

export interface WaitingRequest<C> {
  readonly client: C;
  readonly opCode: number;
  readonly frame: Buffer;
  readonly sinceMs: number;
}

/** What the peer has under way. */
export interface Load {
  readonly requests: number;
  readonly bytes: number;
  /** Nothing may begin. */
  readonly isPaused?: boolean;
}

/** begin; refuse with ThrottledOp; drop, and the connection with it. */
export type Verdict = 'begin' | 'throttle' | 'drop';

export interface Decision<C> extends WaitingRequest<C> {
  readonly verdict: Verdict;
  readonly isStale: boolean;
  readonly waitedMs: number;
}

export class RequestGate<C extends Requester> {
  private readonly rules: ThrottleRules;
  private readonly bytesMax: number;
  private waiting = new PendingQueue<WaitingRequest<C>>();
  private readonly waitingOf = new Map<C, number>();
  private bytes = 0;

  constructor(rules: ThrottleRules, bytesMax: number) {
    this.rules = rules;
    this.bytesMax = bytesMax;
  }

  /** Requests that wait, and their bytes. */
  get length(): number {
    return this.waiting.length;
  }

  get waitingBytes(): number {
    return this.bytes;
  }

  /** Bytes of the waiting requests whose length `isCounted` accepts. */
  bytesWhere(isCounted: (bytes: number) => boolean): number {
    let sum = 0;
    for (const { frame } of this.waiting.items()) if (isCounted(frame.length)) sum += frame.length;
    return sum;
  }

  /** True when the request may begin now; else it waits, and comes out of `next`. */
  admit(request: WaitingRequest<C>, load: Load): boolean {
    const { client, frame } = request;
    if (!this.waitingOf.has(client) && this.mayBegin(request, load)) return true;
    this.waiting.push(request);
    this.waitingOf.set(client, (this.waitingOf.get(client) ?? 0) + 1);
    this.bytes += frame.length;
    return false;
  }

  /** What to do with the oldest that waits; null when it must go on waiting, or none does. */
  next(load: Load, nowMs: number): Decision<C> | null {
    const { head } = this.waiting;
    if (head === undefined) return null;
    const isStale = this.isStale(head, nowMs);
    const waitedMs = nowMs - head.sinceMs;
    if (isStale && this.rules.dropsStale) {
      return this.take({ ...head, verdict: 'drop', isStale, waitedMs });
    }
    if (!this.mayBegin(head, load)) return null;
    const { throttledOpWaitMs } = this.rules;
    const isThrottled =
      throttledOpWaitMs > 0 && waitedMs > throttledOpWaitMs && isThrottlable(head.opCode);
    return this.take({ ...head, verdict: isThrottled ? 'throttle' : 'begin', isStale, waitedMs });
  }

  /**
   * Forgets the waiting requests of this client: without the earlier ones, none of them may be done
   * but the end of the session.
   */
  drop(client: C): void {
    if (!this.waitingOf.has(client)) return;
    const rest = new PendingQueue<WaitingRequest<C>>();
    let kept = 0;
    for (const request of this.waiting.items()) {
      const isEnd = request.client === client && request.opCode === OpCode.closeSession;
      if (isEnd) kept += 1;
      if (isEnd || request.client !== client) rest.push(request);
      else this.bytes -= request.frame.length;
    }
    this.waiting = rest;
    if (kept > 0) this.waitingOf.set(client, kept);
    else this.waitingOf.delete(client);
  }

  clear(): void {
    this.waiting = new PendingQueue();
    this.waitingOf.clear();
    this.bytes = 0;
  }

  private mayBegin({ opCode }: WaitingRequest<C>, load: Load): boolean {
    const { maxRequests } = this.rules;
    if (load.isPaused === true) return false;
    if (maxRequests > 0 && load.requests >= maxRequests) return false;
    return load.bytes < this.bytesMax || !isWrite(opCode);
  }

  private isStale({ client, opCode, sinceMs }: WaitingRequest<C>, nowMs: number): boolean {
    // The end of a session outlives its connection.
    if (opCode === OpCode.closeSession) return false;
    if (this.rules.checksConnection && client.isGone) return true;
    return this.rules.checksLatency && nowMs - sinceMs > client.timeoutMs;
  }

  private take(decision: Decision<C>): Decision<C> {
    const { client, frame } = decision;
    this.waiting.shift();
    this.bytes -= frame.length;
    const left = (this.waitingOf.get(client) ?? 1) - 1;
    if (left > 0) this.waitingOf.set(client, left);
    else this.waitingOf.delete(client);
    return decision;
  }
}

function isThrottlable(opCode: number): boolean {
  return opCode !== OpCode.ping && opCode !== OpCode.closeSession;
}
