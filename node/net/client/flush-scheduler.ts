/**
 * Decides which connections hand their replies to their sockets at the end of a turn. Each costs a
 * system call, and one change may be told to thousands of clients. Then it takes several turns, and
 * a connection with something new to send does not wait behind all of those.
 */
import type { Timers } from '../../core/clock.ts';

export interface Flushable {
  flush(): void;
}

/**
 * Takes some 15 ms on a Raspberry Pi 4. Each turn flushes so many new connections, and so many that
 * wait.
 */
const FLUSHES_A_TURN = 256;

export class FlushLine {
  private readonly timers: Pick<Timers, 'afterTurn'>;
  /** Connections added in this turn; `waiting` has those of earlier turns. */
  private fresh: Flushable[] = [];
  private waiting: Flushable[] = [];
  private isDue = false;

  constructor(timers: Pick<Timers, 'afterTurn'>) {
    this.timers = timers;
  }

  /** Called once for a connection until it is flushed. */
  add(connection: Flushable): void {
    this.fresh.push(connection);
    this.schedule();
  }

  private schedule(): void {
    if (this.isDue) return;
    this.isDue = true;
    this.timers.afterTurn(this.flush);
  }

  private readonly flush = (): void => {
    this.isDue = false;
    const { fresh, waiting } = this;
    this.fresh = [];
    this.waiting = [];
    for (const connections of [waiting, fresh]) {
      for (const connection of connections.splice(0, FLUSHES_A_TURN)) connection.flush();
      if (connections.length > 0) this.waiting = [...this.waiting, ...connections];
    }
    if (this.waiting.length > 0) this.schedule();
  };
}
