/** A znode is not published at all if `world:anyone` may read neither it nor its parent. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { ANYONE, Perms } from '../../../../node/core/tree/acl/acl.ts';
import type { MqttBridgeOptions } from '../../../../node/server/mqtt/bridge.ts';
import { TICK_MS, TreeFollower } from '../../../../node/server/mqtt/subscriber/tree-follower.ts';
import { CatchUpBench } from '../../../helpers/mqtt/catch-up-bench.ts';
import { RequestBench } from '../../../helpers/mqtt/request-bench.ts';
import { create, remove, setData } from '../../../helpers/tree/tree-driver.ts';

const PRIVATE = [{ perms: Perms.all - Perms.read, id: ANYONE }];

function start(options: Partial<MqttBridgeOptions> = {}) {
  const bench = new CatchUpBench(options);
  const { broker, driver, bridge } = bench;
  const createPrivate = (...paths: string[]): void => {
    for (const path of paths) assert.equal(driver.write(create(path, 0, PRIVATE)).err, 0);
  };
  const retained = (kind = 'state'): string[] => {
    broker.settle();
    return Object.keys(broker.retainedUnder(kind)).filter(Boolean).sort();
  };
  /** Returns a function that gives the subscriber's paths, followed by its reloads so far. */
  const follow = (path: string) => {
    const reloads: string[] = [];
    const follower = new TreeFollower({
      ...{ path, topic: 'picket', name: path.replaceAll('/', '_') },
      publish: (topic, payload) => broker.publish(topic, payload, false),
      onState: (_znodes, reason) => reason && reloads.push(reason),
    });
    const link = broker.createLink({
      ...{ onUp: () => link.subscribe('picket/#', 1), onDown() {}, onUnreachable() {} },
      onMessage: (topic, payload) => follower.onMessage(topic, String(payload)),
    });
    link.start();
    const tick = (): void => {
      follower.tick();
      broker.clock.after(TICK_MS, tick);
    };
    tick();
    broker.settle();
    return (): string[] => {
      broker.settle();
      return [...[...follower.znodes.keys()].sort(), ...reloads];
    };
  };
  /** Runs `write` before the next leader takes over. */
  const failOver = (write: () => void, isRestarted = false): void => {
    bridge.stopLeading();
    write();
    if (isRestarted) bridge.restart(driver.tree.lastZxid);
    bench.lead(2);
  };
  return { bench, broker, driver, bridge, createPrivate, retained, follow, failOver };
}

describe('a hidden znode', () => {
  for (const publishesAll of [false, true]) {
    test(publishesAll ? 'is published with publish=all' : 'is in no message', () => {
      const { bench, broker, driver, createPrivate, retained } = start({ publishesAll });
      const { position } = bench.ask({ op: 'state' });
      createPrivate('/p', '/p/secret', '/p/secret/gone');
      bench.create('/p/open');
      driver.write(setData('/p/secret', 'x'));
      driver.write(remove('/p/secret/gone'));
      broker.settle();
      broker.restart(new Map());
      bench.pages({ op: 'events', after: position });
      bench.pages({ op: 'state' });
      assert.deepEqual(retained(), ['/a', '/p', '/p/open', ...(publishesAll ? ['/p/secret'] : [])]);
      assert.equal(JSON.stringify(broker.published).includes('secret'), publishesAll);
      assert.equal(broker.subscriber.summary.includes('/p/secret'), publishesAll);
      assert.equal(broker.subscriber.gaps, 0);
    });
  }

  test('is cleared if a leader of 0.8.0 has retained it', () => {
    const { broker, createPrivate, retained, failOver } = start();
    createPrivate('/p', '/p/secret');
    broker.settle();
    const { filter: _, ...cursor } = JSON.parse(broker.retained.get('picket/cursor') ?? '');
    failOver(() => {
      broker.publish('picket/state/p/secret', '{"path":"/p/secret","czxid":"0x3"}');
      broker.publish('picket/cursor', JSON.stringify(cursor));
    });
    assert.deepEqual(retained(), ['/a', '/p']);
  });

  test('causes no gap if it is written before a restart', () => {
    const { broker, driver, createPrivate, follow, failOver } = start();
    createPrivate('/p', '/p/secret', '/q');
    const all = follow('/');
    failOver(() => driver.write(setData('/p/secret', 'x')), true);
    assert.deepEqual([all(), broker.subscriber.gaps], [['/', '/a', '/p', '/q'], 0]);
  });

  test('adds nothing to the reply to a request', async () => {
    const bench = new RequestBench([]);
    for (const path of ['/w/p', '/w/p/secret']) bench.driver.write(create(path, 0, PRIVATE));
    const path = '/w/p/secret';
    assert.equal((await bench.request('get', { path }))?.error, 'NoNode');
    const written = await bench.request('set', { path, data: 'x' });
    assert.deepEqual([written?.ok, written?.version], [true, undefined]);
    const refused = await bench.request('set', { path, data: 'x', version: 7 });
    assert.equal(refused?.message, 'version is 7, but the znode has another');
    const created = await bench.request('create', { path: '/w/p/n', sequential: true });
    assert.deepEqual([created?.ok, created?.path], [true, null]);
  });
});

describe('an ACL that hides or reveals znodes', () => {
  test('updates their topics without a resync, and reloads only their subscribers', () => {
    const { bench, broker, bridge, createPrivate, retained, follow } = start({
      publishesValues: true,
    });
    bench.create('/p');
    bench.create('/p/open');
    createPrivate('/p/c');
    const [inside, outside] = [follow('/p'), follow('/a')];
    const { resyncs } = bridge.status();
    bench.setPrivate('/p', true);
    assert.deepEqual(retained(), ['/a', '/p', '/p/open']);
    assert.deepEqual(inside(), ['/p', '/p/open', 'otherStream']);
    bench.setPrivate('/p/open', true);
    assert.deepEqual([retained(), retained('value')], [['/a', '/p'], ['/a']]);
    bench.setPrivate('/p', false);
    assert.deepEqual(retained(), ['/a', '/p', '/p/c', '/p/open']);
    assert.deepEqual(inside().slice(0, 4), ['/p', '/p/c', '/p/open', 'otherStream']);
    assert.deepEqual([outside(), broker.subscriber.gaps], [['/a'], 0]);
    assert.equal(bridge.status().resyncs, resyncs);
  });

  for (const isRestarted of [false, true]) {
    test(`takes effect under a new leader${isRestarted ? ' that has restarted' : ''}`, () => {
      const { bench, broker, createPrivate, retained, follow, failOver } = start();
      bench.create('/p');
      createPrivate('/p/c');
      const [inside, outside] = [follow('/p/c'), follow('/a')];
      failOver(() => bench.setPrivate('/p', true), isRestarted);
      assert.deepEqual(retained(), ['/a', '/p']);
      assert.deepEqual([inside(), outside(), broker.subscriber.gaps], [['otherStream'], ['/a'], 0]);
    });
  }

  test('causes no gap if they outnumber the ring', () => {
    const { bench, broker, createPrivate, retained, follow } = start({
      limits: { ringCountMax: 16 },
    });
    bench.create('/p');
    for (let i = 0; i < 40; i += 1) {
      createPrivate(`/p/${i}`);
      bench.run(100);
    }
    const inside = follow('/p');
    bench.setPrivate('/p', true);
    assert.deepEqual(retained(), ['/a', '/p']);
    assert.deepEqual([inside(), broker.subscriber.gaps], [['/p', 'otherStream'], 0]);
  });
});
