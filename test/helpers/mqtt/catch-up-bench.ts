/** A leader's bridge that serves catch-up requests from a real tree, in virtual time. */
import assert from 'node:assert/strict';
import { ANYONE, OPEN_ACL_UNSAFE, Perms } from '../../../node/core/tree/acl/acl.ts';
import { MqttBridge, type MqttBridgeOptions } from '../../../node/server/mqtt/bridge.ts';
import type { BrokerLink, LinkEvents } from '../../../node/server/mqtt/broker-link.ts';
import { CatchUpService } from '../../../node/server/mqtt/catch-up/catch-up-service.ts';
import { ChangeNumbering, treeSource } from '../../../node/server/mqtt/peer-bridge.ts';
import type { Change, Position, Znode } from '../../../node/server/mqtt/subscriber/mqtt-api.ts';
import { bytes, create, setAcl, TreeDriver } from '../tree/tree-driver.ts';
import { MemoryBroker } from './memory-broker.ts';
import { quietLog } from './mqtt.ts';

export interface Page {
  readonly id?: string | number;
  readonly request?: object;
  readonly error?: string;
  readonly message?: string;
  readonly position: Position;
  readonly end: boolean;
  readonly next?: string;
  readonly znodes?: Znode[];
  readonly events?: Change[];
}

export class CatchUpBench {
  readonly broker = new MemoryBroker();
  readonly driver = new TreeDriver();
  readonly bridge: MqttBridge;
  /** The service's connection, for tests to change. */
  connection!: { link: BrokerLink; events: LinkEvents };
  /** Runs while a reply is built. */
  onBuild = (): void => {};

  constructor(options: Partial<MqttBridgeOptions> = {}) {
    const { broker, driver } = this;
    const { clock } = broker;
    const bridge = new MqttBridge({
      ...{ url: 'mqtt://127.0.0.1', sid: 1, log: quietLog, clock, ...options },
      source: { ...treeSource(() => driver.tree), bridgeId: () => '0123456789abcdef' },
      newLink: (events) => broker.createLink(events),
    });
    this.bridge = bridge;
    bridge.startCatchUp = () =>
      new CatchUpService({
        ...{ base: 'picket', timers: clock, log: quietLog },
        newLink: (_suffix, events) => {
          this.connection = { link: broker.createLink(events), events };
          return this.connection.link;
        },
        history: () => bridge.publishedHistory(),
        tree: () => {
          this.onBuild();
          return driver.tree;
        },
      });
    const numbering = new ChangeNumbering();
    const observe = (...change: Parameters<ChangeNumbering['change']>): void =>
      bridge.observe(numbering.change(...change));
    driver.tree.listener = {
      created: (_path, node, header) => observe('created', node, header),
      deleted: (_path, node, header) => observe('deleted', node, header),
      dataChanged: (_path, node, header) => observe('changed', node, header),
      aclChanged: (_path, ...change) => observe('acl', ...change),
    };
    bridge.restart(0);
    bridge.start();
    this.lead(1);
    this.create('/a');
    this.run(100);
  }

  run(ms: number): void {
    this.broker.clock.time.runFor(ms);
  }

  lead(epoch: number): void {
    this.bridge.lead(epoch, this.driver.tree.lastZxid);
    this.run(5000);
  }

  create(path: string, text = 'x', flags = 0): string {
    this.driver.write({ ...create(path, flags), data: bytes(text) });
    return path;
  }

  createMany(prefix: string, count: number): string[] {
    return Array.from({ length: count }, (_, i) => this.create(`${prefix}${i}`));
  }

  setPrivate(path: string, isPrivate: boolean): void {
    const unreadable = [{ perms: Perms.all - Perms.read, id: ANYONE }];
    this.driver.write(setAcl(path, isPrivate ? unreadable : OPEN_ACL_UNSAFE));
  }

  send(request: object | string, client = 'c'): void {
    const text = typeof request === 'string' ? request : JSON.stringify(request);
    this.broker.publish(`picket/catchup/request/${client}`, text, false);
  }

  /** The replies that are published within the next `ms`. */
  replies(ms = 10): Page[] {
    const from = this.broker.published.length;
    this.run(ms);
    return this.broker.published
      .slice(from)
      .filter(({ topic }) => topic.startsWith('picket/catchup/reply/'))
      .map(({ payload }) => JSON.parse(Buffer.from(payload, 'latin1').toString()));
  }

  ask(request: object | string): Page {
    this.send(request);
    const [page, ...others] = this.replies();
    assert.ok(page !== undefined && others.length === 0, 'one request has one reply');
    return page;
  }

  /** Requests one page after another, up to the end marker. */
  pages(request: object): Page[] {
    const page = this.ask(request);
    assert.equal(page.error, undefined, page.message);
    const rest = page.events ? { after: page.position } : { next: page.next };
    return [page, ...(page.end ? [] : this.pages({ ...request, ...rest }))];
  }
}
