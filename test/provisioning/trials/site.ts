/** The shortest real run of the collection: site.yml on three new boards. */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { assertAgent } from '../service.ts';
import { Site } from '../site.ts';

const site = await Site.start({ boards: 3 });
after(() => site.rig.stop());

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

test('picket_daily_backups=false turns the timer off, and keeps the backups', async () => {
  await site.play('site', '-e', 'picket_daily_backups=false', '--limit', 'board2');
  await site.rig.board(2).sh(`test "$(systemctl is-enabled picket-backup.timer)" = disabled
    ls /var/backups/picket/*.backup`);
});
