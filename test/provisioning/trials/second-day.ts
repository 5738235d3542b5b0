/**
 * Operates three boards from `picket init` as an ordinary user with sudo and without an editor,
 * with one command per board and task. In each suite, a test continues from the previous one.
 * Every board has a marginal power supply, so all of this must work while they are degraded.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { after, describe, it } from 'node:test';
import type { DoctorReport } from '../../../node/tools/cli/doctor/examination.ts';
import { packageVersion } from '../../../node/tools/management/package-files.ts';
import { LAST_RELEASE } from '../../helpers/apache/released.ts';
import { blocksOf, readPage } from '../../helpers/repository/pages.ts';
import type { Program } from '../../helpers/system/processes.ts';
import type { Board } from '../rig/board.ts';
import { addMarginalSupply } from '../rig/sensors.ts';
import { Site, WAIT_MS } from '../site.ts';
import { awaitOutput, withInvitation } from '../user-steps.ts';

const NAMES = 'board1.local,board2.local,board3.local';
const LOGIN = `--server ${NAMES} --sasl-file app.login`;
const PASSWORD = 'correct horse battery staple';
const ADD_USER = `echo '${PASSWORD}' | sudo picket user add app --password-file -`;
const REQUIRE_LOGINS = 'sudo picket config set sessionRequireClientSASLAuth=true';
const IDENTITY = `cat /var/lib/picket/myid /etc/picket/{cluster-key,super-login,backup.env}
  picket user list; grep -v '^server\\.\\|^#\\|^$' /etc/picket/zoo.cfg | sort
  systemctl is-enabled picket picket-host picket-backup.timer; systemctl is-active picket-host`;

const site = await Site.start({ boards: 3 });
const { rig } = site;
const { boards } = rig;
const [first, second, third] = [rig.board(1), rig.board(2), rig.board(3)];
after(() => rig.stop());

describe('boards with the choices of init', () => {
  let holder: Program;
  after(() => holder?.stop());

  it('inherit the web UI, the required login and daily backups', async () => {
    await install(packageVersion());
    await formEnsemble('--web-ui read --require-login admin');
    for (const board of boards) {
      assert.equal(await board.shAsUser('sudo picket user list'), 'admin\n');
      await assert.rejects(board.shAsUser('picket ls /'), /log ?in/);
      assert.equal((await fetch(`http://${board.address}:8080/`)).status, 200);
      await awaitOutput(board, 'sudo ls /var/backups/picket', /\.backup$/m);
    }
  });

  it('accept a new user without a restart', async () => {
    const pids = await serverPids();
    await pasteOnAll(ADD_USER);
    assert.deepEqual(await serverPids(), pids);
    holder = await holdLock();
    await first.shAsUser(`picket set ${LOGIN} /color red`);
  });

  it('take snapshots and backups despite their undervoltage', async () => {
    await awaitAllServing(first);
    await first.shAsUser(`head -c 1000000 /dev/urandom >/tmp/value
      for i in {1..18}; do picket set ${LOGIN} /large </tmp/value; done
      picket rm ${LOGIN} /large`);
    for (const board of boards) {
      await awaitOutput(board, 'sudo ls /var/lib/picket/snapshots', /\.snap$/m);
      await board.sh('rm /var/backups/picket/*.backup; systemctl start picket-backup');
      assert.match(await board.sh('ls /var/backups/picket'), /\.backup$/m);
    }
  });

  it('take turns when a setting is pasted on all of them', async () => {
    await assertRestartsAll('sudo picket config set maxClientCnxns=77');
    for (const output of await pasteOnAll('sudo picket config list'))
      assert.match(output, /maxClientCnxns\W+77/);
  });

  it('keep their file if a setting cannot work', async () => {
    const before = await second.sh('cat /etc/picket/zoo.cfg');
    const set = (setting: string) => second.shAsUser(`sudo picket config set ${setting}`);
    await assert.rejects(set('dataDir=/srv'), /picket help start\/install#changing-the-data/);
    // Only the start shows that the service cannot see this file.
    await second.sh(`echo secret >/srv/password; mkdir /run/systemd/system/picket.service.d
      printf '[Service]\\nInaccessiblePaths=/srv\\n' >/run/systemd/system/picket.service.d/srv.conf
      systemctl daemon-reload`);
    const login = 'picket.mqtt.username=picket picket.mqtt.passwordFile=/srv/password';
    await assert.rejects(
      set(`picket.mqtt.url=mqtt://board1.local:1883 ${login}`),
      /undone, and the server is serving again/,
    );
    assert.equal(await second.sh('cat /etc/picket/zoo.cfg'), before);
    await awaitAllServing(second);
  });

  it('do not restart while a board is unplugged', async () => {
    await third.cutPower();
    await awaitOutput(first, 'picket status || true', /offline/);
    await assert.rejects(first.shAsUser('sudo picket restart --wait 5s'), /not restarted/);
    await third.powerOn();
    await awaitAllServing(first);
  });

  it('have let the client keep its lock', () => releaseLock(holder));

  it('stay as they are through a restore', async (t) => {
    await second.shAsUser('sudo picket backup /var/backups/picket --allow-same-disk');
    await first.shAsUser(`picket set ${LOGIN} /color blue`);
    const before = await site.runOnAll(IDENTITY);
    const listed = await second.shAsUser('sudo picket restore /var/backups/picket --dry-run');
    const [file] = /\/var\/backups\/picket\/\S+\.backup/.exec(listed) ?? assert.fail(listed);
    const source = second.openTerminal(`sudo picket restore ${file} --manage-services --yes`);
    t.after(() => source.stop());
    const [command = ''] = await source.waitFor(/sudo picket restore .*--yes/, WAIT_MS);
    await pasteOnAll(command, [first, third]);
    await source.awaitSuccess();
    await awaitAllServing(first);
    assert.match(await third.shAsUser(`picket get ${LOGIN} /color`), /^red/);
    assert.deepEqual(await site.runOnAll(IDENTITY), before);
    for (const output of await pasteOnAll('sudo picket doctor --json || true')) {
      const { findings }: DoctorReport = JSON.parse(output);
      const errors = findings.filter(({ severity }) => severity === 'error');
      assert.deepEqual(
        errors.filter(({ code }) => code !== 'board' && code !== 'peer-board'),
        [],
      );
    }
  });

  it('are rebuilt as the manual says after all cards are lost', async () => {
    const commandsOf = (section: string): string[] =>
      blocksOf(readPage(`docs/operate/backup.md#${section}`))
        .filter(({ language }) => language === 'sh')
        .map(({ text }) => text.replace(/(\S+)\/NAME\.backup/, '$1/$(sudo ls $1) --yes'));
    const mount = 'mkdir -p /mnt/backup; mount -t tmpfs stick /mnt/backup';
    await second.sh(mount);
    for (const command of ['taking-a-backup', 'saving-the-configuration'].flatMap(commandsOf)) {
      if (!command.includes('--url')) await second.shAsUser(command);
    }
    const stick = await second.sh('tar -C /mnt/backup -cz . | base64 -w0');

    await Promise.all(boards.map((board) => board.reflash()));
    await install(packageVersion());
    await first.sh(`${mount}; echo ${stick} | base64 -d | tar -C /mnt/backup -xz`);
    const [unpack = '', restore = ''] = commandsOf('when-all-cards-are-lost');
    await first.shAsUser(unpack);
    const withMembers = restore.replace(' --forget-members', '');
    await assert.rejects(first.shAsUser(withMembers), /--forget-members.*#when-all-cards-are-lost/);
    await withInvitation(second, 'sudo picket init', async () => {
      await assert.rejects(first.shAsUser(restore), /leave --local there/);
    });
    await second.shAsUser('sudo picket leave --local');
    await first.shAsUser(restore);
    await formEnsemble('');

    await awaitAllServing(first);
    for (const board of boards) {
      assert.match(await board.shAsUser('picket get --sasl-file app.login /color'), /^red/);
      await assert.rejects(board.shAsUser('picket ls /'), /log ?in/);
      assert.match(await board.shAsUser('sudo picket config list'), /maxClientCnxns\W+77/);
    }
  });
});

describe('boards that the last release has set up', () => {
  it('are upgraded, and then require logins, while a client keeps its lock', async (t) => {
    await Promise.all([site.addReleasePackage(LAST_RELEASE), ...boards.map((it) => it.reflash())]);
    await install(LAST_RELEASE.version);
    await formEnsemble('');
    const anonymous = await holdLock(`--server ${NAMES}`);
    t.after(() => anonymous.stop());
    for (const output of await install(packageVersion()))
      assert.match(output, /sudo picket restart/);
    await assertRestartsAll('sudo picket restart');
    for (const report of await site.reports()) assert.ok(report.version.includes(packageVersion()));
    await releaseLock(anonymous);

    await pasteOnAll(ADD_USER);
    const holder = await holdLock();
    t.after(() => holder.stop());
    await assertRestartsAll(REQUIRE_LOGINS);
    await assert.rejects(first.shAsUser('picket ls /'), /log ?in/);
    await releaseLock(holder);
  });
});

function pasteOnAll(command: string, targets: readonly Board[] = boards): Promise<string[]> {
  return Promise.all(targets.map((board) => board.shAsUser(command)));
}

async function install(version: string): Promise<string[]> {
  const dir = path.join(rig.dir, 'packages');
  const name = fs.readdirSync(dir).find((it) => it.startsWith(`picket_${version}`));
  await Promise.all(boards.map((board) => board.put(`${dir}/${name}`, `/home/pi/${name}`)));
  return await pasteOnAll(`sudo dpkg -i ${name}; echo 'app:${PASSWORD}' >app.login`);
}

async function formEnsemble(options: string): Promise<void> {
  await Promise.all(boards.map(addMarginalSupply));
  await withInvitation(first, `sudo picket init ${options}`, async (join) => {
    for (const board of [second, third])
      await board.shAsUser(`${join} --domain rack=${board.name}`);
  });
}

/** Also waits until each server has noticed its undervoltage, which a restart makes it forget. */
async function awaitAllServing(asked: Board): Promise<void> {
  await awaitOutput(asked, 'picket status || true', /^Degraded.*Tolerates 1(.*?voltage\s+was){3}/s);
}

function serverPids(): Promise<string[]> {
  return site.runOnAll('systemctl show --value -p MainPID picket');
}

async function assertRestartsAll(command: string): Promise<void> {
  await awaitAllServing(first);
  const before = await serverPids();
  await pasteOnAll(command);
  for (const [index, pid] of (await serverPids()).entries()) assert.notEqual(pid, before[index]);
}

/** `picket lock` ends its command and fails as soon as the lock may be lost. */
async function holdLock(options = LOGIN): Promise<Program> {
  const holder = first.openTerminal(`picket lock ${options} /pump -- sh -c 'echo held; read line'`);
  await holder.waitFor(/held\r/, WAIT_MS);
  return holder;
}

async function releaseLock(holder: Program): Promise<void> {
  holder.write('\n');
  await holder.awaitSuccess();
}
