/** upgrade.yml takes over checkouts of released versions that were started with zkServer.sh. */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { packageVersion } from '../../../node/cli/package-files.ts';
import { RELEASES, type Release } from '../../helpers/apache/released.ts';
import {
  CHECKOUT_CONFIG,
  checkoutBinds,
  checkoutScript,
  startCheckouts,
} from '../former-servers.ts';
import { Load } from '../load.ts';
import { playThroughPowerCut } from '../power-cut.ts';
import { Site } from '../site.ts';

const site = await Site.start({ boards: 3, binds: checkoutBinds() });
after(() => site.rig.stop());

async function assertTakenOver(release: Release): Promise<void> {
  for (const { version } of await site.reports()) assert.ok(version.includes(packageVersion()));
  const [moved = '', stayed = ''] = await site.onAll('cat /etc/picket/zoo.cfg');
  assert.match(moved, /^# Written by hand.*^maxClientCnxns=77$.*^dataDir=\/var\/lib\/picket$/ms);
  assert.match(stayed, /^dataDir=\/srv\/znodes$/m);
  // A server that started without its data would log that it has no vote.
  for (const log of await site.onAll('journalctl --unit picket')) {
    assert.match(log, /picket is up/);
    assert.doesNotMatch(log, /has no vote|has regained its vote/);
  }
  await site.onAll(`! ${checkoutScript(release)} start ${CHECKOUT_CONFIG}`);
}

for (const release of RELEASES) {
  test(`${release.version} under load, with its configuration and data`, async (t) => {
    await Promise.all(site.rig.boards.map((board) => board.newCard()));
    await startCheckouts(site, release);
    const seen = await Load.during(site, async (load) => {
      await site.play('upgrade');
      assert.deepEqual(load.strayLosses, []);
    });
    t.diagnostic(seen);
    await assertTakenOver(release);
    assert.equal((await site.play('upgrade')).changed, 0);
  });

  test(`${release.version} while a board loses power`, async (t) => {
    await Promise.all(site.rig.boards.map((board) => board.newCard()));
    await startCheckouts(site, release);
    const cut = { playbook: 'upgrade', turn: 1 };
    t.diagnostic(await Load.during(site, (load) => playThroughPowerCut(site, load, cut)));
    await assertTakenOver(release);
  });
}
