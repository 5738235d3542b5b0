/** Every server receives each cursor, so the leader does not publish one for every change. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BRIDGE_LIMITS } from '../../../../node/server/mqtt/limits.ts';
import { MemoryBroker } from '../../../helpers/mqtt/memory-broker.ts';
import { FakeTree } from '../../../helpers/mqtt/mqtt.ts';

test('the cursor follows a single change at once, and a series once per interval', () => {
  const [broker, tree] = [new MemoryBroker(), new FakeTree()];
  const { time } = broker.clock;
  const cursorZxid = () => Number(JSON.parse(broker.retained.get('picket/cursor') ?? '').zxid);
  broker.elect(broker.startBridge(tree, 1), tree);
  tree.create('/a');
  time.runFor(5);
  assert.equal(cursorZxid(), tree.zxid);

  broker.published.length = 0;
  for (let i = 0; i < 100; i += 1) {
    tree.set('/a', `${i}`);
    time.runFor(5);
  }
  time.runFor(BRIDGE_LIMITS.cursorIntervalMs);
  assert.equal(cursorZxid(), tree.zxid);
  const cursors = broker.published.filter(({ topic }) => topic === 'picket/cursor').length;
  assert.ok(cursors <= 500 / BRIDGE_LIMITS.cursorIntervalMs + 1, `${cursors} cursors`);
});
