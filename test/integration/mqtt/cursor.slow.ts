/** Any MQTT client can overwrite the cursor (the last published zxid), so it is not trusted. */
import assert from 'node:assert/strict';
import { afterEach, describe, test } from 'node:test';
import { CreateMode } from '../../../node/core/request/requests.ts';
import { runPicket } from '../../helpers/commands/run-picket.ts';
import { FakeTree, mosquittoSkipReason, readRetained, retain } from '../../helpers/mqtt/mqtt.ts';
import {
  assertRetainedEquals,
  awaitCursor,
  awaitRetained,
  BridgedServer,
  cleanUp,
  listen,
  startLeadingBridge,
  startTestMosquitto,
  WAIT_MS,
} from '../../helpers/mqtt/mqtt-bridge.ts';
import { until } from '../../helpers/system/processes.ts';

const CURSOR = 'picket/cursor';

async function startPublishing(limits = {}) {
  const { url } = await startTestMosquitto();
  const tree = new FakeTree();
  for (const path of ['/a', '/b']) tree.create(path, 'x');
  return { url, tree, bridge: await startLeadingBridge(url, tree, { limits }) };
}

describe('MQTT bridge when other clients modify the cursor', {
  skip: mosquittoSkipReason(),
}, () => {
  afterEach(cleanUp);

  for (const [description, payload] of [
    ['cleared', ''],
    ['overwritten with text', 'hello'],
  ] as const) {
    test(`a cursor that is ${description} starts a resync`, async () => {
      const { url, tree } = await startPublishing();
      for (const topic of ['state/a', 'state/b']) await retain(url, `picket/${topic}`, '');
      await retain(url, CURSOR, payload);
      tree.set('/a', 'y');
      await awaitCursor(url, tree.zxid);
      await assertRetainedEquals(url, tree);
    });
  }

  test('a resync also restores topics that are cleared while it runs', async () => {
    const { url, tree } = await startPublishing({ sweepQuietMs: 1000 });
    const listener = await listen(url, 'picket/state/b');
    await retain(url, CURSOR, '');
    await listener.until('the resync', () =>
      listener.received.some(({ isRetained }) => !isRetained),
    );
    await Promise.all(['state/b', 'peer/1/state'].map((it) => retain(url, `picket/${it}`, '')));
    await awaitCursor(url, tree.zxid);
    await assertRetainedEquals(url, tree);
    await awaitRetained(url, 'picket/peer/1/state', /"sid":1/);
  });

  for (const sid of [2, 1]) {
    test(`after a commit, the leader overwrites a forged cursor (epoch 99, server ${sid})`, async () => {
      const { url, tree, bridge } = await startPublishing();
      const listener = await listen(url);
      await retain(url, CURSOR, JSON.stringify({ zxid: '0x6300000001', epoch: 99, sid }));
      await until('publishing to pause', WAIT_MS, () => !bridge.status().isPublishing);
      tree.set('/a', 'y');
      tree.delete('/b');
      await awaitCursor(url, tree.zxid);
      await assertRetainedEquals(url, tree);
      await listener.until('both events', () => listener.zxids().length === 2);
      assert.deepEqual(listener.zxids(), tree.log.slice(-2));
    });
  }

  test("a forged cursor with the leader's sid and a future zxid is corrected", async () => {
    const { url, tree } = await startPublishing();
    await retain(url, CURSOR, JSON.stringify({ zxid: '0x100000009', epoch: 1, sid: 1 }));
    await awaitCursor(url, tree.zxid);
  });

  test("a cursor from before a restore starts a resync, even at the backup's zxid", async () => {
    const { url } = await startTestMosquitto();
    const server = new BridgedServer();
    await (await server.start(url)).create('/a', 'x', { flags: CreateMode.ephemeral });
    await awaitRetained(url, CURSOR, /^(?!.*resync).*ensemble/);
    await awaitRetained(url, 'picket/state/a', /"x"/);
    const args = [`${server.home.dir}/tree.backup`, '--config', server.home.configFile];
    assert.equal((await runPicket(['backup', ...args, '--allow-same-disk'])).code, 0);
    await server.process?.stop('SIGTERM');
    assert.equal((await runPicket(['restore', ...args, '--yes'])).code, 0);
    await server.start(url);
    await until('the removal of the ephemeral znode', WAIT_MS, async () => {
      return (await readRetained(url, 'picket/state/a')).size === 0;
    });
  });

  test('picket mqtt resync restores cleared state, and fails if no leader responds', async () => {
    const { url } = await startTestMosquitto();
    const server = new BridgedServer();
    await (await server.start(url)).create('/a', 'x');
    const cursor = await awaitRetained(url, CURSOR, /^(?!.*resync).*ensemble/);
    await awaitRetained(url, 'picket/state/a', /"x"/);
    await retain(url, 'picket/state/a', '');
    const resync = (...extraArgs: string[]) =>
      runPicket(['mqtt', 'resync', server.home.configFile, ...extraArgs]);
    const result = await resync();
    assert.deepEqual([result.code, /has been republished/.test(result.output)], [0, true]);
    assert.equal((await readRetained(url, 'picket/state/a')).size, 1);
    assert.equal((await resync('--ensemble', '0'.repeat(16))).code, 2);

    await server.process?.stop('SIGTERM');
    const before = await readRetained(url, CURSOR);
    const failedResult = await resync('--ensemble', JSON.parse(cursor).ensemble);
    assert.deepEqual(
      [failedResult.code, /no leader responded/.test(failedResult.output)],
      [1, true],
    );
    assert.deepEqual(await readRetained(url, CURSOR), before);
  });
});
