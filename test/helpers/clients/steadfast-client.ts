/**
 * A client with one connection that it never replaces: it keeps writes, syncs and reads in flight
 * on it and takes the end of the connection, a reply out of turn and an error for a failure. With
 * it goes the round in which a leader is killed under such clients.
 */
import assert from 'node:assert/strict';
import { OpCode } from '../../../node/core/request/op-code.ts';
import { CreateMode, type Request } from '../../../node/core/request/requests.ts';
import { decodeGetChildrenReply, decodeWatcherEvent } from '../../../node/jute/reply-decoder.ts';
import { Xid } from '../../../node/jute/xids.ts';
import { awaitLeader, type Ensemble } from '../servers/ensemble.ts';
import { until } from '../system/processes.ts';
import { createOf, newSession } from './session-story.ts';
import type { WireClient } from './wire-client.ts';

const WINDOW = 16;
const TIMEOUT_MS = 20_000;
const WAIT_MS = 60_000;
/** Answers after which a client counts as being at work. */
const BUSY = 200;

export class SteadfastClient {
  readonly name: string;
  /** Of watch events, in order. */
  readonly events: string[] = [];
  created = 0;
  answered = 0;
  private readonly connection: WireClient;
  private readonly parent: string;
  private readonly due: number[] = [];
  private xid = 0;
  private isOver = false;
  private readonly running: Promise<void>;

  static async start(ensemble: Ensemble, sid: number, parent: string, name: string) {
    const { connection } = await newSession(ensemble, sid, TIMEOUT_MS);
    return new SteadfastClient(connection, parent, name);
  }

  private constructor(connection: WireClient, parent: string, name: string) {
    this.connection = connection;
    this.parent = parent;
    this.name = name;
    this.running = this.run();
    // Whoever waits for it hears of a failure; until then it must not end the process.
    this.running.catch(() => undefined);
  }

  watch(path: string): void {
    this.send({ type: OpCode.exists, path, watch: true });
  }

  /** Waits until so many more requests are answered than now, or the client has failed. */
  async goesOn(count = BUSY): Promise<void> {
    const goal = this.answered + count;
    const reached = until(`${this.name} to go on`, WAIT_MS, () => this.answered >= goal);
    await Promise.race([reached, this.running.then(() => reached)]);
  }

  /** No further requests; resolves when all are answered. */
  async end(): Promise<void> {
    this.isOver = true;
    await this.running;
    this.connection.drop();
  }

  private async run(): Promise<void> {
    for (;;) {
      while (!this.isOver && this.due.length < WINDOW) this.send(this.next());
      if (this.due.length === 0) return;
      const reply = await this.connection.reply();
      assert.ok(reply !== null, `${this.name} lost its connection`);
      if (reply.xid === Xid.notification) {
        this.events.push(decodeWatcherEvent(reply.body).path);
        continue;
      }
      assert.equal(reply.xid, this.due.shift(), `${this.name}: a reply in its turn`);
      // The watch is on a path that is not there.
      assert.ok(reply.err === 0 || reply.err === -101, `${this.name}: error ${reply.err}`);
      this.answered += 1;
    }
  }

  private next(): Request {
    const kind = this.xid % 8;
    if (kind === 6) return { type: OpCode.sync, path: this.parent };
    if (kind === 7) return { type: OpCode.getData, path: this.parent, watch: false };
    this.created += 1;
    return createOf(`${this.parent}/${this.name}-`, CreateMode.persistentSequential);
  }

  private send(request: Request): void {
    this.xid += 1;
    this.due.push(this.xid);
    this.connection.send(this.xid, request);
  }
}

/**
 * One round: clients at `sids` are at work, the leader is killed, they go on over the connections
 * they have, hear of a znode that they watch, and everything they wrote is there once. The killed
 * one is started again.
 */
export async function killLeaderUnder(
  ensemble: Ensemble,
  sids: readonly number[],
  round: number,
): Promise<void> {
  const leader = await awaitLeader(ensemble);
  const parent = `/outlive-${round}`;
  const [first = 0] = sids;
  const admin = (await newSession(ensemble, first, TIMEOUT_MS)).connection;
  assert.equal((await admin.call(1, createOf(parent)))?.err, 0);
  const starts = sids.flatMap((sid) =>
    [1, 2].map((n) => SteadfastClient.start(ensemble, sid, parent, `at-${sid}-${n}`)),
  );
  const clients = await Promise.all(starts);
  const gate = `${parent}-gate`;
  for (const client of clients) client.watch(gate);
  await Promise.all(clients.map((client) => client.goesOn()));
  // This client sends no pings, and an election disconnects one that has long been silent.
  await admin.call(2, { type: OpCode.sync, path: parent });
  await ensemble.kill(leader, 'SIGKILL');
  await Promise.all(clients.map((client) => client.goesOn()));
  assert.equal((await admin.call(3, createOf(gate)))?.err, 0, 'a client that was idle goes on');
  await until('the watches to fire', WAIT_MS, () =>
    clients.every(({ events }) => events.length > 0),
  );
  await Promise.all(clients.map((client) => client.end()));
  for (const { name, events } of clients) assert.deepEqual(events, [gate], name);
  await admin.call(4, { type: OpCode.sync, path: parent });
  const children = await admin.call(5, { type: OpCode.getChildren, path: parent, watch: false });
  assert.ok(children !== null);
  const names = decodeGetChildrenReply(children.body);
  for (const { name, created } of clients) {
    const own = names.filter((child) => child.startsWith(`${name}-`));
    assert.equal(own.length, created, `${name}: every write is there, once`);
  }
  admin.drop();
  await ensemble.restart(leader);
}
