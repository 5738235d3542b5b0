/** Five voters, two of which lose power during each playbook. */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { Load } from '../load.ts';
import { playThroughPowerCut } from '../power-cut.ts';
import { LOWER_VERSION, Site } from '../site.ts';

const site = await Site.start({ boards: 5 }, LOWER_VERSION);
after(() => site.rig.stop());

const SETTING = ['-e', '{"picket_settings": {"maxClientCnxns": 99}}'];
const STATE = `find /etc /var/cache /var/lib/dpkg -type f -exec cksum {} + | sort | cksum
  systemctl show --property InvocationID picket`;

test('--check on fresh boards lists the changes and makes none', async () => {
  const before = await site.runOnAll(STATE);
  assert.match((await site.play('site', '--check', '--diff')).output, /^\+server\.5=board5:2888/m);
  assert.deepEqual(await site.runOnAll(STATE), before);
});

test('five fresh boards serve after site.yml', async () => {
  await site.play('site');
  assert.match(await site.rig.board(1).sh('picket status'), /^Healthy/);
});

test('the second run changes nothing', async () => {
  const { changed, output } = await site.play('site');
  assert.equal(changed, 0, output);
});

test('--check lists the pending restarts, and an invalid setting stops a run', async () => {
  const before = await site.runOnAll(STATE);
  assert.equal((await site.play('site', '--check')).changed, 0);
  assert.equal((await site.play('site', '--check', ...SETTING)).changed, 5);
  const invalidSetting = '{"picket_settings": {"tickTime": "soon"}}';
  await site.assertRefused(/picket check rejected.*tickTime/, 'upgrade', '-e', invalidSetting);
  assert.deepEqual(await site.runOnAll(STATE), before);
});

for (const [playbook, turn] of [
  ['site', 2],
  ['upgrade', 2],
  ['reboot', 2],
] as const) {
  test(`${playbook}.yml survives a power cut of its current board and the leader`, async (t) => {
    if (playbook === 'upgrade') await site.addPackage();
    const cut = { playbook, turn, args: SETTING, withLeader: true };
    t.diagnostic(await Load.runWith(site, (load) => playThroughPowerCut(site, load, cut)));
    await site.runOnAll('grep -qx maxClientCnxns=99 /etc/picket/zoo.cfg');
    for (const { version } of await site.reports()) {
      assert.equal(version.includes(LOWER_VERSION), playbook === 'site');
    }
  });
}

test('no playbook fills a disk', async () => {
  const board = site.rig.board(2);
  const fillDiskLeaving = (mebibytes: number): Promise<string> =>
    board.sh(`rm -f /filler; sync -f /; free=$(df -m --output=avail / | tail -n 1)
      fallocate -l $((free - ${mebibytes}))M /filler`);
  await site.addPackage('99');
  await fillDiskLeaving(200);
  await site.assertRefused(/board2 has \d+ MiB free/, 'upgrade');
  await fillDiskLeaving(100);
  const { output } = await site.startPlay('backup', ['--limit', 'board2']).done;
  assert.match(output, /needs \d+ MiB to make a backup/);
  await board.sh('rm /filler');
});

test('no board is taken down while the ensemble needs it', async () => {
  await Promise.all([4, 5].map((number) => site.rig.board(number).cutPower()));
  await site.assertRefused(/board4 and board5 cannot be reached/, 'reboot');
  const args = ['--limit', '!board4,!board5', '-e', 'picket_timeout=5'];
  await site.assertRefused(/not safe to take down server/, 'reboot', ...args);
  const reset = ['--limit', 'board1', '-e', 'picket_timeout=5', '-e', 'picket_confirm=kitchen'];
  await site.assertRefused(/not safe to take down server 1/, 'reset', ...reset);
});
