/**
 * Server-sent events to one subscriber. Senders never block: a subscriber that falls too far behind
 * is disconnected and starts over when it reconnects.
 */
import type { ServerResponse } from 'node:http';
import type { HttpLimits } from './limits.ts';

/** The subset of `Exchange` that a stream uses. */
interface Carrier {
  readonly response: ServerResponse;
  hold(bytes: number): boolean;
  release(bytes: number): void;
  onClose(action: () => void): void;
}

/** An SSE comment, which clients ignore. It stops proxies from closing an idle stream. */
const HEARTBEAT = Buffer.from(':\n\n');
const HEARTBEAT_MS = 15_000;

/** Encodes an event once for many subscribers. `name` must not be user input. */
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

  /** Whether earlier events are still unsent. A sender can coalesce updates in the meantime. */
  get isBehind(): boolean {
    return this.carrier.response.writableNeedDrain;
  }

  send(name: string, value: unknown): void {
    this.write(encodeEvent(name, value));
  }

  /** Sends the output of `encodeEvent`. Does nothing on a closed stream. */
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
