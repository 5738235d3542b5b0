/** A FIFO semaphore that limits the number of concurrent tasks. */
import { PendingQueue } from '../../core/pending-queue.ts';

export class Semaphore {
  private permits: number;
  /** Needs no limit of its own, because the registry's HTTP port limits the open requests. */
  private readonly waiters = new PendingQueue<() => void>();

  constructor(concurrency: number) {
    this.permits = concurrency;
  }

  async run<T>(task: () => Promise<T>): Promise<T> {
    if (this.permits > 0) this.permits -= 1;
    else await new Promise<void>((resolve) => this.waiters.push(resolve));
    try {
      return await task();
    } finally {
      const next = this.waiters.shift();
      if (next === undefined) this.permits += 1;
      else next();
    }
  }
}
