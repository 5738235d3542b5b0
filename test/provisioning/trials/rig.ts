/** Verifies what the other trials assume about the virtual boards. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { after, test } from 'node:test';
import { Rig } from '../rig/rig.ts';
import { waitForOutput } from '../service.ts';

const rig = await Rig.start({ boards: 2, zookeeper: true });
const board = rig.board(1);
const inventory = 'board1,board2';
after(() => rig.stop());

function writePlaybook(task: object): string {
  const file = path.join(rig.dir, 'play.yml');
  const play = `{hosts: all, become: true, gather_facts: false, tasks: [${JSON.stringify(task)}]}`;
  fs.writeFileSync(file, `- ${play}\n`);
  return file;
}

test("a board cannot change this machine's clock, sysctls or watchdog", async () => {
  assert.doesNotMatch(await board.sh('setpriv --dump'), /sys_time|mknod/);
  await board.sh('test ! -w /proc/sys/vm/swappiness; test ! -e /dev/watchdog');
});

test('a board has the names, interfaces and sudo password of a stock Raspberry Pi', async () => {
  await assert.rejects(board.shAsUser('sudo -n true'), /a password is required/);
  assert.match(await board.sh('getent ahostsv4 board1'), /^127\.0\.1\.1 /);
  await waitForOutput(board, 'getent ahostsv4 board2.local', /^10\.77\.0\.1?12 /);
  await board.sh(`exec 3<>/dev/tcp/${rig.board(2).wifiAddress}/22`);
});

test('a board has an idle docker0', async () => {
  assert.match(await board.sh('ip address show docker0'), /NO-CARRIER.*172\.17\.0\.1\/16/s);
});

test('ZooKeeper is installed but not running', async () => {
  await board.sh('java -version; test -x /usr/share/zookeeper/bin/zkServer.sh');
  await assert.rejects(board.sh('systemctl is-active zookeeper'), /inactive/);
});

test('a board without power is unreachable, and keeps only what it flushed', async () => {
  await board.put(import.meta.filename, '/srv/new/kept');
  await board.sh('sync -f /srv; echo lost >/srv/new/lost');
  await board.cutPower();
  const { output } = await rig.play(writePlaybook({ ping: {} }), { inventory }).done;
  assert.match(output, /\[board1\]: UNREACHABLE/);
  assert.match(output, /ok: \[board2\]/);
  await board.powerOn();
  assert.equal(await board.sh('cat /srv/new/*'), fs.readFileSync(import.meta.filename, 'utf8'));
});

test('Ansible reboots the boards', async () => {
  await board.sh('touch /run/before');
  const { output, changed } = await rig.play(writePlaybook({ reboot: {} }), { inventory }).done;
  assert.equal(changed, 2, output);
  await board.sh('test ! -e /run/before');
});

test('a run can be killed at a given line of its output', async () => {
  const play = rig.play(writePlaybook({ command: 'tail -f /dev/null' }), {
    inventory,
    onLine: (line) => line.startsWith('TASK') && play.kill(),
  });
  assert.equal((await play.done).code, null);
});

test('a new SD card retains no old data, and can install packages', async () => {
  await board.sh('touch /srv/old; sync -f /srv');
  await board.reflash();
  await board.sh('test ! -e /srv/old; apt-get install -y chrony; chronyc tracking');
});
