/** The Debian package and board power: power cuts during dpkg runs, and the polkit rule. */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { copyPackage } from '../rig/cached-package.ts';
import { Rig } from '../rig/rig.ts';

const INSTALL = 'dpkg -i /srv/current.deb';
const IS_UNPACKING = 'test -e /usr/lib/picket/bin/node.dpkg-new';
const SERVE = 'dpkg -i /srv/older.deb; systemctl enable --now picket; picket cli create /kept';

/** When to cut the power, as shell conditions. */
const INSTALL_PHASES = {
  'while it unpacks': IS_UNPACKING,
  'before it configures': 'test -e /usr/bin/picket',
  'while it creates the user': '[[ $(</etc/group) == *picket* ]]',
  'after it creates the data directory': 'test -e /var/lib/picket',
};

const rig = await Rig.start({ boards: 1 });
const board = rig.board(1);
const current = await copyPackage(rig.dir);
const older = await copyPackage(rig.dir, '0.8.1');
after(() => rig.stop());

for (const [phase, condition] of Object.entries(INSTALL_PHASES)) {
  test(`an installation that loses power ${phase} can be repeated`, async () => {
    await resetBoard('true');
    await cutPowerDuring(INSTALL, condition);
    await board.sh(INSTALL);
    await board.cutPower();
    await board.powerOn();
    assert.equal(await board.sh('dpkg --audit; dpkg --verify picket'), '');
    await board.sh('systemctl start picket picket-host; picket cli create /new');
  });
}

test('an upgrade that loses power can be repeated', async () => {
  await resetBoard(SERVE);
  await cutPowerDuring(INSTALL, IS_UNPACKING);
  await board.sh(`${INSTALL}; systemctl restart picket; picket cli stat /kept`);
  assert.equal(await board.sh('dpkg --audit; dpkg --verify picket'), '');
});

test('a purge that loses power can be repeated', async () => {
  await resetBoard(SERVE);
  await cutPowerDuring('dpkg -P picket', 'test ! -e /usr/lib/systemd/system/picket.service');
  await board.sh('dpkg -P picket; test ! -e /var/lib/picket; test ! -e /usr/lib/picket');
});

test('polkit lets the host agent power off its board, but not reboot it', async () => {
  await resetBoard(`apt-get install -qy polkitd; ${INSTALL}; systemctl start picket-host`);
  const host = '$(systemctl show --value -p MainPID picket-host)';
  const checkCommand = `pkcheck --process ${host} --action-id org.freedesktop.login1`;
  await board.sh(`${checkCommand}.power-off; ${checkCommand}.power-off-multiple-sessions`);
  await assert.rejects(board.sh(`${checkCommand}.reboot`), /requires authentication/);
});

async function resetBoard(script: string): Promise<void> {
  await board.reflash();
  await board.put(current, '/srv/current.deb');
  await board.put(older, '/srv/older.deb');
  await board.sh(`${script}; sync -f /`);
}

async function cutPowerDuring(command: string, condition: string): Promise<void> {
  // Freeze the command, then flush an unrelated file. This is the worst case: the flush commits the
  // names of all other files without their contents.
  await board.sh(`systemd-run -u work --no-block ${command}
    until ${condition}; do :; done
    echo 1 >/sys/fs/cgroup/system.slice/work.service/cgroup.freeze || true
    touch /srv/mark; sync /srv/mark`);
  await board.cutPower();
  await board.powerOn();
}
