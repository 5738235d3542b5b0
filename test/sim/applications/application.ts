/** A program that uses the library's recipes at random, and records what it sees. */

import type {
  Cache,
  Client,
  LeadOptions,
  Lock,
  Service,
  Stream,
} from '../../../node/client/library/api.ts';
import { isError, type Outcome } from '../../../node/client/library/errors.ts';
import { delay } from '../../../node/client/session/environment.ts';
import { createFinding } from '../../helpers/boards/fake-board.ts';
import type { SimEnsemble } from '../ensemble.ts';
import { ClientMachine } from '../world/client-machine.ts';
import type { SimBoard } from '../world/sim-board.ts';
import type { ApplicationSetup } from './setup.ts';

export const CHROOT = '/app';
export const LOCK = '/lock';
export const ELECTION = '/election';
export const GROUP = '/group';
export const DATA = '/data';
export const COUNTER = `${DATA}/counter`;
export const SERVICE = 'api';

/** Longer than any run, so that the checker sees how long a call really takes. */
const NO_TIMEOUT_MS = 3_600_000;
const HOT = 'the processor was too hot';
const INTERRUPTIONS = ['ConnectionLoss', 'SessionExpired', 'Timeout', 'LockLost'] as const;

export interface Write {
  /** Unique. It is the write's data, the id in its ACL, or the path that it deletes. */
  readonly id: string;
  outcome?: Outcome | 'done';
  /** The zxid in its result, if that has one. */
  zxid?: number | undefined;
  /** The session in which its application held a lock when it made the call. */
  readonly lockSession?: string | undefined;
  /** It was called while others were under way, and may overtake those with several requests. */
  isUnordered?: boolean;
}

export interface Hold {
  readonly application: Application;
  readonly path: string;
  readonly lock: Lock;
}

export interface ApplicationEvents {
  onAcquired(hold: Hold): void;
  /** A write is in doubt, although its session lives. Another one succeeded after `sinceMs`. */
  onUnknown(write: Write, sinceMs: number): void;
  onFailure(application: Application, error: unknown): void;
  onBoardMove(): void;
}

export class Application {
  readonly name: string;
  readonly machine: ClientMachine;
  client: Client | undefined;
  /** In the order of the calls. */
  readonly writes: Write[] = [];
  readonly calls = new Set<{ readonly name: string; readonly startMs: number }>();
  /** Since when it has waited for the lock, by path. */
  readonly waits = new Map<string, number>();
  /** The last value of each stream. */
  readonly seen = new Map<string, string>();
  cache: Cache | undefined;
  service: Service | undefined;
  /** The end of the latest fault that has frozen it or cut it off. It keeps its locks until then. */
  impairedUntilMs = 0;
  isFinished = false;
  onConnected: (() => void) | undefined;
  private isStopping = false;
  /** When the last write that succeeded was called. */
  private lastDoneMs = 0;
  private readonly ensemble: SimEnsemble;
  private readonly events: ApplicationEvents;
  /** The sequential znodes that it has yet to delete. */
  private readonly items: string[] = [];

  /** The session of each lock that it works under. Empty unless `writesAsHolder`. */
  private readonly locks = new Map<Lock, string>();
  private readonly writesAsHolder: boolean;
  /** The board that it runs on, if its election follows health. */
  private readonly board: SimBoard | undefined;
  private readonly sicknesses = new Set<{ readonly how: string }>();

  constructor(
    ensemble: SimEnsemble,
    index: number,
    events: ApplicationEvents,
    { hasStockClients = false, health }: ApplicationSetup,
  ) {
    this.writesAsHolder = hasStockClients;
    this.name = `a${index + 1}`;
    this.machine = new ClientMachine(ensemble, index);
    this.ensemble = ensemble;
    this.events = events;
    this.board = health && ensemble.boards[index % ensemble.boards.length];
    if (this.board) this.machine.placeOn(this.board);
  }

  start(): void {
    this.run().catch(this.onError);
  }

  stop(): void {
    this.isStopping = true;
  }

  /** Returns the function that heals it. */
  sicken(how: 'fails its check' | 'hangs in its check' | 'has a hot board'): () => void {
    const sickness = { how };
    const update = (): void => {
      const findings = this.has('has a hot board') ? [createFinding({ reason: HOT })] : [];
      if (this.board) this.board.sensors.findings = findings;
    };
    this.sicknesses.add(sickness);
    update();
    return () => void (this.sicknesses.delete(sickness) && update());
  }

  private has(how: string): boolean {
    return [...this.sicknesses].some((it) => it.how === how);
  }

  private get healthOptions(): LeadOptions {
    return {
      boardHealth: true,
      check: () =>
        this.has('hangs in its check') ? new Promise(() => {}) : !this.has('fails its check'),
      checkIntervalMs: 500,
      checkTimeoutMs: 500,
      onHealth: (message) => {
        if (this.note(message) === `stepping down: ${HOT}`) this.events.onBoardMove();
      },
    };
  }

  private readonly onError = (error: unknown): void => this.events.onFailure(this, error);

  private async run(): Promise<void> {
    const { name, machine, onError } = this;
    const options = {
      onError,
      timeoutMs: NO_TIMEOUT_MS,
      sessionTimeoutMs: machine.prng.pick([4000, 10_000, 10_000]),
      failoverDuringWrites: machine.prng.oneIn(3),
    };
    const zk = await this.call('connect', machine.connect(options, undefined, CHROOT));
    this.client = zk;
    this.follow('status', zk.watchStatus(), (status) => {
      if (status.state === 'connected') this.onConnected?.();
      if (status.state === 'disconnected' && this.lockSession !== undefined)
        this.writeUnguarded(zk);
      return this.note(Object.values(status).join(' '));
    });
    const setUp = () => this.call('set', zk.node(`${DATA}/${name}`).set(''));
    while (!(await setUp().catch(ignoreInterruption)));
    this.follow(COUNTER, zk.node(COUNTER).watch(), (entry) => entry?.value ?? '');
    this.follow(DATA, zk.watchChildren(DATA), (names) => names.join());
    this.follow(ELECTION, zk.watchLeader(ELECTION), (leader) => leader?.id ?? '');
    this.follow(GROUP, zk.watchMembers(GROUP), (members) => [...members.keys()].join());
    this.cache = await this.call('cache', zk.cache(DATA));
    this.service = await this.call('service', zk.service(SERVICE));
    await this.call('join', zk.join(GROUP, name));
    await this.call('register', zk.register(SERVICE, { address: name, port: 80 }, { id: name }));
    this.contend(zk, ELECTION).catch(onError);
    await Promise.all([this.contend(zk, LOCK), this.keepWriting(zk)]);
    this.isFinished = true;
  }

  private follow<T>(name: string, stream: Stream<T>, describe: (value: T) => string): void {
    const read = async (): Promise<void> => {
      for await (const value of stream) this.seen.set(name, describe(value));
      throw new Error(`the stream ${name} has ended`);
    };
    read().catch(this.onError);
  }

  /** The last leader stays in office, so that there is one to watch at the end. */
  private async contend(zk: Client, path: string): Promise<void> {
    const { prng } = this.machine;
    const { time } = this.ensemble;
    const followsHealth = path === ELECTION && this.board !== undefined;
    const work = async (lock: Lock): Promise<void> => {
      this.waits.delete(path);
      this.note(`holds ${path} with token ${lock.token.toString(16)}`);
      this.events.onAcquired({ application: this, path, lock });
      const endMs = time.nowMs + (followsHealth ? prng.below(prng.pick([1, 1, 60_000])) : 0);
      const isKept = () =>
        this.isStopping ? path === ELECTION : time.nowMs < Math.max(endMs, this.impairedUntilMs);
      if (this.writesAsHolder) this.locks.set(lock, `${zk.sessionId}`);
      do await this.think(3000);
      while (!lock.signal.aborted && isKept());
      this.locks.delete(lock);
    };
    while (path === ELECTION || !this.isStopping) {
      const isImpatient = prng.oneIn(4);
      const options = { id: this.name, timeoutMs: isImpatient ? 1 + prng.below(3000) : undefined };
      this.waits.set(path, time.nowMs);
      const term =
        path === LOCK
          ? zk.lock(path, options, work)
          : zk.lead(path, { ...options, ...(followsHealth && this.healthOptions) }, work);
      await term.catch(ignoreInterruption);
      this.waits.delete(path);
      await this.think(2000);
    }
  }

  private async keepWriting(zk: Client): Promise<void> {
    const { prng } = this.machine;
    const thinkMaxMs = prng.pick([500, 1500]);
    while (!this.isStopping) {
      const options = prng.oneIn(4) ? { timeoutMs: 1 + prng.below(1000) } : {};
      const burst = Array.from({ length: prng.below(4) }, () => this.writeOne(zk, options));
      // These may take several requests, so a call that does not await them can overtake them.
      burst.push(prng.oneIn(3) ? this.createItem(zk, options) : this.increment(zk, options));
      await Promise.all(burst);
      await this.think(thinkMaxMs);
    }
  }

  private get lockSession(): string | undefined {
    return [...this.locks].find(([lock]) => lock.isHeld)?.[1];
  }

  /** These wait for a connection, which may belong to the next session. */
  private writeUnguarded(zk: Client): void {
    const first = this.writes.length;
    Promise.all([this.writeOne(zk, {}), this.increment(zk, {})]).catch(this.onError);
    for (const write of this.writes.slice(first)) write.isUnordered = true;
  }

  private writeOne(zk: Client, options: object): Promise<void> {
    const path = `${DATA}/${this.name}`;
    const item = this.items.shift();
    if (item !== undefined) {
      const remove = async (): Promise<undefined> => {
        if (!(await zk.delete(item, options))) throw new Error(`${item} was missing`);
      };
      return this.write('delete', remove, CHROOT + item);
    }
    switch (this.machine.prng.below(4)) {
      case 0:
        return this.write('setAcl', async (id): Promise<undefined> => {
          const marker = { scheme: 'digest', id: `${id}:${'A'.repeat(27)}=`, perms: 'r' };
          await zk.setAcl(
            path,
            [marker, { scheme: 'world', id: 'anyone', perms: 'cdrwa' }],
            options,
          );
        });
      case 1:
        return this.write('transaction', async (id) => {
          const [, result] = await zk.transaction().check(DATA).set(path, id).commit(options);
          return result?.stat?.mzxid;
        });
      default:
        return this.write('set', async (id) => (await zk.set(path, id, options)).mzxid);
    }
  }

  private createItem(zk: Client, options: object): Promise<void> {
    return this.write('create', async (id) => {
      const { path, stat } = await zk.create(`${DATA}/item-`, id, { ...options, sequential: true });
      this.items.push(path);
      return stat.czxid;
    });
  }

  /** The counter's value is the id of the last write, and the number of writes before it. */
  private increment(zk: Client, options: object): Promise<void> {
    return this.write('update', async (id) => {
      const change = (old = '') => `${id} ${Number(old.split(' ')[1] ?? -1) + 1}`;
      return (await zk.node(COUNTER).update(change, options)).stat.mzxid;
    });
  }

  private async write(
    kind: string,
    send: (id: string) => Promise<number | undefined>,
    id = `${this.name}-${kind}-${this.writes.length}`,
  ): Promise<void> {
    const write: Write = { id, lockSession: this.lockSession };
    this.writes.push(write);
    const [startMs, sinceMs, session] = [
      this.ensemble.time.nowMs,
      this.lastDoneMs,
      this.client?.sessionId,
    ];
    try {
      write.zxid = await this.call(id, send(id));
      write.outcome = 'done';
      this.lastDoneMs = startMs;
    } catch (error) {
      if (!isError(error, ...INTERRUPTIONS)) throw error;
      write.outcome = error.outcome;
      this.note(`${id}: ${error.code}, ${error.outcome}`);
      const isInDoubt = error.code === 'ConnectionLoss' && error.outcome === 'unknown';
      if (isInDoubt && session && session === this.client?.sessionId)
        this.events.onUnknown(write, sinceMs);
    }
  }

  private call<T>(name: string, result: Promise<T>): Promise<T> {
    const call = { name, startMs: this.ensemble.time.nowMs };
    this.calls.add(call);
    return result.finally(() => this.calls.delete(call));
  }

  private think(maxMs: number): Promise<void> {
    return delay(this.machine, this.machine.prng.below(maxMs));
  }

  private note(text: string): string {
    this.ensemble.log.note(0, `${this.name} ${text}`);
    return text;
  }
}

function ignoreInterruption(error: unknown): undefined {
  if (!isError(error, ...INTERRUPTIONS)) throw error;
}
