/**
 * Moves name lookups into a child process. `getaddrinfo` cannot be canceled, and Node.js waits for
 * it before exiting, even in `process.exit`. With an unresponsive name server, or the `.local` name
 * of an offline board, that takes many seconds. The child uses as much memory as any Node.js
 * process, so it runs only while there are lookups.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import dns, { type LookupAddress, type LookupOptions } from 'node:dns';
import fs from 'node:fs';
import net from 'node:net';
import process from 'node:process';
import { promisify } from 'node:util';

/** The child ignores signals sent to the whole service: a stopping server still needs DNS. */
const PROGRAM = `process.title = 'picket-resolver';
for (const name of ['TERM', 'INT', 'HUP', 'QUIT', 'USR1', 'USR2', 'PWR']) {
  process.on('SIG' + name, () => {});
}
const end = () => process.kill(process.pid, 'SIGKILL');
process.on('disconnect', end).on('error', end).on('message', ({ id, host, options }) => {
  require('node:dns').promises.lookup(host, options).then(
    (found) => process.send({ id, found }),
    (error) => process.send({ id, error: { ...error, message: error.message } }),
  );
});`;
/**
 * The child's thread pool size. libuv uses at most half of the pool for lookups, and slow lookups
 * of offline boards must not occupy all of those threads.
 */
const THREADS = 16;
const IDLE_MS = 30_000;

type LookupResult = LookupAddress | LookupAddress[];
type Lookup = (host: string, options: LookupOptions) => Promise<LookupResult>;
type Callback = (error: Error | null, found?: string | LookupAddress[], family?: number) => void;
type Reply = { id: number } & ({ found: LookupResult } | { error: { message: string } });

/** Patches `dns.lookup` and `dns.promises.lookup`, so that libraries and `fetch` are covered. */
export function moveLookupsToChild(idleMs = IDLE_MS): void {
  const inProcessLookup: Lookup = dns.promises.lookup;
  const callbackLookup = dns.lookup;
  const resolver = new Resolver(inProcessLookup, idleMs);
  const lookup: Lookup = async (host, options = {}) => {
    const isLocal = net.isIP(host) !== 0 || host === 'localhost' || (await isInHostsFile(host));
    return await (isLocal ? inProcessLookup(host, options) : resolver.lookup(host, options));
  };
  Object.assign(dns.promises, { lookup });
  Object.assign(dns, {
    lookup: (host: string, ...rest: [Callback] | [LookupOptions | number, Callback]): void => {
      if (!host || net.isIP(host) !== 0) return Reflect.apply(callbackLookup, dns, [host, ...rest]);
      const [options, callback] = rest.length === 1 ? [{}, rest[0]] : rest;
      lookup(host, typeof options === 'number' ? { family: options } : options).then((found) => {
        if (Array.isArray(found)) callback(null, found);
        else callback(null, found.address, found.family);
      }, callback);
    },
  });
}

/** Names in /etc/hosts resolve without a name server, so they do not need the child process. */
export async function isInHostsFile(host: string): Promise<boolean> {
  const text = await promisify(fs.readFile)('/etc/hosts', 'latin1').catch(() => '');
  return text.replace(/#.*/g, '').split(/\s+/).includes(host);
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

  async lookup(host: string, options: LookupOptions): Promise<LookupResult> {
    const reply = await this.request(host, options).catch(() => null);
    // If the child failed, look up in this process: a slow exit is better than unreachable peers.
    if (reply === null) return await this.fallback(host, options);
    if ('found' in reply) return reply.found;
    throw Object.assign(new Error(reply.error.message), reply.error);
  }

  private async request(host: string, options: LookupOptions): Promise<Reply | null> {
    this.child ??= this.start();
    this.lastId += 1;
    const id = this.lastId;
    this.child.send({ id, host, options });
    // Like a lookup in this process, a pending one keeps the event loop alive. Referencing only the
    // IPC channel is not enough, because it closes before a killed child's `exit` event.
    this.child.ref();
    const reply = await new Promise<Reply | null>((resolve) => this.pending.set(id, resolve));
    this.pending.delete(id);
    if (this.pending.size === 0) this.child?.unref();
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
    child.channel?.unref();
    return child;
  }
}
