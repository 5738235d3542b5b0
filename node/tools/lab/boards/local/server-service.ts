/** Runs one server process with the start and stop rules of `deploy/systemd/picket.service`. */

import type { ChildProcess } from 'node:child_process';
import process from 'node:process';
import { errorMessage } from '../../../../core/system-error.ts';
import { ExitCode } from '../../../../server/runtime/exit-codes.ts';
import type { BoardCondition } from '../preload/messages.ts';

const RESTART_MS = 2000;
const STOP_MS_MAX = 30_000;
const NO_RESTART_EXITS: readonly (number | string)[] = [
  ExitCode.ok,
  ExitCode.invalidInvocation,
  ExitCode.journalDamaged,
  ExitCode.journalIo,
  ExitCode.cardFailed,
];

/** Freezing a server suspends it with SIGSTOP, which Windows lacks. */
export const CAN_FREEZE = process.platform !== 'win32';

export interface ServerHandlers {
  readonly launch: () => ChildProcess;
  /** See `BoardsOptions.rebootMs`. */
  readonly rebootMs?: number | undefined;
  readonly onExit: (exitStatus: number | string, isRequested: boolean) => void;
}

export class ServerService {
  private readonly handlers: ServerHandlers;
  private child: ChildProcess | null = null;
  private exitPromise: Promise<void> = Promise.resolve();
  private shouldRun = false;
  private isFrozen = false;
  private restartTimer: NodeJS.Timeout | undefined;

  constructor(handlers: ServerHandlers) {
    this.handlers = handlers;
  }

  get pid(): number | undefined {
    return this.child?.pid;
  }

  start(): void {
    clearTimeout(this.restartTimer);
    this.shouldRun = true;
    if (this.child !== null) return;
    const child = this.handlers.launch();
    this.child = child;
    if (this.isFrozen) this.freeze(true);
    this.exitPromise = new Promise<number | string>((resolve) => {
      child.once('exit', (code, signal) => resolve(signal ?? code ?? ExitCode.unexpected));
      child.on('error', ({ message }) => resolve(message));
    }).then((exitStatus) => this.handleExit(exitStatus));
  }

  async stop(signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    clearTimeout(this.restartTimer);
    this.shouldRun = false;
    this.signal(signal);
    const timer = setTimeout(() => this.signal('SIGKILL'), STOP_MS_MAX);
    await this.exitPromise;
    clearTimeout(timer);
  }

  freeze(isFrozen: boolean): void {
    if (CAN_FREEZE && (isFrozen || this.isFrozen)) this.signal(isFrozen ? 'SIGSTOP' : 'SIGCONT');
    this.isFrozen = isFrozen;
  }

  signal(signal: NodeJS.Signals): void {
    this.child?.kill(signal);
  }

  sendCondition(condition: BoardCondition): void {
    if (this.child?.connected) this.child.send(condition, () => undefined);
  }

  private handleExit(exitStatus: number | string): void {
    this.child = null;
    const { rebootMs } = this.handlers;
    if (this.shouldRun && (rebootMs !== undefined || !NO_RESTART_EXITS.includes(exitStatus))) {
      this.restartTimer = setTimeout(() => this.restartProcess(), rebootMs ?? RESTART_MS);
    }
    this.handlers.onExit(exitStatus, !this.shouldRun);
  }

  private restartProcess(): void {
    try {
      this.start();
    } catch (error) {
      this.handleExit(errorMessage(error));
    }
  }
}
