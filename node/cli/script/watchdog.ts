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
import { type ProcessTree, SHELL, WATCHDOG_NAME } from '../../net/local/process-tree.ts';
import { CommandError } from '../common/command-error.ts';
import { describeTree, KILL_SCRIPT } from './kill-script.ts';

/**
 * A POSIX shell cannot read with a timeout. So each message is two lines, written at once: the
 * first wakes a subshell, which cancels the timer, and the second has the next timeout and the
 * state of the process tree. Unless it receives `dismissed`, the script kills the command on exit:
 * when the timer expires or fails, the pipe closes, or the shell cannot fork.
 */
const SCRIPT = `
trap '' HUP INT QUIT TERM USR1 USR2 PIPE
printf ${WATCHDOG_NAME} >/proc/self/comm
eval "$KILL_SCRIPT"
reader= tree=$1
trap 'kill -s KILL $reader; kill_tree $tree; wait' EXIT
sleep 0.001 || exit
exec 3<&0
echo ready
read -r _
while read -r seconds state; do
  if [ "$seconds" = dismissed ]; then trap - EXIT; exit; fi
  tree=$state
  sleep "$seconds" & timer=$!
  { read -r _ <&3; kill -s KILL "$timer"; } & reader=$!
  wait "$timer"
  [ $? -eq 137 ] || exit
  wait "$reader"
  reader=
done`;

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
    this.child = spawn(SHELL, ['-c', SCRIPT, 'picket-watchdog', describeTree(tree)], {
      stdio: ['pipe', 'pipe', 'ignore'],
      detached: true,
      // As an argument, the long script would clutter the output of `ps`.
      env: { ...process.env, PATH: `/usr/bin:/bin:${PATH}`, LC_ALL: 'C', KILL_SCRIPT },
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
