/**
 * How long the frames of clients may keep one turn of the event loop. A chunk of a few kilobytes
 * may hold a thousand requests that take a millisecond each; meanwhile this peer sends no
 * heartbeat. A request is never interrupted: the line says whether the next one may begin.
 * Connections that have to wait go on in a later turn, in the order in which they asked.
 */
import type { Timers } from '../../core/clock.ts';

const TURN_MS = 25;

export class TurnLine {
  private readonly timers: Timers;
  /** When the first frame of this turn began; null when none has. */
  private sinceMs: number | null = null;
  private waiting: (() => void)[] = [];
  private isServing = false;

  constructor(timers: Timers) {
    this.timers = timers;
  }

  /** Asked before each frame: true when the frame has to wait. */
  get isLong(): boolean {
    // A new connection does not overtake those that wait.
    if (this.waiting.length > 0 && !this.isServing) return true;
    const nowMs = this.timers.nowMs();
    if (this.sinceMs !== null) return nowMs - this.sinceMs > TURN_MS;
    this.sinceMs = nowMs;
    this.timers.afterTurn(() => {
      this.sinceMs = null;
    });
    return false;
  }

  /** Runs `action` in a later turn. */
  join(action: () => void): void {
    this.waiting.push(action);
    if (this.waiting.length === 1) this.timers.afterTurn(() => this.serve());
  }

  private serve(): void {
    const { waiting } = this;
    this.waiting = [];
    this.sinceMs = null;
    this.isServing = true;
    while (waiting.length > 0 && !this.isLong) waiting.shift()?.();
    this.isServing = false;
    const isIdle = this.waiting.length === 0;
    this.waiting = [...waiting, ...this.waiting];
    // An action that has joined meanwhile has already arranged the next turn.
    if (isIdle && waiting.length > 0) this.timers.afterTurn(() => this.serve());
  }
}
