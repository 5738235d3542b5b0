/**
 * Decides when a client request starts. It implements ZooKeeper's request throttler
 * (RequestThrottler.java) and adds a limit on the bytes of writes in flight. Requests queue in
 * arrival order, and none overtakes an earlier one from the same client. Reads are served locally
 * and are exempt from the byte limit.
 *
 * The caller supplies the time.
 */
import type { ThrottleRules } from '../../config/keys/throttle-rules.ts';
import { PendingQueue } from '../../core/pending-queue.ts';
import { isWrite, OpCode } from '../../core/request/op-code.ts';

/** ZooKeeper's defaults: no request limit. */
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
  readonly isDisconnected: boolean;
  readonly timeoutMs: number;
}

export interface WaitingRequest<C> {
  readonly client: C;
  readonly opCode: number;
  readonly frame: Buffer;
  readonly sinceMs: number;
}

/** The server's work in flight. */
export interface Load {
  readonly requests: number;
  readonly bytes: number;
  /** No request may start. */
  readonly isPaused?: boolean;
}

/** Start the request, reject it with ThrottledOp, or drop it and close the connection. */
export type GateVerdict = 'begin' | 'throttle' | 'drop';

export interface Decision<C> extends WaitingRequest<C> {
  readonly verdict: GateVerdict;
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

  get length(): number {
    return this.waiting.length;
  }

  get waitingBytes(): number {
    return this.bytes;
  }

  /** The total size of the queued requests whose length satisfies `isCounted`. */
  bytesWhere(isCounted: (bytes: number) => boolean): number {
    let sum = 0;
    for (const { frame } of this.waiting.items()) if (isCounted(frame.length)) sum += frame.length;
    return sum;
  }

  /** True if the request can start now; otherwise it is queued and `next` returns it later. */
  admit(request: WaitingRequest<C>, load: Load): boolean {
    const { client, frame } = request;
    if (!this.waitingOf.has(client) && this.mayStart(request, load)) return true;
    this.waiting.push(request);
    this.waitingOf.set(client, (this.waitingOf.get(client) ?? 0) + 1);
    this.bytes += frame.length;
    return false;
  }

  /** The decision for the oldest queued request; null if it must keep waiting or there is none. */
  next(load: Load, nowMs: number): Decision<C> | null {
    const { head } = this.waiting;
    if (head === undefined) return null;
    const isStale = this.isStale(head, nowMs);
    const waitedMs = nowMs - head.sinceMs;
    if (isStale && this.rules.dropsStale) {
      return this.take({ ...head, verdict: 'drop', isStale, waitedMs });
    }
    if (!this.mayStart(head, load)) return null;
    const { throttledOpWaitMs } = this.rules;
    const isThrottled =
      throttledOpWaitMs > 0 && waitedMs > throttledOpWaitMs && isThrottlable(head.opCode);
    return this.take({ ...head, verdict: isThrottled ? 'throttle' : 'begin', isStale, waitedMs });
  }

  /**
   * Drops this client's queued requests except closeSession: once an earlier request is dropped,
   * later ones must not run.
   */
  drop(client: C): void {
    if (!this.waitingOf.has(client)) return;
    const rest = new PendingQueue<WaitingRequest<C>>();
    let kept = 0;
    for (const request of this.waiting.items()) {
      const isClose = request.client === client && request.opCode === OpCode.closeSession;
      if (isClose) kept += 1;
      if (isClose || request.client !== client) rest.push(request);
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

  private mayStart({ opCode }: WaitingRequest<C>, load: Load): boolean {
    const { maxRequests } = this.rules;
    if (load.isPaused === true) return false;
    if (maxRequests > 0 && load.requests >= maxRequests) return false;
    return load.bytes < this.bytesMax || !isWrite(opCode);
  }

  private isStale({ client, opCode, sinceMs }: WaitingRequest<C>, nowMs: number): boolean {
    // closeSession must run even after its connection has closed.
    if (opCode === OpCode.closeSession) return false;
    if (this.rules.checksConnection && client.isDisconnected) return true;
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
