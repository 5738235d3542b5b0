/**
 * A client that never reconnects. It pipelines writes, syncs and reads, and fails on a closed
 * connection, an out-of-order response or an error. Also has the scenario that kills a leader under
 * such clients.
 */
import assert from 'node:assert/strict';
import {
  decodeGetChildrenReply,
  decodeWatcherEvent,
} from '../../../node/common/jute/reply-decoder.ts';
import { Xid } from '../../../node/common/jute/xids.ts';
import { OpCode } from '../../../node/core/request/op-code.ts';
import { CreateMode, type Request } from '../../../node/core/request/requests.ts';
import { awaitLeader, type Ensemble } from '../servers/ensemble.ts';
import { until } from '../system/processes.ts';
import { buildCreate, newSession } from './session-scenario.ts';
import type { WireClient } from './wire-client.ts';

const WINDOW = 16;
const TIMEOUT_MS = 20_000;
const WAIT_MS = 60_000;
/** Number of responses after which a client counts as making progress. */
const PROGRESS_RESPONSES = 200;

export class PinnedClient {
  readonly name: string;
  /** Paths of the watch events, in order. */
  readonly events: string[] = [];
  created = 0;
  answered = 0;
  private readonly connection: WireClient;
  private readonly parent: string;
  private readonly pendingXids: number[] = [];
  private xid = 0;
  private isStopping = false;
  private readonly running: Promise<void>;

  static async start(ensemble: Ensemble, sid: number, parent: string, name: string) {
    const { connection } = await newSession(ensemble, sid, TIMEOUT_MS);
    return new PinnedClient(connection, parent, name);
  }

  private constructor(connection: WireClient, parent: string, name: string) {
    this.connection = connection;
    this.parent = parent;
    this.name = name;
    this.running = this.run();
    // Avoid an unhandled rejection; `awaitProgress` and `end` report the failure.
    this.running.catch(() => undefined);
  }

  watch(path: string): void {
    this.send({ type: OpCode.exists, path, watch: true });
  }

  /** Waits for `count` more responses, or until the client fails. */
  async awaitProgress(count = PROGRESS_RESPONSES): Promise<void> {
    const target = this.answered + count;
    const reached = until(`${this.name} to make progress`, WAIT_MS, () => this.answered >= target);
    await Promise.race([reached, this.running.then(() => reached)]);
  }

  /** Stops sending; resolves when all responses have arrived. */
  async end(): Promise<void> {
    this.isStopping = true;
    await this.running;
    this.connection.drop();
  }

  private async run(): Promise<void> {
    for (;;) {
      while (!this.isStopping && this.pendingXids.length < WINDOW) this.send(this.next());
      if (this.pendingXids.length === 0) return;
      const reply = await this.connection.reply();
      assert.ok(reply !== null, `${this.name} lost its connection`);
      if (reply.xid === Xid.notification) {
        this.events.push(decodeWatcherEvent(reply.body).path);
        continue;
      }
      assert.equal(reply.xid, this.pendingXids.shift(), `${this.name}: responses arrive in order`);
      // NoNode (-101) is expected, because the watched path does not exist yet.
      assert.ok(reply.err === 0 || reply.err === -101, `${this.name}: error ${reply.err}`);
      this.answered += 1;
    }
  }

  private next(): Request {
    const kind = this.xid % 8;
    if (kind === 6) return { type: OpCode.sync, path: this.parent };
    if (kind === 7) return { type: OpCode.getData, path: this.parent, watch: false };
    this.created += 1;
    return buildCreate(`${this.parent}/${this.name}-`, CreateMode.persistentSequential);
  }

  private send(request: Request): void {
    this.xid += 1;
    this.pendingXids.push(this.xid);
    this.connection.send(this.xid, request);
  }
}

/**
 * Kills the leader while clients on `sids` are writing. They must continue on the same connections,
 * their watches must fire, and each write must be applied exactly once. Then restarts the killed
 * server.
 */
export async function killLeaderUnderLoad(
  ensemble: Ensemble,
  sids: readonly number[],
  round: number,
): Promise<void> {
  const leader = await awaitLeader(ensemble);
  const parent = `/outlive-${round}`;
  const [first = 0] = sids;
  const admin = (await newSession(ensemble, first, TIMEOUT_MS)).connection;
  assert.equal((await admin.call(1, buildCreate(parent)))?.err, 0);
  const starts = sids.flatMap((sid) =>
    [1, 2].map((n) => PinnedClient.start(ensemble, sid, parent, `at-${sid}-${n}`)),
  );
  const clients = await Promise.all(starts);
  const triggerPath = `${parent}-gate`;
  for (const client of clients) client.watch(triggerPath);
  await Promise.all(clients.map((client) => client.awaitProgress()));
  // Touch the session: this client sends no pings, and an election disconnects idle clients.
  await admin.call(2, { type: OpCode.sync, path: parent });
  await ensemble.kill(leader, 'SIGKILL');
  await Promise.all(clients.map((client) => client.awaitProgress()));
  assert.equal(
    (await admin.call(3, buildCreate(triggerPath)))?.err,
    0,
    'an idle client still works',
  );
  await until('the watches to fire', WAIT_MS, () =>
    clients.every(({ events }) => events.length > 0),
  );
  await Promise.all(clients.map((client) => client.end()));
  for (const { name, events } of clients) assert.deepEqual(events, [triggerPath], name);
  await admin.call(4, { type: OpCode.sync, path: parent });
  const children = await admin.call(5, { type: OpCode.getChildren, path: parent, watch: false });
  assert.ok(children !== null);
  const names = decodeGetChildrenReply(children.body);
  for (const { name, created } of clients) {
    const ownChildren = names.filter((child) => child.startsWith(`${name}-`));
    assert.equal(ownChildren.length, created, `${name}: every write was applied once`);
  }
  admin.drop();
  await ensemble.restart(leader);
}
