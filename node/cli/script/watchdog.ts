/**
 * A process that kills the user's command when the wrapper (`picket lock` or `picket elect`) dies
 * or stops extending a deadline. It is a shell script, because a second Node.js process would take
 * a noticeable part of a board's memory. It has its own process session, so that it does not get
 * the signals sent to the process group of the wrapper or the command.
 *
 * The watchdog must never kill a reused pid. The command's pid cannot be reused until the wrapper
 * has reaped it and its process group is empty. At that point, the wrapper dismisses the watchdog.
 */
import { type ChildProcessByStdio, spawn } from 'node:child_process';
import { once } from 'node:events';
import process from 'node:process';
import type { Readable, Writable } from 'node:stream';
import { Failure } from './failure.ts';

export const SHELL = '/bin/sh';

/**
 * A POSIX shell cannot read with a timeout. So each message is two lines, written at once: the
 * first wakes a subshell, which cancels the timer, and the second is the next timeout. Unless it
 * receives `dismissed`, the script kills the command on exit: when the timer expires or fails, the
 * pipe closes, or the shell cannot fork.
 */
const SCRIPT = `
trap '' HUP INT QUIT TERM USR1 USR2 PIPE
reader=
trap 'kill -s KILL -- "$1" $reader; wait' EXIT
sleep 0.001 || exit
exec 3<&0
echo ready
read -r _
while read -r seconds; do
  if [ "$seconds" = dismissed ]; then trap - EXIT; exit; fi
  sleep "$seconds" & timer=$!
  { read -r _ <&3; kill -s KILL "$timer"; } & reader=$!
  wait "$timer"
  [ $? -eq 137 ] || exit
  wait "$reader"
  reader=
done`;

/** Timeouts are relative, so a send that takes longer than this is repeated with a new value. */
const SEND_MS_MAX = 25;

export class Watchdog {
  /** Resolves when the watchdog has exited, for any reason. */
  readonly exited: Promise<unknown>;
  private readonly child: ChildProcessByStdio<Writable, Readable, null>;

  /** `target` is an argument for `kill`: a pid, or a negated process group id. */
  static async start(target: number): Promise<Watchdog> {
    const watchdog = new Watchdog(target);
    const ready = once(watchdog.child.stdout, 'data').then(() => true);
    if ((await Promise.race([ready, watchdog.exited])) === true) return watchdog;
    const requirement = `${SHELL}, and a sleep command that accepts fractional seconds`;
    throw new Failure(`cannot start the watchdog: it needs ${requirement}`);
  }

  private constructor(target: number) {
    // The command's PATH may lack the system's programs.
    const { PATH = '' } = process.env;
    this.child = spawn(SHELL, ['-c', SCRIPT, 'picket-watchdog', `${target}`], {
      stdio: ['pipe', 'pipe', 'ignore'],
      detached: true,
      env: { ...process.env, PATH: `/usr/bin:/bin:${PATH}`, LC_ALL: 'C' },
    });
    this.exited = once(this.child, 'exit').catch(() => undefined);
    this.child.stdin.on('error', () => undefined);
  }

  /** `atMs` is a value of `performance.now()`. */
  killAt(atMs: number): void {
    for (;;) {
      const nowMs = performance.now();
      this.child.stdin.write(`\n${(Math.max(0, atMs - nowMs) / 1000).toFixed(3)}\n`);
      if (performance.now() - nowMs <= SEND_MS_MAX) return;
    }
  }

  dismiss(): void {
    this.child.stdin.end('\ndismissed\n');
    this.child.stdout.destroy();
    this.child.unref();
  }
}
