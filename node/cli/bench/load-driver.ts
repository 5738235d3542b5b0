/**
 * Drives the connections for a fixed time and measures the result.
 * - Without a rate (closed loop), each connection keeps `outstanding` requests in flight, which
 *   finds the maximum throughput.
 * - With a rate (open loop), requests are due at fixed times regardless of earlier responses.
 *   Latency counts from the due time, so it includes the time that clients would wait during a
 *   stall.
 */
import type { Cancel, Timers } from '../../core/clock.ts';
import { LatencyHistogram } from './latency-histogram.ts';
import type { LoadClient, OpenLoadClient } from './load-client.ts';

/** Timeout for connecting at the start, and for the last responses at the end. */
const TIMEOUT_MS = 15_000;
const REOPEN_MS = 50;

const CONNECTION_LOSS = 'ConnectionLoss';
const NO_ANSWER = 'no answer';

export interface LoadShape {
  readonly connections: number;
  /** Maximum number of requests in flight per connection. */
  readonly outstanding: number;
  /** Measurement time. Operations in the preceding `warmupMs` do not count. */
  readonly durationMs: number;
  readonly warmupMs: number;
  /** Requests per second across all connections; null for no limit. */
  readonly rate: number | null;
}

export interface LoadResult {
  /** Successful operations per second during the measurement. */
  readonly perSecond: number;
  /** Latency of the same operations. */
  readonly latency: LatencyHistogram;
  /** Successful operations in the whole run, including the warm-up. */
  readonly answered: number;
  /** Failed operations in the whole run, by error name. */
  readonly errors: ReadonlyMap<string, number>;
}

interface Lane {
  readonly index: number;
  client: LoadClient | null;
  isReady: boolean;
  attempts: number;
  /** Requests in flight. */
  outstanding: number;
  /** With a rate: the number of requests due so far, and the number of those sent. */
  due: number;
  sent: number;
}

type Phase = 'connecting' | 'running' | 'draining' | 'over';

export class LoadDriver {
  private readonly shape: LoadShape;
  private readonly open: OpenLoadClient;
  private readonly timers: Timers;
  private readonly lanes: readonly Lane[];
  private readonly latency = new LatencyHistogram();
  private readonly errors = new Map<string, number>();
  private phase: Phase = 'connecting';
  private startMs = 0;
  private fromMs = 0;
  private toMs = 0;
  /** With a rate: the number of requests due so far across all connections. */
  private released = 0;
  private answered = 0;
  /** Cached time of this event-loop iteration; null until its first call to `nowMs`. */
  private cachedNowMs: number | null = null;
  private lastLoss: Error | null = null;
  private settle: (failure?: Error) => void = () => undefined;
  private cancelDeadline: Cancel = () => undefined;
  private cancelRelease: Cancel = () => undefined;

  constructor(shape: LoadShape, open: OpenLoadClient, timers: Timers) {
    this.shape = shape;
    this.open = open;
    this.timers = timers;
    this.lanes = Array.from({ length: shape.connections }, (_, index) => newLane(index));
  }

  /** Successful operations measured so far. */
  get operations(): number {
    return this.latency.count;
  }

  /** Rejects if a connection cannot be established. Later failures are part of the result. */
  async run(): Promise<LoadResult> {
    const over = new Promise<Error | undefined>((resolve) => {
      this.settle = resolve;
    });
    this.cancelDeadline = this.timers.after(TIMEOUT_MS, () => {
      const reason = this.lastLoss?.message ?? 'no answer';
      this.finish(new Error(`not all connections were established: ${reason}`));
    });
    for (const lane of this.lanes) this.dial(lane);
    const failure = await over;
    await Promise.all(this.lanes.map((lane) => lane.client?.close()));
    if (failure !== undefined) throw failure;
    const { latency, answered, errors } = this;
    const measuredMs = this.toMs - this.fromMs;
    const perSecond = measuredMs > 0 ? (latency.count * 1000) / measuredMs : 0;
    return { perSecond, latency, answered, errors };
  }

  /** Stops the measurement early. */
  stop(): void {
    if (this.phase === 'connecting') this.finish();
    if (this.phase !== 'running') return;
    this.toMs = Math.min(this.toMs, this.timers.nowMs());
    this.drain();
  }

  private dial(lane: Lane): void {
    const attempt = lane.attempts;
    lane.attempts += 1;
    lane.client = this.open(lane.index, attempt, {
      ready: () => this.onReady(lane),
      done: (count, dueMs, error) => this.onDone(count, dueMs, error),
      free: (count) => {
        lane.outstanding -= count;
      },
      batchDone: () => this.onBatchDone(lane),
      lost: (reason) => this.onLost(lane, reason),
    });
  }

  private onReady(lane: Lane): void {
    lane.isReady = true;
    if (this.phase !== 'connecting') this.pump(lane);
    else if (this.lanes.every(({ isReady }) => isReady)) this.start();
  }

  private start(): void {
    const { durationMs, warmupMs, rate } = this.shape;
    this.phase = 'running';
    this.startMs = this.timers.nowMs();
    this.fromMs = this.startMs + warmupMs;
    this.toMs = this.fromMs + durationMs;
    this.cancelDeadline();
    this.cancelDeadline = this.timers.after(warmupMs + durationMs, () => this.drain());
    if (rate !== null) this.release();
    else for (const lane of this.lanes) this.pump(lane);
  }

  private onBatchDone(lane: Lane): void {
    this.pump(lane);
    if (this.phase === 'draining') this.finishIfIdle();
  }

  /** Sends the requests that are due on a connection, up to its in-flight limit. */
  private pump(lane: Lane): void {
    const { client } = lane;
    if (client === null) return;
    if (lane.isReady) {
      const capacity = this.shape.outstanding - lane.outstanding;
      if (this.shape.rate !== null) this.sendDue(lane, client, capacity);
      else if (this.phase === 'running' && capacity > 0) {
        lane.outstanding += capacity;
        client.send(capacity, this.nowMs());
      }
    }
    client.flush();
    this.cachedNowMs = null;
  }

  private sendDue(lane: Lane, client: LoadClient, capacity: number): void {
    const count = Math.min(capacity, lane.due - lane.sent);
    for (let i = 0; i < count; i += 1) {
      client.send(1, this.dueAtMs(lane.sent * this.lanes.length + lane.index));
      lane.sent += 1;
    }
    lane.outstanding += count;
  }

  /** Reads the clock once per batch of responses and follow-up requests. */
  private nowMs(): number {
    this.cachedNowMs ??= this.timers.nowMs();
    return this.cachedNowMs;
  }

  /** Due time of request `n`. Requests are assigned to the connections round-robin. */
  private dueAtMs(n: number): number {
    return this.startMs + (n * 1000) / (this.shape.rate ?? 1);
  }

  private release(): void {
    const nowMs = this.timers.nowMs();
    for (; this.dueAtMs(this.released) <= nowMs; this.released += 1) {
      if (this.dueAtMs(this.released) >= this.toMs) return;
      const lane = this.lanes[this.released % this.lanes.length];
      if (lane === undefined) return;
      lane.due += 1;
      this.pump(lane);
    }
    const delayMs = this.dueAtMs(this.released) - nowMs;
    this.cancelRelease = this.timers.after(delayMs, () => this.release());
  }

  private onDone(count: number, dueMs: number, error: string | null): void {
    if (error !== null) {
      this.count(error, count);
      return;
    }
    const nowMs = this.nowMs();
    this.answered += count;
    const atMs = this.shape.rate === null ? nowMs : dueMs;
    if (atMs >= this.fromMs && atMs < this.toMs) this.latency.add(nowMs - dueMs, count);
  }

  private onLost(lane: Lane, reason: Error): void {
    this.lastLoss = reason;
    this.count(CONNECTION_LOSS, lane.outstanding);
    Object.assign(lane, { client: null, isReady: false, outstanding: 0 });
    if (this.phase === 'draining') this.finishIfIdle();
    if (this.phase === 'over') return;
    this.timers.after(REOPEN_MS, () => {
      if (this.phase !== 'over') this.dial(lane);
    });
  }

  private drain(): void {
    // Release the requests that became due during the measurement, even if the timer is late.
    this.cancelRelease();
    if (this.shape.rate !== null) this.release();
    this.phase = 'draining';
    this.cancelDeadline();
    this.cancelDeadline = this.timers.after(TIMEOUT_MS, () => this.finish());
    this.finishIfIdle();
  }

  private finishIfIdle(): void {
    if (this.lanes.every(isIdle)) this.finish();
  }

  private finish(failure?: Error): void {
    if (this.phase === 'over') return;
    this.phase = 'over';
    this.cancelDeadline();
    this.cancelRelease();
    for (const lane of this.lanes) {
      this.count(NO_ANSWER, lane.outstanding + lane.due - Math.min(lane.sent, lane.due));
    }
    this.settle(failure);
  }

  private count(error: string, times: number): void {
    if (times > 0) this.errors.set(error, (this.errors.get(error) ?? 0) + times);
  }
}

function newLane(index: number): Lane {
  return { index, client: null, isReady: false, attempts: 0, outstanding: 0, due: 0, sent: 0 };
}

function isIdle(lane: Lane): boolean {
  return lane.outstanding === 0 && lane.sent >= lane.due;
}
