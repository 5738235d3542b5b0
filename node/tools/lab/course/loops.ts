/** Runs the client loops of a course workload while the scenario injects faults. */
import type { WorkloadContext } from '../workload.ts';

export class ClientLoops {
  private readonly context: WorkloadContext;
  private readonly running: Promise<void>[] = [];
  private isStopped = false;

  constructor(context: WorkloadContext) {
    this.context = context;
  }

  repeat(intervalMs: number, iteration: () => Promise<unknown>): void {
    const loop = (async (): Promise<void> => {
      while (!this.isStopped && !this.context.signal.aborted) {
        await iteration();
        await this.context.sleep(intervalMs);
      }
    })();
    // `stop` rethrows failures. Until then, an unhandled rejection would crash the process.
    loop.catch(() => undefined);
    this.running.push(loop);
  }

  /** Waits for each loop to finish its current iteration. */
  async stop(): Promise<void> {
    this.isStopped = true;
    await Promise.all(this.running);
  }
}
