/** A queue that runs operations on the boards one at a time. */
import { addDiskRemedy, BoardsError } from './boards.ts';

export class OperationQueue {
  isClosed = false;
  private last: Promise<unknown> = Promise.resolve();

  run<T>(step: () => Promise<T>): Promise<T> {
    if (this.isClosed) return Promise.reject(new BoardsError('the run is over'));
    const result = this.last.then(step).catch((error) => Promise.reject(addDiskRemedy(error)));
    this.last = result.catch(() => undefined);
    return result;
  }

  /** Rejects new operations and resolves when the queued ones have finished. */
  async close(): Promise<void> {
    this.isClosed = true;
    await this.last;
  }
}
