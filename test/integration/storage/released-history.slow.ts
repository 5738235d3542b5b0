/** The snapshots that a release has kept, and the MQTT messages that it has retained. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { afterEach, describe, test } from 'node:test';
import { isBefore, RELEASES } from '../../helpers/apache/released.ts';
import { picketOutput } from '../../helpers/commands/run-picket.ts';
import { readRetained, retain } from '../../helpers/mqtt/mqtt.ts';
import {
  awaitCursor,
  BridgedServer,
  cleanUp,
  listen,
  startAedes,
} from '../../helpers/mqtt/mqtt-bridge.ts';
import { REPO_DIR } from '../../helpers/servers/picket.ts';
import { run } from '../../helpers/system/processes.ts';

const FIRST_WITH_HISTORY = '0.8.0';

type Entry = Readonly<Record<string, unknown>>;

interface Expected {
  readonly keys: readonly string[];
  readonly history: readonly Entry[];
  readonly retained: Readonly<Record<string, string>>;
}

afterEach(cleanUp);

for (const { version } of RELEASES.filter((it) => !isBefore(it, FIRST_WITH_HISTORY))) {
  describe(`the history of ${version}`, () => testHistoryOf(version));
}

function testHistoryOf(version: string): void {
  const fixture = path.join(REPO_DIR, `test/fixtures/released-${version}/history`);
  const { keys, history, retained }: Expected = JSON.parse(
    fs.readFileSync(path.join(fixture, 'expected.json'), 'utf8'),
  );

  async function unpack(): Promise<BridgedServer> {
    const server = new BridgedServer();
    await run('tar', ['xzf', path.join(fixture, 'data.tar.gz'), '-C', server.home.dir]);
    return server;
  }

  test('`picket history` reads the kept snapshots as the release did', async () => {
    const { home } = await unpack();
    // No server runs, because it would delete the snapshots for their age.
    home.configure(2181);
    const args = ['history', '/app', '-r', '--json', '--config', home.configFile];
    const output = (await picketOutput(args)).replaceAll(home.dir, '/BOARD');
    assert.deepEqual(withoutWording(JSON.parse(output)), withoutWording(history));
    assert.match(output, /snapshots\/history\//);
  });

  test('the bridge publishes every change after the retained cursor', async () => {
    const { url } = await startAedes();
    for (const [topic, payload] of Object.entries(retained)) await retain(url, topic, payload);
    const listener = await listen(url);
    const client = await (await unpack()).start(url, ...keys);
    await awaitCursor(url, (await client.setData('/app/setting', 'new')).mzxid);
    await listener.until('the event', () => listener.events().at(-1)?.data === 'new');

    // The release published hidden znodes. Only a new stream makes a mirror drop them.
    const cursor = JSON.parse(retained['picket/cursor'] ?? '');
    const [resync, missed, next, ...others] = listener.events();
    const stream = resync?.stream;
    assert.notEqual(stream, cursor.stream);
    assert.deepEqual([resync?.event, resync?.zxid], ['resync', cursor.zxid]);
    assert.deepEqual(
      [missed?.data, missed?.stream, missed?.since],
      ['missed', stream, cursor.zxid],
    );
    assert.deepEqual([next?.stream, next?.previous?.zxid, others], [stream, missed?.zxid, []]);
    const now = await readRetained(url, 'picket/#');
    for (const [topic, payload] of Object.entries(retained)) {
      if (/^picket\/(state|value|lock)\/(?!app\/setting)/.test(topic))
        assert.equal(now.get(topic), payload, topic);
    }
  });
}

function withoutWording(entries: readonly Entry[]): Entry[] {
  return entries.map(({ message: _, ...fields }) => fields);
}
