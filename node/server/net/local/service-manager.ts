/**
 * Sends systemd notifications: readiness, status, stopping and watchdog heartbeats. They go through
 * the socket that the Debian package's launcher has connected, or else through a `NotifyShell`.
 */
import fs from 'node:fs';
import process from 'node:process';
import { attempt } from '../../../common/formats/optional-files.ts';
import type { Cancel, Timers } from '../../../core/clock.ts';
import type { Log } from '../../../core/log-sink.ts';
import { NotifyShell } from './notify-shell.ts';

/** Heartbeats per watchdog interval. */
const HEARTBEATS_PER_INTERVAL = 3;
/** In characters. Keeps the UTF-8 message under 4096 bytes, because systemd drops a longer one. */
const STATUS_LENGTH_MAX = 900;

export class ServiceManager {
  private readonly startShell: () => NotifyShell;
  private readonly watchdogMs: number;
  /** The descriptor of the socket, or the shell. */
  private channel: number | NotifyShell;
  private cancelHeartbeat: Cancel = () => undefined;
  private lastStatus = '';
  private hasExited = false;
  private closed: Promise<void> | null = null;

  /** Null unless systemd expects notifications. */
  static open(log: Log, env: NodeJS.ProcessEnv = process.env): ServiceManager | null {
    const { NOTIFY_SOCKET, WATCHDOG_USEC, WATCHDOG_PID, PICKET_NOTIFY_FD } = env;
    if (NOTIFY_SOCKET === undefined || NOTIFY_SOCKET === '') return null;
    const isOwnWatchdog = WATCHDOG_PID === undefined || Number(WATCHDOG_PID) === process.pid;
    const watchdogMs = isOwnWatchdog ? Number(WATCHDOG_USEC ?? 0) / 1000 : 0;
    // A child inherits the variable, but not the descriptor: Node.js marks it close-on-exec.
    const [pid, fd] = (PICKET_NOTIFY_FD ?? '').split(':').map(Number);
    const socket = pid === process.pid ? fd : undefined;
    return new ServiceManager(socket, () => new NotifyShell(log, env), watchdogMs);
  }

  private constructor(
    socket: number | undefined,
    startShell: () => NotifyShell,
    watchdogMs: number,
  ) {
    this.startShell = startShell;
    // Start the shell now, while this process is small and cheap to fork.
    this.channel = socket ?? startShell();
    this.watchdogMs = watchdogMs;
  }

  notifyReady(): void {
    this.notify('READY=1');
  }

  /** Sets the line that `systemctl status` shows. */
  setStatus(text: string): void {
    if (this.hasExited || text === this.lastStatus) return;
    this.lastStatus = text;
    // Text after a line break would be sent as a separate message.
    this.notify(`STATUS=${text.replace(/\p{Cc}+/gu, ' ').slice(0, STATUS_LENGTH_MAX)}`);
  }

  /** Sets the final status. The first reason is kept, since later ones are only consequences. */
  notifyExit(exitCode: number, reason: string): void {
    this.setStatus(`Exited with code ${exitCode}: ${reason}`);
    this.hasExited = true;
  }

  /** Resolves when all messages have been sent to systemd, or after two seconds. */
  async close(): Promise<void> {
    this.cancelHeartbeat();
    this.closed ??= typeof this.channel === 'number' ? Promise.resolve() : this.channel.close();
    await this.closed;
  }

  /** Also stops the watchdog heartbeats. */
  notifyStopping(): void {
    this.cancelHeartbeat();
    this.notify('STOPPING=1');
  }

  /** Sends watchdog heartbeats for as long as the event loop runs and `isHealthy` returns true. */
  startWatchdog(timers: Timers, isHealthy: () => boolean): void {
    if (!(this.watchdogMs > 0)) return;
    const sendHeartbeat = (): void => {
      if (isHealthy()) this.notify('WATCHDOG=1');
      this.cancelHeartbeat = timers.after(this.watchdogMs / HEARTBEATS_PER_INTERVAL, sendHeartbeat);
    };
    sendHeartbeat();
  }

  private notify(line: string): void {
    if (this.closed !== null) return;
    if (typeof this.channel === 'number') {
      try {
        fs.writeSync(this.channel, line);
        return;
      } catch {
        // The queue is full, or systemd has a new socket. The shell waits, and connects anew.
        // If it cannot start either, the next message tries again.
        this.channel = attempt(this.startShell) ?? this.channel;
      }
    }
    if (typeof this.channel !== 'number') this.channel.send(line);
  }
}
