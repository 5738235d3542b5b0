/** A program on a stock client. It contends for the applications' locks, writes and reads. */
import { delay } from '../../../node/client/session/environment.ts';
import { ErrorCode } from '../../../node/core/request/error-code.ts';
import { OpCode } from '../../../node/core/request/op-code.ts';
import { CreateMode, type Request } from '../../../node/core/request/requests.ts';
import type { SessionId } from '../../../node/core/session-id.ts';
import { nameOf } from '../../../node/core/tree/path.ts';
import { Violation } from '../../../node/tools/lab/checkers/violation.ts';
import type { SimEnsemble } from '../ensemble.ts';
import { ClientMachine } from '../world/client-machine.ts';
import { type Reply, StockClient } from '../world/stock-client.ts';
import { CHROOT, ELECTION, LOCK, type Write } from './application.ts';
import type { StockName } from './setup.ts';

const OPEN_ACL = [{ perms: 31, id: { scheme: 'world', id: 'anyone' } }];
const SEQUENCE_DIGITS = 10;
export const READ_ROOT: Request = { type: OpCode.getData, path: '/', watch: false };

export interface StockHold {
  readonly token: number;
  readonly session: SessionId;
}

export interface StockEvents {
  onStockAcquired(application: StockApplication, path: string, token: number): void;
  onFailure(application: StockApplication, error: unknown): void;
}

export class StockApplication {
  readonly name: StockName;
  readonly machine: ClientMachine;
  readonly client: StockClient;
  /** In the order of the calls. All go to one znode. */
  readonly writes: Write[] = [];
  /** By path. It relies on these whenever its client trusts their session. */
  readonly holds = new Map<string, StockHold>();
  /** The end of the latest fault that has hit it. It keeps its locks until then. */
  impairedUntilMs = 0;
  /** The end of the latest fault that has stopped its process. */
  pausedUntilMs = Number.NEGATIVE_INFINITY;
  /** It starts no request until then. */
  idleUntilMs = 0;
  isFinished = false;
  private isStopping = false;
  private readonly ensemble: SimEnsemble;
  private readonly events: StockEvents;
  private readonly path: string;

  constructor(ensemble: SimEnsemble, index: number, name: StockName, events: StockEvents) {
    this.name = name;
    this.path = `/${name}`;
    this.ensemble = ensemble;
    this.events = events;
    this.machine = new ClientMachine(ensemble, index);
    const timeoutMs = this.machine.prng.pick([4000, 4000, 10_000]);
    this.client = new StockClient(ensemble, this.machine, name, timeoutMs);
    this.client.onWrongReply = (text) => events.onFailure(this, new Violation('replies', text));
    // A request just behind a ping is the one that can overtake it.
    this.client.onPing = () => {
      if (this.client.profile.pairsByOrder) void this.client.call(READ_ROOT);
    };
  }

  start(): void {
    this.client.connect(this.machine.prng.pick(this.ensemble.boards));
    this.run().catch((error) => this.events.onFailure(this, error));
  }

  stop(): void {
    this.isStopping = true;
    this.client.wake();
  }

  /** Sends the write at once. */
  async write(): Promise<void> {
    const write: Write = { id: `${this.name}-set-${this.writes.length}` };
    this.writes.push(write);
    const [path, data] = [this.path, Buffer.from(write.id)];
    const reply = await this.client.call({ type: OpCode.setData, path, data, version: -1 });
    write.outcome = reply?.err === ErrorCode.ok ? 'done' : 'unknown';
    write.zxid = reply?.stat?.mzxid;
  }

  private async run(): Promise<void> {
    await this.insist(createRequest(this.path), ErrorCode.nodeExists);
    await Promise.all([this.contend(LOCK), this.contend(ELECTION), this.keepWriting()]);
    this.isFinished = true;
  }

  private async keepWriting(): Promise<void> {
    while (!this.isStopping) {
      await this.ready();
      await Promise.all([this.write(), this.client.call(READ_ROOT)]);
      await this.checkSyncedRead();
      await this.think(3000);
    }
  }

  private async checkSyncedRead(): Promise<void> {
    await this.ready();
    const { client, path, writes } = this;
    const lastDone = writes.findLastIndex(({ outcome }) => outcome === 'done');
    const [sync, read] = await Promise.all([
      client.call({ type: OpCode.sync, path }),
      client.call({ type: OpCode.getData, path, watch: false }),
    ]);
    if (sync?.err !== ErrorCode.ok || read?.err !== ErrorCode.ok) return;
    const text = `${Buffer.from(read.data ?? [])}`;
    if (writes.findLastIndex(({ id }) => id === text) < lastDone)
      throw new Violation('synced reads', `"${text}" is read after ${writes[lastDone]?.id}`);
  }

  private async contend(path: string): Promise<void> {
    const parent = CHROOT + path;
    const prefix = `${parent}/${this.name}-${path === LOCK ? 'lock' : 'latch'}-`;
    while (!this.isStopping) {
      // An interrupted create may leave a znode. The next one that succeeds is a fence against it.
      const request = createRequest(prefix, CreateMode.ephemeralSequential, this.name);
      const own = await this.insist(request, ErrorCode.noNode);
      const { session } = this.client;
      if (own.path === undefined || own.stat === undefined)
        await this.call({
          ...createRequest(parent, CreateMode.container),
          type: OpCode.createContainer,
        });
      else {
        if (await this.awaitTurn(parent, nameOf(own.path)))
          await this.hold(path, { token: own.stat.czxid, session });
        await this.remove(own.path);
      }
      await this.think(2000);
    }
  }

  /** False if it has lost its znode, or has to stop. */
  private async awaitTurn(parent: string, own: string): Promise<boolean> {
    for (;;) {
      const list: Request = { type: OpCode.getChildren, path: parent, watch: false };
      const { children = [] } = await this.insist(list, ErrorCode.noNode);
      const queue = children
        .filter((it) => sequenceOf(it) >= 0)
        .sort((a, b) => sequenceOf(a) - sequenceOf(b));
      const orphan = queue.find((name) => name !== own && name.startsWith(this.name));
      const position = queue.indexOf(own);
      if (orphan !== undefined) await this.remove(`${parent}/${orphan}`);
      else if (this.isStopping || position === -1) return false;
      else if (position === 0) return true;
      else {
        const changed = this.client.changed();
        const path = `${parent}/${queue[position - 1]}`;
        const reply = await this.call({ type: OpCode.getData, path, watch: true });
        if (reply?.err === ErrorCode.ok) await changed;
      }
    }
  }

  private async hold(path: string, hold: StockHold): Promise<void> {
    const { time, log } = this.ensemble;
    log.note(0, `${this.name} holds ${path} with token ${hold.token.toString(16)}`);
    this.holds.set(path, hold);
    this.events.onStockAcquired(this, path, hold.token);
    const isKept = () => !this.isStopping && time.nowMs < this.impairedUntilMs;
    do await this.think(3000);
    while (this.client.session.equals(hold.session) && isKept());
    this.holds.delete(path);
  }

  private remove(path: string): Promise<unknown> {
    return this.insist({ type: OpCode.delete, path, version: -1 }, ErrorCode.noNode);
  }

  /** Repeats the request until it succeeds, or fails with the expected error. */
  private async insist(request: Request, expected: number): Promise<NonNullable<Reply>> {
    for (;;) {
      const reply = await this.call(request);
      if (reply?.err === ErrorCode.ok || reply?.err === expected) return reply;
      await this.think(200);
    }
  }

  private async call(request: Request): Promise<Reply> {
    await this.ready();
    return await this.client.call(request);
  }

  private async ready(): Promise<void> {
    for (;;) {
      if (!this.isStopping && this.ensemble.time.nowMs < this.idleUntilMs) await this.think(1000);
      else if (this.client.isConnected) return;
      else await this.client.changed();
    }
  }

  private think(maxMs: number): Promise<void> {
    return delay(this.machine, this.machine.prng.below(maxMs));
  }
}

export function createRequest(path: string, flags: number = CreateMode.persistent, text = '') {
  return { type: OpCode.create2, path, data: Buffer.from(text), acl: OPEN_ACL, flags, ttlMs: 0 };
}

function sequenceOf(name: string): number {
  return Number(name.slice(-SEQUENCE_DIGITS));
}
