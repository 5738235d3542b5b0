/** Three boards whose router fails them: no DHCP after a blackout, and DNS that only gives errors. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ExitCode } from '../../../node/server/runtime/exit-codes.ts';
import type { DoctorReport } from '../../../node/tools/cli/doctor/examination.ts';
import { assertExit } from '../../helpers/commands/recover-command.ts';
import { NETWORK_MANAGER, softwareMissing } from '../../helpers/interop/software.ts';
import { skipWithoutHomeNetwork, startFailingDns } from '../../helpers/net/home-network.ts';
import { AVAHI, LateBoard } from '../../helpers/net/late-boards.ts';
import { blocksOf, readPage } from '../../helpers/repository/pages.ts';
import { type Program, until } from '../../helpers/system/processes.ts';
import { formThreeBoards, holdLock, type MovingBoard } from './moving-boards.ts';

const skip = skipWithoutHomeNetwork || softwareMissing(['networkManager']);
/** Keeps NetworkManager from this machine's files. With a read-only /sys, it needs no udev. */
const PRIVATE_FILES = `mkdir /run/{upper,work,dbus}
  mount -t overlay -o lowerdir=/etc,upperdir=/run/upper,workdir=/run/work overlay /etc
  : >resolv.conf; for it in hosts nsswitch.conf resolv.conf; do mount --bind $it /etc/$it; done
  mount -t tmpfs tmpfs /var/lib; mount -t sysfs -o ro sysfs /sys
  rm -rf /etc/NetworkManager; mkdir -p /etc/NetworkManager/conf.d
  printf '%s\\n' [main] dns=none hostname-mode=none auth-polkit=false [keyfile] \\
    unmanaged-devices=except:interface-name:eth0 >/etc/NetworkManager/NetworkManager.conf`;
const BUS = 'dbus-daemon --session --print-address --address=unix:path=/run/dbus/system_bus_socket';

test('the boards return from a blackout, but the router does not', { skip }, async (t) => {
  const boards = await formThreeBoards(t);
  const [one, two] = boards;
  for (const { net } of boards) {
    await net.sh(`cd ${net.home.dir}; ${PRIVATE_FILES}`);
    await net.start(BUS.split(' ')).waitFor(/guid/);
  }
  const managers = await Promise.all(boards.map(boot));
  const findings = await examine(two);
  const all = JSON.stringify(findings, null, 2);
  assert.equal(findings[0]?.code, 'no-address', all);
  const [, command = ''] = /every board: (.*)$/.exec(findings[0].remedy ?? '') ?? assert.fail(all);

  await t.test('doctor does not blame the other boards', () => {
    assert.doesNotMatch(all, /"code": "(name|isolated|peer-unreachable|peer-down)"/);
  });
  await t.test('doctor offers no recovery', () => assert.doesNotMatch(all, /\brecover\b/));

  await t.test("doctor's command, which the first hour has too, restores the quorum", async () => {
    const blocks = blocksOf(readPage('docs/start/first-hour.md'));
    assert.ok(blocks.some(({ text }) => `${text.replace(/\s+/g, ' ')}&& sudo reboot` === command));
    for (const board of boards) await board.shell(command.replace(' && sudo reboot', ''));
    await Promise.all(managers.map((it) => it.stop()));
    await Promise.all(boards.map(boot));
    await two.awaitHealthy();
    assert.ok(!(await examine(two)).some(({ code }) => code === 'no-address'));
  });

  await t.test('a program keeps its lock at link-local addresses, without its server', async () => {
    const assertKept = await holdLock(two, 'board2.local');
    await two.server?.stop();
    await assertKept();
    two.startServer();
    await two.awaitHealthy();
  });

  await t.test('the ensemble keeps working when the router returns', async (t) => {
    const assertKept = await holdLock(two, 'board1.local,board3.local --no-learn-servers');
    const router = await LateBoard.create(one.net);
    t.after(() => router.remove());
    await router.assignAddresses(9);
    const options = '-d -C /dev/null -p 0 --leasefile-ro --no-ping -F 10.99.0.50,10.99.0.99';
    router.start(['/usr/sbin/dnsmasq', ...options.split(' ')]);
    for (const { net } of boards) {
      const hasLease = async () => (await net.sh('ip address show eth0')).includes('10.99.0.');
      await until('a lease', 150_000, hasLease, 1000);
    }
    await two.awaitHealthy();
    await two.restart();
    await two.awaitHealthy();
    await assertKept();
  });
});

test('DNS refuses .local names, and two boards are off', { skip }, async (t) => {
  const [one, two, three] = await formThreeBoards(t);
  await startFailingDns(two.net, 'REFUSED');
  await two.net.sh('echo nameserver 127.0.0.1 >/etc/resolv.conf');
  for (const board of [one, three]) {
    await board.server?.stop();
    await board.net.sh(`${AVAHI} --kill; ip link set eth0 down`);
  }
  await two.restartAvahi();
  assert.doesNotMatch(JSON.stringify(await examine(two)), /DNS server does not|no-address/);
  await two.server?.stop();
  assertExit(await two.run('recover'), ExitCode.notRecovered, /not confirmed/);
  await two.succeeds('recover --off board1.local,board3.local --yes');
});

/** Starts the board's services without an address, and returns its NetworkManager. */
async function boot(board: MovingBoard): Promise<Program> {
  await board.server?.stop();
  await board.net.sh(`rm -rf /run/NetworkManager; ip address flush eth0; ip link set eth0 down`);
  const manager = board.net.start([`${NETWORK_MANAGER.dir}/usr/sbin/NetworkManager`, '--debug']);
  await manager.waitFor(/dhcp4 \(eth0\)/);
  board.startServer();
  await board.net.awaitOutput(['status'], /leader/i);
  return manager;
}

async function examine(board: MovingBoard): Promise<DoctorReport['findings']> {
  const { output } = await board.launch(['doctor', '--json', board.file]).awaitExit(60_000);
  return JSON.parse(output).findings;
}
