/** upgrade.yml takes over checkouts of the released version that zkServer.sh has started. */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { packageVersion } from '../../../node/cli/package-version.ts';
import { buildReleased } from '../../helpers/released.ts';
import { bindsOf, CHECKOUT_CONFIG, CHECKOUT_SCRIPT, startCheckouts } from '../former-servers.ts';
import { Load } from '../load.ts';
import { playThroughPowerCut } from '../power-cut.ts';
import { Site } from '../site.ts';

const released = buildReleased();
const site = await Site.start({ boards: 3, binds: bindsOf(released) });
after(async () => {
  await site.rig.stop();
  released.remove();
});

async function assertTakenOver(): Promise<void> {
  for (const { version } of await site.reports()) assert.ok(version.includes(packageVersion()));
  const [moved = '', stayed = ''] = await site.onAll('cat /etc/picket/zoo.cfg');
  assert.match(moved, /^# Written by hand.*^maxClientCnxns=77$.*^dataDir=\/var\/lib\/picket$/ms);
  assert.match(stayed, /^dataDir=\/srv\/znodes$/m);
  // A peer that had begun without its data would say so.
  for (const log of await site.onAll('journalctl --unit picket')) {
    assert.match(log, /picket is up/);
    assert.doesNotMatch(log, /has no vote|has its vote again/);
  }
  await site.onAll(`! ${CHECKOUT_SCRIPT} start ${CHECKOUT_CONFIG}`);
}

test('under load, with their configuration and data', async (t) => {
  await startCheckouts(site);
  const seen = await Load.during(site, async (load) => {
    await site.play('upgrade');
    assert.deepEqual(load.strayLosses, []);
  });
  t.diagnostic(seen);
  await assertTakenOver();
  assert.equal((await site.play('upgrade')).changed, 0);
});

test('while a board loses its power', async (t) => {
  await Promise.all(site.rig.boards.map((board) => board.newCard()));
  await startCheckouts(site);
  const cut = { playbook: 'upgrade', turn: 1 };
  t.diagnostic(await Load.during(site, (load) => playThroughPowerCut(site, load, cut)));
  await assertTakenOver();
});
