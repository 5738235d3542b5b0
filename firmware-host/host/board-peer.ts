/**
 * The peer of this board as its host has it: watched, asked every second, told what it cannot find
 * out, and killed when it hangs. Then it is announced to the others, but not before it is gone.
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
  /** The peer's dataDir. */
  readonly directory: string;
  readonly clock: Clock;
  readonly log: Log;
  readonly announcer: Pick<Announcer, 'told' | 'processDied'>;
  /**
   * The process that uses the directory, or null where it cannot be seen. May block for a moment.
   */
  readonly findOwner: () => WatchedProcess | null;
  readonly onGone: (process: WatchedProcess) => void;
  /** The peer is being stopped and has to stay so. */
  readonly onStop: () => void;
  /** It may run again after all. False: nobody here starts it. */
  readonly onStartAgain: () => boolean;
}

const ASK_MS = 1000;
/** While a process that was killed is going, each millisecond counts, but not for ever. */
const GOING_LOOK_MS = 1;
const GOING_MS_MAX = 1000;
/** The peer itself ends after ten seconds, whatever is still open then. */
const STOP_MS_MAX = 15_000;

export class BoardPeer implements OwnPeer {
  word: PeerWord | null = null;
  private readonly options: BoardPeerOptions;
  private readonly link: PeerLink;
  private process: WatchedProcess | null = null;
  private judge = new PeerJudge();
  /** Whether the process at the other end of the link is the one that is watched; null: no link. */
  private isLinked: boolean | null = null;
  /** Before that it may be starting, or be another program that uses the directory. */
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

  /** This process is the peer, or is about to become it. */
  watch(process: WatchedProcess): void {
    if (process.name === this.process?.name) return process.release();
    // This host may have been held up while one peer ended and the next one began.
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
    this.options.log.error(`the peer was told that its power is going: ${reason}`);
  }

  async stop(): Promise<void> {
    this.options.onStop();
    if (this.process === null) return;
    this.isStopping = true;
    this.judge.excuse();
    const ended = new Promise<void>((resolve) => this.awaitingEnd.add(resolve));
    this.signal('SIGTERM');
    const cancel = this.options.clock.after(STOP_MS_MAX, () => {
      this.kill(`it was to stop, and has not for ${STOP_MS_MAX / 1000} s`);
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
   * Finds the process that speaks. The number that it has of itself would not do: in a container,
   * that is the number of another process here.
   */
  private identify(): boolean {
    const owner = this.options.findOwner();
    if (owner === null) {
      this.options.log.warn('the peer of this board cannot be seen from here, only spoken to');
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
      clock.afterTurn(() => log.error(`the peer was killed: ${killed.why}`, { pid: process.pid }));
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
      log.error(`this host may not end its peer: run both as the same user (${String(error)})`);
    }
  }
}
