/** Runs the client loops of a course workload while the scenario injects faults. */
import type { Stage } from '../workload.ts';

export class Loops {
  private readonly stage: Stage;
  private readonly running: Promise<void>[] = [];
  private isStopped = false;

  constructor(stage: Stage) {
    this.stage = stage;
  }

  repeat(pauseMs: number, turn: () => Promise<unknown>): void {
    const loop = (async (): Promise<void> => {
      while (!this.isStopped && !this.stage.signal.aborted) {
        await turn();
        await this.stage.pause(pauseMs);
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
