/** The shortest real run of the collection: site.yml on three new boards. */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { Site } from '../site.ts';

const site = await Site.start({ boards: 3 });
after(() => site.rig.stop());

test('site.yml sets up three boards that serve', async () => {
  assert.match((await site.play('site')).output, /all 3 servers are in sync/);
  await site.withClient(site.rig.board(1), (client) => client.create('/hello', 'world'));
  assert.ok((await site.tree()).has('/hello'));
  await site.assertStage('require');
  await site.runOnAll('picket status | grep ^Healthy; systemctl is-active picket-host');
});
