/** The bridge reads its retained messages back from brokers that do not keep them all. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bridgeGauges } from '../../../../node/core/bridge-report.ts';
import type { MqttBridge, MqttBridgeOptions } from '../../../../node/server/mqtt/bridge.ts';
import { ForgetfulBroker } from '../../../helpers/mqtt/forgetful-broker.ts';
import { FakeTree } from '../../../helpers/mqtt/mqtt.ts';

const HOUR_MS = 3_600_000;
const VALUES = { publishesValues: true };

class Bench {
  readonly broker = new ForgetfulBroker();
  readonly tree = new FakeTree();
  bridge!: MqttBridge;

  constructor(count = 0) {
    this.tree.create('/');
    for (const path of paths(count)) this.tree.create(path, 'first');
  }

  get state(): string | undefined {
    return this.bridge.report().retained?.state;
  }

  /** Messages in both directions. */
  get traffic(): number {
    return this.broker.published.length + this.broker.checkSubscriptions;
  }

  lead(options: Partial<MqttBridgeOptions> = {}, sid = 1): this {
    this.bridge = this.broker.elect(this.broker.startBridge(this.tree, sid, options), this.tree);
    return this;
  }

  run(ms: number): void {
    this.broker.clock.time.runFor(ms);
  }

  awaitState(state: string, seconds = 600): void {
    for (let i = 0; i < 10 * seconds && this.state !== state; i += 1) this.run(100);
    assert.equal(this.state, state);
  }

  assertConverges(hasValues = false): void {
    this.awaitState('verified');
    const expected = [...this.tree.znodes.values()]
      .filter(({ path }) => path !== '/')
      .map(({ path, data }) => [path, String(data)]);
    const states = Object.entries(this.broker.retainedUnder('state')).filter(([path]) => path);
    assert.deepEqual(
      Object.fromEntries(states.map(([path, text]) => [path, JSON.parse(text).data])),
      Object.fromEntries(expected),
    );
    const values = this.broker.retainedUnder('value');
    assert.deepEqual(values, hasValues ? Object.fromEntries(expected) : {});
    const cursors = this.broker.published.filter(({ topic }) => topic === 'picket/cursor');
    assert.equal(this.broker.retained.get('picket/cursor'), cursors.at(-1)?.payload);
    this.assertIdle();
  }

  assertIdle(): void {
    const { traffic } = this;
    this.run(HOUR_MS);
    assert.equal(this.traffic, traffic);
    assert.equal(this.broker.openCheckLinks, 0);
  }

  /** At most one connection in five minutes, which publishes at most `messagesMax` messages. */
  assertRetriesRarely(messagesMax: number): void {
    const { broker } = this;
    const [{ checkLinks }, { length }] = [broker, broker.published];
    this.run(HOUR_MS);
    const retries = broker.checkLinks - checkLinks;
    assert.ok(retries >= 10 && retries <= 12, `${retries} retries`);
    assert.ok(broker.published.length - length <= retries * messagesMax);
  }
}

function paths(count: number): string[] {
  return Array.from({ length: count }, (_, i) => `/n${i}`);
}

test("a resync of 4,000 znodes converges under EMQX's limits, without further events", () => {
  const bench = new Bench(4000);
  bench.broker.limitLikeEmqx();
  bench.lead().assertConverges();
  assert.deepEqual(
    bench.broker.events.map(({ event }) => event),
    ['resync'],
  );
  assert.ok((bench.bridge.report().retained?.repairs ?? 0) >= 2000);
});

test('missing, stale and undeleted states and values of a burst converge at 20 a second', () => {
  const bench = new Bench(100).lead(VALUES);
  const { tree, broker } = bench;
  broker.limitLikeEmqx(20);
  for (const [i, path] of paths(100).entries()) {
    if (i % 2 === 0) tree.set(path, 'second');
    else tree.delete(path);
    tree.create(`${path}-new`, 'new');
  }
  bench.awaitState('repairing', 10);
  bench.assertConverges(true);
  assert.equal(broker.events.length, 201);
});

test('a single lost write is found within about a minute, and so is a lost cursor', () => {
  for (const topic of ['picket/state/n0', 'picket/cursor']) {
    const bench = new Bench(3).lead();
    bench.broker.stores = (it) => it !== topic;
    bench.tree.set('/n0', 'second');
    bench.run(100);
    bench.broker.stores = () => true;
    bench.awaitState('verified', 70);
    bench.assertConverges();
  }
});

test('a repair never takes a topic back to an older value', () => {
  const bench = new Bench(300).lead(VALUES);
  bench.broker.limitLikeEmqx(100);
  for (const path of paths(300)) bench.tree.set(path, '0');
  bench.awaitState('repairing');
  for (let i = 1; i <= 600; i += 1) {
    bench.tree.set(`/n${(i * 7) % 300}`, String(i));
    bench.run(3);
  }
  bench.assertConverges(true);
  const last = new Map<string, number>();
  for (const { topic, payload } of bench.broker.published) {
    if (!topic.startsWith('picket/value/') || payload === 'first') continue;
    assert.ok(Number(payload) >= (last.get(topic) ?? 0), topic);
    last.set(topic, Number(payload));
  }
});

test('a repair omits the data of a private znode', () => {
  const bench = new Bench(1).lead(VALUES);
  bench.broker.stores = () => false;
  bench.tree.setPrivate('/n0', true);
  bench.tree.set('/n0', 'secret');
  bench.run(100);
  bench.broker.stores = () => true;
  bench.awaitState('verified');
  assert.match(bench.broker.retained.get('picket/state/n0') ?? '', /"reason":"acl"/);
  assert.deepEqual(bench.broker.retainedUnder('value'), {});
  assert.ok(!bench.broker.published.some(({ payload }) => payload.includes('secret')));
});

test('retries are bounded and reported in new fields, and the remedy works', () => {
  const bench = new Bench(10);
  const { broker } = bench;
  broker.stores = (topic) => topic !== 'picket/state/n3';
  bench.lead().awaitState('diverged');
  bench.run(10_000);
  const report = bench.bridge.report();
  assert.deepEqual([report.state, report.reason], ['publishing', '']);
  assert.match(report.retained?.reason ?? '', /does not keep them.*picket mqtt resync/);
  assert.deepEqual([...bridgeGauges(report)].slice(-3), [
    ['mqtt_retained_state', 4],
    ['mqtt_retained_wrong', 1],
    ['mqtt_retained_repairs', 2],
  ]);
  bench.assertRetriesRarely(1);
  broker.stores = () => true;
  broker.publish('picket/cursor', '');
  bench.assertConverges();
});

test('a broker that is full gets a bounded number of repairs for a large tree', () => {
  const bench = new Bench(3000);
  bench.broker.stores = (topic) => !/\/n\d{3}/.test(topic);
  bench.lead().run(HOUR_MS);
  assert.equal(bench.state, 'diverged');
  assert.ok((bench.bridge.report().retained?.repairs ?? 0) < 3000);
  bench.assertRetriesRarely(8);
  bench.broker.stores = () => true;
  bench.assertConverges();
});

for (const [name, hidden, isRefused, repairs] of [
  ['refused state', /^picket\/(state|value)/, true, 0],
  ['a refused subtree', /^picket\/\w+\/n1(\/|$)/, true, 0],
  ['silently filtered state', /^picket\/(state|value)/, false, 0],
  ['silently filtered values', /^picket\/value/, false, 1],
  ['a silently filtered subtree', /^picket\/state\/n1(\/|$)/, false, 1],
] as const) {
  test(`${name}: unverified, after ${repairs} republished messages`, () => {
    const bench = new Bench(50);
    const { broker, tree } = bench;
    for (const path of paths(50)) tree.create(`/n1${path}`, 'first');
    broker.hasAcl = true;
    broker.delivers = (topic) => !hidden.test(topic);
    if (isRefused) broker.refusesSubscription = (filter) => hidden.test(filter);
    bench.lead(VALUES).run(60_000);
    for (const path of paths(50)) tree.set(`/n1${path}`, 'second');
    bench.run(60_000);
    const { reason = '', ...counts } = bench.bridge.report().retained ?? {};
    assert.deepEqual(counts, { state: 'unverified', wrong: 0, repairs });
    assert.match(reason, /let its user read/);
    bench.assertRetriesRarely(0);
  });
}

test('a refused connection leaves the state unverified, and is rarely tried again', () => {
  const bench = new Bench(3);
  bench.broker.refusesCheckLinks = true;
  bench.lead().awaitState('unverified');
  assert.equal(bench.broker.checkLinks, 3);
  bench.assertRetriesRarely(0);
  bench.broker.refusesCheckLinks = false;
  bench.assertConverges();
});

test('a truncated listing is no loss', () => {
  const bench = new Bench(1500);
  bench.broker.listingMax = 1000;
  bench.lead().assertConverges();
  assert.equal(bench.bridge.report().retained?.repairs, 0);
});

test('a new leader finishes the repairs of its predecessor without a resync', () => {
  const bench = new Bench(200).lead();
  const { broker, tree, bridge } = bench;
  const successor = broker.startBridge(tree, 2);
  broker.stores = (topic) => topic === 'picket/cursor';
  for (const path of paths(100)) tree.delete(path);
  tree.set('/n150', 'second');
  bench.awaitState('repairing');
  bridge.stopLeading();
  assert.equal(broker.openCheckLinks, 0);
  broker.stores = () => true;
  bench.bridge = broker.elect(successor, tree);
  bench.assertConverges();
  assert.equal(successor.status().resyncs, 0);
});

test('topics that a resync failed to clear are cleared, also values that were switched off', () => {
  const bench = new Bench(20).lead(VALUES);
  const { broker, tree } = bench;
  void bench.bridge.stop();
  tree.observers.clear();
  tree.delete(...paths(10));
  const bridge = broker.startBridge(tree, 2);
  broker.stores = (topic) => topic === 'picket/cursor' || !bridge.report().state.includes('resync');
  bench.bridge = broker.elect(bridge, tree);
  bench.assertConverges();
  assert.ok((bridge.report().retained?.repairs ?? 0) > 20);
});

test('a steady load is checked rarely, never counts as verified, and hides no burst', () => {
  const bench = new Bench(200).lead();
  const { broker, tree } = bench;
  const load = (seconds: number): void => {
    for (let i = 0; i < 10 * seconds; i += 1) {
      tree.set('/n0', String(i));
      bench.run(100);
      assert.notEqual(bench.state, 'verified');
    }
  };
  const { checkLinks } = broker;
  load(290);
  assert.equal(broker.checkLinks, checkLinks);
  load(30);
  assert.equal(broker.checkLinks, checkLinks + 1);
  broker.limitLikeEmqx(100);
  for (const path of paths(200)) tree.set(path, 'burst');
  load(30);
  assert.match(broker.retained.get('picket/state/n199') ?? '', /burst/);
  bench.assertConverges();
});

test('a running check gives way to a new burst', () => {
  const bench = new Bench(1000).lead();
  const { broker, tree } = bench;
  for (const path of paths(1000)) tree.set(path, 'second');
  while (broker.openCheckLinks === 0) bench.run(100);
  const { checkSubscriptions } = broker;
  for (let i = 0; i < 50; i += 1) {
    for (const path of paths(100)) tree.set(path, String(i));
    bench.run(100);
  }
  assert.equal(broker.checkSubscriptions, checkSubscriptions);
  bench.assertConverges();
});

test('more changed znodes than the bridge remembers are all checked', () => {
  const bench = new Bench().lead();
  bench.broker.stores = () => false;
  const long = 'x'.repeat(4000);
  for (const path of paths(300)) bench.tree.create(path + long, 'first');
  bench.run(100);
  bench.broker.stores = () => true;
  bench.assertConverges();
});
