/** Runs the playbooks on an ensemble that repairs its data and chooses its voters. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { after, test } from 'node:test';
import { fourLetter } from '../../helpers/admin/four-letter.ts';
import { until } from '../../helpers/system/processes.ts';
import { Load } from '../load.ts';
import { Site, WAIT_MS } from '../site.ts';

const site = await Site.start({ boards: 4, provisioned: true });
after(() => site.rig.stop());
const boards = (...numbers: number[]) => numbers.map((number) => site.rig.board(number));
const SHORT_DELAY = 'picket_settings={"picket.voters.delayMs": 2000}';

async function readView(number: number) {
  return JSON.parse(await fourLetter(2181, 'brds', 3000, site.rig.board(number).address));
}

async function waitForVoters(...numbers: number[]): Promise<void> {
  for (const number of numbers) {
    await until(`server ${number} to have the voters ${numbers}`, WAIT_MS, async () => {
      const { voters, hasVote } = await readView(number);
      return hasVote && voters.own === numbers.join(':');
    });
  }
}

test('a new ensemble starts with three voters and a standby', async () => {
  site.writeInventory([1, 2, 3, 4], {}, SHORT_DELAY);
  await site.play('site', '-e', 'picket_voters=3');
  await site.runOnAll('test ! -e /var/lib/picket/initialize');
  const modes = (await site.reports()).map(({ mode }) => mode);
  assert.deepEqual(modes.sort(), ['follower', 'follower', 'leader', 'observer']);
});

test('site accepts a swap, and starts servers beside one that waits for a repair', async () => {
  await site.withClient(site.rig.board(1), (client) => client.create('/kept', 'warm'));
  await site.runOnAll('systemctl stop picket', boards(3));
  await waitForVoters(1, 2, 4);
  await site.runOnAll('systemctl stop picket');
  await site.rig.board(4).sh(`
    for file in /var/lib/picket/journal/*.seg; do
      printf damage | dd of="$file" bs=1 seek=20 conv=notrunc
    done
    systemctl start picket`);
  assert.equal((await readView(4)).data.state, 'waiting');
  assert.match((await site.play('site')).output, /The data of board4 is not intact/);
  await until('the repair', WAIT_MS, async () => (await readView(4)).data.state === 'intact');
  assert.ok((await site.tree()).has('/kept'));
});

test('a rolling restart follows roles that change during the run', async (t) => {
  const leader = await site.leader();
  const others = [1, 2, 3, 4].filter((number) => number !== leader.number);
  site.writeInventory([1, 2, 3, 4], { [leader.number]: 'picket_role=observer' }, SHORT_DELAY);
  const restart = async (): Promise<void> => {
    await site.play('upgrade', '-e', 'picket_super_login=admin:sesame');
    assert.equal(site.takenDown.length, 4);
    await waitForVoters(...others);
  };
  t.diagnostic(await Load.runWith(site, restart));
});

test('reset deletes the damaged files, and a restored ensemble replaces a voter', async () => {
  const saved = await site.tree();
  await site.play('backup');
  const [name = ''] = fs.readdirSync(path.join(site.rig.dir, 'backups'));
  await site.play('reset', '-e', 'picket_confirm=kitchen');
  assert.equal(await site.rig.board(4).sh('find /var/lib -path "/var/lib/picket/*"'), '');
  site.writeInventory([1, 2, 3], {}, SHORT_DELAY);
  const backup = `picket_backup=${path.join(site.rig.dir, 'backups', name)}`;
  await site.play('restore', '-e', backup, '-e', 'picket_voters=3');
  site.writeInventory([1, 2, 3, 4], { 2: 'picket_role=gone' }, SHORT_DELAY);
  await site.play('reconfigure');
  await waitForVoters(1, 3, 4);
  await site.runOnAll('grep -qx picket.repair=true /etc/picket/zoo.cfg', boards(1, 3, 4));
  assert.deepEqual(await site.tree(boards(1, 3, 4)), saved);
});
