/**
 * The ways in which the process of a peer comes to its end: it was asked to, the peer has halted,
 * or nobody has caught an error.
 */
import process from 'node:process';
import { InvariantError } from '../core/invariant.ts';
import type { Log } from '../core/log-sink.ts';
import type { ServiceManager } from '../net/local/service-manager.ts';
import { ExitCode } from '../runtime/exit-codes.ts';
import { exitCodeOf } from '../runtime/halt.ts';
import { onStopSignal } from './signals.ts';

/** How long the process may go on after its work has ended. */
const LEFTOVER_TIMEOUT_MS = 300;

/** The first reason to end counts. */
export class Ending {
  readonly done: Promise<number>;
  /** Whether the process ends because of a fault. */
  isFault = false;
  hasEnded = false;
  private resolve: (exitCode: number) => void = () => {};
  private readonly manager: ServiceManager | null;

  constructor(manager: ServiceManager | null) {
    this.manager = manager;
    this.done = new Promise((resolve) => {
      this.resolve = resolve;
    });
  }

  end(exitCode: number, reason: string): void {
    this.manager?.ended(exitCode, reason);
    this.hasEnded = true;
    this.isFault ||= exitCode !== ExitCode.ok;
    this.resolve(exitCode);
  }
}

export function endBySignal(ending: Ending): void {
  onStopSignal((signal) => ending.end(ExitCode.ok, `asked to stop by ${signal}`));
}

/** Call it when the work has ended: an open socket or a pending lookup must not delay the exit. */
export function exitSoon(): void {
  setTimeout(() => process.exit(), LEFTOVER_TIMEOUT_MS).unref();
}

/** An error that nobody has caught ends the process: half a peer is worse than none. */
export function catchWhatNobodyCaught(log: Log, ending: Ending): void {
  const onError = (error: unknown): void => {
    const facts = error instanceof InvariantError ? error.facts : {};
    const text = error instanceof Error ? (error.stack ?? error.message) : String(error);
    log.error(`this peer stops: ${text}`, { ...facts });
    ending.end(exitCodeOf(error), String(error));
    // At once: nothing that this process would still send could be trusted.
    process.exit(exitCodeOf(error));
  };
  process.once('uncaughtException', onError);
  process.once('unhandledRejection', onError);
}
