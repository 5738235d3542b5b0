/** A fake systemd notification socket that prints the messages it receives. */
import { spawnSync } from 'node:child_process';
import path from 'node:path';
import { Program } from './processes.ts';
import { tempDir } from './temp-dir.ts';

/**
 * The listener is in Perl, because Node.js has no Unix datagram sockets. Like systemd, it closes
 * any file descriptors passed to it.
 */
const LISTENER = `use Socket;
$| = 1;
socket(S, AF_UNIX, SOCK_DGRAM, 0) or die;
bind(S, pack_sockaddr_un($ARGV[0] =~ s/^@/\\0/r)) or die;
print "listening\\n";
while (defined recv(S, $message, 4096, 0)) { print "$message\\n" }`;

/** Why the socket is unavailable, or undefined. */
export function notifySkipReason(): string | undefined {
  const isInstalled = ['systemd-notify', 'perl'].every((it) => {
    return spawnSync(it, ['--version'], { stdio: 'ignore' }).status === 0;
  });
  return isInstalled ? undefined : 'needs systemd-notify and perl';
}

export class NotifySocket {
  readonly listener: Program;
  private readonly address: string;

  /** An address that starts with @ is abstract. */
  static async listen(address = path.join(tempDir(), 'notify')): Promise<NotifySocket> {
    const socket = new NotifySocket(address);
    await socket.listener.waitFor(/listening/);
    return socket;
  }

  private constructor(address: string) {
    this.address = address;
    this.listener = new Program('perl', ['-e', LISTENER, this.address]);
  }

  /** The environment that systemd sets for a service with `WatchdogSec`. */
  environment(watchdogMs: number): Record<string, string> {
    return { NOTIFY_SOCKET: this.address, WATCHDOG_USEC: String(watchdogMs * 1000) };
  }

  async close(): Promise<void> {
    await this.listener.stop();
  }
}
