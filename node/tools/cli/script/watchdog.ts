/**
 * A process that kills the user's command and its descendants when the wrapper (`picket lock`,
 * `elect` or `watch`) dies or stops extending a deadline. It is a shell script, because a second
 * Node.js process would take a noticeable part of a board's memory. It has its own process session,
 * so that it does not get the signals sent to the process group of the wrapper or the command.
 */
import { type ChildProcessByStdio, spawn } from 'node:child_process';
import { once } from 'node:events';
import process from 'node:process';
import type { Readable, Writable } from 'node:stream';
import { type ProcessTree, SHELL } from '../../../server/net/local/process-tree.ts';
import { CommandError } from '../../management/command/command-error.ts';
import { KILL_SCRIPT, WATCHDOG_SCRIPT } from './shell-scripts.js';

/** Timeouts are relative, so a send that takes longer than this is repeated with a new value. */
const SEND_MS_MAX = 25;
const NO_DEADLINE_MS = 1e12;

export class Watchdog {
  /** Resolves when the watchdog has exited, for any reason. */
  readonly exited: Promise<unknown>;
  private readonly child: ChildProcessByStdio<Writable, Readable, null>;
  private readonly tree: ProcessTree;
  private atMs = NO_DEADLINE_MS;

  static async start(tree: ProcessTree): Promise<Watchdog> {
    const watchdog = new Watchdog(tree);
    const ready = once(watchdog.child.stdout, 'data').then(() => true);
    if ((await Promise.race([ready, watchdog.exited])) === true) return watchdog;
    const requirement = `${SHELL}, and a sleep command that accepts fractional seconds`;
    throw new CommandError(`cannot start the watchdog: it needs ${requirement}`);
  }

  private constructor(tree: ProcessTree) {
    this.tree = tree;
    tree.onChange = () => this.killAt(this.atMs);
    // The command's PATH may lack the system's programs.
    const { PATH = '' } = process.env;
    // As arguments, the long scripts would clutter the output of `ps`.
    const scripts = { KILL_SCRIPT, WATCHDOG_SCRIPT };
    const args = ['-c', 'eval "$WATCHDOG_SCRIPT"', 'picket-watchdog', describeTree(tree)];
    this.child = spawn(SHELL, args, {
      stdio: ['pipe', 'pipe', 'ignore'],
      detached: true,
      env: { ...process.env, PATH: `/usr/bin:/bin:${PATH}`, LC_ALL: 'C', ...scripts },
    });
    this.exited = once(this.child, 'exit').catch(() => undefined);
    this.child.stdin.on('error', () => undefined);
  }

  /** `atMs` is a value of `performance.now()`. */
  killAt(atMs: number): void {
    this.atMs = atMs;
    for (;;) {
      const nowMs = performance.now();
      const seconds = (Math.max(0, atMs - nowMs) / 1000).toFixed(3);
      this.child.stdin.write(`\n${seconds} ${describeTree(this.tree)}\n`);
      if (performance.now() - nowMs <= SEND_MS_MAX) return;
    }
  }

  dismiss(): void {
    this.tree.onChange = undefined;
    this.child.stdin.end('\ndismissed\n');
    this.child.stdout.destroy();
    this.child.unref();
  }
}

/** The arguments of `kill_tree` in kill-tree.sh. */
export function describeTree(tree: ProcessTree): string {
  const { target, mark, owner, firstId, knownIds } = tree;
  if (owner === undefined) return `${target}`;
  const daemons = tree.options.allowDaemons ? 'keep' : 'kill';
  return [target, mark, owner.startTicks, owner.session, daemons, firstId, ...knownIds].join(' ');
}
