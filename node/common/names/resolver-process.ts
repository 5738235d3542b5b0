/**
 * Runs the system resolver in a child process. The child uses as much memory as any Node.js
 * process, so it exits when it is idle.
 */
import type { ChildProcess } from 'node:child_process';

/** The child ignores signals sent to the whole service: a stopping server still needs DNS. */
const PROGRAM = `process.title = 'picket-resolver';
for (const name of ['TERM', 'INT', 'HUP', 'QUIT', 'USR1', 'USR2', 'PWR']) {
  process.on('SIG' + name, () => {});
}
const end = () => process.kill(process.pid, 'SIGKILL');
process.on('disconnect', end).on('error', end).on('message', ({ id, host }) => {
  require('node:dns').promises.lookup(host, { all: true }).then(
    (found) => process.send({ id, found: found.map((it) => it.address) }),
    ({ code }) => process.send({ id, code }),
  );
});`;
/**
 * The child's thread pool size. libuv uses at most half of the pool for lookups, and slow lookups
 * of offline boards must not occupy all of those threads.
 */
const THREADS = 64;
const IDLE_MS = 30_000;

export type Lookup = (name: string) => Promise<readonly string[]>;
type Reply = { id: number } & ({ found: string[] } | { code: string });

/** The child starts with the first lookup. */
export function createChildLookup(fallback: Lookup, idleMs = IDLE_MS): Lookup {
  const resolver = new Resolver(fallback, idleMs);
  return (name) => resolver.lookUp(name);
}

class Resolver {
  private readonly fallback: Lookup;
  /** Each callback receives its reply, or null if the child has failed. */
  private readonly pending = new Map<number, (reply: Reply | null) => void>();
  private child: ChildProcess | null = null;
  private lastId = 0;
  private readonly idleTimer: NodeJS.Timeout;

  constructor(fallback: Lookup, idleMs: number) {
    this.fallback = fallback;
    this.idleTimer = setTimeout(() => this.stopIfIdle(), idleMs).unref();
  }

  async lookUp(host: string): Promise<readonly string[]> {
    const reply = await this.request(host).catch(() => null);
    // If the child failed, look up in this process: a slow exit is better than unreachable peers.
    if (reply === null) return await this.fallback(host);
    if ('found' in reply) return reply.found;
    throw Object.assign(new Error(reply.code), { code: reply.code });
  }

  private async request(host: string): Promise<Reply | null> {
    this.child ??= this.start();
    this.lastId += 1;
    const id = this.lastId;
    this.child.send({ id, host });
    const reply = await new Promise<Reply | null>((resolve) => this.pending.set(id, resolve));
    this.pending.delete(id);
    this.idleTimer.refresh();
    return reply;
  }

  private stopIfIdle(): void {
    const { child } = this;
    if (this.pending.size > 0) return;
    this.child = null;
    if (child?.connected === true) child.disconnect();
  }

  private start(): ChildProcess {
    const { spawn } = process.getBuiltinModule('node:child_process');
    const child = spawn(process.execPath, ['-e', PROGRAM], {
      env: { ...process.env, NODE_OPTIONS: '', UV_THREADPOOL_SIZE: String(THREADS) },
      stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
      windowsHide: true,
    });
    const onFailure = (): void => {
      if (this.child !== child) return;
      this.child = null;
      if (child.connected) child.disconnect();
      for (const resolve of this.pending.values()) resolve(null);
    };
    child.on('error', onFailure).on('exit', onFailure);
    child.on('message', (reply: Reply) => this.pending.get(reply.id)?.(reply));
    child.unref();
    child.channel?.unref();
    return child;
  }
}
