/** upgrade.yml takes over checkouts of the last release that were started with zkServer.sh. */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { packageVersion } from '../../../node/tools/management/package-files.ts';
import { Load } from '../load.ts';
import {
  CHECKOUT_CONFIG,
  CHECKOUT_SCRIPT,
  checkoutBinds,
  startCheckouts,
} from '../manual-installs.ts';
import { playThroughPowerCut } from '../power-cut.ts';
import { Site } from '../site.ts';

const site = await Site.start({ boards: 3, binds: checkoutBinds() });
after(() => site.rig.stop());

async function assertTakenOver(): Promise<void> {
  for (const { version } of await site.reports()) assert.ok(version.includes(packageVersion()));
  const [migratedConfig = '', inPlaceConfig = ''] = await site.runOnAll('cat /etc/picket/zoo.cfg');
  assert.match(
    migratedConfig,
    /^# Written by hand.*^maxClientCnxns=77$.*^dataDir=\/var\/lib\/picket$/ms,
  );
  assert.match(inPlaceConfig, /^dataDir=\/srv\/znodes$/m);
  assert.equal(await site.rig.board(1).sh('find /var/lib/picket -type f,d -perm /027'), '');
  // A server that started without its data would log that it has no vote.
  for (const log of await site.runOnAll('journalctl --unit picket')) {
    assert.match(log, /picket is up/);
    assert.doesNotMatch(log, /has no vote|has regained its vote/);
  }
  await site.runOnAll(`! ${CHECKOUT_SCRIPT} start ${CHECKOUT_CONFIG}`);
}

test(`takes over a checkout under load, with its configuration and data`, async (t) => {
  await startCheckouts(site);
  const summary = await Load.runWith(site, async (load) => {
    await site.play('upgrade');
    assert.deepEqual(load.unexpectedDisconnects, []);
  });
  t.diagnostic(summary);
  await assertTakenOver();
  assert.equal((await site.play('upgrade')).changed, 0);
});

test(`takes over a checkout while a board loses power`, async (t) => {
  await Promise.all(site.rig.boards.map((board) => board.reflash()));
  await startCheckouts(site);
  const cut = { playbook: 'upgrade', turn: 1 };
  t.diagnostic(await Load.runWith(site, (load) => playThroughPowerCut(site, load, cut)));
  await assertTakenOver();
});
