/** Process shutdown: on request, after a halt, on an uncaught error, or after a failed start. */
import process from 'node:process';
import { InvariantError } from '../../core/invariant.ts';
import type { Log } from '../../core/log-sink.ts';
import { errorMessage } from '../../core/system-error.ts';
import type { ServiceManager } from '../net/local/service-manager.ts';
import { ExitCode, exitCodeTable } from '../runtime/exit-codes.ts';
import { exitCodeOf } from '../runtime/halt.ts';
import { onStopSignal } from './signals.ts';

/** How long the process may linger after its work is done. */
const EXIT_DELAY_MS = 300;

/** Records why the process exits. The first `request` determines the exit code and the reason. */
export class Shutdown {
  readonly done: Promise<number>;
  isFault = false;
  isRequested = false;
  /** Set by SIGPWR, even during a shutdown, when the runtime no longer reacts to it. */
  isPowerFailing = false;
  /**
   * The reason to record in the fault history. A reason that could name a znode or a client is
   * replaced by the meaning of the exit code.
   */
  publicReason = 'the process exited';
  private resolve: (exitCode: number) => void = () => {};
  private readonly manager: ServiceManager | null;

  constructor(manager: ServiceManager | null) {
    this.manager = manager;
    this.done = new Promise((resolve) => {
      this.resolve = resolve;
    });
  }

  request(exitCode: number, reason: string): void {
    this.manager?.notifyExit(exitCode, reason);
    if (!this.isRequested) {
      const isPublic = exitCode === ExitCode.ok || exitCode === ExitCode.failStop;
      const meaning = exitCodeTable.find(({ code }) => code === exitCode)?.meaning;
      this.publicReason = isPublic ? reason : `${meaning} (exit code ${exitCode})`;
    }
    this.isRequested = true;
    this.isFault ||= exitCode !== ExitCode.ok;
    this.resolve(exitCode);
  }
}

export function shutDownOnSignal(shutdown: Shutdown): void {
  onStopSignal((signal) => shutdown.request(ExitCode.ok, `shutdown requested by ${signal}`));
}

/** Call when the work is done: an open socket or a pending lookup must not delay the exit. */
export function scheduleExit(): void {
  setTimeout(() => process.exit(), EXIT_DELAY_MS).unref();
}

/** Exits on an uncaught error, because a partly working server is worse than a stopped one. */
export function exitOnUncaughtError(log: Log, shutdown: Shutdown): void {
  const onError = (error: unknown): void => {
    const fields = error instanceof InvariantError ? error.fields : {};
    const text = error instanceof Error ? (error.stack ?? error.message) : String(error);
    log.error(`halting: ${text}`, { ...fields });
    shutdown.request(exitCodeOf(error), String(error));
    // Exit immediately: nothing that this process would still send can be trusted.
    process.exit(exitCodeOf(error));
  };
  process.once('uncaughtException', onError);
  process.once('unhandledRejection', onError);
}

/** Reports a startup error to systemd. Resolves when the process can exit. */
export async function reportFailedStart(
  manager: ServiceManager | null,
  exitCode: number,
  error: unknown,
): Promise<void> {
  if (manager === null) return;
  manager.notifyExit(exitCode, errorMessage(error));
  await manager.close();
}
