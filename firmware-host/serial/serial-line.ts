/**
 * A serial port that is there whenever its device is: pulled out and plugged in again, it works
 * again. While the port is closed nothing can be sent, and nothing is kept for later.
 */
import type { Cancel, Timers } from '../../node/core/clock.ts';
import type { Log } from '../../node/core/log-sink.ts';
import { type OpenPort, openPort, type PortEvents } from './open-port.ts';

/** The pause before the next attempt doubles up to the longest one. */
const PAUSE_MS_MIN = 250;
const PAUSE_MS_MAX = 10_000;
/** A connection that has lasted so long was a good one. */
const STABLE_MS = 5000;

/** How a line gets a port, and when it tries again: a simulation has its own. */
export interface PortSource {
  open(path: string, baudRate: number, events: PortEvents): Promise<Port>;
  /** From 0 to less than 1. */
  random(): number;
}

export type Port = Pick<OpenPort, 'send' | 'close'>;

const SYSTEM: PortSource = { open: openPort, random: Math.random };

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
  /** Ends the wait for the next attempt. */
  private cancel: Cancel = () => undefined;
  private pauseMs = PAUSE_MS_MIN;
  private openedMs = 0;
  private isStopped = false;
  private isOutageLogged = false;
  private attempt: Promise<void> = Promise.resolve();

  constructor(options: SerialLineOptions) {
    this.options = options;
    this.ports = options.ports ?? SYSTEM;
  }

  start(): void {
    this.attempt = this.open();
  }

  /** False where the bytes are not sent now. Then they never will be. */
  send(bytes: Uint8Array): boolean {
    return this.port?.send(bytes) ?? false;
  }

  async close(): Promise<void> {
    this.isStopped = true;
    this.cancel();
    await this.attempt;
    await this.port?.close();
  }

  private async open(): Promise<void> {
    const { path, baudRate, timers, log, onOpen, onData } = this.options;
    try {
      this.port = await this.ports.open(path, baudRate, {
        onData,
        onClose: (reason) => this.lost(reason),
        onHangUpKept: (reason) => {
          const effect = 'a supervisor on USB will reset when the host agent restarts';
          log.warn(`stty cannot clear HUPCL: ${effect}`, { path, reason });
        },
      });
    } catch (error) {
      this.lost(error instanceof Error ? error.message : String(error));
      return;
    }
    this.openedMs = timers.nowMs();
    this.isOutageLogged = false;
    log.info('serial port open', { path });
    if (!this.isStopped) onOpen();
  }

  private lost(reason: string): void {
    const { path, timers, log } = this.options;
    const wasStable = this.port !== null && timers.nowMs() - this.openedMs > STABLE_MS;
    this.port = null;
    if (this.isStopped) return;
    if (wasStable) this.pauseMs = PAUSE_MS_MIN;
    if (!this.isOutageLogged) {
      this.isOutageLogged = true;
      log.warn('serial port closed; it is tried again and again', { path, reason });
    }
    // At random, or two programs that want the same port would meet at each attempt.
    this.cancel = timers.after(this.pauseMs * (0.5 + this.ports.random() / 2), () => this.start());
    this.pauseMs = Math.min(this.pauseMs * 2, PAUSE_MS_MAX);
  }
}
