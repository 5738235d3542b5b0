/** The logic of `picket-zk/mqtt`, against a real bridge in virtual time. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { Prng } from '../../../../node/core/prng.ts';
import { isInSubtree } from '../../../../node/core/tree/path.ts';
import type { MqttBridgeOptions } from '../../../../node/server/mqtt/bridge.ts';
import { followTree } from '../../../../node/server/mqtt/subscriber/mqtt.ts';
import { TICK_MS, TreeFollower } from '../../../../node/server/mqtt/subscriber/tree-follower.ts';
import { CatchUpBench } from '../../../helpers/mqtt/catch-up-bench.ts';
import { create, multi, remove, setData } from '../../../helpers/tree/tree-driver.ts';

class Subscriber {
  readonly follower: TreeFollower;
  /** The path of each change, and `state` or the reason of a reload. */
  readonly reports: string[] = [];
  readonly problems: (string | undefined)[] = [];
  readonly requests: { id: number; op: string }[] = [];
  /** A message is delivered once after each of these delays. */
  delaysOf = (_topic: string): number[] => [0];
  onState = (): void => {};

  constructor(bench: CatchUpBench, path = '/a', pageBytes = 2000) {
    const { broker } = bench;
    const follower = new TreeFollower({
      ...{ path, pageBytes, topic: 'picket', name: 's' },
      publish: (topic, payload) => {
        this.requests.push(JSON.parse(payload));
        broker.publish(topic, payload, false);
      },
      onState: (_znodes, reload) => {
        this.reports.push(reload ?? 'state');
        this.onState();
      },
      onChange: (change) => this.reports.push(change.path),
      onStatus: (problem) => this.problems.push(problem),
    });
    this.follower = follower;
    const link = broker.createLink({
      onUp: () => {
        for (const filter of follower.filters) link.subscribe(filter, 1);
        follower.onConnect();
      },
      onMessage: (topic, payload) => {
        for (const delayMs of this.delaysOf(topic))
          broker.clock.after(delayMs, () => follower.onMessage(topic, String(payload)));
      },
      onDown() {},
      onUnreachable() {},
    });
    link.start();
    const tick = (): void => {
      follower.tick();
      broker.clock.after(TICK_MS, tick);
    };
    broker.clock.after(TICK_MS, tick);
  }

  get summary(): string[] {
    return Array.from(
      this.follower.znodes.values(),
      (it) => `${it.path} ${it.version} ${it.data ?? ''}`,
    ).sort();
  }

  lose(topics?: RegExp): void {
    this.delaysOf = (topic) => (topics?.test(topic) ? [] : [0]);
  }
}

function summaryOf({ driver }: CatchUpBench): string[] {
  const nodes = [...driver.tree.all()].filter(({ path }) => isInSubtree(path, '/a'));
  return nodes.map((it) => `${it.path} ${it.version} ${Buffer.from(it.data ?? [])}`).sort();
}

function start(options: Partial<MqttBridgeOptions> = {}) {
  const bench = new CatchUpBench(options);
  const subscriber = new Subscriber(bench);
  bench.run(100);
  assert.deepEqual(subscriber.reports.splice(0), ['state']);
  const assertAfter = (ms: number, reports: string[]): void => {
    bench.run(ms);
    assert.deepEqual(subscriber.reports.splice(0), reports);
    assert.deepEqual(subscriber.summary, summaryOf(bench));
  };
  return { bench, subscriber, assertAfter };
}

describe('the MQTT subscriber', () => {
  test('needs no request for repeats, other subtrees, a resync or malformed messages', () => {
    const { bench, subscriber, assertAfter } = start();
    subscriber.delaysOf = () => [0, 20];
    for (const path of ['/a/1', '/ab', '/a/2']) bench.create(path);
    bench.broker.publish('picket/cursor', '');
    for (const topic of ['event/a', 'cursor', 'catchup/reply/s']) {
      for (const text of ['', '{', 'null', '[]', '{"event":"created","path":"/a/x"}'])
        subscriber.follower.onMessage(`picket/${topic}`, text);
    }
    bench.run(3000);
    bench.driver.write(multi(setData('/a/1', '1'), setData('/a/1', '2'), remove('/a/2')));
    assertAfter(5000, ['/a/1', '/a/2', '/a/1', '/a/1', '/a/2']);
    assert.equal(subscriber.requests.length, 1);
  });

  test('notices a gap from the next event, the cursor, a reconnect, or 10 s of silence', () => {
    const { bench, subscriber, assertAfter } = start();
    subscriber.lose(/lost/);
    assertAfter(200, [...bench.createMany('/a/lost', 30), bench.create('/a/next')]);
    assertAfter(1100, [bench.create('/a/lost-last')]);
    subscriber.lose(/lost|cursor/);
    subscriber.follower.onConnect();
    assertAfter(200, bench.createMany('/a/lost-offline', 30));
    assertAfter(10_100, [bench.create('/a/lost-with-cursor')]);
  });

  test('fetches the events that it could not hold behind a gap', () => {
    const { bench, subscriber, assertAfter } = start();
    subscriber.lose(/lost|reply|cursor/);
    const paths = ['lost', 1, 2, 3].map((it) => bench.create(`/a/${it}`, 'x'.repeat(600_000)));
    bench.run(100);
    subscriber.lose(/cursor/);
    assertAfter(2000, paths);
  });

  test('reloads once the buffer has lost its position', () => {
    const { bench, subscriber, assertAfter } = start({ limits: { ringBytesMax: 4000 } });
    assertAfter(100, [bench.create('/a/gone')]);
    bench.createMany('/a/', 100);
    bench.driver.write(remove('/a/gone'));
    bench.run(30);
    assert.equal(subscriber.follower.position, undefined);
    assert.ok(subscriber.follower.znodes.has('/a/gone'), 'the old state stays during the load');
    // The reason outlasts the restart of the load under a new leader.
    bench.lead(2);
    assertAfter(5000, ['tooOld']);
    assertAfter(100, [bench.create('/a/next')]);
  });

  test('reports otherStream if the stream changes during a reload', () => {
    const { bench, subscriber, assertAfter } = start({ limits: { ringBytesMax: 4000 } });
    bench.createMany('/a/', 100);
    bench.run(30);
    assert.equal(subscriber.follower.position, undefined);
    bench.bridge.stopLeading();
    bench.broker.publish('picket/cursor', JSON.stringify({ zxid: '0x0', epoch: 0, sid: 0 }));
    bench.run(10);
    bench.lead(2);
    assertAfter(5000, ['otherStream']);
  });

  test('does not reload for a late tooOld, or a late event of another stream', () => {
    const { bench, subscriber, assertAfter } = start({ limits: { ringBytesMax: 4000 } });
    subscriber.lose(/reply/);
    subscriber.follower.onConnect();
    for (let i = 0; i < 100; i += 1) assertAfter(10, [bench.create(`/a/${i}`)]);
    subscriber.lose();
    const event = { ...bench.broker.events.at(-1), stream: '00000000', zxid: '0xff' };
    bench.broker.publish('picket/event/a', JSON.stringify(event), false);
    assert.equal(bench.replies(5000)[0]?.error, 'tooOld');
    assertAfter(30_000, []);
  });

  for (const isOvertaken of [false, true]) {
    test(`reloads after a rollback, ${isOvertaken ? 'with' : 'without'} later writes`, () => {
      const { bench, subscriber, assertAfter } = start();
      const undone = { path: '/a/undone', zxid: '0x2', previous: { zxid: '0x1', index: 0 } };
      const event = JSON.stringify({ ...bench.broker.events.at(-1), ...undone });
      subscriber.follower.onMessage('picket/event/a/undone', event);
      subscriber.follower.onConnect();
      bench.run(11_000);
      assert.deepEqual(subscriber.reports.splice(0), ['/a/undone'], 'the leader may be deposed');
      // The first write fails, so its zxid has no event.
      if (isOvertaken) for (const path of ['/a', '/a/new']) bench.create(path);
      assertAfter(10_000, ['otherStream']);
    });
  }

  test("ignores the reply to another client's request with its name and id", () => {
    const { bench, subscriber, assertAfter } = start();
    subscriber.lose(/lost|reply/);
    bench.create('/a/lost');
    subscriber.follower.onConnect();
    bench.run(100);
    subscriber.lose();
    const request = subscriber.requests.at(-1);
    for (const fields of [{ path: '/b' }, { after: { stream: '00000000', zxid: '0x1' } }]) {
      bench.send({ ...request, ...fields }, 's');
      assert.equal(bench.replies().length, 1);
    }
    assertAfter(2000, ['/a/lost']);
  });

  test('reports a silent leader once, backs off, and reports its return', () => {
    const { bench, subscriber, assertAfter } = start();
    bench.bridge.stopLeading();
    subscriber.follower.onConnect();
    bench.run(9000);
    assert.equal(subscriber.problems.length, 0);
    bench.run(51_000);
    assert.match(subscriber.problems.join(), /no reply from the leader/);
    assert.ok(subscriber.requests.length < 20);
    bench.lead(2);
    assertAfter(0, []);
    assert.deepEqual(subscriber.problems.slice(1), [undefined]);
  });

  test('reports a path that is not published, instead of an empty state', () => {
    const bench = new CatchUpBench();
    const { reports, problems } = new Subscriber(bench, '/zookeeper');
    bench.run(30_000);
    assert.deepEqual([reports.length, problems.length], [0, 1]);
    assert.match(problems.join(), /not published/);
  });

  test('loads a subtree that shrinks, or is deleted and created again', () => {
    for (const kept of [2000, 0]) {
      const bench = new CatchUpBench();
      const paths = bench.createMany('/a/', 2100);
      const subscriber = new Subscriber(bench, '/a', 65_536);
      bench.run(10);
      for (const path of paths.slice(0, paths.length - kept)) bench.driver.write(remove(path));
      if (kept === 0) bench.driver.write(multi(remove('/a'), create('/a'), create('/a/0')));
      bench.run(5000);
      assert.deepEqual([subscriber.reports, subscriber.summary], [['state'], summaryOf(bench)]);
    }
  });

  test('gets an exact state and each later change, despite lost, late and repeated messages', () => {
    for (let seed = 1; seed <= 20; seed += 1) {
      const [bench, prng] = [new CatchUpBench(), new Prng(seed)];
      const paths = [...bench.createMany('/a/', 40), ...bench.createMany('/b', 10)];
      const subscriber = new Subscriber(bench);
      subscriber.delaysOf = () => prng.pick([[0], [0], [0], [0], [], [40], [0, 300]]);
      let loaded = { zxid: 0, summary: [''] };
      subscriber.onState = () => {
        loaded = { zxid: Number(subscriber.follower.position?.zxid), summary: subscriber.summary };
      };
      const history = new Map<number, string[]>();
      for (let i = 0; i < 200; i += 1) {
        const path = prng.pick(paths);
        if (bench.driver.tree.get(path) === undefined) bench.create(path);
        else bench.driver.write(prng.oneIn(2) ? remove(path) : setData(path, `${i}`));
        history.set(bench.driver.tree.lastZxid, summaryOf(bench));
        bench.run(prng.pick([0, 0, 3, 200]));
      }
      bench.run(60_000);
      const later = bench.broker.events
        .filter(({ zxid, path }) => Number(zxid) > loaded.zxid && path?.startsWith('/a'))
        .map(({ path }) => path);
      assert.deepEqual(loaded.summary, history.get(loaded.zxid), `seed ${seed}`);
      assert.deepEqual(subscriber.reports, ['state', ...later], `seed ${seed}`);
      assert.deepEqual(subscriber.summary, summaryOf(bench), `seed ${seed}`);
    }
  });

  test('rejects invalid arguments', () => {
    const client = { subscribe() {} };
    for (const [args, message] of [
      [[Promise.resolve(client)], /client must be an MQTT.js client/],
      [[client, '/home'], /options must be an object/],
      [[client, { onchange() {} }], /unknown option onchange/],
      [[client, { onState: true }], /onState must be a function/],
      [[client, { topic: 'picket/#' }], /topic must be/],
      [[client, { pageBytes: 511 }], /pageBytes must be/],
      [[client, { path: 'home' }], /must start with \//],
      [[client, { path: '/home/#' }], /remove the wildcard/],
      [[client, { path: '/'.padEnd(1025, 'a') }], /at most 1024/],
    ] as const) {
      assert.throws(() => Reflect.apply(followTree, null, args), { name: 'TypeError', message });
    }
  });
});
