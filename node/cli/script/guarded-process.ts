/**
 * Runs a command only while a lock is held. Let T be the session timeout. T/2 after the ensemble
 * last confirmed the session, the lock is presumed lost ("in doubt"), and another contender can get
 * it T/6 later. The command gets SIGTERM at T/2, and SIGKILL after a grace period of T/8. A second
 * process (watchdog.ts) also sends that SIGKILL, in case this one (the wrapper) is frozen or dead.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import process from 'node:process';
import { Writable } from 'node:stream';
import { isatty } from 'node:tty';
import { errorMessage } from '../../core/system-error.ts';
import { isError, type Lock } from '../../library/index.ts';
import { Failure, notify } from './failure.ts';
import { awaitEmptyGroup, sendSignal } from './process-group.ts';
import { exitCodeOf, type Signals } from './signals.ts';
import { SHELL, Watchdog } from './watchdog.ts';

export interface GuardOptions {
  /** The subcommand, for messages. */
  readonly name: string;
  readonly command: readonly string[];
  readonly lock: Lock;
  readonly sessionTimeoutMs: number;
  /** Leaves the command in this process group, so only its first process can be signalled. */
  readonly isForeground: boolean;
  readonly signals: Signals;
}

export interface GuardResult {
  readonly exitCode: number;
  readonly isLost: boolean;
}

/** The grace period as a fraction of T. It is below 1/6 to allow for late timers and slow exits. */
const GRACE_PER_TIMEOUT = 1 / 8;
/** Must be below the grace period, or the watchdog's deadline could be extended too late. */
const POLL_PER_TIMEOUT = 1 / 24;
const LEFTOVER_NOTICE_MS = 1000;
/**
 * The watchdog needs the command's pid, and the command must not run without the watchdog. So a
 * shell starts first, waits for a line on fd 3, and then execs the command under the same pid. The
 * shell exits if this process dies before sending the line.
 */
const GATE = 'read -r _ <&3 && exec "$@" 3<&-';

export async function runGuarded(options: GuardOptions): Promise<GuardResult> {
  const { name, command, lock, isForeground } = options;
  const child = spawn(SHELL, ['-c', GATE, `picket ${name}`, ...command], {
    stdio: ['inherit', 'inherit', 'inherit', 'pipe'],
    detached: !isForeground,
    env: { ...process.env, PICKET_LOCK_TOKEN: `${lock.token}`, PICKET_LOCK_PATH: lock.path },
  });
  await once(child, 'spawn').catch((error) => {
    throw new Failure(`cannot start the command: ${errorMessage(error)}`);
  });
  return await new GuardedProcess(child, options).run();
}

class GuardedProcess {
  private readonly options: GuardOptions;
  private readonly gate: Writable;
  /** The pid to signal, negated to signal its whole process group. */
  private readonly target: number;
  private readonly exited: Promise<number>;
  private killAtMs: number | undefined;
  private killTimer: NodeJS.Timeout | undefined;
  private isLost = false;
  private isGone = false;
  private isDone = false;

  constructor(child: ChildProcess, options: GuardOptions) {
    const { pid, stdio } = child;
    if (pid === undefined || !(stdio[3] instanceof Writable)) throw new Error('not spawned');
    this.options = options;
    this.gate = stdio[3].on('error', () => undefined);
    this.target = options.isForeground ? pid : -pid;
    this.exited = this.awaitExit(child, pid);
  }

  async run(): Promise<GuardResult> {
    const { lock, sessionTimeoutMs, signals } = this.options;
    const watchdog = await Watchdog.start(this.target).catch((error) => {
      this.gate.destroy();
      throw error;
    });
    void watchdog.exited.then(() =>
      this.handleLockLoss('the watchdog has fired or was killed', false),
    );
    const timer = setInterval(() => this.extend(watchdog), sessionTimeoutMs * POLL_PER_TIMEOUT);
    const onSuspend = (): void => this.refuseToSuspend();
    process.on('SIGTSTP', onSuspend);
    lock.signal.addEventListener('abort', () => this.checkLock());
    this.extend(watchdog);
    // If this process is paused after the check, the watchdog kills the waiting GATE shell.
    this.checkLock();
    const { stopSignal } = signals;
    this.gate.end(this.isLost || stopSignal !== undefined ? '' : '\n');

    const exitCode = await signals.forward((signal) => this.forward(signal), this.exited);
    this.isDone = true;
    watchdog.dismiss();
    clearInterval(timer);
    clearTimeout(this.killTimer);
    process.off('SIGTSTP', onSuspend);
    this.gate.destroy();
    return { exitCode: exitCodeOf(exitCode, stopSignal), isLost: this.isLost };
  }

  /** As with flock, the lock also covers what the command leaves running in the background. */
  private async awaitExit(child: ChildProcess, pid: number): Promise<number> {
    const { name, isForeground } = this.options;
    const [code, signal] = await once(child, 'exit');
    if (!isForeground) {
      const message = `waiting for the command's background processes (process group ${pid})`;
      const timer = setTimeout(() => this.isLost || notify(name, message), LEFTOVER_NOTICE_MS);
      await awaitEmptyGroup(pid);
      clearTimeout(timer);
    }
    this.isGone = true;
    // If this process was paused, the watchdog may have fired, or the lock may have been lost.
    this.checkLock();
    return exitCodeOf(code, signal);
  }

  private extend(watchdog: Watchdog): void {
    const { lock, sessionTimeoutMs } = this.options;
    // Read the clock before `remainingMs`, so that a pause in between cannot delay the deadline.
    const atMs = performance.now() + lock.remainingMs + sessionTimeoutMs * GRACE_PER_TIMEOUT;
    this.checkLock();
    const isUnchanged = atMs - (this.killAtMs ?? 0) < sessionTimeoutMs * POLL_PER_TIMEOUT;
    if (this.isLost || isUnchanged) return;
    this.killAtMs = atMs;
    watchdog.killAt(atMs);
  }

  private checkLock(): void {
    const { lock } = this.options;
    if (this.isLost) return;
    if (!lock.isHeld) {
      const loss: unknown = lock.signal.reason;
      // Only an in-doubt lock gets a grace period. After any other loss, the next holder may
      // already be running.
      const isInDoubt = isError(loss) && loss.reason === 'in-doubt';
      this.handleLockLoss(isError(loss) ? loss.detail : 'the lock was lost', isInDoubt);
    } else if (this.killAtMs !== undefined && performance.now() >= this.killAtMs) {
      this.handleLockLoss('this process was suspended past the deadline of its watchdog', false);
    }
  }

  private handleLockLoss(reason: string, hasGrace: boolean): void {
    if (this.isDone || (this.isLost && hasGrace)) return;
    const graceMs = hasGrace ? (this.killAtMs ?? 0) - performance.now() : 0;
    this.signal(graceMs > 0 ? 'SIGTERM' : 'SIGKILL');
    if (this.isLost) return;
    this.isLost = true;
    if (graceMs > 0) this.killTimer = setTimeout(() => this.signal('SIGKILL'), graceMs);
    notify(this.options.name, `stopping the command: ${reason}`);
  }

  private forward(signal: NodeJS.Signals): void {
    // The terminal already sends these to a foreground command, so do not send them twice.
    const isFromKeyboard = signal === 'SIGINT' || signal === 'SIGQUIT';
    if (!(this.options.isForeground && isFromKeyboard && isatty(0))) this.signal(signal);
  }

  private refuseToSuspend(): void {
    this.signal('SIGCONT');
    notify(this.options.name, 'cannot be suspended while the command runs');
  }

  /** Once the command is gone, its pid may belong to another process. */
  private signal(signal: NodeJS.Signals): void {
    if (!this.isGone) sendSignal(this.target, signal);
  }
}
