/** A broker in the inventory: the servers publish to it, and a separate subscriber receives. */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { run } from '../../helpers/system/processes.ts';
import { MOSQUITTO_SUB } from '../../interop/software.ts';
import { Site } from '../site.ts';

const site = await Site.start({ boards: 2 });
after(() => site.rig.stop());

test('a znode is published, and no password is printed', async () => {
  const { name, address } = site.rig.board(2);
  const users = 'picket_mqtt_password=open-sesame\npicket_mqtt_users={"lamp": "sesame-too"}';
  site.writeInventory([1], {}, `${users}\n[picket_broker]\n${name} ansible_host=${address}`);
  assert.doesNotMatch((await site.play('site', '-vvv', '--diff')).output, /sesame/);
  await site.withClient(site.rig.board(1), (client) => client.create('/lamp', 'on'));
  const listen = ['-h', address, '-u', 'lamp', '-P', 'sesame-too', '-t', 'picket/state/lamp'];
  assert.match(await run(MOSQUITTO_SUB, [...listen, '-C', '1']), /"data":"on"/);
});

test('after a reset, site.yml prints the command to take over the old MQTT topics', async () => {
  await site.play('reset', '-e', 'picket_confirm=kitchen');
  assert.match((await site.play('site')).output, /picket mqtt take-over \/etc\/picket\/zoo\.cfg/);
});
