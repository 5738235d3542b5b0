import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { loadConfig } from '../../../../node/common/config/load-config.ts';
import { refuseOpenBroker } from '../../../../node/tools/management/checks/open-broker.ts';
import { TestBroker } from '../../../helpers/mqtt/mqtt.ts';
import { claimPorts } from '../../../helpers/net/ports.ts';

function check(url: string, ...settings: string[]): Promise<void> {
  const lines = [`url=${url}`, ...settings].map((it) => `picket.mqtt.${it}`);
  const text = ['dataDir=/d', 'clientPort=2181', ...lines].join('\n');
  return refuseOpenBroker(loadConfig(text, { file: 'zoo.cfg' }).config.mqtt);
}

async function startBroker(t: TestContext): Promise<TestBroker> {
  const broker = await TestBroker.start();
  t.after(() => broker.stop());
  return broker;
}

test('a bridge without a login is refused, and an unreachable broker is no obstacle', async () => {
  const url = `mqtt://127.0.0.1:${(await claimPorts(1))[0]}`;
  await assert.rejects(check(url), /has no login .* picket\.mqtt\.public=true/);
  await check(url, 'public=true');
  await check(url, 'username=picket');
});

test('a broker is refused while it also admits anonymous clients', async (t) => {
  const { url, aedes } = await startBroker(t);
  await assert.rejects(check(url, 'username=picket'), /also admits clients without a login/);
  await check(url, 'username=picket', 'public=true');
  aedes.authenticate = (_client, name, _password, done) => done(null, name === 'picket');
  await check(url, 'username=picket', 'writable=/home');
});

test('anonymous clients that cannot subscribe matter only if MQTT may write', async (t) => {
  const { url, aedes } = await startBroker(t);
  aedes.authorizeSubscribe = (_client, _subscription, done) => done(null, null);
  await check(url, 'username=picket');
  await assert.rejects(check(url, 'username=picket', 'writable=/home'), /write to \/home/);
});
