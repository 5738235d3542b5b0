/**
 * The serial link to the power supervisor: reports the boards' power state and sends relay
 * commands. It must never switch a board or report a power loss by mistake. A command is therefore
 * valid only briefly and for one supervisor incarnation, and a delayed power-loss message counts
 * only after a fresh status confirms it.
 */
import type { Cancel, Timers } from '../../node/core/clock.ts';
import type { Log } from '../../node/core/log-sink.ts';
import { limitRepeats } from '../../node/core/repeat-limit.ts';
import { withDeviceLock } from './device-queue.ts';
import { encodeFrame, FrameReader } from './frames.ts';
import {
  type BoardPower,
  decodeItems,
  encodeCommand,
  encodeHello,
  type PowerLossMessage,
  readMessage,
  type SupervisorMessage,
  type SupervisorRefusal,
  type SupervisorStatus,
} from './messages.ts';
import { PowerLossDetector } from './power-loss-detector.ts';
import { RelayError } from './relay-error.ts';
import { type PortSource, SerialLine } from './serial-line.ts';
import { addMs } from './supervisor-clock.ts';

const BAUD_RATE = 115_200;
const HELLO_INTERVAL_MS = 500;
const TIMEOUT_MS = 1500;
/** Six hello intervals without a response mean that sending is broken. Fewer may be collisions. */
const UNANSWERED_MS = 3000;
/** A timer that fires this late means that this process was stalled, not the supervisor. */
const STALL_MS = 100;
const RESPONSE_TIMEOUT_MS = 100;
/** If the response to a hello takes longer, it cannot initialize the supervisor clock estimate. */
const FRESH_MS = 400;
const RETRIES_MAX = 5;
/** Range of the random backoff that keeps two host agents from colliding again. */
const BACKOFF_RANGE_MS = [20, 120] as const;
/** Longer than all retries together. */
const COMMAND_TTL_MS = 2000;
/** The longest off time that the supervisor accepts. */
const OFF_MS_MAX = 24 * 3600 * 1000;
/** Keeps a command within OFF_MS_MAX even if the estimate of the supervisor's clock is ahead. */
const CLOCK_MARGIN_MS = 1000;

const REFUSAL_REASONS = new Map([
  [1, 'it has just restarted, with all boards on; try again'],
  [2, 'the command arrived too late; try again'],
  [3, 'it has no such board; see picket.power in zoo.cfg'],
  [4, 'the off time is too long; use less than a day'],
  [5, 'the off time is too short for a board to restart; use at least one second'],
]);

export interface SupervisorState {
  /** The id of its current incarnation. */
  readonly boot: number;
  /** Frames that it has dropped since it started. */
  readonly errors: number;
  /** Index 0 is board 1. */
  readonly boards: readonly BoardPower[];
}

export interface SupervisorLinkOptions {
  readonly path: string;
  /** The id of the local server. */
  readonly sid: number;
  readonly timers: Timers;
  readonly log: Log;
  /** Replaces the system's serial ports. */
  readonly ports?: PortSource;
  /** Called synchronously for the first message that proves that the board has lost power. */
  onPowerLoss(board: number): void;
  /** Called for each status, and once with null when the supervisor times out. */
  onState?(state: SupervisorState | null): void;
}

interface PendingCommand {
  readonly seq: number;
  readonly settle: (response: SupervisorStatus | SupervisorRefusal | null) => void;
}

export class SupervisorLink {
  readonly path: string;
  private readonly options: SupervisorLinkOptions;
  private readonly line: SerialLine;
  private readonly random: () => number;
  private readonly reader = new FrameReader((bytes) => {
    const items = decodeItems(bytes);
    const message = readMessage(items ?? []);
    if (message !== null) this.handleMessage(message);
    return items !== null;
  });
  private readonly detector = new PowerLossDetector();
  /** The supervisor's latest status; null while it does not respond. */
  state: SupervisorState | null = null;
  private receivedAtMs = 0;
  private lastResponseMs = Number.NEGATIVE_INFINITY;
  /** Starts at a random value, so that responses to an earlier process do not match. */
  private seq: number;
  private lastHello = { seq: -1, atMs: 0 };
  private pending: PendingCommand | null = null;
  private isStopped = false;
  private cancelHello: Cancel = () => undefined;
  private cancelTimeout: Cancel = () => undefined;

  constructor(options: SupervisorLinkOptions) {
    const log = limitRepeats(options.log, options.timers);
    this.options = { ...options, log };
    this.path = options.path;
    this.random = options.ports?.random ?? Math.random;
    this.seq = Math.floor(this.random() * 2 ** 16);
    this.line = new SerialLine({
      path: options.path,
      baudRate: BAUD_RATE,
      timers: options.timers,
      log,
      ...(options.ports === undefined ? {} : { ports: options.ports }),
      onOpen: () => this.sendHello(),
      onData: (bytes) => this.reader.push(bytes),
    });
  }

  /** Whether commands reach the supervisor. Only responses prove it, not unsolicited reports. */
  get canReachSupervisor(): boolean {
    return this.receivedAtMs - this.lastResponseMs < UNANSWERED_MS;
  }

  start(): void {
    this.line.start();
  }

  async close(): Promise<void> {
    this.isStopped = true;
    this.cancelHello();
    this.cancelTimeout();
    this.pending?.settle(null);
    await this.line.close();
  }

  /** Power is restored after `forMs`, or by `on`. Rejects with a RelayError. */
  async off(board: number, forMs: number): Promise<void> {
    if (!(forMs > 0 && forMs <= OFF_MS_MAX)) {
      throw new RelayError('the supervisor only switches a board off for up to a day');
    }
    await this.command(board, Math.min(forMs, OFF_MS_MAX - CLOCK_MARGIN_MS));
  }

  /** Rejects with a RelayError. */
  async on(board: number): Promise<void> {
    await this.command(board, null);
  }

  private command(board: number, offMs: number | null): Promise<void> {
    const { path, timers } = this.options;
    return withDeviceLock(`the supervisor at ${path}`, timers, () => this.transmit(board, offMs));
  }

  /** Sends a command and retransmits it until the supervisor responds. */
  private async transmit(board: number, offMs: number | null): Promise<void> {
    const { path, sid, timers } = this.options;
    const { clock } = this.detector;
    if (this.state === null || clock === null || this.isStopped) {
      throw new RelayError(
        `the supervisor at ${path} does not respond; check its power supply and cable`,
      );
    }
    const now = clock.estimateAt(timers.nowMs());
    const seq = this.nextSeq();
    const frame = encodeFrame(
      encodeCommand({
        from: sid,
        seq,
        boot: clock.boot,
        until: addMs(now, Math.min(COMMAND_TTL_MS, offMs ?? COMMAND_TTL_MS)),
        board,
        isOff: offMs !== null,
        back: offMs === null ? 0 : addMs(now, Math.ceil(offMs)),
      }),
    );
    const [minMs, maxMs] = BACKOFF_RANGE_MS;
    for (let attempt = 0; attempt <= RETRIES_MAX && !this.isStopped; attempt++) {
      if (attempt > 0) await this.sleep(minMs + this.random() * (maxMs - minMs));
      const response = this.line.send(frame) ? await this.awaitResponse(seq) : null;
      if (response?.kind === 'status') return;
      if (response !== null) {
        const reason =
          REFUSAL_REASONS.get(response.reason) ?? `reason ${response.reason}; update Picket`;
        throw new RelayError(`the supervisor at ${path} did not switch board ${board}: ${reason}`);
      }
    }
    throw new RelayError(
      `the supervisor at ${path} does not respond; check whether board ${board} was switched`,
    );
  }

  private awaitResponse(seq: number): Promise<SupervisorStatus | SupervisorRefusal | null> {
    return new Promise((resolve) => {
      const settle = (response: SupervisorStatus | SupervisorRefusal | null): void => {
        cancel();
        this.pending = null;
        resolve(response);
      };
      const cancel = this.options.timers.after(RESPONSE_TIMEOUT_MS, () => settle(null));
      this.pending = { seq, settle };
    });
  }

  private sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.options.timers.after(ms, resolve));
  }

  /** Never 0, because an unsolicited status (`to` 0, `seq` 0) would match a request of server 0. */
  private nextSeq(): number {
    this.seq = (this.seq % (2 ** 16 - 1)) + 1;
    return this.seq;
  }

  /** Sends a hello now and every half second. The supervisor responds immediately. */
  private sendHello(): void {
    this.cancelHello();
    if (this.isStopped) return;
    const seq = this.nextSeq();
    this.lastHello = { seq, atMs: this.options.timers.nowMs() };
    this.line.send(encodeFrame(encodeHello(this.options.sid, seq)));
    // Jitter keeps two host agents from colliding forever.
    const delayMs = HELLO_INTERVAL_MS * (0.9 + this.random() / 5);
    this.cancelHello = this.options.timers.after(delayMs, () => this.sendHello());
  }

  private handleMessage(message: SupervisorMessage): void {
    if (this.isStopped) return;
    this.receivedAtMs = this.options.timers.nowMs();
    if (message.kind === 'powerLoss') this.handlePowerLoss(message);
    else {
      if (message.kind === 'status') this.handleStatus(message);
      const isOurs = message.to === this.options.sid && message.seq === this.pending?.seq;
      if (isOurs) this.pending?.settle(message);
    }
    this.restartTimeout();
  }

  private handlePowerLoss(message: PowerLossMessage): void {
    const wasUnconfirmed = this.detector.needsConfirmation;
    if (this.detector.handlePowerLoss(message, this.receivedAtMs))
      this.options.onPowerLoss(message.board);
    else if (this.detector.needsConfirmation && !wasUnconfirmed) this.sendHello();
  }

  private handleStatus(status: SupervisorStatus): void {
    const { boot, errors, boards, to, seq } = status;
    const { lastHello: hello, receivedAtMs, options } = this;
    const isHelloResponse = to === options.sid && seq === hello.seq;
    if (to === options.sid && seq !== 0) this.lastResponseMs = receivedAtMs;
    const isFresh = isHelloResponse && receivedAtMs - hello.atMs < FRESH_MS;
    for (const board of this.detector.handleStatus(status, receivedAtMs, isFresh))
      options.onPowerLoss(board);
    // A status from an unknown incarnation may be stale; wait for the response to the next hello.
    if (this.detector.clock?.boot !== boot) return;
    this.state = { boot, errors, boards };
    this.options.onState?.(this.state);
  }

  private restartTimeout(): void {
    const { timers } = this.options;
    this.cancelTimeout();
    const deadlineMs = timers.nowMs() + TIMEOUT_MS;
    this.cancelTimeout = timers.after(TIMEOUT_MS, () => {
      // After a stall, wait again: messages that arrived meanwhile have not been read yet.
      if (timers.nowMs() - deadlineMs > STALL_MS) this.restartTimeout();
      else this.handleTimeout();
    });
  }

  private handleTimeout(): void {
    const { path, log, onState } = this.options;
    this.detector.reset();
    if (this.state === null) return;
    this.state = null;
    log.warn('the supervisor does not respond; check its power supply and cable', { path });
    onState?.(null);
  }
}
