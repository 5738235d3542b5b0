/** A commit only records its changes. They are published after its reply. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FlushScheduler } from '../../../../node/server/net/client/flush-scheduler.ts';
import { MemoryBroker } from '../../../helpers/mqtt/memory-broker.ts';
import { FakeTree } from '../../../helpers/mqtt/mqtt.ts';

const WINDOW = 4;

/** After the first resync, the test decides when each PUBACK arrives. */
function startLeader() {
  const [broker, tree] = [new MemoryBroker(), new FakeTree()];
  const pubacks: (() => void)[] = [];
  let isHolding = false;
  const createLink = broker.createLink.bind(broker);
  broker.createLink = (events) => {
    const link = createLink(events);
    return {
      ...link,
      get hasCapacity() {
        return pubacks.length < WINDOW;
      },
      publish: (topic, payload, isRetained, onAck) => {
        if (isHolding) pubacks.push(onAck);
        link.publish(topic, payload, isRetained, isHolding ? () => {} : onAck);
      },
    };
  };
  const bridge = broker.elect(broker.startBridge(tree, 1), tree);
  isHolding = true;
  broker.published.length = 0;
  return { broker, tree, bridge, acknowledge: () => pubacks.shift()?.() };
}

test('a change is published right after its reply, even if a PUBACK arrives between', () => {
  const { broker, tree, acknowledge } = startLeader();
  const eventsAtReply: number[] = [];
  const replies = new FlushScheduler(broker.clock);
  for (const path of ['/a', '/b']) {
    tree.create(path);
    replies.add({ flush: () => eventsAtReply.push(broker.events.length) });
    acknowledge();
    broker.clock.time.runFor(0);
  }
  assert.deepEqual(eventsAtReply, [0, 1]);
  assert.equal(broker.events.length, 2);
});

test('with a backlog, each PUBACK refills the window at once', () => {
  const { broker, tree, acknowledge } = startLeader();
  for (let i = 0; i < WINDOW; i += 1) tree.create(`/${i}`);
  broker.clock.time.runFor(0);
  tree.create('/a');
  acknowledge();
  assert.equal(broker.published.length, WINDOW + 1);
});

test('the replay buffer copies values at the commit, small ones into shared chunks', () => {
  const { tree, bridge } = startLeader();
  const values = Array.from({ length: 500 }, (_, i) => `${i}`.padEnd(i === 9 ? 20_000 : 100));
  for (const value of values) {
    const data = Buffer.alloc(value.length, value);
    tree.set('/a', data);
    data.fill(0);
  }
  const ring = bridge.publishedHistory()?.ring;
  const copies = values.map((_, seq) => ring?.at(seq)?.data ?? new Uint8Array());
  assert.deepEqual(
    copies.map((data) => Buffer.from(data).toString()),
    values,
  );
  assert.ok(new Set(copies.map(({ buffer }) => buffer)).size < 10);
});
