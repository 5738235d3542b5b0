/** Runs the flow of docs/use/mqtt.md in Node-RED, with three servers and Mosquitto. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { after, test } from 'node:test';
import { connectClient } from '../../helpers/clients/client-tree.ts';
import { NODE_RED, softwareMissing } from '../../helpers/interop/software.ts';
import {
  MOSQUITTO_PROGRAM,
  readRetained,
  retain,
  startMosquitto,
} from '../../helpers/mqtt/mqtt.ts';
import { claimPorts } from '../../helpers/net/ports.ts';
import { settingsOf } from '../../helpers/repository/page-settings.ts';
import { blocksOf, readPage } from '../../helpers/repository/pages.ts';
import { readFile } from '../../helpers/repository/source-files.ts';
import { awaitLeader } from '../../helpers/servers/ensemble.ts';
import { PicketEnsemble } from '../../helpers/servers/picket.ts';
import { Program, until } from '../../helpers/system/processes.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';

const WAIT_MS = 60_000;
const LAMP = '/home/lamp';

assert.equal(softwareMissing(['nodeRed', 'mosquitto']), undefined);
const broker = await startMosquitto();
assert.ok(broker !== undefined);
const keys = settingsOf(blocksOf(readPage('docs/use/mqtt.md#mqtt-recipes')));
const ensemble = await PicketEnsemble.start(3, {
  config: [`picket.mqtt.url=${broker.url}`, keys],
});
const dir = tempDir();
const [adminPort = 0] = await claimPorts(1);
const nodeRed = startNodeRed(broker.port);
let restartedBroker: Program | undefined;
after(async () => {
  await nodeRed.stop();
  await ensemble.stop();
  await (restartedBroker ?? broker).stop();
});
await nodeRed.waitFor(/Connected to broker/, WAIT_MS);

test('the switch sets the znode, and shows what other clients write', async (t) => {
  const client = await connectClient(ensemble, [1, 2, 3]);
  t.after(() => client.close());
  // A set is lost if the bridge has not subscribed yet.
  await until('the znode', WAIT_MS, async () => {
    await press('picket-lamp-on');
    return (await client.exists(LAMP)) !== null;
  });
  await nodeRed.waitFor(/\[debug:Lamp\]\s+on$/m, WAIT_MS);
  await press('picket-lamp-off');
  await nodeRed.waitFor(/\[debug:Lamp\]\s+off$/m, WAIT_MS);
  await client.sync(LAMP);
  assert.equal(String((await client.getData(LAMP)).data), 'off');
  await client.setData(LAMP, 'on');
  await nodeRed.waitFor(/\[debug:Lamp\]\s+on$/m, WAIT_MS);
  assert.deepEqual(await readRetained(broker.url, 'picket/set/#'), new Map());
});

test('a restart of the broker raises no alert', async () => {
  const isServing = async (): Promise<boolean> => {
    const states = await readRetained(broker.url, 'picket/peer/+/state');
    return [...states.values()].filter((it) => /"(leading|following)"/.test(it)).length === 3;
  };
  await until('all servers at the broker', WAIT_MS, isServing);
  // Mosquitto publishes a will at its shutdown only to clients that it has not closed yet.
  await retain(broker.url, 'picket/peer/1/state', '{"state":"offline","sid":1}');
  await until('the correction', WAIT_MS, isServing);
  await broker.stop();
  const file = path.join(dir, 'mosquitto.conf');
  fs.writeFileSync(file, `listener ${broker.port} 127.0.0.1\nallow_anonymous true\n`);
  restartedBroker = new Program(MOSQUITTO_PROGRAM ?? '', ['-c', file]);
  await nodeRed.waitFor(/Connected to broker/, WAIT_MS);
  await until('all servers at the broker', WAIT_MS, isServing);
  assert.doesNotMatch(nodeRed.output, /Board \d is/);
});

test('each failed board raises one alert, also when no leader is left', async () => {
  const first = await awaitLeader(ensemble);
  await ensemble.kill(first);
  await nodeRed.waitFor(new RegExp(`Board ${first} is down`), WAIT_MS);
  const second = await awaitLeader(ensemble, first);
  // A server that has not connected to the broker yet would leave no will.
  await until('the new leader at the broker', WAIT_MS, async () => {
    const topic = `picket/peer/${second}/state`;
    return /"leading"/.test((await readRetained(broker.url, topic)).get(topic) ?? '');
  });
  await ensemble.kill(second);
  await nodeRed.waitFor(new RegExp(`Board ${second} is down`), WAIT_MS);
  for (const sid of [second, first]) {
    await ensemble.restart(sid);
    await nodeRed.waitFor(new RegExp(`Board ${sid} is back`), WAIT_MS);
  }
  assert.deepEqual(nodeRed.output.match(/Board \d is \w+/g), [
    ...[first, second].map((sid) => `Board ${sid} is down`),
    ...[second, first].map((sid) => `Board ${sid} is back`),
  ]);
  assert.doesNotMatch(nodeRed.output, /\[error\]/);
});

/** Changes only the broker's port in the flow. */
function startNodeRed(brokerPort: number): Program {
  const flow = readFile('docs/examples/node-red/flow.json').text;
  const settings = {
    uiHost: '127.0.0.1',
    uiPort: adminPort,
    disableEditor: true,
    credentialSecret: false,
    telemetry: { enabled: false, updateNotification: false },
    externalModules: { autoInstall: false, palette: { allowInstall: false } },
  };
  const withPort = flow.replace('"port": 1883', `"port": ${brokerPort}`);
  assert.notEqual(withPort, flow);
  fs.writeFileSync(path.join(dir, 'flows.json'), withPort);
  fs.writeFileSync(path.join(dir, 'settings.js'), `module.exports = ${JSON.stringify(settings)};`);
  const main = path.join(NODE_RED.dir, 'node_modules/node-red/red.js');
  return new Program(process.execPath, [main, '--no-telemetry', '--userDir', dir, 'flows.json']);
}

/** Sends what the editor sends for a click on the button of an inject node. */
async function press(id: string): Promise<void> {
  const response = await fetch(`http://127.0.0.1:${adminPort}/inject/${id}`, { method: 'POST' });
  assert.equal(response.status, 200, await response.text());
}
