/** Runs on a `Host`: starts a server, and prints what a page can do at a WebSocket URL. */
import fs from 'node:fs';
import path from 'node:path';
import { connectAsync } from 'mqtt';
import { followTree } from '../../../../node/server/mqtt/subscriber/mqtt.ts';
import { BridgedServer, cleanUp, WAIT_MS } from '../../../helpers/mqtt/mqtt-bridge.ts';
import { until } from '../../../helpers/system/processes.ts';
import { tempDir } from '../../../helpers/system/temp-dir.ts';

const [url = ''] = process.argv.slice(2);
const passwordFile = path.join(tempDir(), 'password');
fs.writeFileSync(passwordFile, 'PASSWORD');
const server = await new BridgedServer().start(
  'mqtt://127.0.0.1:1883',
  ...['picket.mqtt.username=picket', `picket.mqtt.passwordFile=${passwordFile}`],
  'picket.mqtt.catchUp=true',
);
await server.create('/lamp', 'on');

const options = {
  protocolVersion: 5 as const,
  ...(url.startsWith('wss:') ? { ca: fs.readFileSync('/etc/mosquitto/broker.pem') } : {}),
};
const client = await connectAsync(url, { ...options, username: 'dashboard', password: 'sesame' });
const lines: string[] = [];
const tree = followTree(client, {
  onState: (znodes) => lines.push(`state ${znodes.get('/lamp')?.data}`),
  onChange: (change) => lines.push(`${change.event} ${change.data}`),
  onStatus: () => {},
});
await until('the state', 4 * WAIT_MS, () => tree.znodes.has('/lamp'));
await server.setData('/lamp', 'off');
await until('the change', WAIT_MS, () => lines.length > 1);

const reasonOf = (error: Error) => error.message.replace(/.*: /, '');
const forged = client.publishAsync('picket/state/lamp', 'forged', { qos: 1 });
lines.push(`write: ${await forged.catch(reasonOf)}`);
lines.push(`anonymous: ${await connectAsync(url, options, false).catch(reasonOf)}`);
await cleanUp();
process.stdout.write(`${lines.join('\n')}\n`, () => process.exit());
