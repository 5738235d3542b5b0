/**
 * Owns the directory and the processes of one lab run. A guardian process starts before anything is
 * created, and cleans up if this process exits without calling `close`.
 */
import { type ChildProcess, type StdioOptions, spawn } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { BoardsError } from '../boards.ts';
import { type Command, programFile } from '../commands.ts';
import { waitForExit } from '../wait-for-exit.ts';
import { clearOwnRun } from './clean.ts';
import { RUN_MARKER_ENV } from './marked-processes.ts';
import { newRunName } from './run-name.ts';
import { runsDirectory } from './trust.ts';

export class GuardedRun {
  readonly dir: string;
  private readonly guardian: ChildProcess;
  private readonly guardianExit: Promise<unknown>;
  private closed: Promise<void> | undefined;

  static async open(): Promise<GuardedRun> {
    const run = new GuardedRun(path.join(runsDirectory(), newRunName()));
    try {
      const isReady = once(run.guardian, 'message').then(() => true);
      if ((await Promise.race([isReady, run.guardianExit])) !== true) {
        throw new BoardsError("the lab's cleanup process failed to start: reinstall Picket");
      }
      fs.mkdirSync(run.dir, { mode: 0o700 });
    } catch (error) {
      run.guardian.kill('SIGKILL');
      throw error;
    }
    return run;
  }

  private constructor(dir: string) {
    this.dir = dir;
    this.guardian = spawn(process.execPath, [programFile('guardian'), dir], {
      stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
      detached: true,
      windowsHide: true,
    });
    this.guardianExit = once(this.guardian, 'exit');
  }

  /** The child gets a separate process group, so that Ctrl-C reaches only the lab. */
  spawn(
    [program, ...args]: Command,
    stdio: StdioOptions,
    env: NodeJS.ProcessEnv = {},
  ): ChildProcess {
    if (this.closed !== undefined) throw new BoardsError('the run is over');
    return spawn(program, args, {
      stdio,
      env: { ...process.env, ...env, [RUN_MARKER_ENV]: path.basename(this.dir) },
      detached: process.platform !== 'win32',
    });
  }

  /**
   * Runs a command, which inherits `fds` from descriptor 3 on. On failure, rejects with
   * "cannot <description>" and the program's stderr.
   */
  async execute(description: string, command: Command, ...fds: number[]): Promise<void> {
    const { isOk, stderr } = await waitForExit(
      this.spawn(command, ['ignore', 'pipe', 'pipe', ...fds]),
    );
    if (!isOk) throw new BoardsError(`cannot ${description}: ${stderr.trim()}`);
  }

  /** Cleans up and, like the guardian, prints any remaining manual steps to stderr. */
  close(): Promise<void> {
    this.closed ??= this.clear();
    return this.closed;
  }

  private async clear(): Promise<void> {
    try {
      await clearOwnRun(this.dir);
    } finally {
      this.guardian.kill('SIGKILL');
      await this.guardianExit;
    }
  }
}
