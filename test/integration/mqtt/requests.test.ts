/** Writing over MQTT 3.1.1, with a server process and the broker of `picket up`. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { after, before, describe, it } from 'node:test';
import type { ZooKeeperClient } from '../../../node/client/session/zookeeper-client.ts';
import { ANYONE, Perms } from '../../../node/core/tree/acl/acl.ts';
import { RECEIPTS_PATH } from '../../../node/core/tree/mqtt-znodes.ts';
import { encodeCursor } from '../../../node/server/mqtt/envelope.ts';
import { computeAuthDigest } from '../../../node/server/sessions/authentication.ts';
import { withLogin } from '../../helpers/admin/admin-port.ts';
import { fourLetter, parseMntr, serverReport } from '../../helpers/admin/four-letter.ts';
import { WebUiClient } from '../../helpers/admin/web-ui.ts';
import { retain } from '../../helpers/mqtt/mqtt.ts';
import {
  awaitCursor,
  BridgedServer,
  cleanUp,
  startAedes,
  WAIT_MS,
} from '../../helpers/mqtt/mqtt-bridge.ts';
import { Requester } from '../../helpers/mqtt/requester.ts';
import { claimPorts } from '../../helpers/net/ports.ts';
import { until } from '../../helpers/system/processes.ts';

const LOGIN = 'mqtt:open sesame';
const MQTT_ID = { scheme: 'digest', id: computeAuthDigest(LOGIN, 'sha1') };
const LOOPBACK = { perms: Perms.all, id: { scheme: 'ip', id: '127.0.0.1' } };

describe('writing over MQTT', () => {
  let url: string;
  let server: BridgedServer;
  let zk: ZooKeeperClient;
  let sender: Requester;
  let adminPort: number;

  const metric = async (name: string): Promise<number> =>
    Number(parseMntr(await fourLetter(server.port, 'mntr')).get(`zk_mqtt_requests_${name}`));
  const awaitListening = (value: number) =>
    until('the subscription', WAIT_MS, async () => (await metric('listening')) === value);
  const logLines = (pattern: RegExp): string[] =>
    (server.process?.output ?? '').split('\n').filter((line) => pattern.test(line));

  before(async () => {
    const broker = await startAedes();
    url = broker.url;
    broker.aedes.authorizePublish = (_client, { topic, payload }, done) =>
      done(topic.includes('/response/') && payload.length > 2000 ? new Error('too large') : null);
    await retain(url, 'picket/set/house/replayed', 'on');
    await retain(url, 'picket/request/create', '{"path":"/house"}');
    server = new BridgedServer();
    const loginFile = path.join(server.home.dir, 'login');
    fs.writeFileSync(loginFile, Buffer.from(`\ufeff${LOGIN}\r\n`, 'utf16le'));
    const keys = ['picket.mqtt.writable=/house', `picket.mqtt.loginFile=${loginFile}`];
    [adminPort = 0] = await claimPorts(1);
    keys.push('admin.enableServer=true', `admin.serverPort=${adminPort}`, 'picket.page=write');
    zk = await server.start(url, ...keys, 'audit.enable=true', '4lw.commands.whitelist=*');
    sender = await Requester.start(url);
    await awaitListening(1);
  });
  after(cleanUp);

  it('ignores replayed retained messages, and executes a live one', async () => {
    assert.equal((await sender.request('get', { path: '/house' })).error, 'NoNode');
    await sender.publish('set/house/hall/a%2Bb', 'on', { retain: true });
    await sender.publish('set/house/hall/a%2Bb', '', { retain: true });
    const { data, version } = await sender.request('get', { path: '/house/hall/a+b' });
    assert.deepEqual([data, version], ['on', 0]);
    assert.equal(await metric('received'), 3);
  });

  it('writes nothing for a read, a refusal or a set that changes nothing', async () => {
    await zk.create('/house/same', 'on');
    const zxid = (await serverReport(server.port))?.zxid;
    await sender.publish('set/house/same', 'on');
    const set = { path: '/house/same', data: 'on' };
    assert.equal((await sender.request('set', { ...set, id: 'same', version: 0 })).changed, false);
    assert.equal((await sender.request('set', { ...set, version: 1 })).error, 'BadVersion');
    assert.equal((await sender.request('children', { path: '/' })).children?.join(), 'house');
    assert.equal((await serverReport(server.port))?.zxid, zxid);
  });

  it('answers a repeat from its receipt, which clients cannot forge or see on MQTT', async () => {
    await zk.create('/house/jobs', '');
    const create = { id: 'job', path: '/house/jobs/job-', data: 'x', sequential: true };
    const first = await sender.request('create', create);
    assert.equal(first.path, '/house/jobs/job-0000000000');
    await zk.delete('/house/jobs/job-0000000000');
    assert.deepEqual(await sender.request('create', create), first);
    assert.deepEqual(await zk.getChildren('/house/jobs'), []);
    const [name] = await zk.getChildren(RECEIPTS_PATH);
    await assert.rejects(zk.create(`${RECEIPTS_PATH}/forged`, ''), { name: 'NoAuth' });
    await assert.rejects(zk.setData(`${RECEIPTS_PATH}/${name}`, ''), { name: 'NoAuth' });
    await assert.rejects(zk.delete(`${RECEIPTS_PATH}/${name}`), { name: 'NoAuth' });
    await zk.create('/house/published', '');
    await sender.awaitMessage('picket/event/house/published');
    assert.doesNotMatch(JSON.stringify(sender.received), /mqtt-receipts/);
  });

  it('shares no identity with a web UI user behind a proxy', async () => {
    await zk.create('/named', '', { acl: [{ perms: Perms.read, id: MQTT_ID }] });
    const headers = { ...withLogin(LOGIN).headers, 'x-forwarded-for': '10.0.0.7' };
    const proxied = new WebUiClient(adminPort, { headers });
    const receipt = `${RECEIPTS_PATH}/${(await zk.getChildren(RECEIPTS_PATH))[0]}`;
    const { version } = (await zk.getData(receipt)).stat;
    const statuses = [
      (await proxied.put('znode?path=/house/proxied')).status,
      (await proxied.put(`znode?path=${RECEIPTS_PATH}/forged`)).status,
      (await proxied.put(`data?path=${receipt}&version=${version}`, { text: '{}' })).status,
    ];
    assert.deepEqual(statuses, [200, 403, 403]);
  });

  it('has the rights of its login, not those of loopback, and is audited', async () => {
    const acl = [
      { perms: Perms.read, id: ANYONE },
      { perms: Perms.all, id: MQTT_ID },
    ];
    await zk.create('/house/ours', '', { acl });
    await zk.create('/house/local', '', { acl: [LOOPBACK] });
    await sender.publish('set/house/ours/a/b', 'secret value');
    assert.equal(
      (await sender.request('set', { path: '/house/local', data: 'x' })).error,
      'NoAuth',
    );
    await zk.addAuth('digest', LOGIN);
    for (const made of ['/house/ours/a', '/house/ours/a/b']) {
      assert.deepEqual((await zk.getAcl(made)).acl, acl);
    }
    for (const entry of ['"/house/ours/a/b".*"success"', '"/house/local","result":"failure"']) {
      const pattern = new RegExp(`"ids":\\["ip:255.255.255.255","digest:mqtt"\\].*${entry}`);
      await until(entry, WAIT_MS, () => logLines(pattern).length === 1);
    }
    assert.deepEqual(logLines(/sesame|secret value/), []);
  });

  it('reports a reply that makes the broker disconnect, and goes on', async () => {
    await zk.create('/large', 'x'.repeat(3000));
    assert.equal((await sender.request('get', { path: '/large' })).error, 'MarshallingError');
    await awaitListening(1);
    assert.equal((await sender.request('get', { path: '/house' })).ok, true);
  });

  it('logs a flood of refusals only in part', async () => {
    const refused = await metric('refused');
    await Promise.all(Array.from({ length: 200 }, (_, i) => sender.publish(`set/out/${i}`, 'x')));
    await until('the refusals', WAIT_MS, async () => (await metric('refused')) === refused + 200);
    await sender.request('create', { path: '/house/logged' });
    await until('the log', WAIT_MS, () => logLines(/"znode":"\/house\/logged"/).length > 0);
    const warnings = logLines(/refused a request/).length;
    assert.ok(warnings >= 10 && warnings < 20, `${warnings} warnings`);
    assert.ok(logLines(/"znode":"\/out\//).length < 150);
  });

  it('stops listening when another ensemble takes the topic', async () => {
    // A cursor that is still on its way would replace the foreign one, and so reclaim the topic.
    await awaitCursor(url, (await zk.setData('/house', 'last')).mzxid);
    const cursor = { zxid: 0, epoch: 1, sid: 1, isResyncing: false, ensemble: 'f'.repeat(16) };
    await until('the topic to be foreign', WAIT_MS, async () => {
      await retain(url, 'picket/cursor', encodeCursor(cursor));
      return logLines(/belongs to another ensemble/).length > 0;
    });
    await awaitListening(0);
    const received = await metric('received');
    await sender.publish('set/house/foreign', 'on');
    await sender.awaitMessage('picket/set/house/foreign');
    await zk.sync('/');
    assert.equal(await zk.exists('/house/foreign'), null);
    assert.equal(await metric('received'), received);
  });
});
