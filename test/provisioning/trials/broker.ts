/** A broker in the inventory: the servers publish to it, and a separate subscriber receives. */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { connectAsync } from 'mqtt';
import { Perms, READ_ACL_UNSAFE } from '../../../node/core/tree/acl/acl.ts';
import { MOSQUITTO_SUB } from '../../helpers/interop/software.ts';
import { run, until } from '../../helpers/system/processes.ts';
import { Site, WAIT_MS } from '../site.ts';

const site = await Site.start({ boards: 2, provisioned: true });
after(() => site.rig.stop());

const { name, address } = site.rig.board(2);

function writeInventory(...variables: string[]): void {
  const users = ['picket_mqtt_password=open-sesame', 'picket_mqtt_users={"lamp": "sesame-too"}'];
  const broker = ['[picket_broker]', `${name} ansible_host=${address}`];
  site.writeInventory([1], {}, [...users, ...variables, ...broker].join('\n'));
}

test('a znode is published, and no password is printed', async () => {
  writeInventory();
  assert.doesNotMatch((await site.play('site', '-vvv', '--diff')).output, /sesame/);
  await site.withClient(site.rig.board(1), (client) => client.create('/lamp', 'on'));
  const listen = ['-h', address, '-u', 'lamp', '-P', 'sesame-too', '-t', 'picket/state/lamp'];
  assert.match(await run(MOSQUITTO_SUB, [...listen, '-C', '1']), /"data":"on"/);
});

test('a writer sets a znode under the login, and Home Assistant finds the boards', async (t) => {
  const variables = [
    'picket_accept_pause=true',
    'picket_mqtt_topic=attic',
    'picket_mqtt_exclude=/lamp',
    'picket_mqtt_values=true',
    'picket_mqtt_replay_bytes=1048576',
    'picket_mqtt_writable=["/home", "/lab"]',
    'picket_mqtt_writes_per_minute=600',
    'picket_mqtt_login=mqtt:sesame-login',
    'picket_mqtt_writers={"flows": "sesame-flows"}',
    'picket_mqtt_home_assistant=true',
    'picket_mqtt_home_assistant_prefix=ha',
  ];
  writeInventory(...variables);
  const { output } = await site.play('site', '-vvv', '--diff');
  assert.doesNotMatch(output, /sesame|unknown key/);
  const loginFile = await site.rig.board(1).sh('stat -c "%a %U %G" /etc/picket/mqtt-login');
  assert.equal(loginFile.trim(), '640 root picket');
  await site.withClient(site.rig.board(1), async (client) => {
    await client.addAuth('digest', 'mqtt:sesame-login');
    const creator = { perms: Perms.all, id: { scheme: 'auth', id: '' } };
    await client.create('/home', '', { acl: [creator, ...READ_ACL_UNSAFE] });
  });
  const login = { username: 'flows', password: 'sesame-flows' };
  const writer = await connectAsync(`mqtt://${address}`, login);
  t.after(() => writer.endAsync(true));
  const received = new Map<string, string>();
  writer.on('message', (topic, payload) => received.set(topic, payload.toString()));
  await writer.subscribeAsync('#');
  await until('the value', WAIT_MS, async () => {
    await writer.publishAsync('attic/set/home/fan', 'on', { qos: 1 });
    return received.get('attic/value/home/fan') === 'on';
  });
  await until('a device', WAIT_MS, () => [...received.keys()].some((it) => it.startsWith('ha/')));
  assert.ok(!received.has('attic/state/lamp'));
  assert.doesNotMatch((await site.play('site')).output, /changed=[1-9]/);
});

test('after a reset, site.yml prints the command to take over the old MQTT topics', async () => {
  await site.play('reset', '-e', 'picket_confirm=kitchen');
  assert.match((await site.play('site')).output, /picket mqtt take-over \/etc\/picket\/zoo\.cfg/);
});
