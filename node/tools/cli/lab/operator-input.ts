/** What the operator sends to a lab run: the Enter key, and signals such as Ctrl-C. */
import os from 'node:os';
import process from 'node:process';
import readline from 'node:readline';
import { BoardsError } from '../../lab/boards/boards.ts';

/** Wrappers such as npm and `timeout` deliver one signal twice. */
const DUPLICATE_MS = 500;

export class OperatorInput {
  private readonly controller = new AbortController();
  /** Aborted by an interrupt, with the exit code as its reason. */
  readonly signal = this.controller.signal;
  private end: (() => void) | undefined;
  private endedMs = Number.NEGATIVE_INFINITY;
  private hasRead = false;

  /** Repeating a signal after an interrupt kills this process, and a helper then cleans up. */
  handleSignals(): void {
    for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
      const onSignal = (): void => {
        // Ctrl-C also ends a reader such as `tee`, which must not cost the report.
        for (const stream of [process.stdout, process.stderr])
          stream.removeAllListeners('error').on('error', () => undefined);
        if (this.end !== undefined && name !== 'SIGHUP') {
          this.endedMs = performance.now();
          this.end();
        } else if (performance.now() - this.endedMs > DUPLICATE_MS) {
          process.off(name, onSignal);
          this.controller.abort(128 + os.constants.signals[name]);
        }
      };
      process.on(name, onSignal);
    }
  }

  /** Like `awaitEnter`, but SIGINT and SIGTERM also end the wait, so it needs no input. */
  async awaitEnd(signal: AbortSignal): Promise<void> {
    await new Promise<void>((resolve) => {
      this.end = resolve;
      signal.addEventListener('abort', () => resolve());
      this.awaitEnter(signal).then(resolve, () => undefined);
    });
    this.end = undefined;
  }

  /** Also resolves when `signal` is aborted. */
  awaitEnter(signal: AbortSignal): Promise<void> {
    const closedError = new BoardsError(
      'cannot prompt because standard input is closed: use a terminal',
    );
    if (signal.aborted) return Promise.resolve();
    if (process.stdin.readableEnded) return Promise.reject(closedError);
    this.hasRead = true;
    const lines = readline.createInterface({ input: process.stdin, terminal: false, signal });
    return new Promise((resolve, reject) => {
      lines.once('line', () => {
        resolve();
        lines.close();
      });
      // `nohup` leaves a standard input that cannot be read.
      lines.once('error', () => reject(closedError));
      lines.once('close', () => (signal.aborted ? resolve() : reject(closedError)));
    });
  }

  /** If stdin is a pipe, it would keep the process alive until the writer closes it. */
  close(): void {
    if (this.hasRead) process.stdin.destroy();
  }
}
