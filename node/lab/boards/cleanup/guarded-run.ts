/**
 * The folder and the processes of one run. Its guardian is started before anything is made, and
 * clears the run away if this process ends without `close`.
 */
import { type ChildProcess, type StdioOptions, spawn } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { BoardsError } from '../boards.ts';
import { type Command, programFile } from '../commands.ts';
import { finished } from '../finished.ts';
import { clearOwnRun } from './clean.ts';
import { MARK } from './marked-processes.ts';
import { newRunName } from './run-name.ts';
import { runsDirectory } from './trust.ts';

export class GuardedRun {
  readonly dir: string;
  private readonly guardian: ChildProcess;
  private readonly guardianEnded: Promise<unknown>;
  private closed: Promise<void> | undefined;

  static async open(): Promise<GuardedRun> {
    const run = new GuardedRun(path.join(runsDirectory(), newRunName()));
    try {
      const isReady = once(run.guardian, 'message').then(() => true);
      if ((await Promise.race([isReady, run.guardianEnded])) !== true) {
        throw new BoardsError("the lab's guardian does not start: install Picket again");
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
    this.guardianEnded = once(this.guardian, 'exit');
  }

  /** In a process group of its own, so that Ctrl-C reaches the lab alone. */
  spawn(
    [program, ...args]: Command,
    stdio: StdioOptions,
    env: NodeJS.ProcessEnv = {},
  ): ChildProcess {
    if (this.closed !== undefined) throw new BoardsError('the run is over');
    return spawn(program, args, {
      stdio,
      env: { ...process.env, ...env, [MARK]: path.basename(this.dir) },
      detached: process.platform !== 'win32',
    });
  }

  /** Rejects with "cannot WHAT" and the program's own words. */
  async execute(what: string, command: Command): Promise<void> {
    const { isOk, stderr } = await finished(this.spawn(command, ['ignore', 'pipe', 'pipe']));
    if (!isOk) throw new BoardsError(`cannot ${what}: ${stderr.trim()}`);
  }

  /** What is left for the user to do goes to standard error, as it does from the guardian. */
  close(): Promise<void> {
    this.closed ??= this.clear();
    return this.closed;
  }

  private async clear(): Promise<void> {
    try {
      await clearOwnRun(this.dir);
    } finally {
      this.guardian.kill('SIGKILL');
      await this.guardianEnded;
    }
  }
}
