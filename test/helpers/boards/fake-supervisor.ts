/**
 * A fake supervisor that follows `hw/protocol.md`. Unlike the real firmware, it can be made to stop
 * responding, restart, or send garbage and stale messages.
 */
import { encodeFrame, FrameReader } from '../../../firmware-host/serial/frames.ts';
import { decodeItems, encodeItems } from '../../../firmware-host/serial/messages.ts';
import type { SerialCable } from './serial-cable.ts';

const POWERED = 1;
const POWER_LOST = 2;
const OFF = 3;

export class FakeSupervisor {
  boot = 1000;
  /** Ignores all input and sends no responses. */
  isUnresponsive = false;
  /** The number of commands that it will ignore. */
  commandsToIgnore = 0;
  readonly states = [POWERED, POWERED, POWERED, POWERED, POWERED, 4];
  /** When each hello arrived. */
  readonly helloTimesMs: number[] = [];
  /** All commands received, executed or not: the fields after `from`. */
  readonly commands: number[][] = [];
  /** The executed commands as [board, isOff]. A retransmitted command appears once. */
  readonly switched: [number, number][] = [];
  private readonly cable: SerialCable;
  private readonly nowMs: () => number;
  private startedMs: number;
  private lastSeq = -1;
  private readonly timers: NodeJS.Timeout[] = [];

  constructor(cable: SerialCable, nowMs = () => performance.now()) {
    this.cable = cable;
    this.nowMs = nowMs;
    this.startedMs = nowMs();
    const reader = new FrameReader((bytes) => {
      const items = decodeItems(bytes);
      if (items !== null && !this.isUnresponsive) this.handleMessage(items);
      return items !== null;
    });
    cable.onData = (bytes) => reader.push(bytes);
  }

  get now(): number {
    return Math.floor(this.nowMs() - this.startedMs);
  }

  /** A restart switches all boards on. */
  restart(): void {
    this.boot += 1;
    this.startedMs = this.nowMs();
    this.states.fill(POWERED, 0, 5);
  }

  reportPowerLoss(board: number, now = this.now, boot = this.boot): void {
    this.states[board - 1] = POWER_LOST;
    for (const count of [0, 1, 2]) this.send([1, 17, boot, count, board, now]);
  }

  sendStatus(to = 0, seq = 0): void {
    const boards = this.states.flatMap((state) => [state, state === POWERED ? 5000 : 0, 0]);
    this.send([1, 16, to, seq, this.boot, this.now, 0, ...boards]);
  }

  send(items: readonly number[]): void {
    this.cable.send(encodeFrame(encodeItems(items)));
  }

  private restorePower(board: number): void {
    this.states[board - 1] = POWERED;
  }

  private handleMessage([, kind, from = 0, seq = 0, ...rest]: readonly number[]): void {
    if (kind === 1) {
      this.helloTimesMs.push(this.nowMs());
      this.sendStatus(from, seq);
    }
    if (kind !== 2) return;
    this.commands.push([seq, ...rest]);
    if (this.commandsToIgnore > 0) {
      this.commandsToIgnore -= 1;
      return;
    }
    const [boot, expiresAt = 0, board = 0, isOff = 0, restoreAt = 0] = rest;
    const reason = boot !== this.boot ? 1 : expiresAt < this.now ? 2 : 0;
    if (reason !== 0) return this.send([1, 18, from, seq, this.boot, this.now, reason]);
    this.states[board - 1] = isOff === 1 ? OFF : POWERED;
    if (seq !== this.lastSeq) this.switched.push([board, isOff]);
    this.lastSeq = seq;
    clearTimeout(this.timers[board]);
    if (isOff === 1)
      this.timers[board] = setTimeout(() => this.restorePower(board), restoreAt - this.now);
    this.timers[board]?.unref();
    this.sendStatus(from, seq);
  }
}
