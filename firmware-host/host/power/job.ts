/** A running power command. It reports its progress, and another command can cancel it. */
import type { Cancel } from '../../../node/core/clock.ts';
import type { PowerCommand, ReportProgress } from './protocol.ts';
import { inWords, type SwitchContext } from './switch-context.ts';

/** The number of poll intervals between two progress reports (ten seconds by default). */
const POLLS_PER_LINE = 20;

export class PowerJob {
  readonly order: PowerCommand;
  readonly report: ReportProgress;
  /** Cancellation is cooperative: a step ignores it if stopping would leave the board halted. */
  isCanceled = false;
  /** The job was canceled after the shutdown request, while the board still responded. */
  isLeftRunning = false;
  private readonly context: SwitchContext;
  private wake: () => void = () => undefined;

  constructor(order: PowerCommand, context: SwitchContext, say: ReportProgress) {
    this.order = order;
    this.context = context;
    this.report = say;
  }

  /** Whether the given command preempts this one. `on` preempts `off` and `cycle`; `--now`, any. */
  yieldsTo({ sid, deed, isNow }: PowerCommand): boolean {
    return sid === this.order.sid && (isNow || (deed === 'on' && this.order.deed !== 'on'));
  }

  cancel(): void {
    this.isCanceled = true;
    this.wake();
  }

  /** Sleeps for `ms`, or until the job is canceled. */
  async pause(ms: number): Promise<void> {
    if (this.isCanceled) return;
    await new Promise<void>((resolve) => {
      const cancel = this.context.clock.after(ms, resolve);
      this.wake = () => {
        cancel();
        resolve();
      };
    });
  }

  /** Runs `work` and periodically reports its progress, at growing intervals. */
  async during<Result>(what: string, work: () => Promise<Result>): Promise<Result> {
    const { clock, timeouts: paces } = this.context;
    const sinceMs = clock.nowMs();
    const intervalMs = POLLS_PER_LINE * paces.pollMs;
    const report = (): void => {
      const elapsedMs = clock.nowMs() - sinceMs;
      this.report(`After ${inWords(elapsedMs)}: ${what}`, true);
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
