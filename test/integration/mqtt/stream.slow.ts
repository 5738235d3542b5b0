/** Gaps, plain values and the selection of subtrees, with a real mosquitto. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { afterEach, describe, test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import mqtt from 'mqtt';
import { FakeTree, mosquittoSkipReason, readRetained } from '../../helpers/mqtt/mqtt.ts';
import {
  awaitCursor,
  awaitRetained,
  BridgedServer,
  cleanUp,
  cleanups,
  startLeadingBridge,
  startTestMosquitto,
  WAIT_MS,
} from '../../helpers/mqtt/mqtt-bridge.ts';
import { RuleSubscriber } from '../../helpers/mqtt/subscriber-rule.ts';
import { until } from '../../helpers/system/processes.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';

/** A subscriber with a persistent session, which follows the manual's rule. */
async function subscribe(url: string) {
  const client = await mqtt.connectAsync(url, { clientId: 'rule', clean: false });
  cleanups.push(() => client.endAsync(true));
  let cursors = 0;
  client.on('message', (topic) => {
    if (topic === 'picket/cursor') cursors += 1;
  });
  const subscriber = new RuleSubscriber(client);
  await until('the retained cursor', WAIT_MS, () => cursors > 0);
  const awaitChange = (znode: string) =>
    until(`the event of ${znode}`, WAIT_MS, () => subscriber.summary.includes(znode));
  /** Runs the rule's timer, each time after the broker has responded to the previous run. */
  const awaitTicks = async (): Promise<void> => {
    for (let i = 0; i < 3; i += 1) {
      const before = cursors;
      subscriber.tick();
      await until('the retained cursor', WAIT_MS, () => cursors > before);
    }
  };
  return { client, subscriber, awaitChange, awaitTicks };
}

describe('the MQTT stream at mosquitto', { skip: mosquittoSkipReason() }, () => {
  afterEach(cleanUp);

  test("the rule reports a queue's overflow, which also drops the cursor", async () => {
    const { url } = await startTestMosquitto('max_queued_messages 100');
    const tree = new FakeTree();
    await startLeadingBridge(url, tree);
    const { client, subscriber, awaitChange, awaitTicks } = await subscribe(url);
    tree.create('/first');
    await awaitChange('/first');
    const createOffline = async (prefix: string, count: number): Promise<string[]> => {
      await client.endAsync();
      const paths = Array.from({ length: count }, (_, i) => `${prefix}${i}`);
      for (const znode of paths) tree.create(znode);
      await awaitCursor(url, tree.zxid);
      client.reconnect();
      await awaitChange(`${prefix}0`);
      return paths;
    };
    const queued = await createOffline('/queued', 30);
    await awaitChange('/queued29');
    await awaitTicks();
    assert.deepEqual(subscriber.summary, ['/first', ...queued]);

    const flood = await createOffline('/flood', 300);
    // The queue has drained once a message that was published after the flood arrives.
    await client.subscribeAsync('drained', { qos: 1 });
    let isDrained = false;
    client.on('message', (topic) => {
      isDrained ||= topic === 'drained';
    });
    await until('the queue to drain', WAIT_MS, () => {
      client.publish('drained', '', { qos: 1 });
      return isDrained;
    });
    const received = subscriber.summary.slice(1 + queued.length);
    assert.deepEqual(received, flood.slice(0, Math.min(received.length, 200)));
    await awaitTicks();
    assert.deepEqual(subscriber.summary.slice(1 + queued.length), [...received, 'gap']);
    tree.create('/last');
    await awaitChange('/last');
    assert.equal(subscriber.gaps, 1);
  });

  test('a refused event is a gap, and a value that is too large is cleared', async () => {
    const dir = tempDir();
    // Started as root, mosquitto reads the file as another user.
    fs.chmodSync(dir, 0o755);
    fs.writeFileSync(path.join(dir, 'acl'), 'topic deny picket/event/denied\ntopic readwrite #\n');
    const { url } = await startTestMosquitto(`acl_file ${dir}/acl`, 'max_packet_size 1000');
    const tree = new FakeTree();
    await startLeadingBridge(url, tree, { publishesValues: true });
    const { subscriber, awaitChange } = await subscribe(url);
    for (const znode of ['/a', '/denied', '/b']) tree.create(znode, 'small');
    await awaitRetained(url, 'picket/value/a', /^small$/);
    tree.set('/a', 'x'.repeat(2000));
    tree.create('/last');
    await awaitChange('/last');
    assert.deepEqual(subscriber.summary, ['/a', 'gap', '/b', '/a', '/last']);
    const values = await readRetained(url, 'picket/value/#');
    assert.deepEqual([...values.keys()].sort(), ['picket/value/b', 'picket/value/denied']);
  });

  test('a value above a size limit that the broker does not announce is cleared', async () => {
    const { url } = await startTestMosquitto('message_size_limit 1000');
    const tree = new FakeTree();
    tree.create('/a', 'small');
    await startLeadingBridge(url, tree, { publishesValues: true });
    assert.equal((await readRetained(url, 'picket/value/#')).size, 1);
    tree.set('/a', 'x'.repeat(2000));
    await awaitCursor(url, tree.zxid);
    assert.equal((await readRetained(url, 'picket/value/#')).size, 0);
  });

  test('a server applies its keys, and a restart without changes is no gap', async () => {
    const { url } = await startTestMosquitto();
    const server = new BridgedServer();
    const awaitTopics = (...expected: string[]) =>
      until(`only ${expected}`, WAIT_MS, async () => {
        const topics = [...(await readRetained(url, 'picket/#')).keys()];
        const znodeTopics = topics.filter((it) => /^picket\/(state|value)/.test(it));
        return isDeepStrictEqual(znodeTopics.map((it) => it.slice(7)).sort(), expected);
      });
    const keys = ['picket.mqtt.include=/home, /lab', 'picket.mqtt.exclude=/home/locks'];
    let client = await server.start(url, ...keys, 'picket.mqtt.values=true');
    await awaitRetained(url, 'picket/cursor', /ensemble/);
    const { subscriber, awaitChange } = await subscribe(url);
    for (const znode of ['/home', '/home/locks', '/other', '/lab'])
      await client.create(znode, 'on');
    await awaitTopics('state/home', 'state/lab', 'value/home', 'value/lab');
    await awaitRetained(url, 'picket/value/home', /^on$/);
    await client.create('/home/last', '');
    await awaitChange('/home/last');
    const { zxid } = subscriber.changes.at(-1) ?? {};
    await awaitCursor(url, Number(zxid));
    // The server's zxid is now ahead of the cursor, but no event is missing.
    await client.setData('/other', 'off');
    await client.close();

    client = await server.start(url, ...keys);
    await client.create('/lab/a', 'on');
    await awaitChange('/lab/a');
    assert.deepEqual(subscriber.summary, ['/home', '/lab', '/home/last', '/lab/a']);
    await awaitTopics('state/home', 'state/home/last', 'state/lab', 'state/lab/a');

    await server.start(url, 'picket.mqtt.include=/other');
    await awaitTopics('state/other');
  });
});
