/**
 * A leader's request handling on virtual time, with a real tree and real validation of writes, but
 * without sockets. Several benches on one driver are leaders that share an ensemble.
 */

import assert from 'node:assert/strict';
import { setImmediate } from 'node:timers/promises';
import { MultiError } from '../../../node/client/session/client-error.ts';
import { loadConfig } from '../../../node/common/config/load-config.ts';
import type { MultiOp } from '../../../node/core/request/requests.ts';
import { SessionId } from '../../../node/core/session-id.ts';
import type {
  BrokerLink,
  LinkEvents,
  MessageProperties,
} from '../../../node/server/mqtt/broker-link.ts';
import { ChangeNumbering } from '../../../node/server/mqtt/peer-bridge.ts';
import { Access } from '../../../node/server/mqtt/requests/access.ts';
import { Executor } from '../../../node/server/mqtt/requests/executor.ts';
import { RequestListener } from '../../../node/server/mqtt/requests/request-listener.ts';
import { WriteBudget } from '../../../node/server/mqtt/requests/write-budget.ts';
import { VirtualClock } from '../sim/virtual-time.ts';
import { bytes, create, multi, TreeDriver } from '../tree/tree-driver.ts';
import { quietLog } from './mqtt.ts';
import type { Reply } from './requester.ts';

const SESSION_ID = 7n;

export class RequestBench {
  readonly driver: TreeDriver;
  readonly clock = new VirtualClock();
  readonly counts = { received: 0, refused: 0, throttled: 0, superseded: 0, droppedReplies: 0 };
  readonly sent: { topic: string; reply: Reply }[] = [];
  readonly listener: RequestListener;
  /** The state of the link, for tests to change. */
  readonly broker = {
    hasCapacity: true,
    messageBytesMax: Number.POSITIVE_INFINITY,
    isAcking: true,
  };
  events: LinkEvents | undefined;
  onSync: () => unknown = () => {};
  /** Runs once, in place of the next multi. */
  aroundMulti: ((commit: () => void) => unknown) | undefined;

  constructor(keys: readonly string[] = [], driver = new TreeDriver()) {
    const lines = ['dataDir=/d', 'clientPort=2181', 'picket.mqtt.url=mqtt://broker'];
    const text = [...lines, 'picket.mqtt.writable=/w', ...keys].join('\n');
    const { config } = loadConfig(text, { file: 'zoo.cfg', readText: () => undefined });
    assert.ok(config.mqtt?.writes);
    this.driver = driver;
    if (driver.tree.get('/w') === undefined) driver.write(create('/w'));
    const { clock: timers, counts } = this;
    const access = new Access(config, config.mqtt);
    const budget = new WriteBudget(timers, config.mqtt.writes.perMinute);
    const client = () => ({
      sessionId: SESSION_ID,
      sync: async (path: string) => {
        await this.onSync();
        return path;
      },
      multi: (ops: readonly MultiOp[]) => this.multi(ops, access),
    });
    const tree = () => driver.tree;
    this.listener = new RequestListener({
      base: 'picket',
      newLink: (_suffix, events) => this.newLink(events),
      executor: new Executor({ config, access, budget, timers, tree, client }),
      budget,
      counts,
      timers,
      log: quietLog,
      onRefused() {},
    });
    const numbering = new ChangeNumbering();
    const observe = (...change: Parameters<ChangeNumbering['change']>): void =>
      this.listener.observe(numbering.change(...change));
    driver.tree.listener = {
      created: (_path, node, header) => observe('created', node, header),
      deleted: (_path, node, header) => observe('deleted', node, header),
      dataChanged: (_path, node, header) => observe('changed', node, header),
      aclChanged: (_path, node, header) => observe('acl', node, header),
    };
  }

  /** Counts every transaction, including the leader's refusals. */
  get zxid(): number {
    return this.driver.tree.lastZxid;
  }

  get replies(): Reply[] {
    return this.sent.map(({ reply }) => reply);
  }

  text(path: string): string | undefined {
    const node = this.driver.tree.get(path);
    return node && Buffer.from(node.data ?? []).toString();
  }

  publish(topic: string, payload: string | Uint8Array, properties?: MessageProperties): void {
    const data = typeof payload === 'string' ? bytes(payload) : payload;
    this.events?.onMessage(`picket/${topic}`, data, false, properties);
  }

  /** Publishes one message, and resolves to its reply, if there is one. */
  async send(...message: Parameters<RequestBench['publish']>): Promise<Reply | undefined> {
    const from = this.sent.length;
    this.publish(...message);
    await this.run();
    return this.sent[from]?.reply;
  }

  request(op: string, fields: object): Promise<Reply | undefined> {
    return this.send(`request/${op}`, JSON.stringify(fields));
  }

  /** Finishes what can run now, then advances the time in small steps. */
  async run(ms = 0): Promise<void> {
    await setImmediate();
    for (let elapsedMs = 0; elapsedMs < ms; elapsedMs += 100) {
      this.clock.time.runFor(100);
      await setImmediate();
    }
  }

  private async multi(ops: readonly MultiOp[], { ids }: Access) {
    const { aroundMulti = (commit) => commit() } = this;
    this.aroundMulti = undefined;
    const results: Parameters<typeof MultiError.of>[1] = [];
    const session = SessionId.fromBigInt(SESSION_ID);
    await aroundMulti(() =>
      results.push(...(this.driver.write(multi(...ops), { ids, session }).results ?? [])),
    );
    const error = MultiError.of(ops, results);
    if (error !== undefined) throw error;
    return results;
  }

  private newLink(events: LinkEvents): BrokerLink {
    this.events = events;
    return Object.assign(this.broker, {
      isUp: true,
      protocolVersion: 4 as const,
      problem: '',
      publish: (topic: string, payload: unknown, _isRetained: boolean, ack: () => void) => {
        this.sent.push({ topic, reply: JSON.parse(String(payload)) });
        if (this.broker.isAcking) queueMicrotask(ack);
      },
      start() {},
      subscribe() {},
      unsubscribe() {},
      drop() {},
      reconnect() {},
      async stop() {},
    });
  }
}
