/** Changes the members without restarts, and runs the other playbooks on the result. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { after, test } from 'node:test';
import { fourLetter } from '../../helpers/admin/four-letter.ts';
import { until } from '../../helpers/system/processes.ts';
import { Load } from '../load.ts';
import { assertAgent } from '../service.ts';
import { Site, WAIT_MS } from '../site.ts';

const site = await Site.start({ boards: 5, provisioned: true });
after(() => site.rig.stop());
const boards = (...numbers: number[]) => numbers.map((number) => site.rig.board(number));
const LOGIN_FILE = '/etc/picket/super-login';

function readPids(...numbers: number[]): Promise<string[]> {
  return site.runOnAll('systemctl show --property MainPID picket picket-host', boards(...numbers));
}

/** Asserts that these boards are the voters, both in force and in every zoo.cfg. */
async function assertVoters(...numbers: number[]): Promise<void> {
  for (const board of boards(...numbers)) {
    const view = JSON.parse(await fourLetter(2181, 'brds', 3000, board.address));
    assert.deepEqual([view.voters.own, view.hasVote], [numbers.join(':'), true]);
    const lines = (await board.sh('cat /etc/picket/zoo.cfg')).match(/^server\..*/gm);
    assert.deepEqual(
      lines,
      numbers.map((number) => `server.${number}=board${number}:2888:3888`),
    );
  }
}

test('a new ensemble gets a login that only root can read', async () => {
  site.writeInventory([1, 2, 3]);
  const { output } = await site.play('site', '-vvv', '--diff');
  const [login = '', ...others] = await site.runOnAll(`cat ${LOGIN_FILE}`, boards(1, 2, 3));
  assert.deepEqual(others, [login, login]);
  assert.match(login, /^super:\w{40}\n$/);
  for (const secret of [login.slice(6, -1), btoa(login.slice(0, 45))])
    assert.ok(!output.includes(secret), 'the output contains the login');
  const board = site.rig.board(1);
  assert.equal(
    await board.sh(`stat -c %a:%U ${LOGIN_FILE} /etc/picket/zoo.cfg`),
    '600:root\n640:root\n',
  );
  assert.ok(!(await board.sh('journalctl')).includes(login.slice(6, -1)));
});

test('a relay starts the full host agent without a restart of the servers', async () => {
  const members = boards(1, 2, 3);
  const readServerPids = () => site.runOnAll('systemctl show --property MainPID picket', members);
  const pids = await readServerPids();
  await assertAgent('loop', members);
  // This playbook lacks the role `host`.
  site.writeInventory([1, 2, 3], { 2: 'picket_power=tasmota,url=http://127.0.0.1:9' });
  await site.play('upgrade');
  await assertAgent('full', members);
  // As after a run that was interrupted between the new file and the restart of picket-host.
  site.writeInventory([1, 2, 3]);
  await site.runOnAll('sed -i /^picket.power/d /etc/picket/zoo.cfg', boards(1, 2));
  assert.equal((await site.play('upgrade', '--check')).changed, 3);
  await assertAgent('full', members);
  await site.play('upgrade');
  await assertAgent('loop', members);
  assert.deepEqual(await readServerPids(), pids);
});

test('three servers grow to five without a restart, although the run is interrupted', async (t) => {
  const pids = await readPids(1, 2, 3);
  site.writeInventory([1, 2, 3, 4, 5]);
  const grow = async (load: Load): Promise<void> => {
    // Between the first change and the rewriting of the files.
    const { code, output } = await site.interrupt('reconfigure', (it) => it.includes('to add'));
    assert.equal(code, null, output);
    await site.runOnAll('! grep server.4 /etc/picket/zoo.cfg', boards(1, 2, 3));
    assert.match((await site.play('reconfigure')).output, /"msg": \[\s+"add server 5"\s+\]/);
    assert.deepEqual(load.unexpectedDisconnects, []);
  };
  t.diagnostic(await Load.runWith(site, grow, boards(1, 2, 3)));
  assert.deepEqual(await readPids(1, 2, 3), pids);
  await assertVoters(1, 2, 3, 4, 5);
  await until('server 1 to read its new zoo.cfg', WAIT_MS, async () => {
    const view = JSON.parse(await fourLetter(2181, 'brds', 3000, site.rig.board(1).address));
    return view.reconfigured.matchesFile;
  });
  const anonymous = site.withClient(site.rig.board(1), (it) =>
    it.reconfig({ leavingServers: '5' }),
  );
  await assert.rejects(anonymous, { name: 'NoAuth' });
});

test('a lost server and a running one leave without a restart', async (t) => {
  const pids = await readPids(1, 4, 5);
  await site.rig.board(3).cutPower();
  await site.leader(boards(1, 2, 4, 5));
  site.writeInventory([1, 2, 4, 5], { 2: 'picket_role=gone' });
  const shrink = async (): Promise<void> => void (await site.play('reconfigure'));
  t.diagnostic(await Load.runWith(site, shrink, boards(1, 4, 5)));
  assert.deepEqual(await readPids(1, 4, 5), pids);
  await assertVoters(1, 4, 5);
  await site.runOnAll(`test -d /var/lib/picket/set-aside.1; test ! -e ${LOGIN_FILE}`, boards(2));
});

test('site gives a new card the list in force, and corrects old files without a restart', async () => {
  const pids = await readPids(1, 4);
  site.writeInventory([1, 4, 5]);
  await site.runOnAll(
    'sed -i s/^server.5=board5/server.2=board2/ /etc/picket/zoo.cfg',
    boards(1, 4),
  );
  await site.rig.board(5).reflash();
  await site.play('site');
  assert.deepEqual(await readPids(1, 4), pids);
  await assertVoters(1, 4, 5);
});

test('a backup of a reconfigured ensemble is restored on other members', async () => {
  const saved = await site.tree(boards(1, 4, 5));
  await site.play('backup');
  const [name = ''] = fs.readdirSync(path.join(site.rig.dir, 'backups'));
  await site.play('reset', '-e', 'picket_confirm=kitchen');
  site.writeInventory([1]);
  const backup = `picket_backup=${path.join(site.rig.dir, 'backups', name)}`;
  await site.play('restore', '-e', backup, '-e', 'picket_dynamic_reconfig=false');
  assert.deepEqual(await site.tree(boards(1)), saved);
  await assertVoters(1);
});

test('the variable turns it on, with a given login, and one server grows to three', async () => {
  const variables = 'picket_dynamic_reconfig=true\npicket_super_login=admin:sesame';
  site.writeInventory([1, 2, 4], {}, variables);
  await site.play('reconfigure', '-e', 'picket_accept_pause=true');
  assert.deepEqual(site.takenDown, boards(1));
  await assertVoters(1, 2, 4);
  await site.runOnAll(`grep -qx admin:sesame ${LOGIN_FILE}`, boards(1, 2, 4));
});

test('a key rotation and a new login restart each server of a reconfigured ensemble', async () => {
  site.writeInventory([1, 2, 4], {}, 'picket_super_login=admin:other');
  await site.play('secure', '-e', 'picket_key_version=2');
  assert.equal(site.takenDown.length, 9);
  await assertVoters(1, 2, 4);
  await site.runOnAll(`grep -qx admin:other ${LOGIN_FILE}`, boards(1, 2, 4));
});
