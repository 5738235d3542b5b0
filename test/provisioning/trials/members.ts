/** Adds, replaces and removes servers with rounds of restarts, while clients write. */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { fourLetter } from '../../helpers/admin/four-letter.ts';
import { Load } from '../load.ts';
import { playThroughPowerCut } from '../power-cut.ts';
import { Site } from '../site.ts';

const site = await Site.start({ boards: 6, provisioned: true });
after(() => site.rig.stop());
const boards = (...numbers: number[]) => numbers.map((number) => site.rig.board(number));

async function assertVoters(list: string, ...numbers: number[]): Promise<void> {
  for (const { address } of boards(...numbers)) {
    const view = JSON.parse(await fourLetter(2181, 'brds', 3000, address));
    assert.deepEqual([view.voters.own, view.voters.remembered], [list, [list]]);
    assert.deepEqual([view.boards.length, view.hasVote], [numbers.length, true]);
  }
}

test('one server grows to three', async () => {
  site.writeInventory([1]);
  await site.play('site', '-e', 'picket_dynamic_reconfig=false');
  site.writeInventory([1, 2, 3]);
  const grow = async (): Promise<void> => {
    await site.play('reconfigure', '-e', 'picket_accept_pause=true');
  };
  await Load.runWith(site, grow, boards(1));
  await assertVoters('1:2:3', 1, 2, 3);
});

test('three servers grow to five, despite a power cut during a promotion to voter', async (t) => {
  site.writeInventory([1, 2, 3, 4, 5]);
  const cut = { playbook: 'reconfigure', turn: 5 };
  const grow = (load: Load) => playThroughPowerCut(site, load, cut);
  t.diagnostic(await Load.runWith(site, grow, boards(1, 2, 3)));
  await assertVoters('1:2:3:4:5', 1, 2, 3, 4, 5);
  assert.equal((await site.play('site')).changed, 0);
});

test('an observer is added, although two of five voters lose power', async (t) => {
  site.writeInventory([1, 2, 3, 4, 5, 6], { 6: 'picket_role=observer' });
  const cut = { playbook: 'reconfigure', turn: 2, withLeader: true };
  const add = (load: Load) => playThroughPowerCut(site, load, cut);
  t.diagnostic(await Load.runWith(site, add, boards(1, 2, 3)));
  assert.equal((await site.report(site.rig.board(6)))?.mode, 'observer');
});

test('a lost voter, a running voter and the observer are removed', async (t) => {
  site.writeInventory([1, 2, 3, 4, 6], { 4: 'picket_role=gone', 6: 'picket_role=gone' });
  await site.assertRefused(/A member is still running at/, 'reconfigure');
  await site.rig.board(5).cutPower();
  await site.leader(boards(1, 2, 3, 4));
  const shrink = async (): Promise<void> => void (await site.play('reconfigure'));
  t.diagnostic(await Load.runWith(site, shrink, boards(1, 2, 3)));
  await assertVoters('1:2:3', 1, 2, 3);
  await site.runOnAll(
    'test -d /var/lib/picket/set-aside.1; ! systemctl is-enabled picket',
    boards(4),
  );
});

test('a server is replaced by a new SD card, then by another board, without other restarts', async () => {
  const replace = async (): Promise<void> => {
    site.writeInventory([1, 2, 3]);
    await site.rig.board(3).reflash();
    await site.play('site');
    assert.deepEqual(site.takenDown, []);
    await site.rig.board(3).cutPower();
    site.writeInventory([1, 2, 4], { 4: 'picket_id=3' });
    await site.play('reconfigure');
    assert.deepEqual(site.takenDown, []);
  };
  await Load.runWith(site, replace, boards(1, 2));
  await assertVoters('1:2:3', 1, 2, 4);
  await site.tree(boards(1, 2, 4));
  await site.assertStage('require', boards(1, 2, 4));
});
