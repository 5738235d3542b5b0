/** A power command in progress: it reports what it waits for, and another command can cancel it. */
import type { Cancel } from '../../../node/core/clock.ts';
import type { Order, Say } from './orders.ts';
import { inWords, type Workbench } from './workbench.ts';

/** Polls between two progress lines: ten seconds. */
const POLLS_PER_LINE = 20;

export class Job {
  readonly order: Order;
  readonly say: Say;
  /** Cancellation is a request: a step honors it only if that leaves no board halted. */
  isCancelled = false;
  /** The job was canceled after the shutdown request, while the board still responded. */
  isLeftRunning = false;
  private readonly bench: Workbench;
  private wake: () => void = () => undefined;

  constructor(order: Order, bench: Workbench, say: Say) {
    this.order = order;
    this.bench = bench;
    this.say = say;
  }

  /** `on` cancels an `off` or `cycle` of the same board, and `--now` any command for it. */
  yieldsTo({ sid, deed, isNow }: Order): boolean {
    return sid === this.order.sid && (isNow || (deed === 'on' && this.order.deed !== 'on'));
  }

  cancel(): void {
    this.isCancelled = true;
    this.wake();
  }

  /** Ends early on cancellation. */
  async pause(ms: number): Promise<void> {
    if (this.isCancelled) return;
    await new Promise<void>((resolve) => {
      const cancel = this.bench.clock.after(ms, resolve);
      this.wake = () => {
        cancel();
        resolve();
      };
    });
  }

  /** Reports `what` with the elapsed time while `work` runs, less often the longer it takes. */
  async during<Result>(what: string, work: () => Promise<Result>): Promise<Result> {
    const { clock, paces } = this.bench;
    const sinceMs = clock.nowMs();
    const intervalMs = POLLS_PER_LINE * paces.lookMs;
    const report = (): void => {
      const elapsedMs = clock.nowMs() - sinceMs;
      this.say(`After ${inWords(elapsedMs)}: ${what}`, true);
      cancel = clock.after(Math.max(intervalMs, elapsedMs / 10), report);
    };
    let cancel: Cancel = clock.after(intervalMs, report);
    try {
      return await work();
    } finally {
      cancel();
    }
  }
}

export function howToCancel(sid: number): string {
  return `To cancel, run \`picket power on ${sid}\`.`;
}
