/**
 * The host agent's handle on the local server. It watches the process, pings it every second, sends
 * it sensor readings, and kills it if it hangs. The dying gasp for a killed server is sent only
 * after the process has exited.
 */
import type { Cancel, Clock } from '../../node/core/clock.ts';
import type { Log } from '../../node/core/log-sink.ts';
import type {
  FactsWord,
  FromPeer,
  PeerWord,
  ReadingsWord,
} from '../../node/net/local/host-messages.ts';
import type { Announcer } from './announcer.ts';
import type { OwnPeer } from './part.ts';
import { LOOK_MS, PeerJudge } from './peer-judge.ts';
import { PeerLink } from './peer-link.ts';
import type { WatchedProcess } from './watched-process.ts';

export interface BoardPeerOptions {
  /** The server's dataDir. */
  readonly directory: string;
  readonly clock: Clock;
  readonly log: Log;
  readonly announcer: Pick<Announcer, 'told' | 'processDied'>;
  /** Returns the holder of the directory lock, or null if it is not visible. May block briefly. */
  readonly findOwner: () => WatchedProcess | null;
  readonly onGone: (process: WatchedProcess) => void;
  /** The server is being stopped and must not be restarted. */
  readonly onStop: () => void;
  /** Allows restarts again. Returns false if this host agent does not start the server. */
  readonly onStartAgain: () => boolean;
}

const ASK_MS = 1000;
/** After a kill, poll rapidly for the exit, but only for a limited time. */
const GOING_LOOK_MS = 1;
const GOING_MS_MAX = 1000;
/** The server's own shutdown timeout is ten seconds. */
const STOP_MS_MAX = 15_000;

export class BoardPeer implements OwnPeer {
  word: PeerWord | null = null;
  private readonly options: BoardPeerOptions;
  private readonly link: PeerLink;
  private process: WatchedProcess | null = null;
  private judge = new PeerJudge();
  /** Whether the watched process is at the other end of the link; null while there is no link. */
  private isLinked: boolean | null = null;
  /** Until its first message, the process may be starting, or may not be a server at all. */
  private hasSpoken = false;
  private isStopping = false;
  private killed: { readonly why: string; readonly atMs: number } | null = null;
  private askAtMs = 0;
  private cancel: Cancel = () => undefined;
  private readonly awaitingEnd = new Set<() => void>();

  constructor(options: BoardPeerOptions) {
    this.options = options;
    this.link = new PeerLink({
      directory: options.directory,
      timers: options.clock,
      log: options.log,
      onWord: (word) => this.heard(word),
      onEnd: () => {
        this.isLinked = null;
        this.judge.excuse();
      },
    });
  }

  start(): void {
    this.link.start();
    this.look();
  }

  close(): void {
    this.cancel();
    this.link.close();
    this.process?.release();
  }

  /** Watches a process that is, or is about to become, the server. */
  watch(process: WatchedProcess): void {
    if (process.name === this.process?.name) return process.release();
    // The host agent may have been stalled while one server exited and the next one started.
    if (this.process?.state() === null) this.gone(this.process);
    this.process?.release();
    this.process = process;
    this.judge = new PeerJudge();
    this.hasSpoken = false;
    this.isStopping = false;
    this.killed = null;
  }

  tell(word: ReadingsWord | FactsWord): void {
    this.link.tell(word);
  }

  powerFails(reason: string): void {
    if (this.process === null) return;
    this.signal('SIGPWR');
    this.options.log.error(`notified the server of a power failure: ${reason}`);
  }

  async stop(): Promise<void> {
    this.options.onStop();
    if (this.process === null) return;
    this.isStopping = true;
    this.judge.excuse();
    const ended = new Promise<void>((resolve) => this.awaitingEnd.add(resolve));
    this.signal('SIGTERM');
    const cancel = this.options.clock.after(STOP_MS_MAX, () => {
      this.kill(`it did not stop within ${STOP_MS_MAX / 1000} s`);
    });
    await ended;
    cancel();
  }

  startAgain(): boolean {
    return this.options.onStartAgain();
  }

  private heard(word: FromPeer): void {
    this.isLinked ??= this.identify();
    if (word.type === 'peer') this.word = word;
    if (!this.isLinked || this.process === null || this.word === null) return;
    if (word.type === 'peer') this.options.announcer.told(this.process.name, word);
    if (!this.isStopping) this.judge.heard(this.word.leaderSid !== null);
  }

  /**
   * Finds the process at the other end of the link. A self-reported pid would not work: if the
   * server runs in a container, that pid belongs to another process in this namespace.
   */
  private identify(): boolean {
    const owner = this.options.findOwner();
    if (owner === null) {
      this.options.log.warn(
        'the local server is reachable, but its process is not visible to the host agent',
      );
      return false;
    }
    this.watch(owner);
    this.hasSpoken = true;
    return true;
  }

  private look(): void {
    const { clock } = this.options;
    const nowMs = clock.nowMs();
    if (this.process !== null) this.lookAt(this.process, nowMs);
    if (nowMs >= this.askAtMs) {
      this.askAtMs = nowMs + ASK_MS;
      if (this.link.ask()) this.judge.asked(nowMs);
    }
    const isGoing = this.killed !== null && nowMs - this.killed.atMs < GOING_MS_MAX;
    this.cancel = clock.after(isGoing ? GOING_LOOK_MS : LOOK_MS, () => this.look());
  }

  private lookAt(process: WatchedProcess, nowMs: number): void {
    const state = process.state();
    if (state === null) return this.gone(process);
    if (this.killed !== null || !this.hasSpoken) return;
    const why = this.judge.look(nowMs, state);
    if (why !== null) this.kill(why);
  }

  private kill(why: string): void {
    if (this.process === null || this.killed !== null) return;
    this.killed = { why, atMs: this.options.clock.nowMs() };
    this.signal('SIGKILL');
  }

  private gone(process: WatchedProcess): void {
    const { announcer, clock, log, onGone } = this.options;
    const { killed } = this;
    this.process = null;
    this.killed = null;
    if (killed !== null) {
      announcer.processDied(process.name, killed.why);
      clock.afterTurn(() => log.error(`killed the server: ${killed.why}`, { pid: process.pid }));
    }
    for (const resolve of this.awaitingEnd) resolve();
    this.awaitingEnd.clear();
    onGone(process);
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
