/** The shortest real run of the collection: site.yml on three new boards. */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { assertAgent } from '../service.ts';
import { Site } from '../site.ts';

const site = await Site.start({ boards: 3 });
after(() => site.rig.stop());

async function readList(command: string): Promise<string[]> {
  const { allowed, users }: { allowed?: string[]; users: { name: string }[] } = JSON.parse(
    await site.rig.board(3).sh(`picket ${command} --json`),
  );
  return (allowed ?? users.map(({ name }) => name)).sort();
}

test('site.yml sets up three boards that serve', async () => {
  assert.match((await site.play('site')).output, /all 3 servers are in sync/);
  await site.withClient(site.rig.board(1), (client) => client.create('/hello', 'world'));
  assert.ok((await site.tree()).has('/hello'));
  await site.assertStage('require');
  await site.runOnAll('picket status | grep ^Healthy');
  await assertAgent('loop', site.rig.boards);
});

test('the new ensemble has daily backups, which a second run keeps', async () => {
  const { changed, output } = await site.play('site');
  assert.equal(changed, 0, output);
  assert.doesNotMatch(output, /unknown variable|whole ensemble/);
  await site.runOnAll(`systemctl is-active picket-backup.timer
    ls /var/backups/picket/*.backup; test ! -e /etc/picket/backups-pending`);
});

test('it is closed to all but the control node, and refuses an open broker', async () => {
  const broker = ['-e', 'picket_mqtt_url=mqtt://board1:1883'];
  await site.assertRefused(/no login at the MQTT broker/, 'site', ...broker);
  await site.runOnAll('grep -x picket.access=closed /etc/picket/zoo.cfg');
  assert.equal((await readList('allow')).length, 1);
});

test('site.yml changes only the lists that the inventory defines', async () => {
  const [controlNode = ''] = await readList('allow');
  await site.rig.board(2).sh('picket allow 192.0.2.9; picket user add old');
  const users = ['-e', '{"picket_users": {"app": "secret-of the app"}}', '-vvv'];
  assert.equal((await site.play('site', '--check', ...users)).changed, 1);
  assert.deepEqual(await readList('user list'), ['old']);
  assert.doesNotMatch((await site.play('site', ...users)).output, /secret-of/);
  assert.deepEqual(await readList('user list'), ['app']);
  assert.deepEqual(await readList('allow'), [controlNode, '192.0.2.9'].sort());

  const allowed = ['-e', 'picket_allowed=192.0.2.0/28,198.51.100.7'];
  await site.play('site', ...allowed);
  assert.deepEqual(await readList('allow'), [controlNode, '192.0.2.0/28', '198.51.100.7'].sort());
  assert.equal((await site.play('site', ...allowed, ...users)).changed, 0);
  site.clientLogin = { user: 'app', password: 'secret-of the app' };
  assert.ok((await site.tree()).has('/hello'));
});

test('picket_daily_backups=false turns the timer off, and keeps the backups', async () => {
  await site.play('site', '-e', 'picket_daily_backups=false', '--limit', 'board2');
  await site.rig.board(2).sh(`test "$(systemctl is-enabled picket-backup.timer)" = disabled
    ls /var/backups/picket/*.backup`);
});
