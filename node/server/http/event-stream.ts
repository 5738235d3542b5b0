/** Server-sent events. Senders never block: a subscriber that lags too far is disconnected. */
import type { ServerResponse } from 'node:http';
import type { HttpLimits } from './limits.ts';

/** The subset of `Exchange` that a stream uses. */
interface StreamTransport {
  readonly response: ServerResponse;
  reserve(bytes: number): boolean;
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
  private readonly transport: StreamTransport;
  private readonly bytesMax: number;

  constructor(transport: StreamTransport, limits: HttpLimits) {
    this.transport = transport;
    this.bytesMax = limits.streamBytesMax;
    const intervalMs = Math.min(HEARTBEAT_MS, limits.idleTimeoutMs / 2 || HEARTBEAT_MS);
    const timer = setInterval(() => this.isBehind || this.write(HEARTBEAT), intervalMs).unref();
    transport.onClose(() => clearInterval(timer));
    if (transport.response.req.method === 'HEAD') this.close();
    else this.write(HEARTBEAT);
  }

  /** Whether earlier events are still unsent. A sender can coalesce updates in the meantime. */
  get isBehind(): boolean {
    return this.transport.response.writableNeedDrain;
  }

  send(name: string, value: unknown): void {
    this.write(encodeEvent(name, value));
  }

  /** Sends the output of `encodeEvent`. Does nothing on a closed stream. */
  write(event: Buffer): void {
    const { transport } = this;
    const { response } = transport;
    if (response.writableEnded || response.destroyed) return;
    if (response.writableLength > this.bytesMax || !transport.reserve(event.length))
      response.destroy();
    else response.write(event, () => transport.release(event.length));
  }

  onClose(action: () => void): void {
    this.transport.onClose(action);
  }

  close(): void {
    this.transport.response.end();
  }
}
