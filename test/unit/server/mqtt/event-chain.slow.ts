/** The chain of events, as a subscriber sees it who follows the released rule. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import type { MqttBridgeOptions } from '../../../../node/server/mqtt/bridge.ts';
import { decodeCursor } from '../../../../node/server/mqtt/envelope.ts';
import { FAST_FAILOVER_LIMITS } from '../../../../node/server/mqtt/limits.ts';
import { MemoryBroker } from '../../../helpers/mqtt/memory-broker.ts';
import { FakeTree, type ReceivedEvent } from '../../../helpers/mqtt/mqtt.ts';
import { RuleSubscriber } from '../../../helpers/mqtt/subscriber-rule.ts';

const CURSOR = 'picket/cursor';

/** A leader that has published /a, and a follower. */
function start(options: Partial<MqttBridgeOptions> = {}) {
  const [broker, tree] = [new MemoryBroker(), new FakeTree()];
  const follower = broker.startBridge(tree, 2, options);
  const leader = broker.elect(broker.startBridge(tree, 1, options), tree);
  const create = (...paths: string[]): void => {
    for (const path of paths) tree.create(path, 'x');
    broker.settle();
  };
  create('/a');
  return { broker, tree, leader, follower, create, seen: () => broker.subscriber.summary };
}

/** The rule for subscribers to individual znodes, which needs no chain. */
function dropRepeats(events: readonly ReceivedEvent[]): (string | undefined)[] {
  let last = -1;
  const isNew = ({ event, zxid, index = 0 }: ReceivedEvent): boolean => {
    const [before, position] = [last, Number(zxid) * 100 + index];
    last = event === 'resync' ? -1 : Math.max(last, position);
    return event !== 'resync' && position > before;
  };
  return events.filter(isNew).map(({ path }) => path);
}

describe('the chain of MQTT events', () => {
  test('starts with null, and passes over changes that have no event', () => {
    const { broker, tree, create, seen } = start({ selection: { exclude: ['/hidden'] } });
    tree.setPrivate('/a', true);
    create('/hidden', '/zookeeper/receipt');
    tree.multi(['/hidden', '/a', '/hidden', '/a'], 'y');
    tree.setPrivate('/a', false);
    broker.settle();
    const [, first, second, third] = broker.events;
    assert.deepEqual(
      [first?.previous, second?.previous, third?.previous],
      [null, { zxid: first?.zxid, index: 0 }, { zxid: second?.zxid, index: 1 }],
    );
    const { lastEvent } = JSON.parse(broker.retained.get(CURSOR) ?? '');
    assert.deepEqual(lastEvent, { zxid: third?.zxid, index: 3 });
    assert.deepEqual(seen(), ['/a', '/a', '/a']);
  });

  test('a new leader repeats events with the same links', () => {
    const { broker, tree, leader, follower, create, seen } = start();
    const oldCursor = broker.retained.get(CURSOR) ?? '';
    create('/b');
    tree.multi(['/a', '/b'], 'y');
    broker.settle();
    const events = broker.events.slice(2);
    void leader.stop();
    broker.publish(CURSOR, oldCursor);
    broker.elect(follower, tree);
    assert.deepEqual(broker.events.slice(2), [...events, ...events]);
    create('/c');
    assert.deepEqual(seen(), ['/a', '/b', '/a', '/b', '/c']);
    assert.deepEqual(dropRepeats(broker.events), seen());
  });

  test('ignores a queue and a cursor of an earlier stream that the broker delivers again', () => {
    const subscriber = new RuleSubscriber();
    const at = (zxid: number) => ({ zxid: `0x${zxid}`, index: 0 });
    const event = (stream: string, zxid: number): void => {
      const fields = { event: 'changed', path: `/${zxid}`, previous: at(zxid - 1) };
      subscriber.receive('picket/event/x', JSON.stringify({ ...fields, ...at(zxid), stream }));
    };
    for (const zxid of [1, 2]) event('old', zxid);
    event('new', 4);
    for (const zxid of [1, 2]) event('old', zxid);
    subscriber.receive(CURSOR, JSON.stringify({ stream: 'old', lastEvent: at(2) }));
    subscriber.tick();
    subscriber.tick();
    event('new', 5);
    assert.deepEqual(subscriber.summary, ['/1', '/2', 'gap', '/4', '/5']);
    event('old', 3);
    assert.deepEqual(subscriber.summary.slice(5), ['gap', '/3'], 'a leader may resume a stream');
  });

  test('shows a lost event, and a lost tail together with its cursor', () => {
    const { broker, create, seen } = start();
    broker.drops = (topic) => /lost|cursor/.test(topic);
    create('/lost1', '/b', '/lost2');
    assert.deepEqual(seen(), ['/a', 'gap', '/b', 'gap']);
    create('/c');
    assert.deepEqual(seen().slice(4), ['/c']);
  });

  test('a resync that skips nothing is no gap, but losing it is', () => {
    const { broker, create, seen } = start();
    broker.publish(CURSOR, '');
    broker.settle();
    create('/b');
    assert.deepEqual([seen(), broker.events.at(-1)?.previous], [['/a', '/b'], null]);
    broker.drops = (topic) => topic === 'picket/event';
    broker.publish(CURSOR, '');
    broker.settle();
    create('/c');
    assert.deepEqual(seen(), ['/a', '/b', 'gap', '/c']);
  });

  for (const [replayBytesMax, isGap] of [
    [65_536, true],
    [131_072, false],
  ] as const) {
    test(`200 changes in an outage ${isGap ? 'exceed' : 'fit'} a buffer of ${replayBytesMax} bytes`, () => {
      const { broker, tree, seen } = start({ replayBytesMax });
      broker.restart(broker.retained, () => {
        for (let i = 0; i < 200; i += 1) tree.create(`/n${i}`);
      });
      assert.deepEqual([seen()[1], seen().at(-1)], [isGap ? 'gap' : '/n0', '/n199']);
      assert.equal(broker.subscriber.gaps, isGap ? 1 : 0);
    });
  }

  test('continues through a broker restart with old or no retained messages', () => {
    const { broker, tree, leader, follower, create, seen } = start();
    const saved = new Map(broker.retained);
    create('/b');
    broker.restart(saved, () => tree.create('/c'));
    broker.restart(new Map(), () => tree.create('/d'));
    broker.restart(new Map(), () => {
      leader.stopLeading();
      tree.create('/e');
    });
    broker.elect(follower, tree);
    assert.deepEqual(seen(), ['/a', '/b', '/c', '/d', '/e']);
    assert.deepEqual(Object.keys(broker.retainedUnder('state')).sort(), seen());
  });

  test('a restarted server reports a gap only if a znode changed meanwhile', () => {
    const { broker, tree, leader, create, seen } = start();
    void leader.stop();
    tree.tick();
    const second = broker.elect(broker.startBridge(tree, 1), tree);
    create('/b');
    void second.stop();
    tree.create('/missed');
    broker.elect(broker.startBridge(tree, 1), tree);
    create('/c');
    assert.deepEqual(seen(), ['/a', '/b', 'gap', '/c']);
  });

  for (const [name, epoch] of [
    ['lower zxids', 1],
    ['zxids that have passed the cursor', 5],
  ] as const) {
    test(`a restore with ${name} is a gap, even if its resync is lost`, () => {
      const { broker, tree, leader, follower, create, seen } = start();
      create('/b', '/c');
      for (const bridge of [leader, follower]) void bridge.stop();
      const restored = Object.assign(new FakeTree(), { id: tree.id });
      const bridge = broker.startBridge(restored, 1);
      restored.epoch = epoch;
      restored.tick();
      broker.drops = (topic) => topic === 'picket/event';
      broker.elect(bridge, restored);
      restored.create('/new');
      broker.settle();
      assert.deepEqual(seen(), ['/a', '/b', '/c', 'gap', '/new']);
      assert.deepEqual(Object.keys(broker.retainedUnder('state')), ['/new']);
    });
  }

  test('a restore is a gap even if the broker was rolled back further', () => {
    const { broker, tree, leader, follower, create, seen } = start();
    const saved = new Map(broker.retained);
    create('/b');
    const { id, epoch, counter } = tree;
    const restored = Object.assign(new FakeTree(), { id, epoch, counter, log: [...tree.log] });
    tree.epoch = 9;
    create('/c');
    for (const bridge of [leader, follower]) void bridge.stop();
    broker.retained = saved;
    broker.elect(broker.startBridge(restored, 1), restored);
    restored.create('/new');
    broker.settle();
    assert.deepEqual(seen(), ['/a', '/b', '/c', 'gap', '/new']);
  });

  test('a follower continues the chain from a cursor that is older than its buffer', () => {
    const { broker, tree, leader, create, seen } = start();
    const saved = new Map(broker.retained);
    create('/b');
    const restarted = broker.startBridge(tree, 3);
    create('/c');
    broker.restart(saved, () => leader.stopLeading());
    broker.elect(restarted, tree);
    create('/d');
    assert.deepEqual(seen(), ['/a', '/b', '/c', '/d']);
  });

  for (const paths of [[], ['/b']]) {
    test(`a server that restarted ${paths.length} changes ago continues on an empty broker`, () => {
      const { broker, tree, leader, create, seen } = start();
      tree.tick();
      const restarted = broker.startBridge(tree, 3);
      create(...paths);
      void leader.stop();
      broker.restart(new Map(), () => tree.create('/c'));
      broker.elect(restarted, tree);
      create('/d');
      assert.deepEqual(seen(), ['/a', ...paths, '/c', '/d']);
    });
  }

  test("another ensemble leaves an empty broker to the topic's owner for a minute", () => {
    const { broker, leader } = start();
    const other = broker.startBridge(new FakeTree(), 1, { limits: FAST_FAILOVER_LIMITS });
    void leader.stop();
    const emptiedAtMs = broker.clock.nowMs();
    broker.restart(new Map());
    broker.clock.time.runFor(emptiedAtMs + 59_000 - broker.clock.nowMs());
    assert.equal(other.status().ownership, 'unread');
    broker.clock.time.runFor(3000);
    assert.equal(other.status().ownership, 'own');
  });

  test('a cursor from 0.2.0 starts a stream, and loses no event', () => {
    const { broker, tree, leader, follower, seen } = start({ publishesAll: true });
    void leader.stop();
    const { zxid, epoch, sid, ensemble } = JSON.parse(broker.retained.get(CURSOR) ?? '');
    broker.publish(CURSOR, JSON.stringify({ zxid, epoch, sid, ensemble }));
    tree.create('/b');
    broker.elect(follower, tree);
    assert.deepEqual(broker.events.at(-1)?.previous, { zxid, index: 0 });
    assert.deepEqual([seen(), follower.status().resyncs], [['/a', 'gap', '/b'], 0]);
  });

  test('a deposed leader that reconnects does not republish its tree, and causes no gap', () => {
    const { broker, tree, leader, follower, create, seen } = start();
    tree.observers.delete(leader);
    broker.elect(follower, tree);
    create('/b');
    const { resyncs } = leader.status();
    broker.restart(broker.retained);
    create('/c');
    assert.equal(leader.status().resyncs, resyncs);
    assert.deepEqual([seen(), leader.status().isPublishing], [['/a', '/b', '/c'], false]);
  });

  test("a session's deletions have one order on all servers, although most are excluded", () => {
    const paths = ['/e1', '/e2', '/hidden'];
    const publish = (order: string[]) => {
      const { broker, tree, leader } = start({ selection: { exclude: ['/hidden'] } });
      tree.observers.clear();
      tree.observers.add({ observe: (it) => leader.observe({ ...it, isOwnEphemeral: true }) });
      tree.delete(...order);
      broker.settle();
      return broker.events.slice(2).map(({ path, index }) => `${index} ${path}`);
    };
    assert.deepEqual(publish(paths.toReversed()), ['0 /e1', '1 /e2']);
    assert.deepEqual(publish(paths), ['0 /e1', '1 /e2']);
  });

  test('a cursor with an invalid chain counts as one without', () => {
    const valid = {
      zxid: '0x5',
      epoch: 1,
      sid: 1,
      stream: '0123abcd',
      lastEvent: null,
      since: '0x5',
    };
    const decode = (fields: object) =>
      decodeCursor(Buffer.from(JSON.stringify({ ...valid, ...fields })));
    assert.equal(decode({})?.chain?.previous.zxid, 5);
    const links = [7, 'x', {}, { zxid: '0x5' }, { zxid: '0x6', index: 0 }];
    for (const fields of [
      { stream: 1 },
      { since: 5 },
      ...links.map((lastEvent) => ({ lastEvent })),
    ]) {
      assert.deepEqual([decode(fields)?.zxid, decode(fields)?.chain], [5, undefined]);
    }
    assert.deepEqual(decode({ subtrees: ['/a', 'b', 1, '/c/'] })?.subtrees, ['/a']);
  });
});

describe('the released rule', () => {
  const { broker, create } = start();
  for (const path of ['/b', '/c']) create(path);
  /** Delivers the event of a znode, or the cursor that followed it; `.` is a tick. */
  const play = (script: string): string[] => {
    const subscriber = new RuleSubscriber();
    for (const step of script.split(' ')) {
      const at = broker.published.findIndex(({ topic }) => topic === `picket/event/${step.at(-1)}`);
      const rest = broker.published.slice(at);
      const message = step.startsWith('cursor') ? rest.find((it) => it.topic === CURSOR) : rest[0];
      if (step === '.') subscriber.tick();
      else subscriber.receive(message?.topic ?? '', message?.payload ?? '');
    }
    return subscriber.summary;
  };

  test('raises no alarm for a retained, lagging or leading cursor', () => {
    assert.deepEqual(play('cursor-a c . . .'), ['/c']);
    assert.deepEqual(play('a b cursor-a . . . c'), ['/a', '/b', '/c']);
    assert.deepEqual(play('a cursor-c . b cursor-c . c . .'), ['/a', '/b', '/c']);
  });

  test('reports a lost tail once, also to a subscriber that has seen only a cursor', () => {
    assert.deepEqual(play('a cursor-c . . cursor-c . . b c'), ['/a', 'gap']);
    assert.deepEqual(play('cursor-a . . c'), ['gap', '/c']);
  });
});
