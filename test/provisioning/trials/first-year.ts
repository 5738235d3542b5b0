/**
 * The life cycle of three boards: installation despite interruptions, upgrade, backup and reset.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { after, test } from 'node:test';
import { packageVersion } from '../../../node/tools/management/package-files.ts';
import { Load } from '../load.ts';
import { LOWER_VERSION, Site } from '../site.ts';

const site = await Site.start({ boards: 3 }, LOWER_VERSION);
after(() => site.rig.stop());

/** The supervisor is attached to board 1, and controls the power of board 3. */
const WIRING = { 1: 'picket_supervisor_port=/dev/ttyAMA0', 3: 'picket_power="supervisor,board=3"' };

test('an inventory without boards is refused', async (t) => {
  site.writeInventory([]);
  t.after(() => site.writeInventory([1, 2, 3], WIRING));
  await site.assertRefused(/no board in the group picket/, 'backup');
  await site.assertRefused(/no board in the group picket/, 'backup', '--limit', '!board3');
});

test('site.yml completes runs that were interrupted at three points', async () => {
  for (const taskName of ['cluster.base :', 'Copy the package', 'Install and start']) {
    const { code, output } = await site.interrupt('site', (task) => task.includes(taskName));
    assert.equal(code, null, output);
    await site.cycleAllPower();
  }
  assert.match((await site.play('site')).output, /all 3 servers are in sync/);
});

test('a run survives a power cut, and a second run changes nothing', async () => {
  await site.cycleAllPower();
  await site.leader();
  const { changed, output } = await site.play('site', '-vvv', '--diff');
  assert.equal(changed, 0, output);
  const [key = '', ...others] = await site.runOnAll('cat /etc/picket/cluster-key');
  assert.deepEqual(others, [key, key]);
  assert.match(key, /^\w{44}\n$/);
  for (const encoding of [key.trim(), btoa(key.slice(0, 42))])
    assert.ok(!output.includes(encoding));
});

test('the inventory names resolve to the boards', async () => {
  const [first, second] = [site.rig.board(1), site.rig.board(2)];
  const addresses = await second.sh(`for name in board1 board1.home.arpa board2 isos.home.arpa
    do getent hosts $name | head -n 1 | cut -d ' ' -f 1; done`);
  assert.deepEqual(
    addresses.trim().split('\n'),
    [first, first, second, second].map(({ address }) => address),
  );
});

test('upgrade.yml restarts the leader last and drops connections only on the restarting board', async (t) => {
  await site.addPackage();
  const leader = await site.leader();
  const summary = await Load.runWith(site, async (load) => {
    await site.play('upgrade');
    assert.deepEqual([site.takenDown.length, site.takenDown.at(-1)?.name], [3, leader.name]);
    assert.deepEqual(load.unexpectedDisconnects, []);
  });
  t.diagnostic(summary);
  for (const { version } of await site.reports())
    assert.ok(version.includes(`-${packageVersion()},`), version);
  await site.assertStage('require');
});

test('a backup is restored after a reset, but never over existing data', async () => {
  const saved = await site.tree();
  await site.play('backup');
  const [name = ''] = fs.readdirSync(path.join(site.rig.dir, 'backups'));
  const file = path.join(site.rig.dir, 'backups', name);
  assert.equal(fs.statSync(file).mode & 0o777, 0o600);
  await site.assertRefused(/holds data/, 'restore', '-e', `picket_backup=${file}`);
  await site.assertRefused(/not the name of the ensemble/, 'reset');
  await site.play('reset', '-e', 'picket_confirm=kitchen');
  await site.runOnAll(`test ! -e /var/lib/picket; test ! -e /usr/bin/picket
    grep -q '^127.0.1.1.board' /etc/hosts`);
  await site.play('restore', '-e', `picket_backup=${file}`);
  assert.deepEqual(await site.tree(), saved);
  await site.assertStage('require');
});
