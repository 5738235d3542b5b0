/**
 * Adds, replaces and removes boards with `picket init`, `join` and `leave`, while a client writes.
 * Each test continues from the previous one.
 */
import assert from 'node:assert/strict';
import { after, describe, it, type TestContext } from 'node:test';
import { rootCertificates } from 'node:tls';
import { LOAD, Writer } from '../../helpers/clients/writer.ts';
import { until } from '../../helpers/system/processes.ts';
import type { Board } from '../rig/board.ts';
import { Site, WAIT_MS } from '../site.ts';
import { awaitOutput, timed, withInvitation } from '../user-steps.ts';

const WRITE_INTERVAL_MS = 100;
const PASSWORD = 'correct-horse';
const READ_SECRETS = 'cat /etc/picket/{cluster-key,super-login,mqtt-password,mqtt-ca.pem}';

const site = await Site.start({ boards: 5 });
const { rig } = site;
const [first, second, third] = [rig.board(1), rig.board(2), rig.board(3)];
const [fourth, fifth] = [rig.board(4), rig.board(5)];
after(() => rig.stop());

describe('five boards under load', () => {
  const writer = new Writer(
    'w',
    rig.boards.map((board) => site.clientAddress(board)).join(),
    40_000,
  );
  let members = rig.boards;
  let writing = Promise.resolve();
  let isDone = false;
  after(() => writer.client.close());

  async function awaitWrites(): Promise<void> {
    const goal = writer.acknowledged + 2;
    await Promise.race([writing, until('writes', WAIT_MS, () => writer.acknowledged >= goal)]);
  }

  it('start with one, which survives a power cut right after init', async () => {
    await Promise.all(rig.boards.map((board) => site.installPackage(board)));
    await first.shAsUser('sudo picket init --no-invite');
    await first.shAsUser('set -- $SSH_CONNECTION; sudo picket allow $1');
    await cyclePower(first);
    await first.sh(`picket set ${LOAD} ''`);
    await writer.start();
    writing = writer.run(() => !isDone, WRITE_INTERVAL_MS);
    writing.catch(() => undefined);
  });

  it('keep a board that loses power right after its join', async (t) => {
    await withInvitation(first, 'sudo picket invite', async (command) => {
      for (const board of [second, third]) {
        await join(t, board, command);
        await cyclePower(board);
        await awaitWrites();
      }
    });
  });

  it('refuse a second board of the same name, until it is renamed', async (t) => {
    await fourth.sh(`sed -i s/${fourth.name}/${first.name}/ /etc/hostname /etc/hosts`);
    await reboot(fourth);
    await awaitOutput(fourth, 'journalctl -b -u avahi-daemon', /Host name is board1-2\.local/);
    await withInvitation(second, 'sudo picket invite', async (command) => {
      const { output } = await fourth.openTerminal(command).awaitExit(WAIT_MS);
      const [, remedy] = /board1\.local is another machine.*(sudo .*?) NAME/s.exec(output) ?? [];
      assert.ok(remedy, output);
      await fourth.shAsUser(`${remedy} ${fourth.name}
        sudo sed -i s/${first.name}/${fourth.name}/ /etc/hosts`);
      await reboot(fourth);
      await join(t, fourth, command);
    });
  });

  it('admit a board while a member is unplugged', async (t) => {
    await second.cutPower();
    await awaitWrites();
    await withInvitation(first, 'sudo picket invite', async (command) => {
      assert.match(await join(t, fifth, command), /Offline: server 2\./);
    });
    await second.powerOn();
    await awaitOutput(first, 'picket status', /^Healthy.*Tolerates 2 failures/);
  });

  it('take back a board with a new card', async (t) => {
    await first.reflash();
    await site.installPackage(first);
    await withInvitation(third, 'sudo picket invite', async (command) => {
      await assert.rejects(first.shAsUser(command), /add --replace/);
      assert.match(await join(t, first, `${command} --replace`), /Joined as server 1\./);
    });
    await awaitOutput(first, 'picket status', /^Healthy.*Tolerates 2 failures/);
  });

  it('pass picket doctor', () => assertNoFindings(members));

  it('let the leader leave, and return without it after a reboot', async (t) => {
    const leader = await site.leader();
    await timed(t, `${leader.name} leaving`, () => leader.shAsUser('sudo picket leave'));
    members = members.filter((board) => board !== leader);
    await awaitWrites();
    await Promise.all(rig.boards.map(reboot));
    await site.leader(members);
    await awaitWrites();
    assert.equal(await leader.sh('ls /etc/picket; ! pgrep -u picket'), 'zoo.cfg\n');
    await assertNoFindings(members);
  });

  it('have every acknowledged write', async (t) => {
    isDone = true;
    await writing;
    writer.assertAllApplied(await site.tree(members));
    t.diagnostic(`${writer.acknowledged} writes`);
  });

  it('can be adopted by the playbooks, with the same secrets and data', async () => {
    await addUser('early', members);
    await requireLoginsAndBroker(members);
    site.clientLogin = { user: 'early', password: PASSWORD };
    const readSecrets = () => site.runOnAll(READ_SECRETS, members);
    const secrets = await readSecrets();
    site.writeInventory(members.map(({ number }) => number));
    await site.play('site');
    assert.deepEqual(await readSecrets(), secrets);
    await site.assertStage('require', members);
    await site.runOnAll('grep -x picket.access=closed /etc/picket/zoo.cfg', members);
    writer.assertAllApplied(await site.tree(members));
    const leader = await site.leader(members);
    await awaitOutput(leader, 'picket status', /^Healthy.*automatic, up to 5/s);
  });

  it('then give a new card the users, the secrets and the backups', async () => {
    await addUser('late', members);
    site.clientLogin = { user: 'late', password: PASSWORD };
    const [kept = first, replaced = second] = members;
    await replaced.reflash();
    const { output } = await site.play('site', '--diff', '-v');
    assert.ok(!output.includes(PASSWORD) && !output.includes(btoa(`${PASSWORD}\n`)));
    assert.deepEqual(site.takenDown, []);
    await assertEquipped(replaced, kept);
    writer.assertAllApplied(await site.tree(members));
  });

  it('then exchange a board as invite and leave advise', async () => {
    const [leaving = first, kept = second] = members;
    const added = rig.boards.find((board) => !members.includes(board)) ?? assert.fail();
    await assert.rejects(kept.sh('picket invite'), /new picket_id.*\n.*cluster\.reconfigure/);
    const advice = await leaving.sh('picket leave').catch(String);
    const [, role = '', playbook = ''] = /add (\S+) .*\n.*cluster\.(\w+)/.exec(advice) ?? [];
    site.writeInventory([1, 2, 3, 4, 5], { [leaving.number]: role });
    await site.play(playbook);
    await assertEquipped(added, kept);
    assert.equal(await leaving.sh('ls /etc/picket'), 'zoo.cfg.retired\n');
    writer.assertAllApplied(await site.tree(rig.boards.filter((board) => board !== leaving)));
  });
});

async function addUser(name: string, [board]: readonly Board[]): Promise<void> {
  await board?.sh(`echo ${PASSWORD} | picket user add ${name} --password-file -`);
}

/** Writes what the options of `init` do, for the next restart. The broker need not run. */
async function requireLoginsAndBroker(boards: readonly Board[]): Promise<void> {
  const lines = [
    'enforce.auth.enabled=true',
    'enforce.auth.schemes=sasl',
    'picket.mqtt.url=mqtts://localhost',
    'picket.mqtt.username=picket',
    'picket.mqtt.passwordFile=/etc/picket/mqtt-password',
    'picket.mqtt.caFile=/etc/picket/mqtt-ca.pem',
  ];
  await site.runOnAll(
    `cd /etc/picket; umask 027
    echo ${PASSWORD} >mqtt-password; echo '${rootCertificates[0]}' >mqtt-ca.pem
    chgrp picket mqtt-*; echo '${lines.join('\n')}' >>zoo.cfg`,
    boards,
  );
}

async function assertEquipped(board: Board, member: Board): Promise<void> {
  const script = `${READ_SECRETS}; cd /etc/picket; cat backup.env
    stat -c '%n %U:%G %a' mqtt-* super-login /var/backups/picket
    grep -E '^(enforce|picket.mqtt|picket.access)' zoo.cfg | sort
    systemctl is-enabled picket-backup.timer; systemctl is-active picket-backup.timer`;
  assert.equal(await board.sh(script), await member.sh(script));
  await board.sh('ls /var/backups/picket/*.backup');
}

function join(t: TestContext, board: Board, command: string): Promise<string> {
  return timed(t, `${board.name} joining`, () => board.shAsUser(command));
}

async function cyclePower(board: Board): Promise<void> {
  await board.cutPower();
  await board.powerOn();
  await site.reports([board]);
  await awaitOutput(board, 'systemctl is-active picket-host', /^active/);
}

async function reboot(board: Board): Promise<void> {
  await board.sh('touch /run/old-boot');
  // ssh may lose its connection before the command returns.
  await board.sh('systemctl reboot').catch(() => undefined);
  await awaitOutput(board, 'test -e /run/old-boot || echo booted', /^booted/m);
}

async function assertNoFindings(boards: readonly Board[]): Promise<void> {
  for (const board of boards)
    assert.doesNotMatch(await board.shAsUser('sudo picket doctor'), /^(?:error|warning):/m);
}
