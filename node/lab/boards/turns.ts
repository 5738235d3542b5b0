/** Runs steps one after the other: one pair of hands works on the boards. */
import { BoardsError, explained } from './boards.ts';

export class Turns {
  isClosed = false;
  private last: Promise<unknown> = Promise.resolve();

  take<T>(step: () => Promise<T>): Promise<T> {
    if (this.isClosed) return Promise.reject(new BoardsError('the run is over'));
    const result = this.last.then(step).catch((error) => Promise.reject(explained(error)));
    this.last = result.catch(() => undefined);
    return result;
  }

  /** Takes no more steps, and resolves when those that were taken are done. */
  async close(): Promise<void> {
    this.isClosed = true;
    await this.last;
  }
}
