/**
 * An in-process socket pair that behaves like a TCP connection without involving the kernel. Writes
 * are delivered in a later event-loop iteration, never synchronously. The pair supports
 * backpressure and half-close, and a write to a closed end resets the connection. It passes the
 * same contract tests as the real network.
 */

import { Duplex } from 'node:stream';
import type { Timers } from '../../core/clock.ts';
import type { Socket } from '../network.ts';

export interface PairOptions {
  /** The remote address and port that the accepting end reports. */
  readonly remoteAddress: string;
  readonly remotePort: number;
  /** Whether the accepting end can still write after the other end has shut down. */
  readonly allowHalfOpen: boolean;
  readonly timers: Pick<Timers, 'afterIteration'>;
}

/** Maximum bytes in flight to an end that is not reading; the rest counts as `writableLength`. */
const WINDOW_BYTES = 64 * 1024;

type Done = (error?: Error | null) => void;

/** Starts connecting. Asynchronously, this end emits `connect` and `accept` gets the other. */
export function connectInProcess(options: PairOptions, accept: (socket: Socket) => void): Socket {
  const { timers, remoteAddress, remotePort, allowHalfOpen } = options;
  const near = new PairEnd(timers, false);
  const far = new PairEnd(timers, allowHalfOpen, remoteAddress, remotePort);
  near.join(far);
  far.join(near);
  timers.afterIteration(() => {
    if (near.destroyed) return;
    near.emit('connect');
    accept(far);
  });
  return near;
}

class PairEnd extends Duplex implements Socket {
  readonly remoteAddress: string | undefined;
  readonly remotePort: number | undefined;
  private readonly timers: Pick<Timers, 'afterIteration'>;
  private other: PairEnd | null = null;
  /** Chunks in flight to the other end, oldest first; null marks the end of the stream. */
  private readonly sent: (Buffer | null)[] = [];
  private sentBytes = 0;
  private isDeliveryDue = false;
  private hasSentEnd = false;
  /** The callback of the write that is blocked until the other end reads. */
  private blocked: Done | null = null;
  /** Whether this end accepts more bytes. */
  private acceptsMore = true;

  constructor(
    timers: Pick<Timers, 'afterIteration'>,
    allowHalfOpen: boolean,
    remoteAddress?: string,
    remotePort?: number,
  ) {
    super({ allowHalfOpen });
    this.timers = timers;
    this.remoteAddress = remoteAddress;
    this.remotePort = remotePort;
  }

  join(other: PairEnd): void {
    this.other = other;
  }

  setNoDelay(): void {
    // Writes are never delayed for coalescing.
  }

  setKeepAlive(): void {
    // The other end cannot disappear unnoticed.
  }

  override _read(): void {
    this.acceptsMore = true;
    this.other?.deliverSoon();
  }

  override _write(chunk: Buffer, _encoding: string, done: Done): void {
    this.sent.push(chunk);
    this.sentBytes += chunk.length;
    this.deliverSoon();
    if (this.sentBytes <= WINDOW_BYTES) done();
    else this.blocked = done;
  }

  override _final(done: Done): void {
    this.sendEnd();
    done();
  }

  override _destroy(error: Error | null, done: Done): void {
    // Data sent by this end is still delivered. Data from the other end is lost, and that end gets
    // a reset.
    this.sendEnd();
    this.other?.deliverSoon();
    done(error);
  }

  private sendEnd(): void {
    if (this.hasSentEnd) return;
    this.hasSentEnd = true;
    this.sent.push(null);
    this.deliverSoon();
  }

  private deliverSoon(): void {
    if (this.isDeliveryDue || this.sent.length === 0) return;
    this.isDeliveryDue = true;
    this.timers.afterIteration(() => {
      this.isDeliveryDue = false;
      this.deliver();
    });
  }

  private deliver(): void {
    const { other, sent } = this;
    while (other !== null && sent.length > 0) {
      if (other.destroyed) return this.lose();
      if (!other.acceptsMore) return;
      const chunk = sent.shift() ?? null;
      this.sentBytes -= chunk?.length ?? 0;
      other.acceptsMore = other.push(chunk);
      this.unblock();
    }
  }

  private unblock(): void {
    const { blocked } = this;
    if (blocked === null || this.sentBytes > WINDOW_BYTES) return;
    this.blocked = null;
    blocked();
  }

  /** Discards the data in flight to a destroyed end. */
  private lose(): void {
    const hasData = this.sent.some((chunk) => chunk !== null);
    this.sent.length = 0;
    this.sentBytes = 0;
    if (!hasData) return;
    const message = 'the other end closed the connection';
    this.destroy(Object.assign(new Error(message), { code: 'ECONNRESET' }));
  }
}
