/** The MQTT bridge when the broker is down, loses state, refuses messages or hangs. */
import assert from 'node:assert/strict';
import net from 'node:net';
import { after, beforeEach, describe, test } from 'node:test';
import { systemClock } from '../../../node/common/system/system-clock.ts';
import { FakeTree, TestBroker } from '../../helpers/mqtt/mqtt.ts';
import {
  assertRetainedEquals,
  awaitCursor,
  awaitPublished,
  cleanUp,
  cleanups,
  listen,
  startAedes,
  startBridge,
  startLeadingBridge,
  WAIT_MS,
} from '../../helpers/mqtt/mqtt-bridge.ts';
import { claimPorts } from '../../helpers/net/ports.ts';
import { until } from '../../helpers/system/processes.ts';
import { RecordingLog } from '../../helpers/system/recording-log.ts';

describe('MQTT bridge with a faulty broker', () => {
  let tree = new FakeTree();
  beforeEach(async () => {
    await cleanUp();
    tree = new FakeTree();
  });
  after(cleanUp);

  test('nothing is lost if the broker restarts with its state', async () => {
    const broker = await startAedes();
    const listener = await listen(broker.url);
    const bridge = startBridge(broker.url, tree, 1);
    bridge.lead(1, tree.zxid);
    tree.create('/a', '0');
    await awaitCursor(broker.url, tree.zxid);

    await broker.disconnect();
    await until('the bridge to disconnect', WAIT_MS, () => !bridge.status().isConnected);
    for (let i = 0; i < 100; i += 1) tree.set('/a', `away ${i}`);
    const restartedBroker = await TestBroker.start({ port: broker.port, aedes: broker.aedes });
    cleanups.push(() => restartedBroker.disconnect());
    await awaitCursor(restartedBroker.url, tree.zxid);
    // The listener was disconnected too, so check the retained state.
    await assertRetainedEquals(restartedBroker.url, tree);
    assert.equal(bridge.status().resyncs, 1);
    assert.ok(listener.received.length > 0);
  });

  test('events in flight during a disconnect are resent', async () => {
    const broker = await startAedes();
    const received: number[] = [];
    // Listen inside the broker, where disconnects have no effect.
    broker.aedes.on('publish', (packet) => {
      if (!packet.topic.startsWith('picket/event/')) return;
      received.push(Number(JSON.parse(packet.payload.toString()).zxid));
    });
    const bridge = startBridge(broker.url, tree, 1);
    bridge.lead(1, tree.zxid);
    tree.create('/a', '0');
    await awaitPublished(bridge, tree.zxid);
    let restartedBroker = broker;
    for (let round = 0; round < 4; round += 1) {
      for (let i = 0; i < 200; i += 1) tree.set('/a', `${round} ${i}`);
      const countBefore = received.length;
      await until('some events', WAIT_MS, () => received.length > countBefore + 20);
      await restartedBroker.disconnect();
      restartedBroker = await TestBroker.start({ port: broker.port, aedes: broker.aedes });
      const current = restartedBroker;
      cleanups.push(() => current.disconnect());
    }
    await awaitPublished(bridge, tree.zxid);
    assert.deepEqual(
      [...new Set(received)].sort((a, b) => a - b),
      tree.log,
    );
    assert.equal(bridge.status().refused, 0);
  });

  test('the tree is republished if the broker loses its state', async () => {
    const broker = await TestBroker.start();
    const bridge = startBridge(broker.url, tree, 1);
    bridge.lead(1, tree.zxid);
    for (let i = 0; i < 40; i += 1) tree.create(`/n${i}`, `${i}`);
    await awaitPublished(bridge, tree.zxid);
    await broker.stop();
    await until('the bridge to disconnect', WAIT_MS, () => !bridge.status().isConnected);
    const emptyBroker = await startAedes({ port: broker.port });
    const listener = await listen(emptyBroker.url);
    await awaitCursor(emptyBroker.url, tree.zxid);
    await assertRetainedEquals(emptyBroker.url, tree);
    assert.equal(bridge.status().resyncs, 2);
    // Subscribers already received these events; the broker needs only the state.
    assert.deepEqual(listener.zxids(), []);
  });

  test('an outage that overflows the buffer causes a resync that clears stale topics', async () => {
    const broker = await startAedes();
    const bridge = startBridge(broker.url, tree, 1, { limits: { ringCountMax: 20 } });
    bridge.lead(1, tree.zxid);
    const deep = '/d'.repeat(200);
    for (const path of ['/gone', '/stays', '/gone/child', deep, `${deep}/gone`]) {
      tree.create(path, 'x');
    }
    await awaitCursor(broker.url, tree.zxid);
    await assertRetainedEquals(broker.url, tree);

    await broker.disconnect();
    await until('the bridge to disconnect', WAIT_MS, () => !bridge.status().isConnected);
    tree.delete('/gone/child', '/gone', `${deep}/gone`);
    for (let i = 0; i < 100; i += 1) tree.set('/stays', `${i}`);
    assert.ok(bridge.status().ringCount < 20);
    // Stall the broker in the middle of the sweep's listing, for longer than `sweepQuietMs`.
    broker.aedes.authorizeForward = (client, packet) => {
      const isListed = packet.retain && packet.topic === 'picket/state/gone/child';
      if (isListed && !client.id.startsWith('mqttjs')) {
        client.conn.cork();
        setTimeout(() => client.conn.uncork(), 400);
      }
      return packet;
    };
    const restartedBroker = await TestBroker.start({ port: broker.port, aedes: broker.aedes });
    cleanups.push(() => restartedBroker.disconnect());
    const listener = await listen(restartedBroker.url);
    await awaitCursor(restartedBroker.url, tree.zxid);
    await assertRetainedEquals(restartedBroker.url, tree);
    assert.equal(bridge.status().resyncs, 2);
    await listener.until('a resync event', () =>
      listener.events().some((e) => e.event === 'resync'),
    );
  });

  test('a message that makes the broker disconnect does not block the stream', async () => {
    const broker = await startAedes();
    broker.aedes.authorizePublish = (_client, packet, callback) => {
      callback(packet.topic.endsWith('/poison') ? new Error('not authorised') : null);
    };
    const bridge = startBridge(broker.url, tree, 1);
    bridge.lead(1, tree.zxid);
    tree.create('/a', '1');
    await awaitCursor(broker.url, tree.zxid);
    tree.create('/b', '1');
    tree.create('/poison', 'x');
    for (let i = 0; i < 30; i += 1) tree.set('/a', `${i}`);
    await awaitCursor(broker.url, tree.zxid);
    // The broker refused the state and the event of /poison.
    assert.equal(bridge.status().refused, 2);
    tree.znodes.delete('/poison');
    await assertRetainedEquals(broker.url, tree);
  });

  /** Disconnects on matching topics, and counts the last wills. */
  async function startStrictBroker(pattern: RegExp) {
    const broker = await startAedes();
    const rules = { pattern, wills: 0 };
    broker.aedes.authorizePublish = (_client, { topic, payload }, done) => {
      if (String(payload).includes('"offline"')) rules.wills += 1;
      done(rules.pattern.test(topic) ? new Error('refused') : null);
    };
    return { broker, rules };
  }

  test('a character that makes the broker disconnect is named, and costs one last will', async () => {
    const { broker, rules } = await startStrictBroker(/[ .]/);
    const log = new RecordingLog();
    const bridge = await startLeadingBridge(broker.url, tree, { log });
    const refused = [1, 2, 3, 4].flatMap((it) => [`/a ${it}`, `/b.${it}`]);
    for (const path of [...refused, '/c:1', '/plain']) tree.create(path, 'x');
    await awaitCursor(broker.url, tree.zxid);
    assert.deepEqual(
      [rules.wills, log.count(/contain a (space|dot)/), log.count(/ACL/)],
      [1, 2, 0],
    );
    assert.match(bridge.report().reason, /topics that contain a space or a dot, so/);
    for (const path of refused) tree.znodes.delete(path);
    await assertRetainedEquals(broker.url, tree);
  });

  test('a forbidden subtree costs few last wills, and converges once it is allowed', async () => {
    const { broker, rules } = await startStrictBroker(/secret/);
    let skippedMs = 0;
    const clock = { ...systemClock, nowMs: () => systemClock.nowMs() + skippedMs };
    const bridge = await startLeadingBridge(broker.url, tree, { clock });
    const paths = ['/secret', ...Array.from({ length: 8 }, (_, i) => `/secret/${i}`)];
    for (const path of paths) {
      tree.create(path, 'x');
      await awaitCursor(broker.url, tree.zxid);
    }
    const { wills } = rules;
    assert.ok(wills <= 2, `${wills} last wills`);
    skippedMs += 6 * 60_000;
    tree.multi(paths, 'y');
    await awaitCursor(broker.url, tree.zxid);
    assert.equal(rules.wills, wills);
    assert.match(bridge.report().reason, /disconnects on some topics/);
    rules.pattern = /^$/;
    skippedMs += 6 * 60_000;
    tree.set('/secret/0', 'z');
    await until('a resync', WAIT_MS, () => bridge.status().resyncs > 1);
    await until('its end', WAIT_MS, () => bridge.report().state === 'publishing');
    await awaitCursor(broker.url, tree.zxid);
    await assertRetainedEquals(broker.url, tree);
  });

  test('a broker that keeps rejecting the login is asked ever more rarely', async () => {
    const broker = await startAedes();
    const attemptsAtMs: number[] = [];
    broker.aedes.authenticate = (_client, _username, _password, done) => {
      attemptsAtMs.push(performance.now());
      done(null, false);
    };
    const limits = { backoffMinMs: 1, backoffMaxMs: 1, rejectedBackoffMaxMs: 150 };
    startBridge(broker.url, tree, 1, { limits });
    await until('five long pauses in a row', WAIT_MS, () => {
      const times = attemptsAtMs.slice(-6);
      return times.length === 6 && times.slice(1).every((it, i) => it - (times[i] ?? 0) >= 75);
    });
  });

  test('a broker that rejects status topics and subscriptions does not block the stream', async () => {
    const broker = await startAedes();
    const errorIf = (isRefused: boolean) => (isRefused ? new Error('not authorised') : null);
    broker.aedes.authorizePublish = (_client, { topic }, done) => done(errorIf(/peer/.test(topic)));
    broker.aedes.authorizeSubscribe = (_client, it, done) => done(errorIf(/#/.test(it.topic)), it);
    tree.create('/a', '1');
    const bridge = await startLeadingBridge(broker.url, tree, { limits: { cursorWaitMs: 20 } });
    assert.equal(bridge.status().refused, 2);
    await assertRetainedEquals(broker.url, tree);
  });

  test('no change is dropped while the broker disconnects on every message', async () => {
    const broker = await startAedes();
    const bridge = await startLeadingBridge(broker.url, tree);
    const listener = await listen(broker.url);
    let refusals = 0;
    broker.aedes.authorizePublish = (_client, { topic }, done) => {
      if (topic === 'picket/state/a') refusals += 1;
      done(refusals <= 4 ? new Error('over quota') : null);
    };
    tree.create('/a', '1');
    await awaitPublished(bridge, tree.zxid);
    await listener.until('the event', () => listener.zxids().includes(tree.zxid));
    await awaitCursor(broker.url, tree.zxid);
    await assertRetainedEquals(broker.url, tree);
  });

  test('without a broker, memory stays bounded and stop returns promptly', async () => {
    const [port = 0] = await claimPorts(1);
    const bridge = startBridge(`mqtt://127.0.0.1:${port}`, tree, 1, {
      limits: { ringCountMax: 100, ringBytesMax: 50_000 },
    });
    bridge.lead(1, tree.zxid);
    tree.create('/a', '');
    const value = 'x'.repeat(2000);
    for (let i = 0; i < 5000; i += 1) tree.set('/a', value);
    assert.ok(bridge.status().ringCount < 100 && bridge.status().ringBytes <= 50_000);
    await bridge.stop();
  });

  test('a connection to a broker that never responds times out and is retried', async () => {
    let connections = 0;
    const server = net.createServer((socket) => {
      connections += 1;
      socket.on('error', () => undefined);
      socket.resume();
    });
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    const address = server.address();
    const port = typeof address === 'object' && address !== null ? address.port : 0;
    const bridge = startBridge(`mqtt://127.0.0.1:${port}`, tree, 1, {
      limits: { connectTimeoutMs: 100 },
    });
    bridge.lead(1, tree.zxid);
    tree.create('/a', '');
    await until('a second attempt', WAIT_MS, () => connections >= 2);
    await bridge.stop();
    await new Promise((resolve) => server.close(resolve));
  });

  test('a refused login is retried', async () => {
    const broker = await startAedes();
    let attempts = 0;
    broker.aedes.authenticate = (_client, username, password, done) => {
      attempts += 1;
      done(null, attempts > 2 && username === 'u' && password?.toString() === 'secret');
    };
    const bridge = startBridge(broker.url, tree, 1, { username: 'u', password: 'secret' });
    bridge.lead(1, tree.zxid);
    tree.create('/a', '');
    await awaitPublished(bridge, tree.zxid);
    assert.ok(attempts > 2);
  });
});
