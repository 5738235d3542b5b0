/** Runs calls on the same path one at a time, in order. */
import { type Deadline, until } from './deadline.ts';

export class PathQueue {
  /** By path: settles when all calls that are queued so far have left. */
  private readonly tails = new Map<string, Promise<void>>();

  /** `work` can call `leave` to let the next call start before it has finished. */
  async run<T>(
    path: string,
    deadline: Deadline,
    work: (leave: () => void) => Promise<T>,
  ): Promise<T> {
    const previous = this.tails.get(path);
    let leave = (): void => undefined;
    const left = new Promise<void>((resolve) => {
      leave = resolve;
    });
    const tail = previous?.then(() => left) ?? left;
    this.tails.set(path, tail);
    void tail.then(() => this.tails.get(path) === tail && this.tails.delete(path));
    try {
      if (previous !== undefined) await until(deadline, previous, path);
      return await work(leave);
    } finally {
      leave();
    }
  }
}
