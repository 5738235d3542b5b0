/** A subscriber can tell repeated events from new ones. */
import assert from 'node:assert/strict';
import { afterEach, describe, test } from 'node:test';
import { createRequest } from '../../../node/client/session/create-request.ts';
import { OpCode } from '../../../node/core/request/op-code.ts';
import { CreateMode } from '../../../node/core/request/requests.ts';
import { SessionId } from '../../../node/core/session-id.ts';
import { OPEN_ACL_UNSAFE } from '../../../node/core/tree/acl/acl.ts';
import { DataTree } from '../../../node/core/tree/data-tree.ts';
import { makeZxid } from '../../../node/core/zxid.ts';
import { ChangeNumbering } from '../../../node/server/mqtt/peer-bridge.ts';
import { Replica } from '../../../node/storage/replica/replica.ts';
import { FakeTree, type ReceivedEvent } from '../../helpers/mqtt/mqtt.ts';
import {
  awaitCursor,
  BridgedServer,
  cleanUp,
  listen,
  startAedes,
  startBridge,
  startLeadingBridge,
} from '../../helpers/mqtt/mqtt-bridge.ts';
import { RuleSubscriber } from '../../helpers/mqtt/subscriber-rule.ts';

/** The paths of the changes that the rule keeps, and its gaps. */
function deduplicate(events: readonly ReceivedEvent[]): string[] {
  const subscriber = new RuleSubscriber();
  for (const event of events) subscriber.receive('picket/event', JSON.stringify(event));
  return subscriber.summary;
}

describe("the manual's deduplication rule", () => {
  afterEach(cleanUp);

  test('keeps each change of a multi and of a closed session once', async () => {
    const { url } = await startAedes();
    const listener = await listen(url);
    const client = await new BridgedServer().start(url);
    const paths = ['/a', '/b', '/c'];
    const options = { flags: CreateMode.ephemeral };
    await client.multi(paths.map((path) => createRequest(OpCode.create, path, '', options)));
    await client.close();
    await listener.until('six changes', () => listener.zxids().length === 6);
    const events = listener.events().filter(({ event }) => event !== 'resync');
    assert.deepEqual(
      events.map(({ index }) => index),
      [0, 1, 2, 0, 1, 2],
    );
    for (let cut = 1; cut <= events.length; cut += 1) {
      assert.deepEqual(deduplicate([...events.slice(0, cut), ...events]), [...paths, ...paths]);
    }
  });

  test('keeps working in epoch 16, and after a restore to lower zxids', async () => {
    const { url } = await startAedes();
    const listener = await listen(url);
    const [tree, restored] = [new FakeTree(), new FakeTree()];
    restored.id = tree.id;
    tree.epoch = 15;
    const bridge = await startLeadingBridge(url, tree);
    tree.create('/in-15');
    await awaitCursor(url, tree.zxid);
    bridge.stopLeading();
    bridge.lead(16, tree.zxid);
    tree.epoch = 16;
    tree.create('/in-16');
    await listener.until('both messages', () => listener.zxids().length === 2);
    await bridge.stop();
    await startLeadingBridge(url, restored);
    restored.create('/restored');
    await listener.until('the third event', () => listener.zxids().length === 3);
    assert.deepEqual(deduplicate(listener.events()), ['/in-15', '/in-16', 'gap', '/restored']);
  });

  test('loses nothing when two leaders delete the ephemerals of a session in different orders', async () => {
    const paths = Array.from({ length: 100 }, (_, i) => `/${'e'.repeat(50)}${i}`);
    const [first, second] = [
      await collectDeletions(paths),
      await collectDeletions(paths.toReversed()),
    ];
    const chainOf = (events: ReceivedEvent[]) =>
      events.map(({ path, index, previous }) => [path, index, previous]);
    assert.deepEqual(chainOf(second), chainOf(first));
    assert.deepEqual(deduplicate(first).sort(), paths.sort());
  });
});

/** The events from closing a session on a server that loaded its ephemerals in this order. */
async function collectDeletions(paths: readonly string[]): Promise<ReceivedEvent[]> {
  const { url } = await startAedes();
  const listener = await listen(url);
  const session = new SessionId(1, 2);
  const header = (counter: number) => ({ session, cxid: 0, zxid: makeZxid(1, counter), timeMs: 0 });
  const tree = new DataTree();
  for (const [i, path] of paths.entries()) {
    const znode = { path, data: null, acl: OPEN_ACL_UNSAFE, ephemeral: true, parentCversion: -1 };
    tree.apply(header(i + 1), { type: OpCode.create, ...znode });
  }
  const source = new FakeTree();
  source.counter = paths.length;
  const bridge = startBridge(url, source, 1);
  bridge.lead(1, tree.lastZxid);
  const numbering = new ChangeNumbering();
  const replica = new Replica(tree, (...change) => bridge.observe(numbering.change(...change)));
  replica.tree.apply(header(paths.length + 1), { type: OpCode.closeSession, paths: null });
  await awaitCursor(url, tree.lastZxid);
  await listener.until('all deletions', () => listener.zxids().length === paths.length);
  return listener.events().filter(({ event }) => event === 'deleted');
}
