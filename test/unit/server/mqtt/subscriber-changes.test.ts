/** `followTree` and its `changes()`, against a real bridge in virtual time. */
import assert from 'node:assert/strict';
import { EventEmitter } from 'node:events';
import { describe, type TestContext, test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import type { MqttBridgeOptions } from '../../../../node/server/mqtt/bridge.ts';
import {
  type FollowOptions,
  followTree,
  type TreeChange,
  type Znode,
} from '../../../../node/server/mqtt/subscriber/mqtt.ts';
import { differenceOf } from '../../../../node/server/mqtt/subscriber/tree-difference.ts';
import { TICK_MS } from '../../../../node/server/mqtt/subscriber/tree-follower.ts';
import { CatchUpBench } from '../../../helpers/mqtt/catch-up-bench.ts';
import { multi, remove, setData } from '../../../helpers/tree/tree-driver.ts';

/** Connects `followTree` to the bench's broker. */
class BenchClient extends EventEmitter {
  connected = true;
  /** Returns what arrives in place of a message; undefined loses it. */
  alter = (_topic: string, text: string): string | undefined => text;
  readonly requests: string[] = [];
  readonly filters = new Set<string>();
  private readonly bench: CatchUpBench;

  constructor(bench: CatchUpBench) {
    super();
    this.bench = bench;
    const link = bench.broker.createLink({
      onUp: () => link.subscribe('picket/#', 1),
      onMessage: (topic, payload) => {
        const text = this.alter(topic, String(payload));
        if (text !== undefined) this.emit('message', topic, Buffer.from(text));
      },
      onDown() {},
      onUnreachable() {},
    });
    link.start();
  }

  subscribe(filters: object, onDone: (error: null) => void): void {
    for (const it of Object.keys(filters)) if (it.includes('/')) this.filters.add(it);
    this.bench.broker.clock.after(5, () => onDone(null));
  }

  unsubscribe(filters: string[]): void {
    for (const it of filters) this.filters.delete(it);
  }

  publish(topic: string, payload: string): void {
    this.requests.push(payload);
    this.bench.broker.publish(topic, payload, false);
  }

  lose(topics?: RegExp): void {
    this.alter = (topic, text) => (topics?.test(topic) ? undefined : text);
  }
}

function describeChange({ difference, event, path, data }: TreeChange): string {
  return [difference, event, path, data?.slice(0, 9)].filter(Boolean).join(' ');
}

function start(t: TestContext, bridge: Partial<MqttBridgeOptions> = {}) {
  const bench = new CatchUpBench(bridge);
  const client = new BenchClient(bench);
  const { clock } = bench.broker;
  t.mock.method(globalThis, 'setInterval', (tick: () => void) => {
    const repeat = (): void => {
      tick();
      clock.after(TICK_MS, repeat);
    };
    clock.after(TICK_MS, repeat);
    return 0;
  });
  const follow = (options: FollowOptions = {}) => {
    const tree = followTree(client, { path: '/a', ...options });
    t.after(() => tree.close());
    bench.run(500);
    return tree;
  };
  /** Starts a loop, and returns a function that gives it time and returns what it has got. */
  const consume = (changes: AsyncIterable<TreeChange>) => {
    const got: string[] = [];
    void (async () => {
      for await (const change of changes) got.push(describeChange(change));
      got.push('end');
    })();
    return async (ms = 200): Promise<string[]> => {
      for (let i = 0; i < 10; i += 1) {
        bench.run(ms / 10);
        await setImmediate();
      }
      return got.splice(0);
    };
  };
  /** Runs `write` while the client is offline, and lets the leader forget it. */
  const miss = (write: () => void): void => {
    client.lose(/./);
    write();
    bench.run(100);
    bench.bridge.stopLeading();
    bench.bridge.restart(bench.driver.tree.lastZxid);
    bench.lead(2);
    client.lose();
    client.emit('connect');
  };
  return { bench, client, follow, consume, miss };
}

describe('changes()', () => {
  test('yields the state and then the events, to each iterator from its start', async (t) => {
    const { bench, client, follow, consume } = start(t);
    const tree = followTree(client, { path: '/a' });
    const early = consume(tree.changes());
    assert.deepEqual(await early(), ['initial created /a x']);
    bench.create('/a/1');
    assert.deepEqual(await early(), ['created /a/1 x']);
    const late = consume(tree.changes());
    bench.driver.write(multi(setData('/a/1', 'y'), remove('/a/1')));
    const events = ['changed /a/1 y', 'deleted /a/1'];
    assert.deepEqual(await early(), events);
    assert.deepEqual(await late(), ['initial created /a x', 'initial created /a/1 x', ...events]);
    assert.equal(client.requests.length, 1);

    await assert.rejects(async () => {
      for await (const _ of tree.changes()) throw new Error('from the body');
    }, /from the body/);
    bench.create('/a/2');
    assert.deepEqual(await early(), ['created /a/2 x']);
    const unread = tree.changes();
    tree.close();
    for (const it of [early, consume(unread), consume(tree.changes())])
      assert.deepEqual(await it(), ['end']);
    assert.deepEqual([client.eventNames(), client.filters.size], [[], 0]);
    assert.equal(follow().znodes.size, 2);
  });

  test('catches up from the leader, without delaying the callbacks', async (t) => {
    const { bench, client, follow, consume } = start(t);
    const paths: string[] = [];
    const changes = follow({ onChange: ({ path }) => paths.push(path) }).changes();
    const large = Array.from({ length: 30 }, (_, i) => bench.create(`/a/${i}`, 'x'.repeat(1e5)));
    bench.run(1000);
    assert.deepEqual([paths, client.requests.length], [large, 1]);

    client.lose(/reply/);
    const read = consume(changes);
    const queued = await read();
    assert.ok(queued.length < 12, `${queued.length} changes were queued`);
    client.lose();
    bench.create('/a/last');
    assert.deepEqual([...queued, ...(await read(3000))].slice(1), [
      ...large.map((it) => `created ${it} xxxxxxxxx`),
      'created /a/last x',
    ]);
    assert.equal(client.filters.size, 4);
    await changes.return?.();
    assert.equal(client.filters.size, 3);
  });

  test('yields the difference to a consumer that is too slow for the leader', async (t) => {
    const { bench, follow, consume } = start(t, { limits: { ringBytesMax: 1e6 } });
    const reloads: unknown[] = [];
    const changes = follow({ onState: (_znodes, reload) => reloads.push(reload) }).changes();
    for (let i = 0; i < 40; i += 1) {
      bench.driver.write(setData('/a', `${i}`.padEnd(1e5, '.')));
      bench.run(50);
    }
    const got = await consume(changes)();
    assert.deepEqual([got.length, got.at(-1)], [8, 'tooOld changed /a 39.......']);
    assert.deepEqual(reloads, [undefined]);
  });

  test('yields the difference after a reload, in an order that can be applied', async (t) => {
    const { bench, follow, consume, miss } = start(t);
    for (const path of ['again', 'gone', 'gone/1', 'same']) bench.create(`/a/${path}`);
    const read = consume(follow().changes());
    bench.create('/a/set');
    bench.driver.write(setData('/a/set', 'y'));
    await read();
    miss(() => {
      for (const path of ['again', 'gone/1', 'gone']) bench.driver.write(remove(`/a/${path}`));
      for (const path of ['again', 'again/1']) bench.create(`/a/${path}`);
      bench.driver.write(setData('/a/set', 'z'));
    });
    assert.deepEqual(await read(), [
      ...['gone/1', 'gone', 'again'].map((it) => `tooOld deleted /a/${it}`),
      ...['again', 'again/1'].map((it) => `tooOld created /a/${it} x`),
      'tooOld changed /a/set z',
    ]);
  });

  test('yields a rollback to a lower zxid, or to other data at the same one', () => {
    const state = (zxid: string, data: string) =>
      new Map<string, Znode>([['/a', { path: '/a', zxid, version: 1, data }]]);
    for (const zxid of ['0x1', '0x2']) {
      const changes = differenceOf(state('0x2', 'new'), state(zxid, 'old'), 'otherStream');
      assert.deepEqual(changes.map(describeChange), ['otherStream changed /a old']);
    }
  });
});

describe('followTree', () => {
  test('warns of a reload, unless the program gets it otherwise', async (t) => {
    const { bench, follow, consume, miss } = start(t);
    const onChange = (): void => {};
    const problems = [{ onChange }, { onChange, onState() {} }, {}].map((options) => {
      const reported: unknown[] = [];
      consume(follow({ ...options, onStatus: (it) => reported.push(it) }).changes());
      return reported;
    });
    miss(() => bench.create('/a/1'));
    bench.run(200);
    assert.match(String(problems[0]?.shift()), /changes of \/a were missed \(tooOld\)/);
    assert.deepEqual(problems, [[undefined], [], []]);
  });

  test('shares the listeners of a client, and parses each event once', (t) => {
    const { bench, client, follow } = start(t);
    const trees = Array.from({ length: 12 }, () => follow());
    assert.ok(client.eventNames().every((it) => client.listenerCount(it) === 1));
    const event = JSON.stringify({ event: 'created', path: '/a/1' });
    const parse = t.mock.method(JSON, 'parse');
    client.emit('message', 'picket/event/a/1', Buffer.from(event));
    assert.equal(parse.mock.callCount(), 1);
    bench.create('/a/1');
    bench.run(100);
    assert.ok(trees.every((it) => it.znodes.has('/a/1')));
  });
});

describe('after a change of an ACL, a running subscriber', () => {
  test('agrees with a new one at once, and only changes() reports it', async (t) => {
    const { bench, client, follow, consume } = start(t);
    const calls: unknown[] = [];
    const record = (it: unknown) => calls.push(it);
    const tree = follow({ onChange: record, onState: record, onStatus: record });
    const read = consume(tree.changes());
    await read();
    const eventCount = bench.broker.events.length;
    for (const isPrivate of [true, false]) {
      bench.setPrivate('/a', isPrivate);
      assert.deepEqual(await read(100), [isPrivate ? 'acl changed /a' : 'acl changed /a x']);
      assert.deepEqual(tree.znodes, follow().znodes);
    }
    assert.deepEqual([calls.length, bench.broker.events.length], [1, eventCount]);
    client.requests.length = 0;
    bench.run(5000);
    assert.deepEqual(client.requests, []);
  });

  test('agrees although the cursors are lost, and the leader has forgotten the change', (t) => {
    const { bench, client, follow, miss } = start(t);
    const paths = bench.createMany('/a/', 30);
    const tree = follow({ pageBytes: 1000, onState: (_znodes, reload) => assert.ok(!reload) });
    client.lose(/cursor/);
    for (const path of paths) bench.setPrivate(path, true);
    bench.create('/a/later');
    bench.run(11_000);
    assert.deepEqual(tree.znodes, follow().znodes);
    miss(() => {
      for (const path of paths.slice(10)) bench.setPrivate(path, false);
    });
    bench.run(500);
    assert.deepEqual(tree.znodes, follow().znodes);
  });

  test('does not get private data back from a late event', (t) => {
    const { bench, client, follow } = start(t);
    const tree = follow();
    client.lose(/event/);
    bench.driver.write(setData('/a', 'secret'));
    bench.run(50);
    const late = JSON.stringify(bench.broker.events.at(-1));
    client.alter = (topic, text) => {
      if (text.includes('"events":')) client.emit('message', 'picket/event/a', Buffer.from(late));
      return topic.includes('/event/') ? undefined : text;
    };
    bench.setPrivate('/a', true);
    bench.run(200);
    assert.deepEqual([tree.znodes.get('/a')?.version, tree.znodes.get('/a')?.data], [1, null]);
  });
});
