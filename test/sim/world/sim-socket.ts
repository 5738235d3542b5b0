/**
 * One end of a simulated TCP connection, with the socket API that the product uses. Bytes stay in
 * order in each direction and may be fragmented. A cut link holds them back until it heals or one
 * end gives up. Destroying a socket may lose in-flight data, and a machine without power sends
 * nothing.
 */
import { EventEmitter } from 'node:events';
import type { Socket } from '../../../node/server/net/network.ts';
import type { SimMachine } from './sim-machine.ts';

/** Bytes that the kernels buffer before a write must wait. */
export const WINDOW_BYTES = 64 * 1024;

/** On a slow link, a large write arrives in pieces of this size. */
const SLOW_SEGMENT_BYTES = 4096;

/** The part of the network that a socket needs. */
export interface Wire {
  /** The minimum latency of a packet sent now. */
  delayMs(from: SimMachine, to: SimMachine | undefined): number;
  bytesPerMs(from: SimMachine, to: SimMachine | undefined): number;
  /** Runs `action` when the link from one machine to the other is up: now, or when it heals. */
  whenUp(from: SimMachine, to: SimMachine, action: () => void): void;
  /** The offset at which to split a chunk of this length; 0 for no split. */
  splitAt(length: number): number;
  /** Whether destroying a socket loses its in-flight data. */
  dropsInFlight(isPeerConnecting: boolean): boolean;
  /** A process on the host has handed bytes to its kernel. */
  sent(host: SimMachine, process: number, to: SimMachine | undefined, bytes: number): void;
}

type Segment = { readonly bytes: Buffer } | { readonly isEnd: true };

export class SimSocket extends EventEmitter implements Socket {
  remoteAddress: string | undefined;
  remotePort: number | undefined;
  readonly host: SimMachine;
  readonly process: number;
  private readonly wire: Wire;
  private readonly allowHalfOpen: boolean;
  private peer: SimSocket | null = null;
  private state: 'connecting' | 'open' | 'destroyed' = 'connecting';
  /** Writes that wait for the window or for the connection. */
  private pending: { readonly bytes: Buffer; readonly done: (() => void) | undefined }[] = [];
  private corked: { bytes: Uint8Array; done: (() => void) | undefined }[] | null = null;
  private pendingBytes = 0;
  /** Bytes sent but not yet read by the other end. */
  private inFlightBytes = 0;
  /** Arrival time of the last packet sent, which keeps packets in order. */
  private lastArrivalMs = 0;
  /** Received but not yet read. */
  private arrived: Segment[] = [];
  private isPaused = true;
  private needsDrain = false;
  private hasEnded = false;
  private hasSentEnd = false;
  private hasSeenEnd = false;
  /** The other end has lost this connection's state, and responds with a reset. */
  private hasPeerLostState = false;
  /** The network permanently drops this connection's packets. */
  private isSilenced = false;
  private readonly onDestroyed: () => void;

  constructor(
    host: SimMachine,
    wire: Wire,
    allowHalfOpen: boolean,
    onDestroyed: () => void = () => undefined,
  ) {
    super();
    this.onDestroyed = onDestroyed;
    this.host = host;
    this.process = host.processNumber;
    this.wire = wire;
    this.allowHalfOpen = allowHalfOpen;
  }

  get writableLength(): number {
    return this.pendingBytes;
  }

  get destroyed(): boolean {
    return this.state === 'destroyed';
  }

  override on(event: string, listener: (...args: never[]) => void): this {
    super.on(event, listener as (...args: unknown[]) => void);
    // Like a real socket, it starts flowing when a data listener is added.
    if (event === 'data') this.resume();
    return this;
  }

  write(bytes: Uint8Array, done?: () => void): boolean {
    if (this.destroyed || this.hasEnded) return false;
    if (this.corked !== null) {
      this.corked.push({ bytes, done });
      return true;
    }
    this.wire.sent(this.host, this.process, this.peer?.host, bytes.length);
    // The writer may reuse its buffer.
    this.pending.push({ bytes: Buffer.from(bytes), done });
    this.pendingBytes += bytes.length;
    this.pump();
    if (this.pendingBytes > 0) this.needsDrain = true;
    return this.pendingBytes === 0;
  }

  cork(): void {
    this.corked = [];
  }

  uncork(): void {
    const writes = this.corked ?? [];
    this.corked = null;
    const callbacks = writes.flatMap(({ done }) => done ?? []);
    const done = (): void => {
      for (const callback of callbacks) callback();
    };
    this.write(
      Buffer.concat(writes.map(({ bytes }) => bytes)),
      callbacks.length > 0 ? done : undefined,
    );
  }

  end(): void {
    if (this.hasEnded || this.destroyed) return;
    this.hasEnded = true;
    this.pump();
  }

  destroy(error?: Error): void {
    if (this.destroyed) return;
    this.markDestroyed();
    this.notifyPeerOfClose();
    this.schedule(0, () => {
      if (error !== undefined) this.emit('error', error);
      this.emit('close');
    });
  }

  pause(): void {
    this.isPaused = true;
  }

  resume(): void {
    if (!this.isPaused) return;
    this.isPaused = false;
    if (this.arrived.length > 0) this.schedule(0, () => this.read());
  }

  setNoDelay(): void {
    // Simulated writes are never delayed.
  }

  setKeepAlive(): void {
    // The product's own timeouts are shorter, so they detect a dead peer first.
  }

  // Called by SimNetwork

  /** Completes the connection on this side. */
  connected(peer: SimSocket, port: number): void {
    this.peer = peer;
    this.state = 'open';
    this.remoteAddress = peer.host.sourceAddress ?? peer.host.address;
    this.remotePort = port;
    this.pump();
    if (this.arrived.length > 0) this.schedule(0, () => this.read());
  }

  /** Silences both directions if the other end is on one of `hosts`, and on `port` if given. */
  silence(hosts: readonly SimMachine[], port: number | null): void {
    const { peer } = this;
    if (peer === null || !hosts.includes(peer.host)) return;
    if (port !== null && this.remotePort !== port) return;
    this.isSilenced = true;
    peer.isSilenced = true;
  }

  /** Fails the connection with an error. */
  fail(code: string): void {
    if (this.destroyed) return;
    this.markDestroyed();
    this.emit('error', Object.assign(new Error(`${code} (simulated)`), { code }));
    this.emit('close');
  }

  /** The process has exited; its kernel closes the connection. */
  orphan(): void {
    if (this.destroyed) return;
    this.state = 'destroyed';
    this.removeAllListeners();
    this.notifyPeerOfClose();
  }

  /** The machine has lost power; the other end is not notified. */
  losePower(): void {
    if (this.destroyed) return;
    this.state = 'destroyed';
    this.removeAllListeners();
    if (this.peer !== null) this.peer.hasPeerLostState = true;
  }

  private markDestroyed(): void {
    this.state = 'destroyed';
    this.pending = [];
    this.pendingBytes = 0;
    this.arrived = [];
    this.onDestroyed();
  }

  private schedule(delayMs: number, action: () => void): void {
    const { host } = this;
    host.time.at(host.time.nowMs + delayMs, () => host.run(this.process, action));
  }

  /** Sends pending writes while the window allows. */
  private pump(): void {
    if (this.state !== 'open') return;
    for (;;) {
      const [first] = this.pending;
      if (first === undefined || this.inFlightBytes >= WINDOW_BYTES) break;
      this.pending.shift();
      this.pendingBytes -= first.bytes.length;
      this.inFlightBytes += first.bytes.length;
      this.sendBytes(first.bytes);
      if (first.done !== undefined) this.schedule(0, first.done);
    }
    if (this.pending.length > 0) return;
    if (this.hasEnded && !this.hasSentEnd) {
      this.hasSentEnd = true;
      this.send({ isEnd: true });
      this.closeIfBothEnded();
    }
    if (!this.needsDrain) return;
    this.needsDrain = false;
    this.schedule(0, () => {
      if (!this.destroyed) this.emit('drain');
    });
  }

  private sendBytes(bytes: Buffer): void {
    if (Number.isFinite(this.wire.bytesPerMs(this.host, this.peer?.host))) {
      for (let at = 0; at < bytes.length; at += SLOW_SEGMENT_BYTES)
        this.send({ bytes: bytes.subarray(at, at + SLOW_SEGMENT_BYTES) });
      return;
    }
    const at = this.wire.splitAt(bytes.length);
    if (at > 0) this.send({ bytes: bytes.subarray(0, at) });
    this.send({ bytes: bytes.subarray(at) });
  }

  private send(segment: Segment): void {
    const { peer, host, wire } = this;
    if (peer === null) return;
    const { time } = host;
    const sendMs = 'bytes' in segment ? segment.bytes.length / wire.bytesPerMs(host, peer.host) : 0;
    const atMs = Math.max(this.lastArrivalMs, time.nowMs + wire.delayMs(host, peer.host)) + sendMs;
    this.lastArrivalMs = atMs;
    time.at(atMs, () => wire.whenUp(host, peer.host, () => this.arriveAt(peer, segment)));
  }

  /** A segment has crossed the network. */
  private arriveAt(peer: SimSocket, segment: Segment): void {
    if (this.isSilenced) return;
    if (this.hasPeerLostState) {
      // The machine has rebooted and has no state for this connection.
      if (peer.host.isOn) this.wire.whenUp(peer.host, this.host, () => this.reset());
      return;
    }
    if (!peer.host.isOn) return;
    if (peer.destroyed) {
      if ('bytes' in segment) this.wire.whenUp(peer.host, this.host, () => this.reset());
      return;
    }
    peer.arrived.push(segment);
    peer.schedule(0, () => peer.read());
  }

  private reset(): void {
    const { time } = this.host;
    time.at(time.nowMs + this.wire.delayMs(this.host, this.peer?.host), () => {
      this.host.run(this.process, () => this.fail('ECONNRESET'));
    });
  }

  private read(): void {
    while (!this.isPaused && this.state === 'open') {
      const segment = this.arrived.shift();
      if (segment === undefined) return;
      if ('isEnd' in segment) this.handleEnd();
      else {
        const { peer } = this;
        if (peer !== null) {
          peer.inFlightBytes -= segment.bytes.length;
          if (!peer.destroyed) peer.pump();
        }
        this.emit('data', segment.bytes);
      }
    }
  }

  private handleEnd(): void {
    this.hasSeenEnd = true;
    this.emit('end');
    if (!this.allowHalfOpen) this.end();
    this.closeIfBothEnded();
  }

  private closeIfBothEnded(): void {
    if (!this.hasSeenEnd || !this.hasSentEnd || this.destroyed) return;
    this.markDestroyed();
    this.schedule(0, () => this.emit('close'));
  }

  /** Notifies the other end, with a FIN after the sent data or with a reset. */
  private notifyPeerOfClose(): void {
    const { peer, wire, host } = this;
    if (peer === null || peer.destroyed || this.hasSentEnd) return;
    const { time } = host;
    const dropsData = wire.dropsInFlight(peer.state === 'connecting');
    const arrivalMs = time.nowMs + wire.delayMs(host, peer.host);
    const atMs = dropsData ? arrivalMs : Math.max(this.lastArrivalMs, arrivalMs);
    time.at(atMs, () => {
      wire.whenUp(host, peer.host, () => {
        if (peer.destroyed || !peer.host.isOn || this.isSilenced) return;
        if (dropsData) peer.host.run(peer.process, () => peer.fail('ECONNRESET'));
        else {
          peer.arrived.push({ isEnd: true });
          peer.schedule(0, () => peer.read());
        }
      });
    });
  }
}
