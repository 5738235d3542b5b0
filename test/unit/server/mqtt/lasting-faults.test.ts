/** Retained topics converge once a broker's refusal ends, and cost little while it lasts. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CreateMode, type WriteRequest } from '../../../../node/core/request/requests.ts';
import { DataTree } from '../../../../node/core/tree/data-tree.ts';
import { MqttBridge } from '../../../../node/server/mqtt/bridge.ts';
import type { BrokerLink, LinkEvents } from '../../../../node/server/mqtt/broker-link.ts';
import { LockTopics } from '../../../../node/server/mqtt/lock-topics.ts';
import { ChangeNumbering, treeSource } from '../../../../node/server/mqtt/peer-bridge.ts';
import { Replica } from '../../../../node/storage/replica/replica.ts';
import { ForgetfulBroker, NOT_AUTHORIZED } from '../../../helpers/mqtt/forgetful-broker.ts';
import { RecordingLog } from '../../../helpers/system/recording-log.ts';
import { bytes, create, remove, TreeDriver } from '../../../helpers/tree/tree-driver.ts';

const MINUTE_MS = 60_000;
const DAY_MS = 1440 * MINUTE_MS;
const [FIRST, SECOND] = ['/pump/lock-0000000001', '/pump/lock-0000000002'];

class Bench {
  readonly broker = new ForgetfulBroker();
  readonly log = new RecordingLog();
  bridge!: MqttBridge;
  /** Refused with a reason code. */
  forbids: (topic: string) => boolean = () => false;
  refusals = 0;
  private readonly tree = new DataTree();
  private readonly driver = new TreeDriver(this.tree, true);
  private epoch = 0;

  constructor() {
    const numbering = new ChangeNumbering();
    this.restart();
    new Replica(this.tree, (...change) => this.bridge.observe(numbering.change(...change)));
    this.write(create('/pump'));
    this.contend(FIRST, 'old');
    this.run(2 * MINUTE_MS);
  }

  get holder(): string | undefined {
    return JSON.parse(this.broker.retained.get('picket/lock/pump') ?? '{}').holders?.[0].id;
  }

  /** Replaces the bridge with that of a new process, which leads. */
  restart(hasLocks = true): void {
    const { broker, tree, log } = this;
    void this.bridge?.stop();
    this.bridge = new MqttBridge({
      ...{ url: 'mqtt://127.0.0.1:1883', sid: 1, log, clock: broker.clock },
      source: { ...treeSource(() => tree), bridgeId: () => '0123456789abcdef' },
      newLink: (events) => this.createLink(events),
      newCheckLink: (events) => broker.createCheckLink(events),
    });
    if (hasLocks) this.bridge.newLockTopics = (it) => new LockTopics(it, () => tree);
    this.bridge.restart(tree.lastZxid);
    this.bridge.start();
    this.epoch += 1;
    this.bridge.lead(this.epoch, tree.lastZxid);
    this.run(MINUTE_MS);
  }

  run(ms: number): void {
    this.broker.clock.time.runFor(ms);
  }

  write(request: WriteRequest): void {
    assert.equal(this.driver.write(request).err, 0);
  }

  contend(path: string, id: string): void {
    this.write({ ...create(path, CreateMode.ephemeral), data: bytes(id) });
  }

  private createLink(events: LinkEvents): BrokerLink {
    const link = this.broker.createLink(events);
    const { publish } = link;
    link.publish = (topic, payload, isRetained, onAck) => {
      if (!this.forbids(topic)) return publish(topic, payload, isRetained, onAck);
      this.refusals += 1;
      this.broker.clock.after(1, () => onAck(NOT_AUTHORIZED));
    };
    return link;
  }
}

const isLock = (topic: string): boolean => topic.startsWith('picket/lock');

for (const next of ['new', undefined]) {
  for (const how of ['refused', 'discarded']) {
    test(`a ${next ? 'handover' : 'release'} that is ${how} for a day converges`, () => {
      const it = new Bench();
      if (how === 'refused') it.forbids = isLock;
      else it.broker.stores = (topic) => !isLock(topic);
      const { published } = it.broker;
      published.length = 0;
      if (next !== undefined) it.contend(SECOND, next);
      it.write(remove(FIRST));
      it.run(DAY_MS);
      assert.deepEqual([it.holder, it.bridge.report().retained?.state], ['old', 'diverged']);
      assert.ok(it.refusals + published.length < 2000, `${it.refusals} + ${published.length}`);
      assert.ok(it.broker.checkLinks < 300);
      it.forbids = () => false;
      it.broker.stores = () => true;
      it.run(how === 'refused' ? MINUTE_MS : 6 * MINUTE_MS);
      assert.equal(it.holder, next);
      it.run(6 * MINUTE_MS);
      assert.equal(it.bridge.report().retained?.state, 'verified');
    });
  }
}

test('a handover converges after an ACL has silently forbidden reads and writes', () => {
  const it = new Bench();
  const { broker } = it;
  broker.stores = (topic) => !isLock(topic);
  broker.delivers = broker.stores;
  it.contend(SECOND, 'new');
  it.write(remove(FIRST));
  it.run(60 * MINUTE_MS);
  assert.deepEqual([it.holder, it.bridge.report().retained?.state], ['old', 'unverified']);
  broker.stores = () => true;
  broker.delivers = broker.stores;
  it.run(6 * MINUTE_MS);
  assert.deepEqual([it.holder, it.bridge.report().retained?.state], ['new', 'verified']);
});

test('a release that an ACL has hidden from a new process converges', () => {
  const it = new Bench();
  const { broker } = it;
  broker.hasAcl = true;
  broker.stores = (topic) => !isLock(topic);
  broker.delivers = broker.stores;
  it.write(remove(FIRST));
  it.restart();
  it.run(60 * MINUTE_MS);
  assert.equal(it.holder, 'old');
  broker.stores = () => true;
  broker.delivers = broker.stores;
  it.run(5 * MINUTE_MS);
  assert.equal(it.holder, undefined);
});

test('more refused locks than are retried all converge, also with lock topics off', () => {
  const it = new Bench();
  const count = (): number => Object.keys(it.broker.retainedUnder('lock')).length;
  it.broker.refusesCheckLinks = true;
  it.forbids = isLock;
  for (let i = 0; i < 100; i += 1) {
    it.write(create(`/${i}`));
    it.contend(`/${i}/lock-0000000001`, 'x');
  }
  it.run(10 * MINUTE_MS);
  it.forbids = () => false;
  it.run(MINUTE_MS);
  assert.equal(count(), 101);
  it.forbids = isLock;
  it.restart(false);
  it.forbids = () => false;
  it.run(2 * MINUTE_MS);
  assert.equal(count(), 0);
});

test("a server's refused state converges", () => {
  const it = new Bench();
  it.forbids = (topic) => topic.startsWith('picket/peer');
  it.bridge.setRole('leading');
  it.run(DAY_MS);
  assert.ok(it.refusals < 300, `${it.refusals} refusals`);
  it.forbids = () => false;
  it.run(5 * MINUTE_MS);
  assert.match(it.broker.retained.get('picket/peer/1/state') ?? '', /leading/);
});

test('without retained messages for wildcards, locks are cleared by name, or status says why not', () => {
  const it = new Bench();
  const { broker } = it;
  broker.listsWildcards = false;
  broker.restart(broker.retained, () => it.write(remove(FIRST)));
  it.run(MINUTE_MS);
  assert.equal(it.holder, undefined);
  it.restart();
  const { state, reason = '' } = it.bridge.report().retained ?? {};
  assert.equal(state, 'unverified');
  assert.match(reason, /^the broker.* sends no retained messages for wildcards/);
});

test('status names the character of topics that the broker changes', () => {
  const it = new Bench();
  it.broker.delivers = (topic) => !topic.includes('.');
  it.write(create('/light.porch'));
  it.run(2 * MINUTE_MS);
  assert.match(it.bridge.report().retained?.reason ?? '', /^the broker .* with a dot /);
  it.write(remove('/light.porch'));
  it.broker.publish('picket/cursor', '');
  it.run(2 * MINUTE_MS);
  assert.equal(it.bridge.report().retained?.state, 'verified');
});

test('a dot is not blamed for what an ACL hides', () => {
  const it = new Bench();
  it.broker.delivers = (topic) => !isLock(topic);
  it.write(create('/pump.2'));
  it.contend('/pump.2/lock-0000000001', 'x');
  it.run(2 * MINUTE_MS);
  assert.match(it.bridge.report().retained?.reason ?? '', /^the broker does not deliver[^(]*$/);
});

test('a broker that restarts every minute costs few log lines', () => {
  const { broker, log } = new Bench();
  for (let minute = 0; minute < 180; minute += 1) {
    broker.restart(broker.retained);
    broker.clock.time.runFor(MINUTE_MS - 20_000);
  }
  // A burst of 20, and then one in ten minutes.
  assert.equal(log.count(/^info.*resuming from the cursor/), 20 + 17);
});
