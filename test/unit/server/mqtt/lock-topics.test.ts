/** The reports under `picket/lock`, from a real tree and in virtual time. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { CreateMode, type WriteRequest } from '../../../../node/core/request/requests.ts';
import { OPEN_ACL_UNSAFE } from '../../../../node/core/tree/acl/acl.ts';
import { DataTree } from '../../../../node/core/tree/data-tree.ts';
import { MqttBridge, type MqttBridgeOptions } from '../../../../node/server/mqtt/bridge.ts';
import type { LinkEvents } from '../../../../node/server/mqtt/broker-link.ts';
import { BRIDGE_LIMITS } from '../../../../node/server/mqtt/limits.ts';
import { LockTopics } from '../../../../node/server/mqtt/lock-topics.ts';
import { PathFilter } from '../../../../node/server/mqtt/path-filter.ts';
import { ChangeNumbering, treeSource } from '../../../../node/server/mqtt/peer-bridge.ts';
import { Replica } from '../../../../node/storage/replica/replica.ts';
import { ONLY_ANA } from '../../../helpers/admin/web-ui.ts';
import { MemoryBroker } from '../../../helpers/mqtt/memory-broker.ts';
import { quietLog } from '../../../helpers/mqtt/mqtt.ts';
import {
  bytes,
  create,
  remove,
  setAcl,
  setData,
  TreeDriver,
} from '../../../helpers/tree/tree-driver.ts';

const nameOf = (prefix: string, sequence: number): string =>
  `${prefix}${String(sequence).padStart(10, '0')}`;

class Fixture {
  readonly broker = new MemoryBroker();
  readonly tree = new DataTree();
  events: LinkEvents | undefined;
  /** Runs for each subscription to lock topics. */
  onSubscribe: ((filter: string, isOptional?: boolean) => void) | undefined;
  private readonly driver = new TreeDriver(this.tree, true);
  private readonly bridges: MqttBridge[] = [];

  constructor(...directories: string[]) {
    const numbering = new ChangeNumbering();
    new Replica(this.tree, (...change) => {
      const committed = numbering.change(...change);
      for (const bridge of this.bridges) bridge.observe(committed);
    });
    for (const path of directories) this.write(create(path));
  }

  /** Starts a follower. */
  start(hasLocks = true, options: Partial<MqttBridgeOptions> = {}): MqttBridge {
    const { broker, tree, bridges } = this;
    const bridge = new MqttBridge({
      ...{ url: 'mqtt://127.0.0.1:1883', sid: bridges.length + 1, log: quietLog, ...options },
      source: { ...treeSource(() => tree), bridgeId: () => '0123456789abcdef' },
      clock: broker.clock,
      newLink: (events) => {
        this.events = events;
        const link = broker.createLink(events);
        const { subscribe } = link;
        link.subscribe = (filter, qos, onDone, options) => {
          if (filter.startsWith('picket/lock')) this.onSubscribe?.(filter, options?.isOptional);
          subscribe(filter, qos, onDone);
        };
        return Object.assign(link, { canSelectOthers: true });
      },
    });
    if (hasLocks) bridge.newLockTopics = (it) => new LockTopics(it, () => tree);
    bridge.restart(tree.lastZxid);
    bridges.push(bridge);
    bridge.start();
    broker.settle();
    return bridge;
  }

  lead(bridge = this.start()): MqttBridge {
    for (const it of this.bridges) it.stopLeading();
    bridge.lead(this.bridges.indexOf(bridge) + 1, this.tree.lastZxid);
    this.broker.settle();
    return bridge;
  }

  /** Without a publisher, so that the test takes each message itself. */
  newLockTopics(onWork = (): void => {}): LockTopics {
    const [{ tree }, { clock }, { ring }] = [this, this.broker, this.start()];
    const options = { base: 'picket', ring, clock, filter: new PathFilter(), onWork };
    const rest = { source: treeSource(() => tree), limits: BRIDGE_LIMITS, publishesValues: false };
    return new LockTopics({ ...options, ...rest, appliesAcls: true }, () => tree);
  }

  /** Takes messages only when told of work. `run` returns the number of waiters in each. */
  newReader() {
    const { clock } = this.broker;
    const waiting: number[] = [];
    const locks = this.newLockTopics(() => clock.afterIteration(takeAll));
    function takeAll(): void {
      for (let item = locks.take(); item !== undefined; item = locks.take())
        waiting.push(JSON.parse(`${item.payload}`).waiting);
    }
    const run = (ms: number): number[] => {
      clock.time.runFor(ms);
      return waiting.splice(0);
    };
    return { locks, run };
  }

  write(request: WriteRequest): void {
    assert.equal(this.driver.write(request).err, 0);
  }

  /** Returns the fencing token. */
  contend(prefix: string, sequence: number, id = ''): number {
    this.write({ ...create(nameOf(prefix, sequence), CreateMode.ephemeral), data: bytes(id) });
    return this.tree.lastZxid;
  }

  /** By path: the ids of the holders, their number, and the number of waiters. */
  summary(): Record<string, string> {
    this.broker.settle();
    const entries = Object.entries(this.broker.retainedUnder('lock')).map(([path, text]) => {
      const { holders = [], holderCount, waiting } = JSON.parse(text);
      const ids = holders.map((it: { id?: string }) => it.id ?? '?');
      return [path, `${ids} ${holderCount}+${waiting}`];
    });
    return Object.fromEntries(entries);
  }

  /** The lock messages since the last call. */
  takeMessages(): string[] {
    const all = this.broker.published.splice(0);
    return all.filter((it) => it.topic.startsWith('picket/lock')).map((it) => it.payload);
  }
}

describe('a lock topic', () => {
  test('ignores persistent znodes that are named like contenders', () => {
    const it = new Fixture('/chain', '/pump', '/pool', '/pool/leases');
    for (const prefix of ['/chain/block-', '/pump/unlock-', '/pool/leases/release-'])
      it.write({ ...create(nameOf(prefix, 0)), data: bytes('data') });
    it.lead();
    assert.deepEqual(it.summary(), {});
    it.contend('/pump/lock-', 1, 'board1');
    it.write(create(nameOf('/pump/lock-', 2)));
    assert.deepEqual(it.summary(), { '/pump': 'board1 1+0' });
  });

  test('follows the holder, and is cleared when nobody contends', () => {
    const it = new Fixture('/pump');
    const token = it.contend('/pump/latch-', 1);
    it.write(setData(nameOf('/pump/latch-', 1), 'board1'));
    it.lead();
    it.contend('/pump/latch-', 2, 'board2');
    it.summary();
    assert.deepEqual(JSON.parse(it.broker.retained.get('picket/lock/pump') ?? ''), {
      ...{ path: '/pump', kind: 'election', holders: [{ id: 'board1', token }] },
      ...{ holderCount: 1, waiting: 1 },
    });
    it.write(remove(nameOf('/pump/latch-', 1)));
    assert.deepEqual(it.summary(), { '/pump': 'board2 1+0' });
    it.write(remove(nameOf('/pump/latch-', 2)));
    assert.deepEqual(it.summary(), {});
  });

  test('lists 16 of the readers ahead of a writer, and counts them all', () => {
    const it = new Fixture('/rw');
    it.lead();
    for (let i = 100; i > 0; i -= 1) it.contend(i === 91 ? '/rw/__WRIT__' : '/rw/__READ__', i, 'r');
    assert.deepEqual(it.summary(), { '/rw': `${Array(16).fill('r')} 90+10` });
  });

  test('describes a semaphore once, at its own path', () => {
    const it = new Fixture('/c', '/c/leases', '/c/locks', '/k', '/k-__lock__');
    it.lead();
    it.contend('/c/locks/lock-', 1, 'b');
    it.contend('/k-__lock__/__lock__', 1, 'waiter');
    it.write({ ...create(`/k/${'f'.repeat(32)}`, CreateMode.ephemeral), data: bytes('k') });
    assert.deepEqual(it.summary(), { '/c/locks': 'b 1+0', '/k-__lock__': 'waiter 1+0' });
    it.contend('/c/leases/lease-', 1, 'a');
    it.contend('/c/leases/lease-', 2, 'b');
    it.write(setData('/k', '1'));
    assert.deepEqual(it.summary(), { '/c': 'a 1+1', '/k': 'k 1+1' });
    it.write(remove(`/k/${'f'.repeat(32)}`));
    assert.equal(it.summary()['/k'], ' 0+1');
  });

  test('is not read for a znode that is only named by a UUID', () => {
    const locks = new Fixture('/jobs').newLockTopics();
    assert.deepEqual(locks.affectedBy(`/jobs/${'f'.repeat(32)}`), []);
  });

  test("has an id only while the contender's own data is public", () => {
    const it = new Fixture('/pump');
    it.contend('/pump/lock-', 1, 'secret');
    it.write(setAcl('/pump', ONLY_ANA));
    it.lead();
    assert.deepEqual(it.summary(), { '/pump': 'secret 1+0' });
    it.write(setAcl(nameOf('/pump/lock-', 1), ONLY_ANA));
    assert.deepEqual(it.summary(), {});
    it.write(setAcl('/pump', OPEN_ACL_UNSAFE));
    assert.deepEqual(it.summary(), { '/pump': '? 1+0' });
    it.write(setAcl(nameOf('/pump/lock-', 1), OPEN_ACL_UNSAFE));
    assert.deepEqual(it.summary(), { '/pump': 'secret 1+0' });
    it.write(setAcl(nameOf('/pump/lock-', 1), ONLY_ANA));
    it.lead(it.start(true, { publishesAll: true }));
    assert.deepEqual(it.summary(), { '/pump': 'secret 1+0' });
  });

  test('is cleared while the lock itself is hidden', () => {
    const it = new Fixture('/app', '/app/pump');
    it.contend('/app/pump/lock-', 1, 'a');
    it.write(setAcl('/app/pump', ONLY_ANA));
    it.lead();
    it.write(setAcl('/app', ONLY_ANA));
    assert.deepEqual(it.summary(), {});
    it.write(setAcl('/app', OPEN_ACL_UNSAFE));
    assert.deepEqual(it.summary(), { '/app/pump': 'a 1+0' });
  });

  test('loses an id that becomes private while its message waits to be sent', () => {
    const it = new Fixture('/pump');
    it.contend('/pump/lock-', 1, 'secret');
    const locks = it.newLockTopics();
    locks.restart();
    const item = locks.take();
    assert.equal(item?.redacted?.(), undefined);
    it.write(setAcl(nameOf('/pump/lock-', 1), ONLY_ANA));
    assert.match(`${item?.redacted?.()}`, /"holders":\[{"token":\d+}\]/);
    it.write(setAcl(nameOf('/pump/lock-', 1), OPEN_ACL_UNSAFE));
    locks.onChange(nameOf('/pump/lock-', 1));
    assert.match(`${locks.take()?.payload}`, /secret/);
  });

  test('never has an address, binary data or a long text as an id', () => {
    const it = new Fixture('/rw');
    const addresses = ['10.0.0.7', 'pi/10.0.0.7:80', 'fe80:0:0:0:0:0:0:1%eth0', '[::1]:2181'];
    const ids = [
      ...addresses,
      'fe80:0:0:0:0:0:0:1:2181',
      '\0',
      'x'.repeat(1025),
      '',
      'pi-4.local:80',
      'Pump::run',
      '12:30:05',
    ];
    for (const [i, id] of ids.entries()) it.contend('/rw/__READ__', i, id);
    it.lead(it.start(true, { publishesAll: true }));
    assert.deepEqual(it.summary(), {
      '/rw': '?,?,?,?,?,?,?,?,pi-4.local:80,Pump::run,12:30:05 11+0',
    });
  });

  test('cuts an id at 200 characters, but not within one', () => {
    const it = new Fixture('/pump');
    it.contend('/pump/lock-', 1, `${'x'.repeat(199)}\u{1f512}`);
    it.lead();
    assert.deepEqual(it.summary(), { '/pump': `${'x'.repeat(199)} 1+0` });
  });

  test('omits excluded contenders, without promoting those behind them', () => {
    const it = new Fixture('/pump', '/hidden');
    const exclude = ['/hidden', nameOf('/pump/lock-', 1)];
    it.lead(it.start(true, { selection: { exclude } }));
    it.contend('/hidden/lock-', 1, 'secret');
    it.contend('/pump/lock-', 1, 'secret');
    assert.deepEqual(it.summary(), {});
    it.contend('/pump/lock-', 2, 'next');
    assert.deepEqual(it.summary(), { '/pump': ' 0+1' });
    it.write(remove(nameOf('/pump/lock-', 1)));
    assert.deepEqual(it.summary(), { '/pump': 'next 1+0' });
    assert.doesNotMatch(it.takeMessages().join(), /secret|hidden/);
  });

  test('is not published for a semaphore of which only a part is included', () => {
    const it = new Fixture('/c', '/c/leases', '/c/locks');
    it.lead(it.start(true, { selection: { include: ['/c/leases'] } }));
    it.contend('/c/leases/lease-', 1, 'a');
    assert.deepEqual(it.summary(), {});
  });

  for (const [count, pauseMs] of [
    [1, 20],
    [3000, 150],
  ] as const) {
    test(`is read again only after about ${pauseMs} ms, with ${count} contenders`, () => {
      const it = new Fixture('/pump');
      for (let i = 0; i < count; i += 1) it.contend('/pump/lock-', i);
      const { locks, run } = it.newReader();
      locks.onChange(nameOf('/pump/lock-', 0));
      assert.deepEqual(run(1), [count - 1]);
      it.contend('/pump/lock-', count);
      locks.onChange(nameOf('/pump/lock-', count));
      assert.deepEqual([run(0.8 * pauseMs), run(0.4 * pauseMs)], [[], [count]]);
    });
  }

  test('costs one small message for a handover among 1,000 contenders', () => {
    const it = new Fixture('/pump');
    it.lead();
    for (let i = 0; i < 1000; i += 1) it.contend('/pump/lock-', i, `c${i}`);
    assert.deepEqual(it.summary(), { '/pump': 'c0 1+999' });
    assert.equal(it.takeMessages().length, 1);
    it.write(setData(nameOf('/pump/lock-', 500), 'renamed'));
    it.summary();
    it.write(remove(nameOf('/pump/lock-', 0)));
    assert.deepEqual(it.summary(), { '/pump': 'c1 1+998' });
    const [message = '', ...others] = it.takeMessages();
    assert.deepEqual([message.length < 128, others], [true, []]);
  });

  test('is read in slices, and not cleared if its first contenders leave meanwhile', () => {
    const it = new Fixture('/pump');
    for (let i = 0; i < 3000; i += 1) it.contend('/pump/lock-', i);
    const locks = it.newLockTopics();
    const drain = (): string[] =>
      Array.from({ length: 20 }).flatMap(() => {
        it.broker.clock.time.runFor(1000);
        return locks.take()?.payload.toString() ?? [];
      });
    locks.onChange(nameOf('/pump/lock-', 0));
    assert.equal(locks.take(), undefined);
    assert.equal(drain().length, 1);
    locks.onChange(nameOf('/pump/lock-', 0));
    assert.equal(locks.take(), undefined);
    for (let i = 0; i < 20; i += 1) it.write(remove(nameOf('/pump/lock-', i)));
    locks.onChange(nameOf('/pump/lock-', 0));
    assert.deepEqual(
      drain().map((text) => JSON.parse(text || '{}').waiting),
      [2979],
    );
  });

  test('counts a holder that has moved up while the queue was read', () => {
    const it = new Fixture('/pump');
    for (let i = 0; i < 3000; i += 1) it.contend(i === 0 ? '/pump/__WRIT__' : '/pump/__READ__', i);
    const locks = it.newLockTopics();
    locks.onChange(nameOf('/pump/__WRIT__', 0));
    let item = locks.take();
    it.write(remove(nameOf('/pump/__WRIT__', 0)));
    for (let slice = 0; slice < 20; slice += 1) {
      it.broker.clock.time.runFor(1);
      item ??= locks.take();
    }
    const { holders, holderCount } = JSON.parse(`${item?.payload}`);
    assert.deepEqual([holders.length, holderCount], [15, 15]);
  });
});

describe('lock topics', () => {
  test('are corrected after a leader that did not know them, without a resync', () => {
    for (const hasLocks of [true, false]) {
      const it = new Fixture('/a', '/b');
      for (const path of ['/a', '/b']) it.contend(`${path}/lock-`, 1, 'old');
      it.lead();
      const stale = [...it.broker.retained].filter(([topic]) => topic.startsWith('picket/lock'));
      const [unaware, next] = [it.start(false), it.start(hasLocks)];
      it.lead(unaware);
      it.write(remove(nameOf('/a/lock-', 1)));
      it.write(setData(nameOf('/b/lock-', 1), 'new'));
      it.broker.settle();
      for (const [topic, payload] of stale) it.broker.retained.set(topic, payload);
      assert.equal(it.lead(next).status().resyncs, 0);
      assert.deepEqual(it.summary(), hasLocks ? { '/b': 'new 1+0' } : {});
    }
  });

  test("are cleared when switched off, except other programs' messages", () => {
    const it = new Fixture('/a');
    it.contend('/a/lock-', 1);
    it.lead();
    it.broker.retained.delete('picket/cursor');
    it.broker.retained.set('picket/lock/door', '{"path":"/door"}');
    const report = it.broker.retained.get('picket/lock/a') ?? '';
    it.broker.retained.set('picket/lock/copy', report.replace('/a', '/gate'));
    it.lead(it.start(false));
    assert.deepEqual(Object.keys(it.summary()), ['/door', '/copy']);
    assert.ok(!it.broker.published.some(({ topic }) => topic === 'picket/lock/gate'));
  });

  test('need no permission to subscribe while off, and are watched while on', () => {
    const it = new Fixture();
    const filters: string[] = [];
    it.onSubscribe = (filter, isOptional) => filters.push(isOptional ? `${filter}?` : filter);
    it.lead(it.start(false));
    assert.deepEqual(filters.splice(0), ['picket/lock/#?']);
    it.lead();
    assert.deepEqual(filters, ['picket/lock?', 'picket/lock/+/#?', 'picket/lock/#']);
  });

  test('return after a broker outage, and never flicker', () => {
    const it = new Fixture('/a', '/b');
    for (const path of ['/a', '/b']) it.contend(`${path}/lock-`, 1, 'x');
    it.lead();
    it.takeMessages();
    it.broker.restart(it.broker.retained, () => it.write(remove(nameOf('/b/lock-', 1))));
    assert.deepEqual(it.summary(), { '/a': 'x 1+0' });
    assert.equal(it.takeMessages().length, 2);
    it.broker.restart(new Map());
    assert.deepEqual(it.summary(), { '/a': 'x 1+0' });
  });

  test('are swept after a failover only once the locks and delayed changes are published', () => {
    const paths = Array.from({ length: 1100 }, (_, i) => `/${i}`);
    const it = new Fixture(...paths);
    for (const path of paths) it.contend(`${path}/lock-`, 1);
    const next = it.start();
    it.lead().stopLeading();
    for (const path of paths.slice(0, 900)) it.write(setData(path, 'changed'));
    it.broker.published.length = 0;
    it.broker.inFlightMax = 10;
    let eventsAtSweep = 0;
    it.onSubscribe = () => {
      eventsAtSweep = it.broker.events.length;
    };
    it.lead(next);
    assert.equal(eventsAtSweep, 900);
    assert.ok(!it.broker.published.some(({ payload }) => payload.includes('"resync":true')));
    assert.equal(it.takeMessages().length, paths.length);
  });

  test('are all found, even if too many change at once', () => {
    const it = new Fixture('/a');
    it.contend('/a/lock-', 1);
    const { locks, run } = it.newReader();
    for (let i = 0; i < 10_000; i += 1) locks.onChange(nameOf(`/${i}/lock-`, 1));
    locks.onChange(nameOf('/a/lock-', 1));
    assert.deepEqual(run(1), [0]);
  });

  test('alternate with the changes, so that neither starves', () => {
    const paths = Array.from({ length: 20 }, (_, i) => `/${i}`);
    const it = new Fixture(...paths);
    it.lead();
    it.broker.published.length = 0;
    for (const path of paths) it.contend(`${path}/lock-`, 1);
    it.broker.settle();
    const kinds = it.broker.published.slice(0, 10).map(({ topic }) => topic.split('/')[1]);
    assert.equal(kinds.filter((kind) => kind === 'lock').length, 5);
  });

  test('count as overwritten only by another payload, and only while the lock exists', () => {
    const it = new Fixture('/a');
    it.contend('/a/lock-', 1);
    const locks = it.newLockTopics();
    locks.restart();
    const own = Buffer.from(locks.take()?.payload ?? '');
    assert.equal(locks.isOverwrittenBy('picket/lock/a', bytes('other')), true);
    assert.equal(locks.isOverwrittenBy('picket/lock/a', own), false);
    assert.equal(locks.isOverwrittenBy('picket/lock/door', bytes('open')), false);
  });

  test('are repaired after another client has overwritten one', () => {
    const it = new Fixture('/a');
    it.contend('/a/lock-', 1, 'x');
    it.lead();
    it.broker.publish('picket/lock/a', '');
    it.events?.onMessage('picket/lock/a', bytes(''), false, { isFromOther: true });
    assert.deepEqual(it.summary(), { '/a': 'x 1+0' });
  });

  test("are cleared beyond the end of the broker's listing", () => {
    const paths = ['/a', '/b', '/c', '/d'];
    const it = new Fixture(...paths);
    for (const path of paths) it.contend(`${path}/lock-`, 1);
    it.lead(it.start(true, { limits: { sweepListingMax: 2 } }));
    it.broker.listingMax = 2;
    it.broker.restart(it.broker.retained, () => it.write(remove(nameOf('/d/lock-', 1))));
    assert.deepEqual(Object.keys(it.summary()), ['/a', '/b', '/c']);
  });
});
