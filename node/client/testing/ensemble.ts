/** Implements `TestEnsemble`. */
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import type { Client, ConnectOptions } from '../library/api.ts';
import {
  badArguments,
  CONNECT_RULES,
  checkOptions,
  checkPath,
  integer,
  type Rules,
  STRING,
} from '../library/arguments.ts';
import { connect, isError, PicketError } from '../library/index.ts';
import { parseSrvr } from '../session/srvr-response.ts';
import { ClientProxy } from './client-proxy.ts';
import { HOST, type PortBlock, reservePorts } from './ports.ts';
import { ServerProcess } from './server-process.ts';
import type { EnsembleOptions, TestClientOptions, TestEnsemble } from './testing-api.ts';

const PORTS_PER_SERVER = 3;
const SESSION_TIMEOUT_MS_DEFAULT = 4_000;
/** Generous, because test machines are often overloaded. */
const WAIT_MS = 60_000;
const POLL_MS = 25;
/** `start` fails on this log warning, because a test would otherwise not reveal a mistyped key. */
const UNKNOWN_KEY_WARNING = /\S+ is not a Picket or ZooKeeper key.*/;
const RULES: Rules = {
  servers: integer(1, 7),
  config: ['an array of zoo.cfg lines', (value) => Array.isArray(value) && value.every(STRING[1])],
};
const CONFIG = [
  // Short ticks expire sessions promptly. initLimit and syncLimit are raised to compensate.
  'tickTime=100',
  'initLimit=200',
  'syncLimit=100',
  'maxSessionTimeout=60000',
  `clientPortAddress=${HOST}`,
  'maxClientCnxns=0',
  'admin.enableServer=false',
  '4lw.commands.whitelist=*',
  'picket.trial=true',
];

export class ProcessEnsemble implements TestEnsemble {
  private readonly ports: PortBlock;
  private readonly servers: ServerProcess[] = [];
  private readonly proxies = new Map<Client, ClientProxy>();
  private dir: string | undefined;
  private closing: Promise<void> | undefined;

  static async start(options: EnsembleOptions): Promise<TestEnsemble> {
    checkOptions(options, RULES);
    const { servers: count = 3, config = [] } = options;
    const ensemble = new ProcessEnsemble(await reservePorts(count * PORTS_PER_SERVER));
    try {
      await ensemble.startServers(count, config);
    } catch (error) {
      await ensemble.close();
      throw error;
    }
    return ensemble;
  }

  private constructor(ports: PortBlock) {
    this.ports = ports;
  }

  get connectString(): string {
    return this.servers.map(({ clientPort }) => `${HOST}:${clientPort}`).join(',');
  }

  async connect(options: TestClientOptions = {}): Promise<Client> {
    checkOptions(options, { ...CONNECT_RULES, chroot: STRING });
    const { chroot = '/', sessionTimeoutMs = SESSION_TIMEOUT_MS_DEFAULT, ...given } = options;
    // The variables of the developer's shell are meant for another ensemble.
    const others = { ...given, login: given.login ?? [], tls: given.tls ?? false };
    checkPath(chroot);
    this.expectOpen();
    if (chroot !== '/') await this.createChroot(chroot, others);
    const proxy = new ClientProxy();
    let client: Client | undefined;
    try {
      const servers = await proxy.open(this.servers.map(({ clientPort }) => clientPort));
      // Disable server discovery: a direct connection would bypass the proxy, so `cut` would fail.
      const connectOptions = { ...others, sessionTimeoutMs, learnServers: false };
      client = await connect(servers + chroot, connectOptions);
      if (chroot !== '/') await client.sync();
      this.expectOpen();
    } catch (error) {
      await client?.close();
      proxy.close();
      throw error;
    }
    this.proxies.set(client, proxy);
    return client;
  }

  cut(client: Client): void {
    this.proxyOf(client).cut();
  }

  async restore(client: Client): Promise<void> {
    this.proxyOf(client).restore();
    // Send a request, because `client.state` may still be `connected` after the server hung up.
    await client.stat('/zookeeper', { timeoutMs: WAIT_MS });
  }

  async expire(client: Client): Promise<void> {
    this.cut(client);
    const { sessionId, sessionTimeoutMs } = client;
    if (client.state === 'closed') throw new PicketError('Closed');
    if (sessionId !== null) {
      // Closing the session from outside would be faster, but it would delete a lock's znode
      // before its holder learns that the lock is lost, which a real expiry never does.
      const isGone = async (): Promise<boolean> => {
        if (client.sessionId === sessionId) return false;
        const dumps = await this.queryAll('dump');
        return !dumps.some((dump) => dump.includes(sessionId));
      };
      await this.until('the session to expire', isGone, WAIT_MS + 2 * sessionTimeoutMs);
    }
    await this.restore(client);
  }

  async leader(): Promise<number> {
    let id = 0;
    await this.until('a leader', async () => {
      if (!this.hasMajority) {
        throw badArguments('there can be no leader without a majority; restart a server first');
      }
      const reports = (await this.queryAll('srvr')).map(parseSrvr);
      id = 1 + reports.findIndex(({ role }) => role === 'leading');
      return id > 0;
    });
    return id;
  }

  async killLeader(): Promise<number> {
    const id = await this.leader();
    await this.kill(id);
    return id;
  }

  async kill(id: number): Promise<void> {
    await this.serverOf(id).kill();
  }

  async restart(id: number): Promise<void> {
    const server = this.serverOf(id);
    await server.kill();
    this.expectOpen();
    // A concurrent call may have started it.
    if (!server.isRunning) server.start();
    await this.until(`server ${id} to start`, async () => {
      const report = await server.query('srvr');
      return this.hasMajority ? parseSrvr(report).mode !== undefined : report !== '';
    });
  }

  log(id: number): string {
    return this.serverOf(id).log;
  }

  close(): Promise<void> {
    this.closing ??= this.stop();
    return this.closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  private get hasMajority(): boolean {
    return 2 * this.servers.filter(({ isRunning }) => isRunning).length > this.servers.length;
  }

  private async startServers(count: number, extraConfig: readonly string[]): Promise<void> {
    const dir = fs.mkdtempSync(path.join(os.tmpdir(), 'picket-testing-'));
    this.dir = dir;
    const ports = Array.from({ length: count }, (_, i) => this.ports.first + i * PORTS_PER_SERVER);
    const members = ports.map((port, i) => `server.${i + 1}=${HOST}:${port + 1}:${port + 2}`);
    const config = [...CONFIG, ...extraConfig, ...(count > 1 ? members : [])];
    this.servers.push(...ports.map((port, i) => new ServerProcess(dir, i + 1, port, config)));
    for (const server of this.servers) server.start();
    await this.until('the servers to start', async () => {
      return (await this.queryAll('srvr')).every((report) => parseSrvr(report).mode !== undefined);
    });
    const [warning] = UNKNOWN_KEY_WARNING.exec(this.log(1)) ?? [];
    if (warning !== undefined) throw badArguments(`config: ${warning}`);
  }

  /** Leaves out the client's `acl`, so that clients with other logins can share the chroot. */
  private async createChroot(chroot: string, options: ConnectOptions): Promise<void> {
    const { login, sasl, tls, signal } = options;
    const client = await connect(this.connectString, {
      login,
      sasl,
      tls,
      signal,
      timeoutMs: WAIT_MS,
    });
    try {
      await client.create(chroot, '', { parents: true });
    } catch (error) {
      if (!isError(error, 'NodeExists')) throw error;
    } finally {
      await client.close();
    }
  }

  private async stop(): Promise<void> {
    for (const proxy of this.proxies.values()) proxy.restore();
    await Promise.allSettled([...this.proxies.keys()].map((client) => client.close()));
    for (const proxy of this.proxies.values()) proxy.close();
    await Promise.all(this.servers.map((server) => server.kill()));
    this.ports.release();
    if (this.dir !== undefined) fs.rmSync(this.dir, { recursive: true, force: true });
  }

  private queryAll(word: string): Promise<string[]> {
    return Promise.all(this.servers.map((server) => server.query(word)));
  }

  private async until(
    what: string,
    condition: () => Promise<boolean>,
    timeoutMs = WAIT_MS,
  ): Promise<void> {
    const deadlineMs = performance.now() + timeoutMs;
    for (this.expectOpen(); !(await condition()); this.expectOpen()) {
      if (performance.now() > deadlineMs) {
        throw new PicketError('Timeout', { detail: `waited ${timeoutMs} ms for ${what}` });
      }
      await delay(POLL_MS);
    }
  }

  private serverOf(id: number): ServerProcess {
    this.expectOpen();
    const server = this.servers.find((it) => it.id === id);
    if (server !== undefined) return server;
    throw badArguments(`the server id must be an integer from 1 to ${this.servers.length}`);
  }

  private proxyOf(client: Client): ClientProxy {
    this.expectOpen();
    const proxy = this.proxies.get(client);
    if (proxy !== undefined) return proxy;
    throw badArguments("the client must come from this ensemble's connect()");
  }

  private expectOpen(): void {
    if (this.closing === undefined) return;
    throw new PicketError('Closed', { detail: 'the ensemble is closed' });
  }
}
