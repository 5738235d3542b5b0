/**
 * Entry of the room `serial`, the line to the power supervisor. What the supervisor says of the
 * boards comes out, at once where a board has lost its power; commands for the relays go in.
 *
 * Must never switch or announce anything by mistake: each command is for one run of the supervisor
 * and for the next second, and what comes late is believed only when a fresh status says the same.
 */
import type { Cancel, Timers } from '../../node/core/clock.ts';
import type { Log } from '../../node/core/log-sink.ts';
import { FallWatch } from './fall-watch.ts';
import { encodeFrame, FrameReader } from './frames.ts';
import {
  type BoardPower,
  decodeItems,
  encodeCommand,
  encodeHello,
  type Fell,
  type Refusal,
  readMessage,
  type Status,
  type SupervisorMessage,
} from './messages.ts';
import { RelayError } from './relay-error.ts';
import { type PortSource, SerialLine } from './serial-line.ts';
import { later } from './supervisor-clock.ts';
import { inTurn } from './turns.ts';

const BAUD_RATE = 115_200;
const HELLO_MS = 500;
const SILENCE_MS = 1500;
/** Six greetings: one may collide with that of the other host agent. */
const UNHEARD_MS = 3000;
/** A timer that runs so much later shows that this process was held up, not the supervisor. */
const HELD_UP_MS = 100;
const ANSWER_MS = 100;
/** An answer that took longer does not tell how late other messages are. */
const FRESH_MS = 400;
const REPEATS_MAX = 5;
/** Two hosts that spoke at once must not do so again. */
const PAUSE_MS = [20, 120] as const;
/** Longer than all repetitions take. */
const VALID_MS = 2000;
/** A day, less what the two clocks may differ by: the supervisor refuses more. */
const OFF_MS_MAX = 24 * 3600 * 1000 - 1000;

const REFUSALS = new Map([
  [1, 'it has just started anew, with all boards on; ask again'],
  [2, 'the command came too late; ask again'],
  [3, 'it has no such board; see picket.power in zoo.cfg'],
  [4, 'the time was too long; ask for less than a day'],
  [5, 'the time was too short for a board to start anew; ask for a second at least'],
]);

/** What the supervisor said last. */
export interface SupervisorState {
  /** The name of its present run. */
  readonly boot: number;
  /** Frames that it has dropped since it started. */
  readonly errors: number;
  /** The first is board 1. */
  readonly boards: readonly BoardPower[];
}

export interface SupervisorLinkOptions {
  readonly path: string;
  /** The number of this host's server. */
  readonly sid: number;
  readonly timers: Timers;
  readonly log: Log;
  /** Other than the machine's own. */
  readonly ports?: PortSource;
  /** Runs in the turn in which the first message that proves it was read. */
  onFell(board: number): void;
  /** With each status, and once with null when the supervisor has fallen silent. */
  onState(state: SupervisorState | null): void;
}

interface Waiting {
  readonly seq: number;
  readonly settle: (answer: Status | Refusal | null) => void;
}

export class SupervisorLink {
  readonly path: string;
  private readonly options: SupervisorLinkOptions;
  private readonly line: SerialLine;
  private readonly random: () => number;
  private readonly reader = new FrameReader((bytes) => {
    const items = decodeItems(bytes);
    const message = readMessage(items ?? []);
    if (message !== null) this.heard(message);
    return items !== null;
  });
  private readonly watch = new FallWatch();
  private known: SupervisorState | null = null;
  private heardMs = 0;
  private answeredMs = Number.NEGATIVE_INFINITY;
  /** Begins anywhere, so that no answer to an earlier process fits. */
  private seq: number;
  private greeting = { seq: -1, atMs: 0 };
  private waiting: Waiting | null = null;
  private isStopped = false;
  private cancelHello: Cancel = () => undefined;
  private cancelSilence: Cancel = () => undefined;

  constructor(options: SupervisorLinkOptions) {
    this.options = options;
    this.path = options.path;
    this.random = options.ports?.random ?? Math.random;
    this.seq = Math.floor(this.random() * 2 ** 16);
    this.line = new SerialLine({
      path: options.path,
      baudRate: BAUD_RATE,
      timers: options.timers,
      log: options.log,
      ...(options.ports === undefined ? {} : { ports: options.ports }),
      onOpen: () => this.greet(),
      onData: (bytes) => this.reader.push(bytes),
    });
  }

  /** Null while the supervisor is silent. */
  get state(): SupervisorState | null {
    return this.known;
  }

  /** The supervisor reports unasked, so only its answers prove that commands would reach it. */
  get isHeard(): boolean {
    return this.heardMs - this.answeredMs < UNHEARD_MS;
  }

  start(): void {
    this.line.start();
  }

  async close(): Promise<void> {
    this.isStopped = true;
    this.cancelHello();
    this.cancelSilence();
    this.waiting?.settle(null);
    await this.line.close();
  }

  /** The power returns by itself after `forMs`, or with `on`. Rejects with a RelayError. */
  async off(board: number, forMs: number): Promise<void> {
    if (!(forMs > 0 && forMs <= OFF_MS_MAX)) {
      throw new RelayError('the supervisor switches a board off for less than a day only');
    }
    await this.command(board, forMs);
  }

  /** Rejects with a RelayError. */
  async on(board: number): Promise<void> {
    await this.command(board, null);
  }

  private command(board: number, offMs: number | null): Promise<void> {
    const { path, timers } = this.options;
    return inTurn(`the supervisor at ${path}`, timers, () => this.ask(board, offMs));
  }

  /** Says the same until there is an answer to it. */
  private async ask(board: number, offMs: number | null): Promise<void> {
    const { path, sid, timers } = this.options;
    const { clock } = this.watch;
    if (this.known === null || clock === null || this.isStopped) {
      throw new RelayError(`the supervisor at ${path} is silent; see its supply and its cable`);
    }
    const now = clock.nowAt(timers.nowMs());
    const seq = this.nextSeq();
    const frame = encodeFrame(
      encodeCommand({
        from: sid,
        seq,
        boot: clock.boot,
        until: later(now, Math.min(VALID_MS, offMs ?? VALID_MS)),
        board,
        isOff: offMs !== null,
        back: offMs === null ? 0 : later(now, Math.ceil(offMs)),
      }),
    );
    for (let repeat = 0; repeat <= REPEATS_MAX && !this.isStopped; repeat++) {
      if (repeat > 0) await this.pause(PAUSE_MS[0] + this.random() * (PAUSE_MS[1] - PAUSE_MS[0]));
      const answer = this.line.send(frame) ? await this.answerTo(seq) : null;
      if (answer?.kind === 'status') return;
      if (answer !== null) {
        const why = REFUSALS.get(answer.reason) ?? `reason ${answer.reason}; update Picket`;
        throw new RelayError(`the supervisor at ${path} has not switched board ${board}: ${why}`);
      }
    }
    throw new RelayError(
      `the supervisor at ${path} does not answer; look whether board ${board} was switched`,
    );
  }

  private answerTo(seq: number): Promise<Status | Refusal | null> {
    return new Promise((resolve) => {
      const settle = (answer: Status | Refusal | null): void => {
        cancel();
        this.waiting = null;
        resolve(answer);
      };
      const cancel = this.options.timers.after(ANSWER_MS, () => settle(null));
      this.waiting = { seq, settle };
    });
  }

  private pause(ms: number): Promise<void> {
    return new Promise((resolve) => this.options.timers.after(ms, resolve));
  }

  /** Never 0: the host of server 0 would take the supervisor's unasked reports for answers. */
  private nextSeq(): number {
    this.seq = (this.seq % (2 ** 16 - 1)) + 1;
    return this.seq;
  }

  /** Says that this host is there, now and every half second; the supervisor answers at once. */
  private greet(): void {
    this.cancelHello();
    if (this.isStopped) return;
    const seq = this.nextSeq();
    this.greeting = { seq, atMs: this.options.timers.nowMs() };
    this.line.send(encodeFrame(encodeHello(this.options.sid, seq)));
    // At random, or two hosts that spoke at once would do so for ever.
    const delayMs = HELLO_MS * (0.9 + this.random() / 5);
    this.cancelHello = this.options.timers.after(delayMs, () => this.greet());
  }

  private heard(message: SupervisorMessage): void {
    if (this.isStopped) return;
    this.heardMs = this.options.timers.nowMs();
    if (message.kind === 'fell') this.heardFell(message);
    else {
      if (message.kind === 'status') this.heardStatus(message);
      const isOurs = message.to === this.options.sid && message.seq === this.waiting?.seq;
      if (isOurs) this.waiting?.settle(message);
    }
    this.awaitSilence();
  }

  private heardFell(message: Fell): void {
    const wasInDoubt = this.watch.isInDoubt;
    if (this.watch.fell(message, this.heardMs)) this.options.onFell(message.board);
    else if (this.watch.isInDoubt && !wasInDoubt) this.greet();
  }

  private heardStatus(status: Status): void {
    const { boot, errors, boards, to, seq } = status;
    const { greeting, heardMs, options } = this;
    const isAnswer = to === options.sid && seq === greeting.seq;
    if (to === options.sid && seq !== 0) this.answeredMs = heardMs;
    const isFresh = isAnswer && heardMs - greeting.atMs < FRESH_MS;
    for (const board of this.watch.status(status, heardMs, isFresh)) options.onFell(board);
    // It may have waited for long: the answer to the next question tells.
    if (this.watch.clock?.boot !== boot) return;
    this.known = { boot, errors, boards };
    this.options.onState(this.known);
  }

  private awaitSilence(): void {
    const { timers } = this.options;
    this.cancelSilence();
    const dueMs = timers.nowMs() + SILENCE_MS;
    this.cancelSilence = timers.after(SILENCE_MS, () => {
      // What the supervisor said meanwhile has not been read yet.
      if (timers.nowMs() - dueMs > HELD_UP_MS) this.awaitSilence();
      else this.silent();
    });
  }

  private silent(): void {
    const { path, log, onState } = this.options;
    this.watch.forget();
    if (this.known === null) return;
    this.known = null;
    log.warn('the supervisor is silent; see its supply and its cable', { path });
    onState(null);
  }
}
