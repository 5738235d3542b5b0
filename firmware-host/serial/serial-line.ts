/** A serial port that reconnects automatically. While it is closed, writes are dropped. */

import type { Cancel, Timers } from '../../node/core/clock.ts';
import type { Log } from '../../node/core/log-sink.ts';
import { errorMessage } from '../../node/core/system-error.ts';
import { type OpenPort, openPort, type PortEvents } from './open-port.ts';

/** Bounds of the retry delay, which doubles after each failure. */
const BACKOFF_MS_MIN = 250;
const BACKOFF_MS_MAX = 10_000;
/** A connection that lasts this long resets the retry delay. */
const STABLE_MS = 5000;

/** Opens ports and randomizes retries. Simulations supply their own implementation. */
export interface PortSource {
  open(path: string, baudRate: number, events: PortEvents): Promise<Port>;
  /** Returns a number in [0, 1). */
  random(): number;
}

export type Port = Pick<OpenPort, 'send' | 'close'>;

const SYSTEM_PORTS: PortSource = { open: openPort, random: Math.random };

export interface SerialLineOptions {
  readonly path: string;
  readonly baudRate: number;
  readonly timers: Timers;
  readonly log: Log;
  readonly ports?: PortSource;
  onOpen(): void;
  onData(bytes: Uint8Array): void;
}

export class SerialLine {
  private readonly options: SerialLineOptions;
  private readonly ports: PortSource;
  private port: Port | null = null;
  private cancelRetry: Cancel = () => undefined;
  private backoffMs = BACKOFF_MS_MIN;
  private openedMs = 0;
  private isStopped = false;
  private isOutageLogged = false;
  private pendingOpen: Promise<void> = Promise.resolve();

  constructor(options: SerialLineOptions) {
    this.options = options;
    this.ports = options.ports ?? SYSTEM_PORTS;
  }

  start(): void {
    this.pendingOpen = this.open();
  }

  /** Returns false if the bytes cannot be sent now. They are then dropped, not queued. */
  send(bytes: Uint8Array): boolean {
    return this.port?.send(bytes) ?? false;
  }

  async close(): Promise<void> {
    this.isStopped = true;
    this.cancelRetry();
    await this.pendingOpen;
    await this.port?.close();
  }

  private async open(): Promise<void> {
    const { path, baudRate, timers, log, onOpen, onData } = this.options;
    try {
      this.port = await this.ports.open(path, baudRate, {
        onData,
        onClose: (reason) => this.handleClose(reason),
        onHupclError: (reason) => {
          const effect = 'a supervisor on USB will reset when the host agent restarts';
          log.warn(`stty cannot clear HUPCL: ${effect}`, { path, reason });
        },
      });
    } catch (error) {
      this.handleClose(errorMessage(error));
      return;
    }
    this.openedMs = timers.nowMs();
    this.isOutageLogged = false;
    log.info('serial port open', { path });
    if (!this.isStopped) onOpen();
  }

  private handleClose(reason: string): void {
    const { path, timers, log } = this.options;
    const wasStable = this.port !== null && timers.nowMs() - this.openedMs > STABLE_MS;
    this.port = null;
    if (this.isStopped) return;
    if (wasStable) this.backoffMs = BACKOFF_MS_MIN;
    if (!this.isOutageLogged) {
      this.isOutageLogged = true;
      log.warn('serial port closed; retrying until it opens', { path, reason });
    }
    // Jitter keeps two programs that compete for the port from colliding on every attempt.
    this.cancelRetry = timers.after(this.backoffMs * (0.5 + this.ports.random() / 2), () =>
      this.start(),
    );
    this.backoffMs = Math.min(this.backoffMs * 2, BACKOFF_MS_MAX);
  }
}
