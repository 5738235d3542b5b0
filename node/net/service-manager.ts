/**
 * What this process says to systemd: that it works, that it stops, and again and again that it does
 * not hang. Node.js cannot send datagrams to such a socket. So a small shell is started with the
 * process, before that has grown, and ends with it; it runs `systemd-notify` for each line.
 */
import { spawn } from 'node:child_process';
import process from 'node:process';
import type { Writable } from 'node:stream';
import type { Cancel, Timers } from '../core/clock.ts';
import type { Log } from '../core/log-sink.ts';

/** It outlives the signal that ends the service, in order to say so. */
const SHELL = `trap '' TERM INT HUP PWR USR2
command -v systemd-notify >/dev/null || exit 127
while read -r line; do systemd-notify "$line"; done`;
/** systemd waits for so many of them before it takes the service for hung. */
const BEATS_AN_INTERVAL = 3;

export class ServiceManager {
  private readonly shell: Writable;
  private readonly watchdogMs: number;
  private cancel: Cancel = () => undefined;

  /** Null where nobody wants to hear anything. */
  static open(log: Log, env: NodeJS.ProcessEnv = process.env): ServiceManager | null {
    const { NOTIFY_SOCKET, WATCHDOG_USEC, WATCHDOG_PID } = env;
    if (NOTIFY_SOCKET === undefined || NOTIFY_SOCKET === '') return null;
    const isForUs = WATCHDOG_PID === undefined || Number(WATCHDOG_PID) === process.pid;
    const watchdogMs = isForUs ? Number(WATCHDOG_USEC ?? 0) / 1000 : 0;
    const shell = spawn('sh', ['-c', SHELL], { env, stdio: ['pipe', 'ignore', 'ignore'] });
    const failed = (): void => {
      log.error('systemd hears nothing of this process: install systemd-notify, or use Type=exec');
    };
    shell.once('error', failed);
    shell.once('exit', failed);
    // `error` and `exit` say it.
    shell.stdin.on('error', () => undefined);
    shell.unref();
    return new ServiceManager(shell.stdin, watchdogMs);
  }

  private constructor(shell: Writable, watchdogMs: number) {
    this.shell = shell;
    this.watchdogMs = watchdogMs;
  }

  ready(): void {
    this.say('READY=1');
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
    this.shell.write(`${line}\n`);
  }
}
