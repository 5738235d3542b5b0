/**
 * One TCP connection through a relay. While a direction is cut, the relay buffers its data and FIN
 * and keeps both sockets open, as with a pulled cable. It delivers them when the cut is repaired.
 */
import net from 'node:net';
import type { NetAddress } from '../../../../server/net/sockets.ts';

/** Above this limit, the relay stops reading and applies backpressure to the sender. */
const BUFFERED_BYTES_MAX = 256 * 1024;
/** Grace period after a half-close, because `nc` half-closes and still expects a response. */
const HALF_CLOSE_GRACE_MS = 1000;
/** Connections take turns on a slow link, so that a large transfer does not block the others. */
const SLICE_BYTES = 8192;

/** Calls `onArrival` once the bytes have crossed a link. Returns when the sender may continue. */
export type Transmit = (bytes: number, onArrival: () => void) => number;

export interface Route {
  readonly target: NetAddress;
  readonly isForwardOpen: () => boolean;
  readonly isReverseOpen: () => boolean;
  readonly transmitForward?: Transmit;
  readonly transmitReverse?: Transmit;
  /** Rewrites the first bytes from the client. Returns null if it needs more bytes. */
  readonly rewrite?: ((head: Buffer) => Buffer | null) | undefined;
}

export class RelayedConnection {
  private readonly client: net.Socket;
  private readonly upstream = new net.Socket({ allowHalfOpen: true });
  private readonly route: Route;
  private readonly onClosed: () => void;
  private readonly forward: Direction;
  private readonly reverse: Direction;
  private state: 'waiting' | 'connecting' | 'open' | 'severed' | 'closed' = 'waiting';

  constructor(client: net.Socket, route: Route, onClosed: () => void = () => undefined) {
    this.client = client;
    this.route = route;
    this.onClosed = onClosed;
    this.forward = new Direction(
      client,
      this.upstream,
      () => this.flow(),
      route.transmitForward,
      route.rewrite,
    );
    this.reverse = new Direction(this.upstream, client, () => this.flow(), route.transmitReverse);
    client.allowHalfOpen = true;
    client.once('end', () => {
      if (this.state !== 'connecting') return;
      setTimeout(() => this.state === 'connecting' && this.close(), HALF_CLOSE_GRACE_MS).unref();
    });
    this.flow();
  }

  /** Forwards whatever the route currently allows. Call it after the route changes. */
  flow(): void {
    const { route, forward, reverse } = this;
    const isConnected = route.isForwardOpen() && route.isReverseOpen();
    switch (this.state) {
      case 'waiting':
        if (forward.hasEnded) this.close();
        else if (isConnected) this.connect();
        break;
      case 'connecting':
        if (this.client.destroyed || (reverse.hasEnded && isConnected)) this.close();
        break;
      case 'open':
        if (route.isForwardOpen()) forward.deliver();
        if (route.isReverseOpen()) reverse.deliver();
        if (this.client.destroyed && this.upstream.destroyed) this.close();
        break;
      case 'severed':
        if (isConnected) this.close();
    }
  }

  /** One end has lost power. The other end notices only when that board is reachable again. */
  sever(): void {
    if (this.state !== 'closed') this.state = 'severed';
  }

  close(): void {
    if (this.state === 'closed') return;
    this.state = 'closed';
    this.client.destroy();
    this.upstream.destroy();
    this.onClosed();
  }

  private connect(): void {
    this.state = 'connecting';
    this.upstream.connect(this.route.target, () => {
      if (this.state === 'connecting') this.state = 'open';
      this.flow();
    });
  }
}

class Direction {
  private readonly from: net.Socket;
  private readonly to: net.Socket;
  private readonly onChange: () => void;
  private readonly transmit: Transmit | undefined;
  private rewrite: Route['rewrite'];
  /** Chunks wait here for the link, and in `buffered` for the receiver. */
  private readonly unsent: Buffer[] = [];
  private sendTimer: NodeJS.Timeout | undefined;
  /** Read from the sender, but not yet in `buffered`. */
  private transitBytes = 0;
  private buffered: Buffer[] = [];
  private bufferedBytes = 0;
  private isClosing = false;

  constructor(
    from: net.Socket,
    to: net.Socket,
    onChange: () => void,
    transmit?: Transmit,
    rewrite?: Route['rewrite'],
  ) {
    this.from = from;
    this.to = to;
    this.onChange = onChange;
    this.transmit = transmit;
    this.rewrite = rewrite;
    from.setNoDelay(true);
    from.on('data', (chunk: Buffer) => {
      this.unsent.push(chunk);
      this.transitBytes += chunk.length;
      if (this.transitBytes + this.bufferedBytes > BUFFERED_BYTES_MAX) from.pause();
      if (this.sendTimer === undefined) this.send();
    });
    for (const event of ['end', 'error', 'close', 'drain']) from.on(event, onChange);
  }

  get hasEnded(): boolean {
    return (this.from.readableEnded || this.from.destroyed) && this.transitBytes === 0;
  }

  deliver(): void {
    const { from, to } = this;
    if (to.writableNeedDrain) return;
    if (this.rewrite !== undefined) {
      const head = this.rewrite(Buffer.concat(this.buffered));
      if (head === null && !this.hasEnded) return;
      if (head !== null) this.buffered = [head];
      this.rewrite = undefined;
    }
    for (const chunk of this.buffered.splice(0)) if (to.writable) to.write(chunk);
    this.bufferedBytes = 0;
    if (this.transitBytes <= BUFFERED_BYTES_MAX) from.resume();
    if (this.hasEnded && to.writable) to.end();
    if (this.hasEnded && from.destroyed && !to.destroyed && !this.isClosing) {
      this.isClosing = true;
      to.destroySoon();
    }
  }

  private send(): void {
    this.sendTimer = undefined;
    for (let chunk = this.unsent.shift(); chunk !== undefined; chunk = this.unsent.shift()) {
      // Data for a closed socket must not take bandwidth from other connections.
      if (this.transmit === undefined || this.to.destroyed) {
        this.receive(chunk);
        continue;
      }
      const slice = chunk.subarray(0, SLICE_BYTES);
      if (chunk.length > SLICE_BYTES) this.unsent.unshift(chunk.subarray(SLICE_BYTES));
      const waitMs = this.transmit(slice.length, () => this.receive(slice)) - performance.now();
      if (waitMs <= 0) continue;
      this.sendTimer = setTimeout(() => this.send(), waitMs).unref();
      return;
    }
  }

  private receive(chunk: Buffer): void {
    this.transitBytes -= chunk.length;
    this.buffered.push(chunk);
    this.bufferedBytes += chunk.length;
    this.onChange();
  }
}
