/**
 * Schedules socket writes at the end of each event-loop iteration. Each write is a system call, and
 * one change may notify thousands of clients. Such a fan-out is spread over several iterations, and
 * newer replies do not queue behind all of it.
 */
import type { Timers } from '../../core/clock.ts';

export interface Flushable {
  flush(): void;
}

/** Each iteration flushes up to this many new connections and this many carried-over ones. */
const FLUSHES_PER_ITERATION = 256;

export class FlushScheduler {
  private readonly timers: Pick<Timers, 'afterIteration'>;
  /** Connections added in this iteration; `waiting` holds those carried over from earlier ones. */
  private fresh: Flushable[] = [];
  private waiting: Flushable[] = [];
  private isDue = false;

  constructor(timers: Pick<Timers, 'afterIteration'>) {
    this.timers = timers;
  }

  /** Call at most once per connection between flushes. */
  add(connection: Flushable): void {
    this.fresh.push(connection);
    this.schedule();
  }

  private schedule(): void {
    if (this.isDue) return;
    this.isDue = true;
    this.timers.afterIteration(this.flush);
  }

  private readonly flush = (): void => {
    this.isDue = false;
    const { fresh, waiting } = this;
    this.fresh = [];
    this.waiting = [];
    for (const connections of [waiting, fresh]) {
      for (const connection of connections.splice(0, FLUSHES_PER_ITERATION)) connection.flush();
      if (connections.length > 0) this.waiting = [...this.waiting, ...connections];
    }
    if (this.waiting.length > 0) this.schedule();
  };
}
