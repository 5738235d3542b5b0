/**
 * The supervisor as specified in `hw/protocol.md`. It monitors each board's 5 V supply and reports
 * to both connected host agents. It may reset, go silent or send late.
 */
import { encodeFrame, FrameReader } from '../../../firmware-host/serial/frames.ts';
import { BOARDS_MAX, decodeItems, encodeItems } from '../../../firmware-host/serial/messages.ts';
import type { Prng } from '../../../node/core/prng.ts';
import type { Timeline } from '../../helpers/sim/virtual-time.ts';

export const SUPERVISOR_FAULTS = ['resets', 'is silent', 'is late'] as const;
export type SupervisorFault = (typeof SUPERVISOR_FAULTS)[number];

const VERSION = 1;
const HELLO = 1;
const STATUS = 16;
const FELL = 17;
const UNSEEN = 0;
const POWERED = 1;
const FALLEN = 2;
const COPIES = 3;

const STATUS_MS = 500;
/** The supervisor detects a power loss after two readings of each of six boards. */
const DETECTION_MS_MAX = 2;
/** Power must be stable for this long to count as restored. */
const POWER_STABLE_MS = 50;
const LATE_MS_MAX = 3000;
/** A ceramic resonator is accurate to half a percent. */
const RATE_SPREAD = 0.005;

export interface SupervisorWires {
  readonly time: Timeline;
  readonly prng: Prng;
  /** Whether the board has power. */
  readonly hasPower: (board: number) => boolean;
  /** Sends to all connected host agents. */
  readonly send: (bytes: Uint8Array) => void;
}

export class SimSupervisor {
  private readonly connections: SupervisorWires;
  private readonly rate: number;
  /** 0 while the supervisor is down. */
  private boot = 0;
  private startedMs = 0;
  private states: number[] = [];
  private silences = 0;
  private lateMs = 0;

  constructor(connections: SupervisorWires) {
    this.connections = connections;
    this.rate = 1 + ((connections.prng.below(2001) - 1000) / 1000) * RATE_SPREAD;
  }

  start(): void {
    const { time, prng } = this.connections;
    this.boot = 1 + prng.below(2 ** 32 - 1);
    this.startedMs = time.nowMs;
    this.states = Array.from({ length: BOARDS_MAX }, () => UNSEEN);
    for (let board = 1; board <= BOARDS_MAX; board += 1) this.powerReturned(board);
    const { boot } = this;
    const sendStatus = (): void => {
      if (this.boot !== boot) return;
      this.sendStatusFrame(0, 0);
      time.at(time.nowMs + STATUS_MS, sendStatus);
    };
    sendStatus();
  }

  /** Returns the function that heals the fault. */
  begin(fault: SupervisorFault): () => void {
    switch (fault) {
      case 'resets':
        this.boot = 0;
        return () => this.start();
      case 'is silent':
        this.silences += 1;
        return () => {
          this.silences -= 1;
        };
      case 'is late':
        this.lateMs = this.connections.prng.below(LATE_MS_MAX);
        return () => {
          this.lateMs = 0;
        };
    }
  }

  heal(): void {
    this.silences = 0;
    this.lateMs = 0;
    if (this.boot === 0) this.start();
  }

  /** Creates the frame reader for one host agent's cable. */
  newReader(): FrameReader {
    return new FrameReader((bytes) => {
      const items = decodeItems(bytes);
      const [, kind, from = 0, seq = 0] = items ?? [];
      if (kind === HELLO) this.sendStatusFrame(from, seq);
      return items !== null;
    });
  }

  powerLost(board: number): void {
    this.schedule(this.connections.prng.below(DETECTION_MS_MAX * 16) / 16, () => {
      if (this.connections.hasPower(board) || this.states[board - 1] !== POWERED) return;
      this.states[board - 1] = FALLEN;
      const { boot, now } = this;
      for (let count = 0; count < COPIES; count += 1) {
        this.send([VERSION, FELL, boot, count, board, now]);
      }
    });
  }

  powerReturned(board: number): void {
    this.schedule(POWER_STABLE_MS, () => {
      if (this.connections.hasPower(board)) this.states[board - 1] = POWERED;
    });
  }

  private get now(): number {
    return Math.floor((this.connections.time.nowMs - this.startedMs) * this.rate);
  }

  private sendStatusFrame(to: number, seq: number): void {
    const boards = this.states.flatMap((state) => [state, state === POWERED ? 5000 : 0, 0]);
    this.send([VERSION, STATUS, to, seq, this.boot, this.now, 0, ...boards]);
  }

  private send(items: readonly number[]): void {
    if (this.boot === 0 || this.silences > 0) return;
    const frame = encodeFrame(encodeItems(items));
    if (this.lateMs === 0) this.connections.send(frame);
    else this.schedule(this.lateMs, () => this.connections.send(frame));
  }

  /** Schedules an action, which is dropped if the supervisor resets first. */
  private schedule(delayMs: number, action: () => void): void {
    const { time } = this.connections;
    const { boot } = this;
    time.at(time.nowMs + delayMs, () => {
      if (this.boot === boot) action();
    });
  }
}
