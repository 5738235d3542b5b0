/** Several ensembles, and other programs, on one mosquitto. */
import assert from 'node:assert/strict';
import { afterEach, describe, test } from 'node:test';
import { ZooKeeperClient } from '../../../node/client/session/zookeeper-client.ts';
import { runPicket } from '../../helpers/commands/run-picket.ts';
import { FakeTree, mosquittoSkipReason, readRetained, retain } from '../../helpers/mqtt/mqtt.ts';
import {
  assertRetainedEquals,
  awaitCursor,
  awaitPublished,
  cleanUp,
  cleanups,
  listen,
  startBridge,
  startLeadingBridge,
  startTestMosquitto,
  WAIT_MS,
} from '../../helpers/mqtt/mqtt-bridge.ts';
import { claimPorts } from '../../helpers/net/ports.ts';
import { ServerHome } from '../../helpers/servers/server-home.ts';
import { type Program, until } from '../../helpers/system/processes.ts';
import { RecordingLog } from '../../helpers/system/recording-log.ts';

function createTree(path: string): FakeTree {
  const tree = new FakeTree();
  tree.create(path, 'x');
  return tree;
}

/** A standalone server with one znode. */
async function startServer(
  url: string,
  path: string,
): Promise<{ home: ServerHome; server: Program }> {
  const home = new ServerHome();
  const [port = 0] = await claimPorts(1);
  home.configure(port, [`picket.mqtt.url=${url}`]);
  const server = await home.serve();
  cleanups.push(() => server.stop().then(() => home.remove()));
  const client = new ZooKeeperClient({ connectString: `127.0.0.1:${port}` });
  await client.connect();
  await client.create(path, 'x');
  await client.close();
  return { home, server };
}

describe('a shared broker', { skip: mosquittoSkipReason() }, () => {
  afterEach(cleanUp);

  test('of two servers on one topic, the second publishes only after take-over', async () => {
    const { url } = await startTestMosquitto();
    const awaitOnlyRetained = (path: string) =>
      until(`only ${path}`, WAIT_MS, async () => {
        return (
          [...(await readRetained(url, 'picket/state/+')).keys()].join() === `picket/state${path}`
        );
      });
    const first = await startServer(url, '/kitchen');
    await awaitOnlyRetained('/kitchen');
    const { home, server } = await startServer(url, '/garage');
    const command = (...args: string[]) => runPicket(['mqtt', ...args, home.configFile]);
    await server.waitFor(/belongs to another ensemble.*picket\.mqtt\.topic/, WAIT_MS);
    const status = await command('status');
    assert.equal(status.code, 2);
    assert.match(status.output, /another ensemble.* mqtt take-over \S+zoo\.cfg/s);
    await awaitOnlyRetained('/kitchen');

    assert.equal((await command('take-over')).code, 0);
    await awaitOnlyRetained('/garage');
    await first.server.waitFor(/belongs to another ensemble/, WAIT_MS);
    await server.stop('SIGTERM');
    const restarted = await home.serve();
    cleanups.push(async () => void (await restarted.stop()));
    assert.match((await command('status')).output, /belongs to this ensemble/);
  });

  test('a server of another ensemble publishes no status, shutdown message or last will', async () => {
    const { url } = await startTestMosquitto();
    const tree = createTree('/kitchen');
    await startLeadingBridge(url, tree);
    const before = await readRetained(url, 'picket/#');
    const other = startBridge(url, createTree('/garage'), 2);
    other.setRole('following');
    await until(
      'the topic to be seen as foreign',
      WAIT_MS,
      () => other.status().ownership === 'foreign',
    );
    await other.stop();
    const { server } = await startServer(url, '/attic');
    await server.waitFor(/another ensemble[\s\S]*MQTT broker connected/, WAIT_MS);
    const topic = 'picket/peer/1/state';
    await until(
      'the first server to restore its status',
      WAIT_MS,
      async () => (await readRetained(url, topic)).get(topic) === before.get(topic),
    );
    const listener = await listen(url, 'picket/peer/#');
    await server.stop('SIGKILL');
    assert.deepEqual(await readRetained(url, 'picket/#'), before);
    assert.deepEqual(
      listener.received.filter(({ isRetained }) => !isRetained),
      [],
    );
  });

  test('of two ensembles that start simultaneously, exactly one gets the topic', async () => {
    const { url } = await startTestMosquitto();
    const ensembles = [createTree('/a'), createTree('/b')].map((tree, i) => ({
      tree,
      bridge: startBridge(url, tree, i + 1),
    }));
    for (const { bridge, tree } of ensembles) bridge.lead(1, tree.zxid);
    await awaitCursor(url, ensembles[0]?.tree.zxid ?? 0);
    const [winner, ...others] = ensembles.filter(({ bridge }) => bridge.status().isPublishing);
    assert.ok(winner !== undefined && others.length === 0);
    await assertRetainedEquals(url, winner.tree);
  });

  test('a cursor without an ensemble id is adopted, unless the topic was seen as foreign', async () => {
    const { url } = await startTestMosquitto();
    const tree = createTree('/a');
    const cursorWithoutId = '{"zxid":"0x100000001","epoch":1,"sid":3}';
    await retain(url, 'picket/cursor', cursorWithoutId);
    const listener = await listen(url, 'picket/cursor');
    const bridge = startBridge(url, tree, 1, { publishesAll: true });
    bridge.lead(2, tree.zxid);
    await listener.until('a cursor with the ensemble id', () => listener.received.length > 1);
    assert.equal(JSON.parse(listener.received[1]?.payload ?? '').ensemble, tree.id);
    assert.equal(bridge.status().resyncs, 0);

    const other = startBridge(url, createTree('/b'), 2);
    await until(
      'the topic to be seen as foreign',
      WAIT_MS,
      () => other.status().ownership === 'foreign',
    );
    await bridge.stop();
    await retain(url, 'picket/cursor', cursorWithoutId);
    await listener.until(
      'the cursor without an id',
      () => listener.received.at(-1)?.payload === cursorWithoutId,
    );
    assert.equal(other.status().ownership, 'foreign');
  });

  test('a restored ensemble keeps its topic, and replaces state newer than the backup', async () => {
    const { url } = await startTestMosquitto();
    const [tree, restored] = [createTree('/a'), createTree('/a')];
    restored.id = tree.id;
    tree.create('/after-the-backup', 'x');
    await (await startLeadingBridge(url, tree)).stop();
    startBridge(url, restored, 1).lead(2, restored.zxid);
    restored.epoch = 2;
    restored.create('/b', 'x');
    await awaitCursor(url, restored.zxid);
    await assertRetainedEquals(url, restored);
  });

  test('a resync keeps the messages of a nested ensemble and of other programs', async () => {
    const { url } = await startTestMosquitto();
    const log = new RecordingLog();
    await startLeadingBridge(url, createTree('/inner'), { base: 'home/state', log });
    assert.match(log.lines[0] ?? '', /^warn: .* contains the level "state"/);
    await retain(url, 'home/state/lamp', '{"state":"ON"}');
    await retain(url, 'home/state/100%', 'on');
    const before = await readRetained(url, 'home/state/#');
    await startLeadingBridge(url, createTree('/outer'), { base: 'home' });
    const after = await readRetained(url, 'home/state/#');
    assert.ok(after.delete('home/state/outer'));
    assert.deepEqual(after, before);
  });

  test('on a client id conflict, one bridge changes its id and both publish', async () => {
    const { url, clientIds } = await startTestMosquitto();
    const [one, two] = [createTree('/a'), createTree('/a')];
    const limits = { backoffMaxMs: 2000, reconnectGraceMs: 60_000 };
    const first = await startLeadingBridge(url, one, { base: 'home/zk', limits });
    assert.deepEqual(clientIds(), ['home-zk-1']);
    const second = await startLeadingBridge(url, two, { base: 'home-zk', limits });
    for (const tree of [one, two]) tree.set('/a', 'y');
    await Promise.all([awaitPublished(first, one.zxid), awaitPublished(second, two.zxid)]);
    // A message that is in flight at two takeovers gets a trial, on a connection of its own.
    const mainIds = new Set(clientIds().filter((it) => !it.endsWith('-trial')));
    assert.match([...mainIds].join(), /^home-zk-1,home-zk-1-[0-9a-f]{6}$/);
  });
});
