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

/** A connection with its session. */
export interface Requester {
  readonly isDisconnected: boolean;
  readonly timeoutMs: number;
}

export interface GatedRequest<C> {
  readonly client: C;
  readonly opCode: number;
  readonly frame: Buffer;
  readonly sinceMs: number;
}

/** The server's work in flight. */
export interface Load {
  readonly requests: number;
  readonly bytes: number;
  /** No request except a SASL login may start, for example during an election. */
  readonly isPaused?: boolean;
}

/** Start the request, reject it with ThrottledOp, or drop it and close the connection. */
export type GateVerdict = 'begin' | 'throttle' | 'drop';

export interface Decision<C> extends GatedRequest<C> {
  readonly verdict: GateVerdict;
  readonly isStale: boolean;
  readonly waitedMs: number;
}

export class RequestGate<C extends Requester> {
  private readonly rules: ThrottleRules;
  private readonly bytesMax: number;
  private queue = new PendingQueue<GatedRequest<C>>();
  private readonly queuedByClient = new Map<C, number>();
  private bytes = 0;

  constructor(rules: ThrottleRules, bytesMax: number) {
    this.rules = rules;
    this.bytesMax = bytesMax;
  }

  get length(): number {
    return this.queue.length;
  }

  get queuedBytes(): number {
    return this.bytes;
  }

  has(client: C): boolean {
    return this.queuedByClient.has(client);
  }

  /** The total size of the queued requests whose length satisfies `isCounted`. */
  sumBytes(isCounted: (bytes: number) => boolean): number {
    let sum = 0;
    for (const { frame } of this.queue.items()) if (isCounted(frame.length)) sum += frame.length;
    return sum;
  }

  /** True if the request can start now; otherwise it is queued and `next` returns it later. */
  admit(request: GatedRequest<C>, load: Load): boolean {
    const { client, frame } = request;
    if (!this.queuedByClient.has(client) && this.mayStart(request, load)) return true;
    this.queue.push(request);
    this.queuedByClient.set(client, (this.queuedByClient.get(client) ?? 0) + 1);
    this.bytes += frame.length;
    return false;
  }

  /** The decision for the oldest queued request; null if it must keep waiting or there is none. */
  next(load: Load, nowMs: number): Decision<C> | null {
    const { head } = this.queue;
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

  /** After one request is dropped, drops the client's later ones too, except closeSession. */
  drop(client: C): void {
    if (!this.queuedByClient.has(client)) return;
    const remaining = new PendingQueue<GatedRequest<C>>();
    let kept = 0;
    for (const request of this.queue.items()) {
      const isClose = request.client === client && request.opCode === OpCode.closeSession;
      if (isClose) kept += 1;
      if (isClose || request.client !== client) remaining.push(request);
      else this.bytes -= request.frame.length;
    }
    this.queue = remaining;
    if (kept > 0) this.queuedByClient.set(client, kept);
    else this.queuedByClient.delete(client);
  }

  clear(): void {
    this.queue = new PendingQueue();
    this.queuedByClient.clear();
    this.bytes = 0;
  }

  private mayStart({ opCode }: GatedRequest<C>, load: Load): boolean {
    const { maxRequests } = this.rules;
    // A login needs no leader, so an election does not delay it.
    if (opCode === OpCode.sasl) return true;
    if (load.isPaused === true) return false;
    if (maxRequests > 0 && load.requests >= maxRequests) return false;
    return load.bytes < this.bytesMax || !isWrite(opCode);
  }

  private isStale({ client, opCode, sinceMs }: GatedRequest<C>, nowMs: number): boolean {
    // closeSession must run even after its connection has closed.
    if (opCode === OpCode.closeSession) return false;
    if (this.rules.checksConnection && client.isDisconnected) return true;
    return this.rules.checksLatency && nowMs - sinceMs > client.timeoutMs;
  }

  private take(decision: Decision<C>): Decision<C> {
    const { client, frame } = decision;
    this.queue.shift();
    this.bytes -= frame.length;
    const remainingCount = (this.queuedByClient.get(client) ?? 1) - 1;
    if (remainingCount > 0) this.queuedByClient.set(client, remainingCount);
    else this.queuedByClient.delete(client);
    return decision;
  }
}

const NEVER_THROTTLED: readonly number[] = [
  OpCode.ping,
  OpCode.closeSession,
  OpCode.auth,
  OpCode.sasl,
];

function isThrottlable(opCode: number): boolean {
  return !NEVER_THROTTLED.includes(opCode);
}
