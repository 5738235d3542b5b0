/** Forwards signals to the running command. If none is running, a signal stops this process. */
import fs from 'node:fs';
import os from 'node:os';
import process from 'node:process';
import { isatty } from 'node:tty';
import type { ProcessTree } from '../../../server/net/local/process-tree.ts';

/** Only these always mean "stop". Commands often use other signals to reload or print status. */
const STOPPING: readonly NodeJS.Signals[] = ['SIGTERM', 'SIGINT'];
const INTERRUPTING: readonly NodeJS.Signals[] = [...STOPPING, 'SIGHUP', 'SIGQUIT'];
/** Without a listener, SIGUSR1 would open Node.js's debugging port. */
const FORWARDED: readonly NodeJS.Signals[] = [...INTERRUPTING, 'SIGUSR1', 'SIGUSR2'];

export class Signals {
  /** The signal that asked this process to exit. */
  stopSignal: NodeJS.Signals | undefined;
  private readonly controller = new AbortController();
  private readonly forwarded = new Set<NodeJS.Signals>();
  private send: ((signal: NodeJS.Signals) => void) | undefined;

  constructor(ignoresHangup: boolean) {
    for (const signal of FORWARDED) {
      if (signal !== 'SIGHUP' || !ignoresHangup) process.on(signal, () => this.receive(signal));
    }
    // At exit, Node.js aborts if it cannot restore the settings of a terminal that has hung up.
    const terminals = [0, 1, 2].filter(isatty);
    process.on('exit', () => {
      for (const fd of terminals) if (!isatty(fd)) fs.closeSync(fd);
    });
  }

  /** Aborted by a signal only while no command runs: a running command decides when to exit. */
  get interrupted(): AbortSignal {
    return this.controller.signal;
  }

  /**
   * Forwards signals until `exited` resolves to an exit code. Signals that need not mean "stop" go
   * to all descendants only if they have ended the command: a supervisor's workers may not expect
   * them. With `sharesTerminal`, the signals that the terminal sends are not sent a second time.
   */
  async forward(
    tree: ProcessTree,
    exited: Promise<number>,
    sharesTerminal = false,
  ): Promise<number> {
    this.send = (signal) => {
      const isFromKeyboard = sharesTerminal && (signal === 'SIGINT' || signal === 'SIGQUIT');
      if (STOPPING.includes(signal)) tree.signal(signal, isFromKeyboard);
      else if (!isFromKeyboard) tree.signalCommand(signal);
    };
    this.forwarded.clear();
    const exitCode = await exited;
    this.send = undefined;
    if (this.stopSignal !== undefined) return exitCode;
    this.stopSignal = INTERRUPTING.find(
      (signal) => this.forwarded.has(signal) && exitCodeOf(null, signal) === exitCode,
    );
    if (this.stopSignal !== undefined) tree.signal(this.stopSignal);
    return exitCode;
  }

  /** Call last. Re-raises SIGINT: a shell aborts its script only if SIGINT killed the child. */
  reraiseIfInterrupted(exitCode: number): number {
    if (this.stopSignal === 'SIGINT' && exitCode === exitCodeOf(null, 'SIGINT')) {
      process.removeAllListeners('SIGINT').kill(process.pid, 'SIGINT');
    }
    return exitCode;
  }

  private receive(signal: NodeJS.Signals): void {
    if (this.send !== undefined) {
      if (STOPPING.includes(signal)) this.stopSignal = signal;
      this.forwarded.add(signal);
      this.send(signal);
    } else if (INTERRUPTING.includes(signal)) {
      this.stopSignal = signal;
      this.controller.abort();
    }
  }
}

/** The exit code as a shell reports it: 128 plus the number of the signal, if there is one. */
export function exitCodeOf(code: number | null, signal?: NodeJS.Signals | null): number {
  return signal ? 128 + os.constants.signals[signal] : (code ?? 0);
}
