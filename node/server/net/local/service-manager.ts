/**
 * Sends systemd notifications: readiness, status, stopping and watchdog heartbeats. Node.js cannot
 * send datagrams to a Unix socket, so a small shell runs `systemd-notify` for each line. The shell
 * is spawned at startup, while this process is small and cheap to fork, and exits when it does.
 */
import { type ChildProcessByStdio, spawn } from 'node:child_process';
import process from 'node:process';
import type { Writable } from 'node:stream';
import type { Cancel, Timers } from '../../../core/clock.ts';
import type { Log } from '../../../core/log-sink.ts';

/** The shell ignores the signals that systemd sends the service, so it can send the last lines. */
const SHELL = `trap '' TERM INT HUP QUIT PWR USR1 USR2;
command -v systemd-notify >/dev/null || exit 127;
while read -r line; do systemd-notify "$line"; done;
exit 0`;
/** `systemctl status` shows the command line of every process, so the script is in a variable. */
const SHELL_ARGUMENTS = ['-c', 'eval $NOTIFY', 'picket-notify'];
/** How long an exit waits for the last messages to be sent. */
const CLOSE_TIMEOUT_MS = 2000;
/** Messages are dropped while this many bytes are queued for a hung `systemd-notify`. */
const BACKLOG_BYTES_MAX = 64 * 1024;
/** Heartbeats per watchdog interval. */
const HEARTBEATS_PER_INTERVAL = 3;
/** In characters. Keeps the UTF-8 message under 4096 bytes, because systemd drops a longer one. */
const STATUS_LENGTH_MAX = 900;

type Shell = ChildProcessByStdio<Writable, null, null>;

export class ServiceManager {
  private readonly shell: Shell;
  private readonly shellExited: Promise<unknown>;
  private readonly watchdogMs: number;
  private cancelHeartbeat: Cancel = () => undefined;
  private lastStatus = '';
  private hasExited = false;
  private closed: Promise<void> | null = null;

  /** Null unless systemd expects notifications. */
  static open(log: Log, env: NodeJS.ProcessEnv = process.env): ServiceManager | null {
    const { NOTIFY_SOCKET, WATCHDOG_USEC, WATCHDOG_PID } = env;
    if (NOTIFY_SOCKET === undefined || NOTIFY_SOCKET === '') return null;
    const isOwnWatchdog = WATCHDOG_PID === undefined || Number(WATCHDOG_PID) === process.pid;
    const watchdogMs = isOwnWatchdog ? Number(WATCHDOG_USEC ?? 0) / 1000 : 0;
    const shell = spawn('sh', SHELL_ARGUMENTS, {
      env: { ...env, NOTIFY: SHELL },
      stdio: ['pipe', 'ignore', 'ignore'],
    });
    const logFailure = (): void => {
      log.error('cannot notify systemd: install systemd-notify, or use Type=exec');
    };
    shell.once('error', logFailure);
    shell.once('exit', (code) => {
      if (code !== 0) logFailure();
    });
    // The `error` and `exit` handlers above report the failure.
    shell.stdin.on('error', () => undefined);
    shell.unref();
    return new ServiceManager(shell, watchdogMs);
  }

  private constructor(shell: Shell, watchdogMs: number) {
    this.shell = shell;
    this.shellExited = new Promise((resolve) => shell.once('close', resolve));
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
    this.shell.stdin.end();
    this.closed ??= new Promise((resolve) => {
      // The timer also keeps the process alive. After it fires, the shell finishes by itself.
      const timer = setTimeout(resolve, CLOSE_TIMEOUT_MS);
      void this.shellExited.then(() => resolve(clearTimeout(timer)));
    });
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
    const { stdin } = this.shell;
    if (stdin.writable && stdin.writableLength < BACKLOG_BYTES_MAX) stdin.write(`${line}\n`);
  }
}
