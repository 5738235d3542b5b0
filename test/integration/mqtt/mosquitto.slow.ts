/** The MQTT bridge against a stock mosquitto, where it is installed. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import { after, describe, test } from 'node:test';
import { FakeTree, mosquittoSkipReason, startMosquitto } from '../../helpers/mqtt/mqtt.ts';
import {
  assertAscending,
  assertRetainedEquals,
  awaitCursor,
  awaitPublished,
  cleanUp,
  cleanups,
  listen,
  startBridge,
  startLeadingBridge,
  startTestMosquitto,
} from '../../helpers/mqtt/mqtt-bridge.ts';
import { readFile } from '../../helpers/repository/source-files.ts';
import { run } from '../../helpers/system/processes.ts';

describe('MQTT bridge with mosquitto', () => {
  after(cleanUp);

  test('publishes changes and resumes after a leader change', async (context) => {
    await cleanUp();
    const broker = await startMosquitto();
    if (broker === undefined) return context.skip('mosquitto is not installed');
    cleanups.push(broker.stop);
    const tree = new FakeTree();
    const listener = await listen(broker.url);
    const bridge1 = startBridge(broker.url, tree, 1);
    const bridge2 = startBridge(broker.url, tree, 2);
    bridge1.lead(1, tree.zxid);
    tree.create('/osgi', 'hello');
    tree.create('/\ufdd0\u0416 a', 'noncharacter');
    tree.create('/gone', '');
    for (let i = 0; i < 200; i += 1) tree.set('/osgi', `${i}`);
    tree.delete('/gone');
    await awaitCursor(broker.url, tree.zxid);
    bridge1.stopLeading();
    for (let i = 0; i < 100; i += 1) tree.set('/osgi', `again ${i}`);
    tree.epoch = 2;
    tree.counter = 0;
    bridge2.lead(2, tree.zxid);
    tree.create('/last', 'x');
    await awaitPublished(bridge2, tree.zxid);
    await awaitCursor(broker.url, tree.zxid);
    await listener.until('the last event', () => listener.zxids().at(-1) === tree.zxid);
    assertAscending(listener.zxids());
    assert.deepEqual(listener.zxids(), tree.log);
    await assertRetainedEquals(broker.url, tree);

    if (!fs.existsSync('/usr/bin/mosquitto_sub')) return;
    const output = execFileSync('/usr/bin/mosquitto_sub', [
      ...['-v', '-h', '127.0.0.1', '-p', String(broker.port)],
      ...['-t', 'picket/state/last', '-C', '1', '-W', '10'],
    ]).toString();
    assert.match(output, /^picket\/state\/last \{"path":"\/last",.*"data":"x"\}\n$/);
  });

  const skip = mosquittoSkipReason() || !fs.existsSync('/usr/bin/mosquitto_sub');
  test("the manual's options keep events for an offline subscriber", { skip }, async () => {
    const { url, port } = await startTestMosquitto();
    const tree = new FakeTree();
    await startLeadingBridge(url, tree);
    const [, options = ''] = /`(-i NAME[^`]*)`/.exec(readFile('docs/use/mqtt.md').text) ?? [];
    const args = `-h 127.0.0.1 -p ${port} -t picket/event/lamp ${options}`.split(' ');
    await run('mosquitto_sub', [...args, '-E']);
    for (const path of ['/other', '/lamp']) tree.create(path, 'on');
    await awaitCursor(url, tree.zxid);
    const received = await run('mosquitto_sub', [...args, '-C', '1', '-W', '10']);
    assert.match(received, /^\{"event":"created","path":"\/lamp"/);
  });
});
