/**
 * The MQTT bridge against the aedes broker on loopback: published messages and leader changes. The
 * ring is the bridge's buffer of recent changes. A resync republishes every znode.
 */
import assert from 'node:assert/strict';
import { after, beforeEach, describe, test } from 'node:test';
import mqtt from 'mqtt';
import { MqttBridge } from '../../../node/server/mqtt/bridge.ts';
import { FakeTree, quietLog, readRetained, TestBroker } from '../../helpers/mqtt/mqtt.ts';
import {
  assertAscending,
  assertRetainedEquals,
  awaitCursor,
  awaitPublished,
  cleanUp,
  cleanups,
  listen,
  startAedes,
  startBridge,
  WAIT_MS,
} from '../../helpers/mqtt/mqtt-bridge.ts';
import { until } from '../../helpers/system/processes.ts';

describe('MQTT bridge', () => {
  let tree = new FakeTree();
  beforeEach(async () => {
    await cleanUp();
    tree = new FakeTree();
  });
  after(cleanUp);

  test('publishes state and events in order, clears deleted znodes and keeps empty data', async () => {
    const broker = await startAedes();
    const listener = await listen(broker.url);
    const bridge1 = startBridge(broker.url, tree, 1);
    bridge1.lead(1, tree.zxid);
    tree.create('/osgi', 'hello');
    await awaitCursor(broker.url, tree.zxid);
    tree.create('/empty', '');
    tree.create('/null', null);
    tree.create('/a+b', new Uint8Array([0xff, 0x00]));
    for (let i = 0; i < 300; i += 1) tree.set('/osgi', `v${i}`);
    tree.create('/zookeeper', 'not published');
    tree.delete('/empty');
    await awaitPublished(bridge1, tree.zxid);
    await listener.until('the last event', () => listener.zxids().at(-1) === tree.zxid);

    const log = tree.log.filter((zxid) => zxid !== tree.zxid - 1);
    assert.deepEqual(listener.zxids(), log);
    assert.deepEqual(
      [listener.events()[0]?.event, listener.events()[1]?.path, listener.events()[1]?.data],
      ['resync', '/osgi', 'hello'],
    );
    const cleared = listener.received.filter((m) => m.topic === 'picket/state/empty');
    assert.deepEqual([cleared.length, cleared.at(-1)?.payload], [2, '']);
    assert.deepEqual(listener.events().at(-1)?.event, 'deleted');
    const state = await readRetained(broker.url, 'picket/state/#');
    assert.deepEqual([...state.keys()].sort(), [
      'picket/state/a%2Bb',
      'picket/state/null',
      'picket/state/osgi',
    ]);
    assert.equal(JSON.parse(state.get('picket/state/osgi') ?? '').data, 'v299');
    assert.equal(JSON.parse(state.get('picket/state/null') ?? '').data, null);
    assert.equal(JSON.parse(state.get('picket/state/a%2Bb') ?? '').data, '/wA=');
    await awaitCursor(broker.url, tree.zxid);
  });

  test('a new leader resumes from the cursor in order, with no loss and no resync', async () => {
    const broker = await startAedes();
    const listener = await listen(broker.url);
    const bridge1 = startBridge(broker.url, tree, 1);
    const bridge2 = startBridge(broker.url, tree, 2);
    bridge1.lead(1, tree.zxid);
    for (const path of ['/a', '/b', '/c']) tree.create(path, '0');
    await awaitPublished(bridge1, tree.zxid);
    await awaitCursor(broker.url, tree.zxid);

    // The leader is partitioned: it stops publishing while the ensemble continues.
    bridge1.stopLeading();
    for (let i = 0; i < 50; i += 1) tree.multi(['/a', '/b', '/c'], `x${i}`);
    tree.epoch = 2;
    tree.counter = 0;
    bridge2.lead(2, tree.zxid);
    tree.set('/a', 'last');
    await awaitPublished(bridge2, tree.zxid);
    await listener.until('the last event', () => listener.zxids().at(-1) === tree.zxid);

    assert.equal(bridge2.status().resyncs, 0);
    const zxids = listener.zxids();
    assertAscending(zxids);
    assert.deepEqual([...new Set(zxids)], tree.log);
    assert.equal(zxids.length, 3 + 150 + 1);
    await awaitCursor(broker.url, tree.zxid);
    await assertRetainedEquals(broker.url, tree);
  });

  test('a new leader repeats an interrupted resync and loses no event', async () => {
    const broker = await startAedes();
    const listener = await listen(broker.url);
    const bridge1 = startBridge(broker.url, tree, 1, { limits: { sweepQuietMs: WAIT_MS } });
    const bridge2 = startBridge(broker.url, tree, 2);
    for (let i = 0; i < 50; i += 1) tree.create(`/n${i}`, 'x');
    bridge1.lead(1, tree.zxid);
    await until('the resync to start', WAIT_MS, async () => {
      return (await readRetained(broker.url, 'picket/cursor')).size > 0;
    });
    bridge1.stopLeading();
    const lastLedZxid = tree.zxid;
    for (let i = 0; i < 50; i += 1) tree.set(`/n${i}`, 'y');
    const lastMissedZxid = tree.zxid;
    tree.epoch = 2;
    tree.counter = 0;
    bridge2.lead(2, tree.zxid);
    tree.delete('/n7');
    await awaitCursor(broker.url, tree.zxid);
    await assertRetainedEquals(broker.url, tree);
    assert.equal(bridge2.status().resyncs, 1);
    await listener.until('the last event', () => listener.zxids().includes(tree.zxid));
    const zxids = new Set(listener.zxids());
    for (let zxid = lastLedZxid + 1; zxid <= lastMissedZxid; zxid += 1)
      assert.ok(zxids.has(zxid), `${zxid}`);
  });

  test('changes that keep outpacing the broker cause a bounded number of resyncs', async () => {
    const broker = await startAedes();
    const ringCountMax = 200;
    const bridge1 = startBridge(broker.url, tree, 1, { limits: { ringCountMax } });
    for (let i = 0; i < 500; i += 1) tree.create(`/n${i}`, 'old');
    bridge1.lead(1, tree.zxid);
    await until('the walk to begin', WAIT_MS, () => bridge1.status().resyncs > 0);
    const rounds = 200;
    for (let i = 0; i < rounds; i += 1) {
      for (let j = 0; j < 20; j += 1) tree.set(`/n${j}`, `${i}`);
      await new Promise(setImmediate);
    }
    await awaitCursor(broker.url, tree.zxid);
    await assertRetainedEquals(broker.url, tree);
    // Each resync skips the older half of the ring, which bounds their number.
    const resyncsMax = (rounds * 20) / (ringCountMax / 2) + 2;
    assert.ok(bridge1.status().resyncs <= resyncsMax, `${bridge1.status().resyncs} resyncs`);
  });

  test('the retained state is correct even if the ring overflows during a resync', async () => {
    const broker = await startAedes();
    const bridge1 = startBridge(broker.url, tree, 1, { limits: { ringCountMax: 16 } });
    for (let i = 0; i < 500; i += 1) tree.create(`/n${i}`, 'old');
    bridge1.lead(1, tree.zxid);
    await until('the walk to begin', WAIT_MS, () => bridge1.status().resyncs > 0);
    for (let i = 0; i < 500; i += 1) {
      tree.set(`/n${i}`, 'new');
      if (i % 50 === 0) tree.delete(`/n${i}`);
      if (i % 20 === 0) await new Promise(setImmediate);
    }
    await awaitCursor(broker.url, tree.zxid);
    await assertRetainedEquals(broker.url, tree);
    assert.ok(bridge1.status().resyncs > 1);
  });

  test('a cursor from another history is not trusted', async () => {
    const broker = await startAedes();
    const client = await mqtt.connectAsync(broker.url);
    const foreignCursor = '{"zxid":"0x900000001","epoch":9,"sid":1}';
    await client.publishAsync('picket/cursor', foreignCursor, { qos: 1, retain: true });
    await client.publishAsync('picket/state/alien', '{"path":"/alien","czxid":"0x1"}', {
      qos: 1,
      retain: true,
    });
    await client.endAsync();
    tree.create('/mine', 'x');
    const bridge1 = startBridge(broker.url, tree, 1);
    bridge1.lead(1, tree.zxid);
    await awaitCursor(broker.url, tree.zxid);
    await assertRetainedEquals(broker.url, tree);
  });

  test('a deposed leader stops on seeing a newer cursor, and the state is repaired', async () => {
    const broker = await startAedes();
    const oldLeader = startBridge(broker.url, tree, 1);
    oldLeader.lead(1, tree.zxid);
    tree.create('/a', '1');
    await awaitCursor(broker.url, tree.zxid);
    // The old leader is not notified and keeps publishing.
    tree.epoch = 2;
    tree.counter = 0;
    const newLeader = startBridge(broker.url, tree, 2);
    newLeader.lead(2, tree.zxid);
    await until('the old leader to stop', WAIT_MS, () => !oldLeader.status().isPublishing);
    for (let i = 0; i < 200; i += 1) tree.set('/a', `next ${i}`);
    await awaitCursor(broker.url, tree.zxid);
    await assertRetainedEquals(broker.url, tree);
    assert.ok(oldLeader.status().publishedTo < tree.zxid);
  });

  test('state that an older leader overwrote is republished', async () => {
    const broker = await startAedes();
    const bridge1 = startBridge(broker.url, tree, 1);
    tree.epoch = 2;
    bridge1.lead(2, tree.zxid);
    tree.create('/a', 'new');
    await awaitCursor(broker.url, tree.zxid);
    // Simulate late messages from an old leader that was frozen with them in its buffer.
    const client = await mqtt.connectAsync(broker.url);
    const staleCursor = JSON.stringify({ zxid: '0x100000009', epoch: 1, sid: 3 });
    await client.publishAsync('picket/state/a', '{"path":"/a","data":"old"}', {
      qos: 1,
      retain: true,
    });
    await client.publishAsync('picket/cursor', staleCursor, { qos: 1, retain: true });
    await client.endAsync();
    await awaitCursor(broker.url, tree.zxid);
    await assertRetainedEquals(broker.url, tree);
  });

  test('publishes the role, a last will and the reason for a shutdown', async () => {
    const broker = await startAedes();
    const listener = await listen(broker.url, 'picket/peer/#');
    const bridge1 = startBridge(broker.url, tree, 1);
    const bridge2 = startBridge(broker.url, tree, 2);
    const lastStatus = (sid: number): string | undefined =>
      listener.received.filter((m) => m.topic === `picket/peer/${sid}/state`).at(-1)?.payload;
    await listener.until(
      'both messages',
      () => lastStatus(1) !== undefined && lastStatus(2) !== undefined,
    );
    bridge1.setRole('leading');
    bridge2.setRole('following');
    await listener.until(
      'the role of server 1',
      () => lastStatus(1) === '{"state":"leading","sid":1}',
    );
    await listener.until(
      'the role of server 2',
      () => lastStatus(2) === '{"state":"following","sid":2}',
    );
    await bridge1.stop('halted: voltage');
    await listener.until('the shutdown message', () => /offline/.test(lastStatus(1) ?? ''));
    // Use a status from server 2 as a barrier: anything that server 1 published after its shutdown
    // message arrives before it.
    bridge2.setRole('leading');
    await listener.until('the next status', () => lastStatus(2) === '{"state":"leading","sid":2}');
    bridge2.setRole('following');
    assert.equal(lastStatus(1), '{"state":"offline","sid":1,"reason":"halted: voltage"}');
    await broker.disconnect();
    const restartedBroker = await TestBroker.start({ port: broker.port, aedes: broker.aedes });
    cleanups.push(() => restartedBroker.disconnect());
    await until('the status to replace the last will', WAIT_MS, async () => {
      const topic = 'picket/peer/2/state';
      return /following/.test((await readRetained(restartedBroker.url, topic)).get(topic) ?? '');
    });
  });

  test('invalid configuration is rejected with the key name and without secrets', () => {
    const construct = (url: string, base?: string) => () =>
      new MqttBridge({ url, base, sid: 1, log: quietLog, source: tree });
    for (const url of ['', 'http://x', 'mqtt://', 'mqtt://u:pw@h']) {
      assert.throws(construct(url), (error: Error) => {
        assert.match(error.message, /picket\.mqtt\.url/);
        assert.ok(!error.message.includes('pw@'));
        return true;
      });
    }
    assert.throws(construct('mqtt://h', '/x'), /picket\.mqtt\.topic/);
  });
});
