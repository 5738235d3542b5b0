/** Three worker processes that run every recipe on one ensemble, each behind its own link. */
import { type ChildProcess, fork } from 'node:child_process';
import path from 'node:path';
import { connect } from '../../../../node/client/library/index.ts';
import { ZooKeeperClient } from '../../../../node/client/session/zookeeper-client.ts';
import { errorMessage } from '../../../../node/core/system-error.ts';
import { ApacheEnsemble } from '../../../helpers/apache/apache.ts';
import { ClientLink } from '../../../helpers/clients/client-link.ts';
import { claimPorts } from '../../../helpers/net/ports.ts';
import type { Ensemble, ServerLine } from '../../../helpers/servers/ensemble.ts';
import { PicketEnsemble } from '../../../helpers/servers/picket.ts';
import { QuorumProxy } from '../../../helpers/servers/quorum-proxy.ts';
import { hasShippedTimeouts, unlessShipped } from '../../../helpers/servers/timeouts.ts';
import { killOnExit, until } from '../../../helpers/system/processes.ts';
import { checkHolds, checkState } from './checkers.ts';
import { type Command, LOCKS, type Message, SESSION_TIMEOUT_MS } from './history.ts';

/** The limit for servers and workers to start, and to stop working. */
const START_MS = 180_000;
const CONVERGENCE_MS = 5 * SESSION_TIMEOUT_MS;

export type ServerKind = 'picket' | 'apache';

/** Servers with a proxy before each quorum port. They may still be starting. */
export interface Site {
  readonly ensemble: Ensemble;
  readonly proxies: ReadonlyMap<number, QuorumProxy>;
  stop(): Promise<void>;
}

export interface TrialOptions {
  readonly seed: number;
  /** Default: worker.js. */
  readonly program?: string;
  /** The limit for each step of progress. */
  readonly waitMs: number;
}

export async function startSite(kind: ServerKind, count = 3): Promise<Site> {
  const ports = await claimPorts(count);
  const proxies = new Map<number, QuorumProxy>();
  const quorumPortOf = ({ sid, quorumPort }: ServerLine): number => {
    const port = ports[sid - 1] ?? 0;
    if (!proxies.has(sid)) proxies.set(sid, new QuorumProxy(port, quorumPort));
    return port;
  };
  const closeProxies = (): void => {
    for (const proxy of proxies.values()) proxy.close();
  };
  // With an explicit interval, the recipes' parents come and go during a trial.
  const config = [
    `maxSessionTimeout=${SESSION_TIMEOUT_MS}`,
    'znode.container.checkIntervalMs=1000',
  ];
  // A deposed leader must not find out by a timeout. With the shipped ones, suite.ts deposes none.
  const limits = hasShippedTimeouts ? {} : { syncLimit: 600, initLimit: 40 };
  const noHeartbeats = unlessShipped(
    'picket.heartbeat.intervalMs=0',
    'picket.leader.stallLimitMs=0',
  );
  const options = { quorumPortOf, config, ...limits, wait: false };
  const ensemble = await (kind === 'apache'
    ? ApacheEnsemble.start(count, options)
    : PicketEnsemble.start(count, { ...options, config: [...config, ...noHeartbeats] }));
  return { ensemble, proxies, stop: () => ensemble.stop().finally(closeProxies) };
}

export class Worker {
  readonly link: ClientLink;
  readonly messages: Message[] = [];
  private readonly child: ChildProcess;

  constructor(link: ClientLink, program: string, args: readonly string[]) {
    this.link = link;
    this.child = fork(program, args, { execArgv: [] });
    killOnExit(this.child);
    this.child.on('message', (message: Message) => this.messages.push(message));
    this.child.on('error', (error) => this.messages.push({ type: 'error', text: error.message }));
  }

  /** The messages of a type, from an index on. */
  received<Type extends Message['type']>(type: Type, from = 0): (Message & { type: Type })[] {
    return this.messages
      .slice(from)
      .filter((it): it is Message & { type: Type } => it.type === type);
  }

  send(command: Command): void {
    this.child.send(command);
  }

  signal(signal: NodeJS.Signals): void {
    this.child.kill(signal);
  }
}

export class Trial {
  readonly site: Site;
  readonly workers: readonly Worker[];
  private readonly chroot: string;
  private readonly waitMs: number;

  static async start(site: Site, options: TrialOptions): Promise<Trial> {
    const { seed, program = path.join(import.meta.dirname, 'worker.js') } = options;
    const chroot = `/trial-${crypto.randomUUID()}`;
    const zk = await connect(`${site.ensemble.connectString}${chroot}`, { timeoutMs: START_MS });
    const paths = ['/fence', '/pair/a', '/pair/b'];
    await Promise.all(paths.map((it) => zk.create(it, '', { parents: true }))).finally(() =>
      zk.close(),
    );
    const ports = site.ensemble.servers.map(({ clientPort }) => clientPort);
    const workers = [1, 2, 3].map(async (number) => {
      const link = await ClientLink.open(ports);
      const args = [`w${number}`, `${link.connectString}${chroot}`, `${seed + number}`];
      return new Worker(link, program, args);
    });
    return new Trial(site, await Promise.all(workers), chroot, options.waitMs);
  }

  private constructor(site: Site, workers: readonly Worker[], chroot: string, waitMs: number) {
    this.site = site;
    this.workers = workers;
    this.chroot = chroot;
    this.waitMs = waitMs;
  }

  /** Runs the recipes under the fault, lets them come to rest, and returns all violations. */
  async run(fault: (trial: Trial) => Promise<void>): Promise<string[]> {
    const { workers } = this;
    await until('the workers', START_MS, () =>
      workers.every((it) => it.received('ready').length > 0),
    );
    for (const worker of workers) worker.messages.splice(0, Infinity, { type: 'ready' });
    const violations: string[] = [];
    for (const worker of workers) worker.send('work');
    try {
      await fault(this);
      await this.awaitTurns(workers);
    } catch (error) {
      violations.push(`progress: ${errorMessage(error)}`);
    }
    for (const worker of workers) {
      worker.link.interfere = () => undefined;
      worker.link.heal();
      worker.signal('SIGCONT');
      worker.send('rest');
    }
    await until('rest', START_MS, () => workers.every((it) => it.received('resting').length > 0));
    return [
      ...violations,
      ...checkHolds(workers.flatMap((it) => it.received('hold').map(({ hold }) => hold))),
      ...(await this.awaitConvergence()),
      ...workers.flatMap((it) => it.received('violation').map(({ text }) => text)),
      ...workers.flatMap((it) => it.received('error').map(({ text }) => `error: ${text}`)),
    ];
  }

  wait<T>(what: string, condition: () => Promise<T | false | undefined> | T | false): Promise<T> {
    return until(what, this.waitMs, condition);
  }

  /** Waits until each of the workers has newly acquired each lock. */
  async awaitTurns(workers: readonly Worker[], type: 'acquired' | 'kept' = 'acquired') {
    const starts = workers.map(({ messages }) => messages.length);
    await this.wait(`every lock to be ${type}`, () =>
      workers.every((worker, index) => {
        const turns = worker.received(type, starts[index]);
        return LOCKS.every((name) => turns.some(({ lock }) => lock === name));
      }),
    );
  }

  stop(): void {
    for (const worker of this.workers) {
      worker.signal('SIGKILL');
      worker.link.close();
    }
  }

  private async awaitConvergence(): Promise<string[]> {
    const connectString = `${this.site.ensemble.connectString}${this.chroot}`;
    const client = new ZooKeeperClient({ connectString });
    const updates = this.workers.flatMap((it) => it.received('update').map(({ update }) => update));
    const readReport = (worker: Worker) => {
      const from = worker.messages.length;
      worker.send('report');
      return this.wait('a report', () => worker.received('report', from)[0] ?? false);
    };
    try {
      await client.connect();
      const endMs = Date.now() + CONVERGENCE_MS;
      return await until('convergence', Number.POSITIVE_INFINITY, async () => {
        const reports = await Promise.all(this.workers.map(readReport));
        const violations = await checkState(client, reports, updates);
        return (violations.length === 0 || Date.now() > endMs) && violations;
      });
    } finally {
      await client.close();
    }
  }
}
