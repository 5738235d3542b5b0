/**
 * An in-process socket pair that behaves like a TCP connection without involving the kernel. Writes
 * are delivered in a later event-loop iteration, never synchronously. The pair supports
 * backpressure and half-close, and a write to a closed end resets the connection. It passes the
 * same contract tests as the real network.
 */

import { Duplex } from 'node:stream';
import type { Timers } from '../../../core/clock.ts';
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

type WriteCallback = (error?: Error | null) => void;

/** Returns the client end. It later emits `connect`, and `accept` receives the server end. */
export function connectInProcess(options: PairOptions, accept: (socket: Socket) => void): Socket {
  const { timers, remoteAddress, remotePort, allowHalfOpen } = options;
  const clientEnd = new PairEnd(timers, false);
  const serverEnd = new PairEnd(timers, allowHalfOpen, remoteAddress, remotePort);
  clientEnd.join(serverEnd);
  serverEnd.join(clientEnd);
  timers.afterIteration(() => {
    if (clientEnd.destroyed) return;
    clientEnd.emit('connect');
    accept(serverEnd);
  });
  return clientEnd;
}

class PairEnd extends Duplex implements Socket {
  readonly remoteAddress: string | undefined;
  readonly remotePort: number | undefined;
  private readonly timers: Pick<Timers, 'afterIteration'>;
  private other: PairEnd | null = null;
  /** Chunks in flight to the other end, oldest first; null marks the end of the stream. */
  private readonly inFlight: (Buffer | null)[] = [];
  private inFlightBytes = 0;
  private isDeliveryScheduled = false;
  private hasSentEnd = false;
  /** The callback of the write that is blocked until the other end reads. */
  private blockedWrite: WriteCallback | null = null;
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
    this.other?.scheduleDelivery();
  }

  override _write(chunk: Buffer, _encoding: string, done: WriteCallback): void {
    this.inFlight.push(chunk);
    this.inFlightBytes += chunk.length;
    this.scheduleDelivery();
    if (this.inFlightBytes <= WINDOW_BYTES) done();
    else this.blockedWrite = done;
  }

  override _final(done: WriteCallback): void {
    this.sendEnd();
    done();
  }

  override _destroy(error: Error | null, done: WriteCallback): void {
    // This end's writes are still delivered. If the other end has written data, it gets ECONNRESET.
    this.sendEnd();
    this.other?.scheduleDelivery();
    done(error);
  }

  private sendEnd(): void {
    if (this.hasSentEnd) return;
    this.hasSentEnd = true;
    this.inFlight.push(null);
    this.scheduleDelivery();
  }

  private scheduleDelivery(): void {
    if (this.isDeliveryScheduled || this.inFlight.length === 0) return;
    this.isDeliveryScheduled = true;
    this.timers.afterIteration(() => {
      this.isDeliveryScheduled = false;
      this.deliver();
    });
  }

  private deliver(): void {
    const { other, inFlight } = this;
    while (other !== null && inFlight.length > 0) {
      if (other.destroyed) return this.discardInFlight();
      if (!other.acceptsMore) return;
      const chunk = inFlight.shift() ?? null;
      this.inFlightBytes -= chunk?.length ?? 0;
      other.acceptsMore = other.push(chunk);
      this.unblock();
    }
  }

  private unblock(): void {
    const { blockedWrite } = this;
    if (blockedWrite === null || this.inFlightBytes > WINDOW_BYTES) return;
    this.blockedWrite = null;
    blockedWrite();
  }

  /** Discards the data in flight to a destroyed end. */
  private discardInFlight(): void {
    const hasData = this.inFlight.some((chunk) => chunk !== null);
    this.inFlight.length = 0;
    this.inFlightBytes = 0;
    if (!hasData) return;
    const message = 'the other end closed the connection';
    this.destroy(Object.assign(new Error(message), { code: 'ECONNRESET' }));
  }
}
