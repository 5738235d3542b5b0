/** The work that the clients of a demonstration repeat while the scenario's faults strike. */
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
    // `stop` reports a failure. Unhandled until then, it would end the process.
    loop.catch(() => undefined);
    this.running.push(loop);
  }

  /** Lets each loop finish its turn. */
  async stop(): Promise<void> {
    this.isStopped = true;
    await Promise.all(this.running);
  }
}
