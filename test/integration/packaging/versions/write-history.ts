/**
 * Uses a released build to write the fixture of kept snapshots and retained MQTT messages:
 *
 *   node dist/test/integration/packaging/versions/write-history.js RELEASED_CLONE TARGET
 *
 * test/fixtures/released-0.8.0/README.md describes the files.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { CreateMode } from '../../../../node/core/request/requests.ts';
import { Perms } from '../../../../node/core/tree/acl/acl.ts';
import { connectClient } from '../../../helpers/clients/client-tree.ts';
import { picketOutput } from '../../../helpers/commands/run-picket.ts';
import { readRetained, TestBroker } from '../../../helpers/mqtt/mqtt.ts';
import { awaitCursor } from '../../../helpers/mqtt/mqtt-bridge.ts';
import { PicketEnsemble } from '../../../helpers/servers/picket.ts';
import { run, until } from '../../../helpers/system/processes.ts';

const DAY_MS = 24 * 60 * 60 * 1000;

const [clone = '', target = ''] = process.argv.slice(2);
const main = path.join(clone, 'dist/node/cli/main.js');
assert.ok(fs.existsSync(main) && target !== '', 'usage: write-history.js RELEASED_CLONE TARGET');

const keys = [
  `maxSessionTimeout=${DAY_MS}`,
  'picket.mqtt.exclude=/filler',
  'picket.mqtt.values=true',
  'picket.mqtt.locks=true',
];
const broker = await TestBroker.start();
const config = [...keys, `picket.mqtt.url=${broker.url}`];
const ensemble = await PicketEnsemble.start(1, { main, config });
const { dir } = ensemble.server(1);
const client = await connectClient(ensemble, [1], DAY_MS);

async function takeSnapshot(): Promise<void> {
  const newest = () =>
    fs.readdirSync(path.join(dir, 'data/snapshots')).findLast((it) => it.endsWith('.snap'));
  const last = newest();
  // Just enough for one. Zeros keep the archive small.
  for (let i = 0; i < 34; i += 1) await client.setData('/filler', Buffer.alloc(500_000));
  await until('a snapshot', 60_000, () => newest() !== last);
}

function save(name: string, value: unknown): void {
  const text = JSON.stringify(value, null, 1).replaceAll(dir, '/BOARD');
  fs.writeFileSync(path.join(target, name), `${text}\n`);
}

try {
  for (const znode of ['/filler', '/app', '/app/setting', '/app/deleted', '/lock'])
    await client.create(znode, 'first');
  await takeSnapshot();
  await client.delete('/app/deleted');
  for (const value of ['second', 'third', 'fourth']) {
    await client.setData('/app/setting', value);
    await takeSnapshot();
  }
  const acl = [{ perms: Perms.all, id: { scheme: 'ip', id: '127.0.0.1' } }];
  await client.create('/app/private', 'secret', { acl });
  await client.create('/lock/lock-', 'holder', { flags: CreateMode.ephemeralSequential });
  await awaitCursor(broker.url, (await client.setData('/app/setting', 'published')).mzxid);
  await broker.disconnect();
  await client.setData('/app/setting', 'missed');
  await ensemble.kill(1, 'SIGTERM');

  fs.mkdirSync(target, { recursive: true });
  await run('tar', ['czf', path.join(target, 'data.tar.gz'), '-C', dir, 'data']);
  const retained = Object.fromEntries(await readRetained(broker.url, 'picket/#'));
  const args = ['history', '/app', '-r', '--json', '--config', path.join(dir, 'zoo.cfg')];
  const history = JSON.parse(await picketOutput(args, { program: [process.execPath, main] }));
  save('expected.json', { keys, history, retained });
} finally {
  await ensemble.stop();
}
process.exit(0);
