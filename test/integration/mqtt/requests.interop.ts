/**
 * Writing over MQTT with Mosquitto: the manual's broker ACL under both protocol versions, a frozen
 * leader, and an ensemble that also has a ZooKeeper server.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { afterEach } from 'node:test';
import { RECEIPTS_PATH } from '../../../node/core/tree/mqtt-znodes.ts';
import { fourLetter, parseMntr } from '../../helpers/admin/four-letter.ts';
import { MixedEnsemble } from '../../helpers/apache/mixed.ts';
import { interopTest, withEnsemble } from '../../helpers/interop/harness.ts';
import {
  BridgedServer,
  cleanUp,
  connect,
  startTestMosquitto,
  WAIT_MS,
} from '../../helpers/mqtt/mqtt-bridge.ts';
import { Requester } from '../../helpers/mqtt/requester.ts';
import { blocksOf, readPage } from '../../helpers/repository/pages.ts';
import { awaitEqualZxids, awaitLeader, type Ensemble } from '../../helpers/servers/ensemble.ts';
import { PicketEnsemble } from '../../helpers/servers/picket.ts';
import { run, until } from '../../helpers/system/processes.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';

const WRITABLE = 'picket.mqtt.writable=/home';
const PASSWORD = 'sesame';

afterEach(cleanUp);

async function isListening(port: number): Promise<boolean> {
  return parseMntr(await fourLetter(port, 'mntr')).get('zk_mqtt_requests_listening') === '1';
}

function awaitListener(ensemble: Ensemble, sids: readonly number[]): Promise<number> {
  return until('a server that listens', 30_000, async () => {
    for (const sid of sids) if (await isListening(ensemble.server(sid).clientPort)) return sid;
    return undefined;
  });
}

/** Starts Mosquitto with the manual's settings and ACL, and a lower size limit. */
async function startRestrictedBroker(dir: string): Promise<string> {
  const blocks = blocksOf(readPage('docs/reference/mqtt.md#broker-acl')).map(({ text }) => text);
  const [settings = '', acl = ''] = blocks;
  const users = Array.from(acl.matchAll(/^user (.+)$/gm), ([, user]) => `${user}:${PASSWORD}\n`);
  fs.writeFileSync(path.join(dir, 'acl'), acl);
  fs.writeFileSync(path.join(dir, 'passwords'), users.join(''));
  await run('mosquitto_passwd', ['-U', path.join(dir, 'passwords')]);
  // Mosquitto gives up root before it reads them.
  for (const name of ['.', 'acl', 'passwords']) fs.chmodSync(path.join(dir, name), 0o755);
  const lines = settings.replaceAll('/etc/mosquitto', dir).replace(/(packet_size) \d+/, '$1 50000');
  return (await startTestMosquitto(lines)).url;
}

interopTest("MQTT 5 requests with the manual's broker ACL", ['mosquitto'], async () => {
  const dir = tempDir();
  const url = await startRestrictedBroker(dir);
  const login = (username: string, protocolVersion: 4 | 5) =>
    Requester.start(url, { username, password: PASSWORD, protocolVersion, reconnectPeriod: 0 });
  await assert.rejects(Requester.start(url, { reconnectPeriod: 0 }), /Not authorized/);
  const [dashboard, automation, old] = await Promise.all([
    login('dashboard', 5),
    login('automation', 5),
    login('automation', 4),
  ]);
  await dashboard.publish('set/home/porch/replayed', 'on', { retain: true });
  const server = new BridgedServer();
  fs.writeFileSync(path.join(dir, 'password'), PASSWORD);
  const keys = ['picket.mqtt.username=picket', `picket.mqtt.passwordFile=${dir}/password`];
  const zk = await server.start(url, WRITABLE, ...keys, '4lw.commands.whitelist=*');
  await until('the subscription', WAIT_MS, () => isListening(server.port));

  // Node-RED passes on the retain flag of its input.
  await dashboard.publish('set/home/porch', 'on', { retain: true });
  await dashboard.awaitMessage('picket/state/home/porch');
  for (const [client, topic] of [
    [dashboard, 'set/home/door'],
    [dashboard, 'request/delete'],
    [automation, 'response/forged'],
    [automation, 'cursor'],
  ] as const) {
    await assert.rejects(client.publish(topic, '{}'), /Not authorized/, topic);
  }
  const correlationData = Buffer.from('ticket');
  const properties = { responseTopic: 'picket/response/a/b', correlationData };
  const reply = await automation.request('children', { path: '/home/porch' }, { properties });
  assert.deepEqual(reply.children, []);
  const get = JSON.stringify({ id: 'redirected', path: '/home/porch' });
  await automation.publish('request/get', get, {
    properties: { responseTopic: 'picket/cursor', correlationData },
  });
  for (const topic of [properties.responseTopic, 'picket/response/redirected']) {
    assert.equal((await automation.awaitMessage(topic)).correlationData, 'ticket');
  }
  const set = { id: 'old', path: '/home/porch', data: 'off', version: 0 };
  assert.equal((await old.request('set', set)).version, 1);
  await zk.create('/large', 'x'.repeat(60_000));
  assert.equal((await old.request('get', { id: 1, path: '/large' })).error, 'MarshallingError');
  await dashboard.awaitMessage('picket/state/large');
  assert.doesNotMatch(JSON.stringify(dashboard.received), /response\/|redirected/);
});

interopTest('a frozen leader executes no stale MQTT request', ['mosquitto'], async () => {
  const { url } = await startTestMosquitto();
  const config = [`picket.mqtt.url=${url}`, WRITABLE];
  await withEnsemble(PicketEnsemble.start(3, { config }), async (ensemble) => {
    const sender = await Requester.start(url);
    const frozen = await awaitListener(ensemble, [1, 2, 3]);
    const others = [1, 2, 3].filter((sid) => sid !== frozen);
    await ensemble.kill(frozen, 'SIGSTOP');
    await sender.publish('set/home/porch', 'stale');
    const leader = await awaitListener(ensemble, others);
    // Both leaders receive these. On a slow machine, the value above may have been written.
    await sender.requestWithRetries('create', { id: 'parent', path: '/home' });
    const zk = await connect(ensemble.server(leader).clientPort);
    if (await zk.exists('/home/porch')) await zk.delete('/home/porch');
    const job = { id: 'job', path: '/home/job-', sequential: true };
    const first = await sender.requestWithRetries('create', job);
    await ensemble.kill(frozen, 'SIGCONT');
    await until('the frozen leader to follow', 30_000, async () => {
      return (await ensemble.mode(frozen)) === 'follower';
    });
    await ensemble.kill(leader);
    assert.deepEqual(await sender.requestWithRetries('create', job), first);
    const { children } = await sender.requestWithRetries('children', { id: 'list', path: '/home' });
    assert.deepEqual(
      children?.map((name) => `/home/${name}`),
      [first.path],
    );
  });
});

interopTest('receipts beside a ZooKeeper server', ['mosquitto', 'zookeeper'], async () => {
  const { url } = await startTestMosquitto();
  const plan = {
    apache: 1,
    picket: 2,
    first: 'picket',
    apacheConfig: ['extendedTypesEnabled=true'],
    picketConfig: [`picket.mqtt.url=${url}`, WRITABLE],
  } as const;
  await withEnsemble(MixedEnsemble.start(plan), async (ensemble) => {
    const sender = await Requester.start(url);
    // With equal zxids, the highest sid wins the election.
    const lead = (sid: number) =>
      until(`server ${sid} to lead`, 60_000, async () => {
        const leader = await awaitLeader(ensemble);
        if (leader === sid) return true;
        await awaitEqualZxids(ensemble);
        await ensemble.kill(leader);
        await awaitLeader(ensemble, leader);
        await ensemble.restart(leader);
        return false;
      });
    await lead(3);
    const create = { id: 'once', path: '/home' };
    const first = await sender.requestWithRetries('create', create);
    await awaitEqualZxids(ensemble);
    for (const { clientPort } of ensemble.servers) {
      const zk = await connect(clientPort);
      assert.equal((await zk.getChildren(RECEIPTS_PATH)).length, 1);
      await zk.close();
    }

    await lead(2);
    assert.deepEqual(await sender.requestWithRetries('create', create), first);
    assert.doesNotMatch(JSON.stringify(sender.received), /mqtt-receipts/);
  });
});
