/** A FIFO semaphore that limits the number of concurrent tasks. */
import { PendingQueue } from '../core/pending-queue.ts';

export class Semaphore {
  private free: number;
  /** Bounded by the port's limit on open requests. */
  private readonly waiting = new PendingQueue<() => void>();

  constructor(concurrency: number) {
    this.free = concurrency;
  }

  async run<T>(task: () => Promise<T>): Promise<T> {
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
