/** The MQTT bridge against a mosquitto that limits sizes and queues, and on unusual addresses. */
import assert from 'node:assert/strict';
import os from 'node:os';
import { afterEach, describe, test } from 'node:test';
import { FullQueueRelay } from '../../helpers/mqtt/full-queue-relay.ts';
import {
  CONDA_MOSQUITTO,
  FakeTree,
  MOSQUITTO_PROGRAM,
  mosquittoSkipReason,
  readRetained,
} from '../../helpers/mqtt/mqtt.ts';
import {
  assertRetainedEquals,
  awaitCursor,
  awaitPublished,
  cleanUp,
  listen,
  startBridge,
  startLeadingBridge,
  startProxy,
  startTestMosquitto,
  WAIT_MS,
  withoutMqtt5,
} from '../../helpers/mqtt/mqtt-bridge.ts';
import { claimPorts } from '../../helpers/net/ports.ts';
import { until } from '../../helpers/system/processes.ts';
import { RecordingLog } from '../../helpers/system/recording-log.ts';

const hasIpv6 = Object.values(os.networkInterfaces())
  .flat()
  .some((it) => it?.address === '::1');

afterEach(cleanUp);

describe('a broker with a packet size limit', { skip: mosquittoSkipReason() }, () => {
  test('with MQTT 3.1.1, the limit is learned once, and every event is delivered', async () => {
    const broker = await startTestMosquitto('max_packet_size 100000');
    const { url, clientIds } = await withoutMqtt5(broker);
    const tree = new FakeTree();
    const listener = await listen(url, 'picket/event/#');
    const bridge = await startLeadingBridge(url, tree);
    for (let i = 0; i < 60; i += 1) {
      if (i % 20 === 0) tree.create(`/big${i}`, 'y'.repeat(200_000 + i));
      tree.create(`/small${i}`, 'x');
    }
    tree.create('/fits', 'z'.repeat(90_000));
    await listener.until('the last event', () => listener.zxids().at(-1) === tree.zxid);
    assert.deepEqual([...new Set(listener.zxids())], tree.log);
    assert.equal(listener.events().at(-1)?.data?.length, 90_000);
    const [state = ''] = (await readRetained(url, 'picket/state/big40')).values();
    assert.match(state, /"data":null,"dataOmitted":true,"dataLength":200040/);

    const before = clientIds();
    assert.deepEqual([...new Set(before)], ['picket-1', 'picket-1-trial']);
    tree.set('/big0', 'y'.repeat(300_000));
    await awaitPublished(bridge, tree.zxid);
    assert.deepEqual(clientIds(), before, 'no further connection');
  });

  for (const version of ['3.1.1', '5']) {
    test(`with MQTT ${version}, a path that is too long even without data is skipped`, async () => {
      const broker = await startTestMosquitto('max_packet_size 1000');
      const { url } = version === '5' ? broker : await withoutMqtt5(broker);
      const tree = new FakeTree();
      const long = `/${'p'.repeat(600)}`;
      for (const path of ['/a', long, '/b']) tree.create(path, 'x'.repeat(500));
      await startLeadingBridge(url, tree);
      tree.znodes.delete(long);
      await assertRetainedEquals(url, tree);
    });
  }
});

describe('a broker that drops packets when its queue is full', {
  skip: mosquittoSkipReason(),
}, () => {
  const QUEUE_MAX = 30;

  /**
   * Checks a new leader's resync when the broker retains `paths`, but `deletedPaths` no longer
   * exist. `isObserved` says whether the leader saw the deletions; they are not in its change
   * buffer either way.
   */
  async function resync(
    paths: string[],
    deletedPaths: string[],
    isObserved: boolean,
  ): Promise<void> {
    const { url, port } = await startTestMosquitto();
    const tree = new FakeTree();
    for (const path of paths) tree.create(path, 'x');
    await (await startLeadingBridge(url, tree)).stop();
    const proxy = await startProxy(port);
    const relay = new FullQueueRelay(proxy, QUEUE_MAX);
    if (!isObserved) tree.delete(...deletedPaths);
    const newLeader = startBridge(proxy.url, tree, 2, { limits: { sweepListingMax: QUEUE_MAX } });
    if (isObserved) tree.delete(...deletedPaths);
    newLeader.restart(tree.zxid);
    newLeader.lead(2, tree.zxid);
    tree.create('/meanwhile', 'x');
    await awaitCursor(url, tree.zxid);
    await assertRetainedEquals(url, tree);
    assert.ok(relay.dropped > 0);
    assert.equal(relay.connections, 1);
  }

  function parentWithChildren(parent: string, children: number): string[] {
    return [parent, ...Array.from({ length: children }, (_, i) => `${parent}/${i}`)];
  }

  test('a resync finds stale topics that a truncated listing omits, by listing subtrees', async () => {
    const paths = [
      '/app',
      ...['a', 'b', 'c', 'd'].flatMap((it) => parentWithChildren(`/app/${it}`, 20)),
    ];
    await resync(
      [...paths, ...parentWithChildren('/old', 70)],
      ['/app/d/19', ...parentWithChildren('/old', 70)],
      false,
    );
  });

  test('with too many siblings to list, the deletions that the server saw are cleared', async () => {
    await resync(parentWithChildren('/queue', 100), ['/queue/99'], true);
  });
});

describe('URLs that the MQTT library mishandles', { skip: mosquittoSkipReason() }, () => {
  // conda-forge builds mosquitto without WebSockets. A skip would mean that software is missing.
  if (MOSQUITTO_PROGRAM?.startsWith(CONDA_MOSQUITTO.dir) !== true) {
    test('a WebSocket on an IPv6 address works', { skip: !hasIpv6 }, async () => {
      const [port] = await claimPorts(1);
      const { url } = await startTestMosquitto(`listener ${port} ::1`, 'protocol websockets');
      const tree = new FakeTree();
      tree.create('/a', 'x');
      startBridge(`ws://[::1]:${port}`, tree, 1).lead(1, tree.zxid);
      await awaitCursor(url, tree.zxid);
      await assertRetainedEquals(url, tree);
    });
  }

  test('a URL that makes the library throw causes a warning', async () => {
    const log = new RecordingLog();
    // A valid URL that the library's legacy parser rejects before connecting.
    startBridge('mqtt://\u2100', new FakeTree(), 1, { log });
    await until('the warning', WAIT_MS, () => log.lines.length > 0);
    assert.match(log.lines.join('\n'), /^warn: MQTT broker not reachable/);
  });
});
