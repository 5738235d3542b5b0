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
import { isError, type Lock } from '../../../client/library/index.ts';
import { errorMessage } from '../../../core/system-error.ts';
import {
  isOutOfReach,
  ProcessTree,
  SHELL,
  type TreeOptions,
} from '../../../server/net/local/process-tree.ts';
import { CommandError } from '../../management/command/command-error.ts';
import { notify } from '../../management/command/report.ts';
import { exitCodeOf, type Signals } from './signals.ts';
import { Watchdog } from './watchdog.ts';

export interface GuardOptions {
  /** The subcommand, for messages. */
  readonly name: string;
  readonly command: readonly string[];
  readonly lock: Lock;
  readonly sessionTimeoutMs: number;
  /** Leaves the command in this process group, where it can use the terminal. */
  readonly isForeground: boolean;
  /** Whether a failure of the command's first process stops its other processes. */
  readonly stopsAfterFailure: boolean;
  readonly tree: TreeOptions;
  readonly signals: Signals;
  /** Stops the command as SIGTERM would, while the lock is still held. */
  readonly stepDown?: AbortSignal | undefined;
}

export interface GuardResult {
  readonly exitCode: number;
  readonly isLost: boolean;
}

/** The grace period as a fraction of T. It is below 1/6 to allow for late timers and slow exits. */
const GRACE_PER_TIMEOUT = 1 / 8;
/** Must be below the grace period, or the watchdog's deadline could be extended too late. */
const POLL_PER_TIMEOUT = 1 / 24;
const NOTICE_MS = 1000;
/** A step-down has no service manager behind it, and the command may be hung. */
const STEP_DOWN_MS_MAX = 30_000;
/**
 * The watchdog needs the command's pid, and the command must not run without the watchdog. So a
 * shell starts first, waits for a line on fd 3, and then execs the command under the same pid. The
 * shell exits if this process dies before sending the line.
 */
const GATE = 'read -r _ <&3 || exit; exec 3<&-';

export async function runGuarded(options: GuardOptions): Promise<GuardResult> {
  const { name, command, lock, isForeground } = options;
  const tree = new ProcessTree(options.tree);
  const child = spawn(SHELL, tree.shellArguments(`picket ${name}`, command, GATE), {
    stdio: ['inherit', 'inherit', 'inherit', 'pipe'],
    detached: !isForeground,
    env: { ...tree.env, PICKET_LOCK_TOKEN: `${lock.token}`, PICKET_LOCK_PATH: lock.path },
  });
  tree.add(child, !isForeground);
  await once(child, 'spawn').catch((error) => {
    throw new CommandError(`cannot start the command: ${errorMessage(error)}`);
  });
  return await new GuardedProcess(child, tree, options).run();
}

class GuardedProcess {
  private readonly options: GuardOptions;
  private readonly gate: Writable;
  private readonly tree: ProcessTree;
  private readonly exited: Promise<number>;
  private watchdog: Watchdog | undefined;
  private killAtMs: number | undefined;
  private killTimer: NodeJS.Timeout | undefined;
  private stepDownTimer: NodeJS.Timeout | undefined;
  private isLost = false;
  private isDone = false;

  constructor(child: ChildProcess, tree: ProcessTree, options: GuardOptions) {
    const { stdio } = child;
    if (!(stdio[3] instanceof Writable)) throw new Error('not spawned');
    this.options = options;
    this.gate = stdio[3].on('error', () => undefined);
    this.tree = tree;
    this.exited = once(child, 'exit').then(([code, signal]) => exitCodeOf(code, signal));
  }

  async run(): Promise<GuardResult> {
    const { lock, sessionTimeoutMs, signals, stepDown } = this.options;
    const watchdog = await Watchdog.start(this.tree).catch((error) => {
      this.gate.destroy();
      throw error;
    });
    this.watchdog = watchdog;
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
    this.gate.end(this.isLost || stopSignal !== undefined || stepDown?.aborted ? '' : '\n');
    stepDown?.addEventListener('abort', () => this.stepDown());

    const reachTimer = setTimeout(() => this.warnIfOutOfReach(), NOTICE_MS);
    const sharesTerminal = this.options.isForeground && isatty(0);
    const exitCode = await signals.forward(this.tree, this.exited, sharesTerminal);
    const emptied = this.awaitLeftovers(exitCode).then(() => exitCode);
    await signals.forward(this.tree, emptied, sharesTerminal);
    // If this process was paused, the watchdog may have fired, or the lock may have been lost.
    this.checkLock();
    this.isDone = true;
    watchdog.dismiss();
    clearInterval(timer);
    clearTimeout(reachTimer);
    clearTimeout(this.killTimer);
    clearTimeout(this.stepDownTimer);
    process.off('SIGTSTP', onSuspend);
    this.gate.destroy();
    return { exitCode: exitCodeOf(exitCode, stopSignal), isLost: this.isLost };
  }

  /** As with flock, the lock also covers what the command leaves running in the background. */
  private async awaitLeftovers(exitCode: number): Promise<void> {
    const { name, stopsAfterFailure, sessionTimeoutMs, signals, stepDown } = this.options;
    const { tree } = this;
    const timer = setTimeout(() => {
      const [first] = tree.list();
      const example = first === undefined ? '' : `, such as ${first.name} (pid ${first.pid})`;
      const isDaemon =
        first !== undefined && tree.target === 0 && first.session !== tree.owner?.session;
      const hint =
        isDaemon && exitCode === 0 ? '; use --allow-daemons to leave daemons running' : '';
      notify(name, `waiting for the command's background processes${example}${hint}`);
    }, NOTICE_MS);
    const isStopping = this.isLost || signals.stopSignal === 'SIGTERM' || stepDown?.aborted;
    const mustStop = stopsAfterFailure && exitCode !== 0 && !isStopping;
    const giveUp = (): void => this.handleLockLoss('its background processes do not exit', false);
    const stopTimer = mustStop ? setTimeout(giveUp, sessionTimeoutMs / 2) : undefined;
    await (mustStop ? tree.stop(sessionTimeoutMs * GRACE_PER_TIMEOUT) : tree.awaitEmpty());
    clearTimeout(stopTimer);
    clearTimeout(timer);
  }

  private stepDown(): void {
    if (this.isDone || this.isLost) return;
    // Many programs abandon their cleanup on a second signal.
    if (this.options.signals.stopSignal === undefined) this.tree.signal('SIGTERM');
    const reason = `it has not exited ${STEP_DOWN_MS_MAX / 1000} s after SIGTERM`;
    this.stepDownTimer = setTimeout(() => this.handleLockLoss(reason, false), STEP_DOWN_MS_MAX);
  }

  private warnIfOutOfReach(): void {
    const { name } = this.options;
    const other = this.tree.list().findLast(isOutOfReach);
    if (other === undefined) return;
    const problem = `${other.name} (pid ${other.pid}) runs as another user`;
    const limit = 'if the lock is lost, killing it needs sudo without a password';
    notify(name, `${problem}: ${limit}; run sudo picket ${name} instead`);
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
    if (graceMs > 0) this.tree.signal('SIGTERM');
    else {
      this.tree.kill();
      // The watchdog can also try sudo.
      this.watchdog?.killAt(0);
    }
    if (this.isLost) return;
    this.isLost = true;
    if (graceMs > 0) this.killTimer = setTimeout(() => this.tree.kill(), graceMs);
    notify(this.options.name, `stopping the command: ${reason}`);
  }

  private refuseToSuspend(): void {
    this.tree.signal('SIGCONT');
    notify(this.options.name, 'cannot be suspended while the command runs');
  }
}
