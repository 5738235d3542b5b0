/**
 * Entry of `sessions/limits`, how much this peer does for its clients at one time. Frames of
 * sessions come in; each begins now, waits, or costs its connection. Nothing more is read from a
 * client that has too many or too large requests under way, until there is room.
 *
 * Must never let a request overtake an earlier one of its client. A full peer makes clients wait;
 * it drops or refuses requests only where ZooKeeper's keys ask for that.
 */

import type { LargeRequestRules, ThrottleRules } from '../../config/keys/throttle-rules.ts';
import type { Cancel, Clock } from '../../core/clock.ts';
import type { Limits } from '../../core/limits.ts';
import type { Log } from '../../core/log-sink.ts';
import { isWrite } from '../../core/request/op-code.ts';
import type { SessionId } from '../../core/session-id.ts';
import type { MetricsRegistry } from '../../metrics/metrics.ts';
import { LogBurst } from '../../net/log-burst.ts';
import type { ClientSession } from '../client-session.ts';
import { InFlight } from '../in-flight.ts';
import { type Decision, RequestGate } from './request-gate.ts';

export interface AdmissionOptions {
  /** Writes that may be on their way before reading from clients pauses. */
  readonly outstandingMax: number;
  readonly limits: Limits;
  readonly throttle: ThrottleRules;
  readonly largeRequests: LargeRequestRules;
  readonly metrics: MetricsRegistry;
  readonly clock: Clock;
  readonly log: Log;
  /** Syncs that wait for their answer. */
  readonly syncs: () => number;
}

export class Admission {
  private readonly options: AdmissionOptions;
  private readonly bursts: LogBurst;
  private readonly inFlight: InFlight;
  private readonly gate: RequestGate<ClientSession>;
  /** The sessions that are not read from until there is room. */
  private readonly paused = new Set<ClientSession>();
  private isPumpDue = false;
  private isPaused = false;
  private cancelStall: Cancel | null = null;

  constructor(options: AdmissionOptions) {
    this.options = options;
    this.bursts = new LogBurst(options.clock);
    this.inFlight = new InFlight((bytes) => this.isLarge(bytes));
    this.gate = new RequestGate(options.throttle, options.limits.clientRequestBytesMax);
  }

  /** Writes on their way. */
  get outstanding(): number {
    return this.inFlight.count;
  }

  /** A frame of a session: it begins now or later, or the connection is closed. */
  submit(session: ClientSession, frame: Buffer): void {
    if (!this.hasRoomForLarge(session, frame)) return;
    const sinceMs = this.options.clock.monotonicMs();
    const opCode = frame.length < 8 ? 0 : frame.readInt32BE(4);
    if (this.gate.admit({ client: session, opCode, frame, sinceMs }, this.load)) {
      session.frame(frame);
      return;
    }
    this.options.metrics.counters.request_throttle_wait_count += 1;
    this.enqueued(session);
    this.armStall();
  }

  /** A write of so many bytes has gone upstream; it is done when it has been applied. */
  writeBegun(bytes: number): void {
    this.inFlight.begun(bytes);
  }

  writeDone(bytes: number): void {
    this.inFlight.done(bytes);
    this.released();
  }

  /** A write whose client has gone before it began: nobody waits for the answer. */
  orphanBegun(session: SessionId, cxid: number, bytes: number): void {
    this.inFlight.addOrphan(session, cxid, bytes);
  }

  /** A transaction has been applied: true when it was the write of a client that has gone. */
  applied(session: SessionId, cxid: number): boolean {
    const isOrphan = this.inFlight.applied(session, cxid);
    if (isOrphan) this.released();
    return isOrphan;
  }

  /** Requests wait, however few they are, until `goOn`. */
  pause(): void {
    this.isPaused = true;
  }

  /** Requests begin again. Writes of clients that have gone are lost unless they were applied. */
  goOn(): void {
    this.isPaused = false;
    this.inFlight.forgetOrphans();
    this.released();
  }

  /**
   * A client that has come back may count its xids from 1 again. If a write of its last connection
   * with the same xid is under way, a new leader's history does not tell which of them it holds.
   */
  isAmbiguous(session: Pick<ClientSession, 'id' | 'pendingWrites'>): boolean {
    for (const { cxid } of session.pendingWrites()) {
      if (this.inFlight.isOrphan(session.id, cxid)) return true;
    }
    return false;
  }

  /** A request of this session waits: with too many of them, its own or all, reading pauses. */
  enqueued(session: ClientSession): void {
    const { outstandingMax, limits } = this.options;
    const isTooMuch =
      this.requests > outstandingMax ||
      this.bytes > limits.clientRequestBytesMax ||
      session.pendingWeight > limits.connectionPendingMax;
    if (!isTooMuch) return;
    this.paused.add(session);
    session.throttle(true);
  }

  /** Requests have been answered. */
  released(): void {
    this.schedulePump();
    this.readAgain();
  }

  closed(session: ClientSession): void {
    this.paused.delete(session);
    const writes = [...session.pendingWrites()];
    this.inFlight.orphan(session.id, writes);
    this.options.metrics.counters.stale_replies += writes.length;
    this.released();
  }

  clear(): void {
    this.isPaused = false;
    this.gate.clear();
    this.paused.clear();
    this.inFlight.clear();
    this.cancelStall?.();
    this.cancelStall = null;
  }

  /** Writes on their way, and requests that have not begun. */
  private get requests(): number {
    return this.inFlight.count + this.gate.length;
  }

  private get bytes(): number {
    return this.inFlight.bytes + this.gate.waitingBytes;
  }

  private get load() {
    const requests = this.inFlight.count + this.options.syncs();
    return { requests, bytes: this.inFlight.bytes, isPaused: this.isPaused };
  }

  private readAgain(): void {
    if (this.paused.size === 0) return;
    const { outstandingMax, limits } = this.options;
    if (this.requests > outstandingMax / 2) return;
    if (this.bytes > limits.clientRequestBytesMax / 2) return;
    for (const session of this.paused) {
      if (session.pendingWeight > limits.connectionPendingMax / 2) continue;
      this.paused.delete(session);
      session.throttle(false);
    }
  }

  /** Not within the step that has answered: the next request may need what that step decides. */
  private schedulePump(): void {
    if (this.isPumpDue || this.gate.length === 0) return;
    this.isPumpDue = true;
    this.options.clock.afterTurn(() => {
      this.isPumpDue = false;
      this.pump();
    });
  }

  private pump(): void {
    for (;;) {
      const decision = this.gate.next(this.load, this.options.clock.monotonicMs());
      if (decision === null) break;
      this.carryOut(decision);
    }
    this.readAgain();
    this.armStall();
  }

  private carryOut({ client, frame, opCode, verdict, isStale, waitedMs }: Decision<ClientSession>) {
    const { counters, detailed } = this.options.metrics;
    if (verdict === 'drop') {
      counters.stale_requests_dropped += 1;
      this.gate.drop(client);
      client.connection.close('a request of this client was stale before it could begin');
      return;
    }
    if (isStale) counters.stale_requests += 1;
    detailed.request_throttle_queue_time_ms.note(Math.floor(waitedMs));
    if (verdict === 'throttle') counters.throttled_ops += 1;
    // The client has gone and cannot read an answer: only writes still matter.
    if (client.isGone && (verdict === 'throttle' || !isWrite(opCode))) return;
    client.frame(frame, verdict === 'throttle');
  }

  /** Looks again after a while: a waiting request may turn stale though nothing else happens. */
  private armStall(): void {
    if (this.cancelStall !== null || this.gate.length === 0) return;
    this.cancelStall = this.options.clock.after(this.options.throttle.stallTimeMs, () => {
      this.cancelStall = null;
      this.pump();
    });
  }

  private isLarge(bytes: number): boolean {
    const { thresholdBytes } = this.options.largeRequests;
    return thresholdBytes >= 0 && bytes > thresholdBytes;
  }

  private hasRoomForLarge({ connection }: ClientSession, frame: Buffer): boolean {
    if (!this.isLarge(frame.length)) return true;
    const { bytesMax } = this.options.largeRequests;
    const waiting = this.gate.bytesWhere((bytes) => this.isLarge(bytes));
    if (this.inFlight.largeBytes + waiting + frame.length <= bytesMax) return true;
    this.options.metrics.counters.large_requests_rejected += 1;
    const reason = `large requests of more than ${bytesMax} bytes together`;
    const hidden = this.bursts.open('large');
    if (hidden !== null) {
      const text = `closed the connection from ${connection.remote}: ${reason}`;
      this.options.log.warn(`${text}; largeRequestMaxBytes allows more`, { hidden });
    }
    connection.close(reason);
    return false;
  }
}

/** One server's share of globalOutstandingLimit, which the leader and its followers divide. */
export function outstandingShare(limit: number, participants: number): number {
  return participants > 2 ? Math.max(1, Math.floor(limit / (participants - 1))) : limit;
}
