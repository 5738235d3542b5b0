/**
 * One `picket server` child process of `picket up`. It runs in a separate process group, so Ctrl-C
 * reaches only `picket up`, which then stops the servers gracefully. Windows has neither process
 * groups nor signals, so there the servers share the console and receive its Ctrl-C directly.
 */

import { type ChildProcess, spawn } from 'node:child_process';
import fs from 'node:fs';
import { PRIVATE_FILE_MODE } from '../../../storage/log/private-files.ts';
import type { ServerPlan } from './plan.ts';

/** On Windows, how long a server may take to react to Ctrl-C before it is killed. */
const CONSOLE_STOP_MS = 3000;

export interface ExitStatus {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

export class ServerChild {
  readonly server: ServerPlan;
  /** Resolves when the process has exited or failed to start. */
  readonly ended: Promise<ExitStatus>;
  private readonly child: ChildProcess;
  private hasExited = false;

  /** Starts `command` and appends its output to the server's log. */
  constructor(server: ServerPlan, command: readonly string[]) {
    this.server = server;
    const [program = '', ...args] = command;
    const log = fs.openSync(server.logFile, 'a', PRIVATE_FILE_MODE);
    this.child = spawn(program, args, {
      stdio: ['ignore', log, log],
      detached: process.platform !== 'win32',
    });
    fs.closeSync(log);
    this.ended = new Promise((resolve) => {
      const onExit = (code: number | null, signal: NodeJS.Signals | null): void => {
        this.hasExited = true;
        resolve({ code, signal });
      };
      this.child.once('exit', onExit);
      this.child.once('error', () => onExit(null, null));
    });
  }

  get pid(): number {
    return this.child.pid ?? 0;
  }

  get isRunning(): boolean {
    return !this.hasExited;
  }

  requestStop(): void {
    if (process.platform !== 'win32') this.signal('SIGTERM');
    else setTimeout(() => this.signal('SIGKILL'), CONSOLE_STOP_MS).unref();
  }

  signal(signal: NodeJS.Signals): void {
    if (!this.hasExited) this.child.kill(signal);
  }
}
