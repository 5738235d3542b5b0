/**
 * A leader that is about to stop: it has asked to hand leadership over, and waits until another
 * peer leads, for a limited time.
 */
import type { Clock } from '../core/clock.ts';
import type { Role } from '../core/zab/outputs.ts';

/** With a quorum, an election takes milliseconds; without one, waiting does not help. */
const PATIENCE_MS = 1500;

export class SteppingDown {
  /** Resolves when another peer leads, or patience is over. */
  readonly done: Promise<void>;
  private finish: () => void = () => {};

  constructor(clock: Clock) {
    this.done = new Promise((resolve) => {
      const cancel = clock.after(PATIENCE_MS, resolve);
      this.finish = () => {
        cancel();
        resolve();
      };
    });
  }

  entered(role: Role): void {
    if (role === 'following' || role === 'observing') this.finish();
  }
}
