/** Runs one server process with the start and stop rules of `deploy/systemd/picket.service`. */

import type { ChildProcess } from 'node:child_process';
import process from 'node:process';
import { errorMessage } from '../../../core/system-error.ts';
import { ExitCode } from '../../../runtime/exit-codes.ts';
import type { Condition } from '../preload/messages.ts';

const RESTART_MS = 2000;
const STOP_MS_MAX = 30_000;
const NO_RESTART: readonly (number | string)[] = [
  ExitCode.ok,
  ExitCode.invalidInvocation,
  ExitCode.journalDamaged,
  ExitCode.journalIo,
  ExitCode.cardFailed,
];

export const CAN_FREEZE = process.platform !== 'win32';

export interface ServerHandlers {
  readonly launch: () => ChildProcess;
  readonly onEnded: (how: number | string, isRequested: boolean) => void;
}

export class ServerService {
  private readonly handlers: ServerHandlers;
  private child: ChildProcess | null = null;
  private ended: Promise<void> = Promise.resolve();
  private isWanted = false;
  private isFrozen = false;
  private restart: NodeJS.Timeout | undefined;

  constructor(handlers: ServerHandlers) {
    this.handlers = handlers;
  }

  start(): void {
    clearTimeout(this.restart);
    this.isWanted = true;
    if (this.child !== null) return;
    const child = this.handlers.launch();
    this.child = child;
    if (this.isFrozen) this.freeze(true);
    this.ended = new Promise<number | string>((resolve) => {
      child.once('exit', (code, signal) => resolve(signal ?? code ?? ExitCode.unexpected));
      child.on('error', ({ message }) => resolve(message));
    }).then((how) => this.afterExit(how));
  }

  async stop(signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    clearTimeout(this.restart);
    this.isWanted = false;
    this.signal(signal);
    const timer = setTimeout(() => this.signal('SIGKILL'), STOP_MS_MAX);
    await this.ended;
    clearTimeout(timer);
  }

  freeze(isFrozen: boolean): void {
    if (CAN_FREEZE && (isFrozen || this.isFrozen)) this.signal(isFrozen ? 'SIGSTOP' : 'SIGCONT');
    this.isFrozen = isFrozen;
  }

  signal(signal: NodeJS.Signals): void {
    this.child?.kill(signal);
  }

  sendCondition(condition: Condition): void {
    if (this.child?.connected) this.child.send(condition, () => undefined);
  }

  private afterExit(how: number | string): void {
    this.child = null;
    if (this.isWanted && !NO_RESTART.includes(how)) {
      this.restart = setTimeout(() => this.startAgain(), RESTART_MS);
    }
    this.handlers.onEnded(how, !this.isWanted);
  }

  private startAgain(): void {
    try {
      this.start();
    } catch (error) {
      this.afterExit(errorMessage(error));
    }
  }
}
