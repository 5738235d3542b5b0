/**
 * A connection within this process: two ends that behave like those of a TCP connection, with
 * nothing of the kernel's in between. What one end writes, the other reads in a later turn of the
 * event loop, never within the call. An end that does not read makes the other wait, an end that
 * has shut down may still get answers, and a write to an end that is gone resets the connection.
 * The contract suite of the real network holds for it, too.
 */

import { Duplex } from 'node:stream';
import type { Timers } from '../../core/clock.ts';
import type { Socket } from '../network.ts';

export interface PairOptions {
  /** The address and port that the accepting end sees as those of the other. */
  readonly remoteAddress: string;
  readonly remotePort: number;
  /** The accepting end may still answer when the other has ended. */
  readonly allowHalfOpen: boolean;
  readonly timers: Pick<Timers, 'afterTurn'>;
}

/**
 * So many bytes may be on their way to an end that does not read; the rest counts as
 * `writableLength`.
 */
const WINDOW_BYTES = 64 * 1024;

type Done = (error?: Error | null) => void;

/** Begins to connect. In a later turn `accept` gets the other end, and this end emits `connect`. */
export function connectWithin(options: PairOptions, accept: (socket: Socket) => void): Socket {
  const { timers, remoteAddress, remotePort, allowHalfOpen } = options;
  const near = new PairEnd(timers, false);
  const far = new PairEnd(timers, allowHalfOpen, remoteAddress, remotePort);
  near.join(far);
  far.join(near);
  timers.afterTurn(() => {
    if (near.destroyed) return;
    near.emit('connect');
    accept(far);
  });
  return near;
}

class PairEnd extends Duplex implements Socket {
  readonly remoteAddress: string | undefined;
  readonly remotePort: number | undefined;
  private readonly timers: Pick<Timers, 'afterTurn'>;
  private other: PairEnd | null = null;
  /** On the way to the other end, oldest first; null is the end of the stream. */
  private readonly sent: (Buffer | null)[] = [];
  private sentBytes = 0;
  private isDeliveryDue = false;
  private hasSentEnd = false;
  /** The write that waits until the other end has read. */
  private blocked: Done | null = null;
  /** This end still takes more bytes. */
  private hasRoom = true;

  constructor(
    timers: Pick<Timers, 'afterTurn'>,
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
    // Nothing here waits for more to send.
  }

  setKeepAlive(): void {
    // The other end cannot vanish without a word.
  }

  override _read(): void {
    this.hasRoom = true;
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
    // Data that this end has sent still arrive. Data from the other end are lost, and that end
    // learns of it.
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
    this.timers.afterTurn(() => {
      this.isDeliveryDue = false;
      this.deliver();
    });
  }

  private deliver(): void {
    const { other, sent } = this;
    while (other !== null && sent.length > 0) {
      if (other.destroyed) return this.lose();
      if (!other.hasRoom) return;
      const chunk = sent.shift() ?? null;
      this.sentBytes -= chunk?.length ?? 0;
      other.hasRoom = other.push(chunk);
      this.unblock();
    }
  }

  private unblock(): void {
    const { blocked } = this;
    if (blocked === null || this.sentBytes > WINDOW_BYTES) return;
    this.blocked = null;
    blocked();
  }

  /** The other end is gone, so the data on the way to it are lost. */
  private lose(): void {
    const hasData = this.sent.some((chunk) => chunk !== null);
    this.sent.length = 0;
    this.sentBytes = 0;
    if (!hasData) return;
    const message = 'the other end of the connection is gone';
    this.destroy(Object.assign(new Error(message), { code: 'ECONNRESET' }));
  }
}
