/**
 * Sends notifications to systemd without a socket from the launcher. Node.js cannot open a Unix
 * datagram socket, so a small shell runs `systemd-notify` for each line. It exits when we do.
 */
import { type ChildProcessByStdio, spawn } from 'node:child_process';
import type { Writable } from 'node:stream';
import type { Log } from '../../../core/log-sink.ts';

/** The shell ignores the signals that systemd sends the service, so it can send the last lines. */
const SHELL = `trap '' TERM INT HUP QUIT PWR USR1 USR2;
command -v systemd-notify >/dev/null || exit 127;
while read -r line; do systemd-notify "$line"; done;
exit 0`;
/** `systemctl status` shows the command line of every process, so the script is in a variable. */
const SHELL_ARGUMENTS = ['-c', 'eval $NOTIFY', 'picket-notify'];
/** How long an exit waits for the last messages to be sent. */
const CLOSE_TIMEOUT_MS = 2000;
/** Messages are dropped while this many bytes are queued for a hung `systemd-notify`. */
const BACKLOG_BYTES_MAX = 64 * 1024;

export class NotifyShell {
  private readonly shell: ChildProcessByStdio<Writable, null, null>;
  private readonly exited: Promise<unknown>;

  constructor(log: Log, env: NodeJS.ProcessEnv) {
    const shell = spawn('sh', SHELL_ARGUMENTS, {
      env: { ...env, NOTIFY: SHELL },
      stdio: ['pipe', 'ignore', 'ignore'],
    });
    const logFailure = (): void => {
      log.error('cannot notify systemd: install systemd-notify, or use Type=exec');
    };
    shell.once('error', logFailure);
    shell.once('exit', (code) => {
      if (code !== 0) logFailure();
    });
    // The `error` and `exit` handlers above report the failure.
    shell.stdin.on('error', () => undefined);
    shell.unref();
    this.shell = shell;
    this.exited = new Promise((resolve) => shell.once('close', resolve));
  }

  send(line: string): void {
    const { stdin } = this.shell;
    if (stdin.writable && stdin.writableLength < BACKLOG_BYTES_MAX) stdin.write(`${line}\n`);
  }

  /** Resolves when all messages have been sent to systemd, or after two seconds. */
  close(): Promise<void> {
    this.shell.stdin.end();
    return new Promise((resolve) => {
      // The timer also keeps the process alive. After it fires, the shell finishes by itself.
      const timer = setTimeout(resolve, CLOSE_TIMEOUT_MS);
      void this.exited.then(() => resolve(clearTimeout(timer)));
    });
  }
}
