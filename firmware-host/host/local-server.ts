/**
 * The host agent's handle on the local server. It watches the process, pings it every second, sends
 * it sensor readings, and kills it if it hangs. The dying gasp for a killed server is sent only
 * after the process has exited.
 */
import type { Cancel, Clock } from '../../node/core/clock.ts';
import type { Log } from '../../node/core/log-sink.ts';
import type {
  BoardInfoMessage,
  ReadingsMessage,
  ServerMessage,
  ServerStateMessage,
} from '../../node/server/net/local/host-messages.ts';
import type { Announcer } from './announcer.ts';
import type { LocalServer } from './component.ts';
import { HANG_POLL_MS, HangDetector } from './hang-detector.ts';
import { ServerLink } from './server-link.ts';
import type { WatchedProcess } from './watched-process.ts';

export interface ManagedServerOptions {
  /** The server's dataDir. */
  readonly directory: string;
  readonly clock: Clock;
  readonly log: Log;
  readonly announcer: Pick<Announcer, 'recordIncarnations' | 'announceProcessExit'>;
  /** Returns the holder of the directory lock, or null if it is not visible. May block briefly. */
  readonly findOwner: () => WatchedProcess | null;
  /** Receives the ensemble configuration in each status message, if reconfiguration is enabled. */
  readonly onMembers?: (text: string) => void;
  readonly onExit: (process: WatchedProcess) => void;
  /** Called when the server is being stopped on purpose and must not be restarted. */
  readonly onStop: () => void;
  /** Allows restarts again. Returns false if this host agent does not start the server. */
  readonly onRestart: () => boolean;
}

/** After a kill, poll rapidly for the exit, but only for a limited time. */
const EXIT_POLL_MS = 1;
const EXIT_WAIT_MS_MAX = 1000;
/** The time from SIGTERM to SIGKILL. It exceeds the server's own shutdown timeout of 10 s. */
const STOP_MS_MAX = 15_000;

export class ManagedServer implements LocalServer {
  message: ServerStateMessage | null = null;
  private readonly options: ManagedServerOptions;
  private readonly link: ServerLink;
  private process: WatchedProcess | null = null;
  private hangDetector = new HangDetector();
  /** Whether the watched process is at the other end of the link; null while there is no link. */
  private isProcessConnected: boolean | null = null;
  /** Hang detection waits for the first message: the process may be starting, or not a server. */
  private hasReported = false;
  private isStopping = false;
  private isClosed = false;
  private killed: { readonly reason: string; readonly atMs: number } | null = null;
  private cancelPoll: Cancel = () => undefined;
  private readonly exitWaiters = new Set<() => void>();

  constructor(options: ManagedServerOptions) {
    this.options = options;
    this.link = new ServerLink({
      directory: options.directory,
      timers: options.clock,
      log: options.log,
      onMessage: (message) => this.handleMessage(message),
      onClose: () => {
        this.isProcessConnected = null;
        this.hangDetector.suspend();
        this.schedulePoll();
      },
    });
  }

  start(): void {
    this.link.start();
    this.poll();
  }

  close(): void {
    this.isClosed = true;
    this.cancelPoll();
    this.link.close();
    this.process?.release();
  }

  /** Watches a process that is, or is about to become, the server. */
  watch(process: WatchedProcess): void {
    if (process.name === this.process?.name) return process.release();
    // The host agent may have been stalled while one server exited and the next one started.
    if (this.process?.state() === null) this.handleExit(this.process);
    this.process?.release();
    this.process = process;
    this.hangDetector = new HangDetector();
    this.hasReported = false;
    this.isStopping = false;
    this.killed = null;
    this.schedulePoll();
  }

  send(message: ReadingsMessage | BoardInfoMessage): void {
    this.link.send(message);
  }

  notifyPowerFailure(reason: string): void {
    if (this.process === null) return;
    this.signal('SIGPWR');
    this.options.log.error(`notified the server of a power failure: ${reason}`);
  }

  async stop(): Promise<void> {
    this.options.onStop();
    if (this.process === null) return;
    this.isStopping = true;
    this.hangDetector.suspend();
    const exited = new Promise<void>((resolve) => this.exitWaiters.add(resolve));
    this.signal('SIGTERM');
    const cancelKill = this.options.clock.after(STOP_MS_MAX, () => {
      this.kill(`it did not stop within ${STOP_MS_MAX / 1000} s`);
    });
    await exited;
    cancelKill();
  }

  restart(): boolean {
    return this.options.onRestart();
  }

  private handleMessage(message: ServerMessage): void {
    this.isProcessConnected ??= this.identifyProcess();
    if (message.type === 'peer') {
      this.message = message;
      if (message.members !== undefined) this.options.onMembers?.(message.members);
    }
    if (!this.isProcessConnected || this.process === null || this.message === null) return;
    if (message.type === 'peer')
      this.options.announcer.recordIncarnations(this.process.name, message);
    if (!this.isStopping) this.hangDetector.recordMessage(this.message.leaderSid !== null);
  }

  /**
   * Finds the process at the other end of the link. A self-reported pid would not work: if the
   * server runs in a container, that pid belongs to another process in this namespace.
   */
  private identifyProcess(): boolean {
    const owner = this.options.findOwner();
    if (owner === null) {
      this.options.log.warn(
        'the local server is reachable, but its process is not visible to the host agent',
      );
      return false;
    }
    this.watch(owner);
    this.hasReported = true;
    return true;
  }

  private poll(): void {
    const nowMs = this.options.clock.nowMs();
    if (this.process !== null) this.checkProcess(this.process, nowMs);
    const isPingDue = this.killed === null && !this.hangDetector.isOverdue;
    if (isPingDue && this.link.ping()) this.hangDetector.recordPing(nowMs);
    this.schedulePoll();
  }

  private schedulePoll(): void {
    this.cancelPoll();
    if (this.isClosed) return;
    const { clock } = this.options;
    const isExiting = this.killed !== null && clock.nowMs() - this.killed.atMs < EXIT_WAIT_MS_MAX;
    // Without a link, whose closing reports the exit, only a poll can notice it.
    const isUnlinked = this.process !== null && this.isProcessConnected === null;
    const intervalMs = isUnlinked ? HANG_POLL_MS : this.hangDetector.pollIntervalMs;
    this.cancelPoll = clock.after(isExiting ? EXIT_POLL_MS : intervalMs, () => this.poll());
  }

  private checkProcess(process: WatchedProcess, nowMs: number): void {
    const state = process.state();
    if (state === null) return this.handleExit(process);
    if (this.killed !== null || !this.hasReported) return;
    const reason = this.hangDetector.poll(nowMs, state);
    if (reason !== null) this.kill(reason);
  }

  private kill(reason: string): void {
    if (this.process === null || this.killed !== null) return;
    this.killed = { reason, atMs: this.options.clock.nowMs() };
    this.signal('SIGKILL');
    this.schedulePoll();
  }

  private handleExit(process: WatchedProcess): void {
    const { announcer, clock, log, onExit } = this.options;
    const { killed } = this;
    this.process = null;
    this.hangDetector = new HangDetector();
    this.killed = null;
    if (killed !== null) {
      announcer.announceProcessExit(process.name, killed.reason);
      clock.afterIteration(() =>
        log.error(`killed the server: ${killed.reason}`, { pid: process.pid }),
      );
    }
    for (const resolve of this.exitWaiters) resolve();
    this.exitWaiters.clear();
    onExit(process);
  }

  private signal(signal: NodeJS.Signals): void {
    try {
      this.process?.signal(signal);
    } catch (error) {
      const { log } = this.options;
      log.error(
        `the host agent cannot signal the server: run both as the same user (${String(error)})`,
      );
    }
  }
}
