/** Lets a number of tasks run at a time; the others wait in order. */
import { PendingQueue } from '../core/pending-queue.ts';

export class Gate {
  private free: number;
  /** At most one for each open request, which the port limits. */
  private readonly waiting = new PendingQueue<() => void>();

  constructor(atOnce: number) {
    this.free = atOnce;
  }

  async pass<T>(task: () => Promise<T>): Promise<T> {
    if (this.free > 0) this.free -= 1;
    else await new Promise<void>((resolve) => this.waiting.push(resolve));
    try {
      return await task();
    } finally {
      const next = this.waiting.shift();
      if (next === undefined) this.free += 1;
      else next();
    }
  }
}
