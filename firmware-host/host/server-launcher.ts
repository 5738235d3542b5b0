/**
 * Starts the local server and restarts it after a failure. A server that is already running is left
 * alone, no matter who started it. The server inherits this process's stdout and stderr, and keeps
 * running if this process dies.
 */
import { spawn } from 'node:child_process';
import path from 'node:path';
import process from 'node:process';
import { helpCommand } from '../../node/common/formats/command-text.ts';
import { statOf } from '../../node/common/formats/optional-files.ts';
import type { Cancel, Timers } from '../../node/core/clock.ts';
import type { Log } from '../../node/core/log-sink.ts';
import { KERNEL_LOCK_NAME } from '../../node/storage/log/layout.ts';
import { lockOwner } from '../../node/storage/log/lock/lock-file.ts';
import { WatchedProcess } from './watched-process.ts';

export interface ServerLauncherOptions {
  /** The server's dataDir. */
  readonly directory: string;
  /** Command that runs the server in the foreground. */
  readonly command: readonly string[];
  /** Exit codes after which a restart is useless or unwanted. */
  readonly noRestartExitCodes: ReadonlySet<number>;
  readonly timers: Timers;
  readonly log: Log;
  /** Called with a process that is, or is about to become, the server. */
  readonly onServerProcess: (process: WatchedProcess) => void;
}

interface LockHolder {
  readonly name: string;
  /** True if an earlier host agent process started this process. */
  readonly isManaged: boolean;
  /** False for a tool that works on the data, such as `picket import`. */
  readonly isServer: boolean;
}

/** A server that was started externally. */
const EXTERNAL: Omit<LockHolder, 'name'> = { isManaged: false, isServer: true };

/** Marks the server's environment, so that a restarted host agent recognizes its own server. */
const ENV_MARKER = 'PICKET_STARTED_BY=host';
/** Removed from the server's environment, so it cannot notify the host agent's systemd unit. */
const UNIT_VARIABLES = ['NOTIFY_SOCKET', 'WATCHDOG_USEC', 'WATCHDOG_PID'];
/** These signals mean that the server was stopped on purpose. */
const STOP_SIGNALS: ReadonlySet<string> = new Set(['SIGTERM', 'SIGINT', 'SIGHUP']);
const BACKOFF_MS_MIN = 1000;
const BACKOFF_MS_MAX = 300_000;
/** After this much uptime, a failure counts as unrelated to the last one and resets the backoff. */
const STABLE_MS = 300_000;
/** Each check of the lock starts a program, so a lasting holder is checked less often. */
const HOLDER_POLL_MS_MAX = 60_000;

export class ServerLauncher {
  private readonly options: ServerLauncherOptions;
  private backoffMs = BACKOFF_MS_MIN;
  private startedMs = 0;
  private childPid: number | undefined;
  /** `WatchedProcess.name` (pid and start time) of the last server that this agent started. */
  private childName = '';
  /** The process that held the directory lock when the server was about to be started. */
  private lockHolder: LockHolder | null = null;
  private cancelRestart: Cancel = () => undefined;
  /** The server has exited, and a restart is scheduled. */
  private isRestartScheduled = false;
  private isStopped = false;
  /** True if, at `stop`, a host agent had started the server or was about to restart it. */
  private mayResume = false;
  /** Since when an invisible process has held the directory lock. */
  private foreignSinceMs: number | null = null;

  constructor(options: ServerLauncherOptions) {
    this.options = options;
  }

  /** Whether a host agent started the running server. */
  get ownsServer(): boolean {
    return this.childPid !== undefined || this.lockHolder?.isManaged === true;
  }

  /** Starts the server unless the directory is in use. The lock check blocks briefly. */
  start(): void {
    const { directory, timers, log, onServerProcess } = this.options;
    if (this.isStopped || this.childPid !== undefined) return;
    this.isRestartScheduled = false;
    const pid = lockOwner(directory);
    if (pid === undefined) return this.spawn();
    const owner = pid === null ? null : WatchedProcess.of(pid);
    if (owner === null) {
      const problem = `${directory} is in use by a process that is not visible to the host agent`;
      if (this.foreignSinceMs === null)
        log.warn(`${problem}; the server will start when that process exits`);
      this.foreignSinceMs ??= timers.nowMs();
      const delayMs = BACKOFF_MS_MIN + (timers.nowMs() - this.foreignSinceMs) / 10;
      return this.startAfter(Math.min(delayMs, HOLDER_POLL_MS_MAX));
    }
    this.lockHolder = {
      name: owner.name,
      isManaged: owner.readProcList('environ').includes(ENV_MARKER),
      isServer: owner.readProcList('cmdline').includes('server'),
    };
    const description = this.lockHolder.isServer
      ? 'the local server is running'
      : `${directory} is in use`;
    log.info(`${description} already`, { pid: owner.pid });
    onServerProcess(owner);
  }

  /** Handles the exit of a process that held, or was about to take, the directory lock. */
  handleExit({ name, pid }: WatchedProcess): void {
    if (name === this.childName) return;
    const { isManaged, isServer } = this.lockHolder?.name === name ? this.lockHolder : EXTERNAL;
    this.lockHolder = null;
    if (!isServer || (isManaged && !this.hasExitedCleanly())) return this.scheduleRestart();
    this.options.log.info('the server has exited; the host agent will not restart it', { pid });
  }

  /** Disables restarts until `resume` is called. */
  stop(): void {
    this.mayResume = this.ownsServer || this.isRestartScheduled;
    this.isStopped = true;
    this.cancelRestart();
  }

  /** Undoes `stop`. Returns false if the server must be restarted externally. */
  resume(): boolean {
    if (!this.mayResume) return false;
    this.isRestartScheduled = true;
    // Delayed, because the exit of the previous process may not have been noticed yet.
    this.cancelRestart = this.options.timers.after(BACKOFF_MS_MIN, () => {
      this.isStopped = false;
      this.start();
    });
    return true;
  }

  private spawn(): void {
    const { command, timers, log, onServerProcess } = this.options;
    const [program = '', ...args] = command;
    const env: NodeJS.ProcessEnv = { ...process.env };
    for (const name of UNIT_VARIABLES) delete env[name];
    const [name = '', value] = ENV_MARKER.split('=');
    env[name] = value;
    this.startedMs = timers.nowMs();
    this.foreignSinceMs = null;
    // Detached, so that Ctrl-C reaches only the host agent, which stops the server gracefully.
    const stdio = ['ignore', 'inherit', 'inherit'] as const;
    const child = spawn(program, args, { env, detached: true, stdio: [...stdio] });
    this.childPid = child.pid;
    child.once('error', (error) => {
      log.error(`cannot start the server: ${error.message}`);
      if (child.pid === undefined) this.scheduleRestart();
    });
    child.once('exit', (code, signal) => this.handleChildExit(code, signal));
    const childProcess = child.pid === undefined ? null : WatchedProcess.of(child.pid);
    if (childProcess === null) return;
    this.childName = childProcess.name;
    log.info('started the server', { pid: childProcess.pid });
    onServerProcess(childProcess);
  }

  private handleChildExit(code: number | null, signal: string | null): void {
    const { noRestartExitCodes, log } = this.options;
    this.childPid = undefined;
    if (this.isStopped) return;
    const isPermanent =
      code === null ? STOP_SIGNALS.has(signal ?? '') : noRestartExitCodes.has(code);
    const exitCause = code === null ? `on ${signal}` : `with code ${code}`;
    if (isPermanent) {
      log.warn(
        `the server exited ${exitCause} and will not be restarted: ` +
          `see ${helpCommand('reference/commands')}`,
      );
      return;
    }
    this.scheduleRestart();
    log.warn(`the server exited ${exitCause}; restarting it`);
  }

  private scheduleRestart(): void {
    const { timers } = this.options;
    if (this.isStopped) return;
    if (timers.nowMs() - this.startedMs > STABLE_MS) this.backoffMs = BACKOFF_MS_MIN;
    this.startAfter(this.backoffMs);
    this.backoffMs = Math.min(BACKOFF_MS_MAX, 2 * this.backoffMs);
  }

  private startAfter(delayMs: number): void {
    this.cancelRestart();
    this.isRestartScheduled = true;
    this.cancelRestart = this.options.timers.after(delayMs, () => this.start());
  }

  /** A server that was killed or had to halt leaves the lock file non-empty. */
  private hasExitedCleanly(): boolean {
    return statOf(path.join(this.options.directory, KERNEL_LOCK_NAME))?.size === 0;
  }
}
