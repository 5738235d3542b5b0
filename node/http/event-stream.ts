/**
 * Server-sent events to one reader. A reader that falls too far behind loses its stream, and begins
 * afresh when it connects again: nothing waits for it.
 */
import type { ServerResponse } from 'node:http';
import type { HttpLimits } from './limits.ts';

/** What a stream needs of its `Exchange`. */
interface Carrier {
  readonly response: ServerResponse;
  hold(bytes: number): boolean;
  release(bytes: number): void;
  onClose(action: () => void): void;
}

/** A comment, which readers skip. It keeps proxies from closing a quiet stream. */
const HEARTBEAT = Buffer.from(':\n\n');
const HEARTBEAT_MS = 15_000;

/** One event on the wire, to encode once for many readers. `name` is never a user's text. */
export function encodeEvent(name: string, value: unknown): Buffer {
  return Buffer.from(`event: ${name}\ndata: ${JSON.stringify(value)}\n\n`);
}

export class EventStream {
  private readonly carrier: Carrier;
  private readonly bytesMax: number;

  constructor(carrier: Carrier, limits: HttpLimits) {
    this.carrier = carrier;
    this.bytesMax = limits.streamBytesMax;
    const everyMs = Math.min(HEARTBEAT_MS, limits.idleTimeoutMs / 2 || HEARTBEAT_MS);
    const timer = setInterval(() => this.isBehind || this.write(HEARTBEAT), everyMs).unref();
    carrier.onClose(() => clearInterval(timer));
    if (carrier.response.req.method === 'HEAD') this.close();
    else this.write(HEARTBEAT);
  }

  /** Whether earlier events still wait for the reader: a sender may gather its news meanwhile. */
  get isBehind(): boolean {
    return this.carrier.response.writableNeedDrain;
  }

  send(name: string, value: unknown): void {
    this.write(encodeEvent(name, value));
  }

  /** Sends what `encodeEvent` made. Does nothing on a closed stream. */
  write(event: Buffer): void {
    const { carrier } = this;
    const { response } = carrier;
    if (response.writableEnded || response.destroyed) return;
    if (response.writableLength > this.bytesMax || !carrier.hold(event.length)) response.destroy();
    else response.write(event, () => carrier.release(event.length));
  }

  onClose(action: () => void): void {
    this.carrier.onClose(action);
  }

  close(): void {
    this.carrier.response.end();
  }
}
