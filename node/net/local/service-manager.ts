/**
 * What this process says to systemd: that it works, what it is doing, that it stops, and again and
 * again that it does not hang. Node.js cannot send datagrams to such a socket. So a small shell is
 * started with the process, before that has grown, and ends with it; it runs `systemd-notify` for
 * each line.
 */
import { type ChildProcessByStdio, spawn } from 'node:child_process';
import process from 'node:process';
import type { Writable } from 'node:stream';
import type { Cancel, Timers } from '../../core/clock.ts';
import type { Log } from '../../core/log-sink.ts';

/** systemd signals all processes of a service. The shell survives that, to send the last lines. */
const SHELL = `trap '' TERM INT HUP QUIT PWR USR1 USR2;
command -v systemd-notify >/dev/null || exit 127;
while read -r line; do systemd-notify "$line"; done;
exit 0`;
/** `systemctl status` shows the command line of every process, so the script is in a variable. */
const SHELL_ARGUMENTS = ['-c', 'eval $NOTIFY', 'picket-notify'];
/** How long an exit waits for the last messages to be sent. */
const CLOSE_TIMEOUT_MS = 2000;
/** Messages are dropped while this much waits for a `systemd-notify` that hangs. */
const BACKLOG_BYTES_MAX = 64 * 1024;
/** systemd waits for so many of them before it takes the service for hung. */
const BEATS_AN_INTERVAL = 3;
/** systemd drops a message of more than 4096 bytes. */
const STATUS_LENGTH_MAX = 900;

type Shell = ChildProcessByStdio<Writable, null, null>;

export class ServiceManager {
  private readonly shell: Shell;
  private readonly shellEnded: Promise<unknown>;
  private readonly watchdogMs: number;
  private cancel: Cancel = () => undefined;
  private lastStatus = '';
  private hasEnded = false;
  private closed: Promise<void> | null = null;

  /** Null where nobody wants to hear anything. */
  static open(log: Log, env: NodeJS.ProcessEnv = process.env): ServiceManager | null {
    const { NOTIFY_SOCKET, WATCHDOG_USEC, WATCHDOG_PID } = env;
    if (NOTIFY_SOCKET === undefined || NOTIFY_SOCKET === '') return null;
    const isForUs = WATCHDOG_PID === undefined || Number(WATCHDOG_PID) === process.pid;
    const watchdogMs = isForUs ? Number(WATCHDOG_USEC ?? 0) / 1000 : 0;
    const shell = spawn('sh', SHELL_ARGUMENTS, {
      env: { ...env, NOTIFY: SHELL },
      stdio: ['pipe', 'ignore', 'ignore'],
    });
    const failed = (): void => {
      log.error('systemd hears nothing of this process: install systemd-notify, or use Type=exec');
    };
    shell.once('error', failed);
    shell.once('exit', (code) => {
      if (code !== 0) failed();
    });
    // `error` and `exit` say it.
    shell.stdin.on('error', () => undefined);
    shell.unref();
    return new ServiceManager(shell, watchdogMs);
  }

  private constructor(shell: Shell, watchdogMs: number) {
    this.shell = shell;
    this.shellEnded = new Promise((resolve) => shell.once('close', resolve));
    this.watchdogMs = watchdogMs;
  }

  ready(): void {
    this.say('READY=1');
  }

  /** Sets the line that `systemctl status` shows. */
  status(text: string): void {
    if (this.hasEnded || text === this.lastStatus) return;
    this.lastStatus = text;
    // What follows a line break would be a message of its own.
    this.say(`STATUS=${text.replace(/\p{Cc}+/gu, ' ').slice(0, STATUS_LENGTH_MAX)}`);
  }

  /** Sets the last status. The first reason stays, since later ones only follow from it. */
  ended(exitCode: number, reason: string): void {
    this.status(`Ended with exit code ${exitCode}: ${reason}`);
    this.hasEnded = true;
  }

  /** Resolves when systemd has been sent every message, or after two seconds. */
  async close(): Promise<void> {
    this.cancel();
    this.shell.stdin.end();
    this.closed ??= new Promise((resolve) => {
      // The timer also keeps the process alive. After it, the shell goes on alone.
      const timer = setTimeout(resolve, CLOSE_TIMEOUT_MS);
      void this.shellEnded.then(() => resolve(clearTimeout(timer)));
    });
    await this.closed;
  }

  /** Ends the watch, too. */
  stopping(): void {
    this.cancel();
    this.say('STOPPING=1');
  }

  /** From now on systemd hears that this process works, whenever its event loop and `isWell` do. */
  watch(timers: Timers, isWell: () => boolean): void {
    if (!(this.watchdogMs > 0)) return;
    const beat = (): void => {
      if (isWell()) this.say('WATCHDOG=1');
      this.cancel = timers.after(this.watchdogMs / BEATS_AN_INTERVAL, beat);
    };
    beat();
  }

  private say(line: string): void {
    const { stdin } = this.shell;
    if (stdin.writable && stdin.writableLength < BACKLOG_BYTES_MAX) stdin.write(`${line}\n`);
  }
}
