/**
 * Undoes mistakes as an ordinary user with sudo, on boards from `picket init --require-login`,
 * while a client holds a lock and MQTT follows. Each test continues from the previous one. The
 * boards' services and sudo get their date from faketime, so that weeks pass in a minute.
 */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { fakeDateEnv } from '../../helpers/system/faked-date.ts';
import type { Program } from '../../helpers/system/processes.ts';
import type { Board } from '../rig/board.ts';
import { Site, WAIT_MS } from '../site.ts';
import { awaitOutput, withInvitation } from '../user-steps.ts';

const LOGIN = '--sasl-file app.login';
const PASSWORD = 'correct horse battery staple';
const ACL = 'sasl:app:cdrwa';
/** Without the reset, systemd would refuse so many starts in a row. */
const BACK_UP = 'systemctl reset-failed; systemctl start picket-backup';
const STICK = '/mnt/backup/picket';
/** As many as fill the 16 MiB of journal between two snapshots. */
const PHOTOS = Array<Buffer>(17).fill(Buffer.alloc(1_000_000, 'x'));

const site = await Site.start({ boards: 4 });
const { rig } = site;
const [first, second, third, late] = [rig.board(1), rig.board(2), rig.board(3), rig.board(4)];
const members = [first, second, third];
site.clientLogin = { user: 'app', password: PASSWORD };
let day = 0;
after(() => rig.stop());

describe('undoing mistakes', () => {
  let holder: Program;
  let original: string;
  after(() => holder?.stop());

  before(async () => {
    await Promise.all(rig.boards.map(prepare));
    await first.sh(`apt-get install -y --no-install-recommends mosquitto mosquitto-clients
      printf 'listener 1883\\nallow_anonymous true\\n' >/etc/mosquitto/conf.d/network.conf
      systemctl restart mosquitto`);
    await join('sudo picket init --require-login --mqtt mqtt://board1.local --mqtt-public', [
      second,
      third,
    ]);
    await site.runOnAll(`echo '${PASSWORD}' | picket user add app --password-file -`, members);
    await cli(`create /house '' ${ACL}
      create /house/camera '' ${ACL}
      create /house/config '' ${ACL}
      create /house/config/door 1234 ${ACL}
      create /house/config/heating 21 ${ACL},world:anyone:r`);
    holder = first.openTerminal(`picket lock ${LOGIN} /house/pump -- sh -c 'echo held; read line'`);
    await holder.waitFor(/held\r/, WAIT_MS);
    original = await readConfig();
  });

  it('tells a user without sudo what to do', async () => {
    for (const command of ['history', 'revert', `revert ${LOGIN}`])
      await assert.rejects(second.shAsUser(`picket ${command} /house`), /: .*\bsudo\b/);
  });

  it('brings a wrong value back on any board', async () => {
    for (const board of members) {
      await setHeating('210');
      const history = await board.shAsUser('sudo picket history /house/config/heating');
      assert.match(history, /^TIME.*\n.* set .*"210"\n.*"21"/);
      assert.match(await revert(board, '/house'), /heating +"210" -> "21"/);
      await awaitHeating('21');
    }
  });

  it('passes three weeks after a deleteall', async () => {
    await passDays(2);
    await cli('deleteall /house/config');
    await awaitHeating(null);
    await passDays(21);
    for (const board of members) {
      const left = await board.sh(`cd /var/backups/picket; ls *.backup | wc -l
        picket log dump /var/lib/picket &>/tmp/journal; grep -c /house/camera /tmp/journal
        grep -l /house/config /tmp/journal *.backup || true`);
      assert.match(left, /^3\n\d+\n$/);
    }
  });

  it('shows the gap of a board that joined late', async () => {
    await join('sudo picket invite', [late]);
    const history = await late.shAsUser('sudo picket history -r /house');
    assert.match(history, /^-- .* got a copy of the tree.* another board/m);
    for (const command of ['history', 'revert', 'revert --to 22d'])
      await assert.rejects(late.shAsUser(`sudo picket ${command} /house/config`), /another board/i);
  });

  it('brings the subtree back on any board, and undoes that', async () => {
    for (const board of members) {
      const history = await board.shAsUser('sudo picket history -r /house/config');
      const [, time, zxid] =
        /^(\S+ \S+) +(\S+) +state .*door +"1234"/m.exec(history) ?? assert.fail(history);
      const when = ['', '--to 21d', `--to '${time}'`][board.number - 1];
      const output = await revert(board, `/house/config ${when}`);
      assert.match(output, new RegExp(`${zxid} .* from a snapshot[^]*Reverted 3 znodes`));
      assert.equal(await readConfig(), original);
      await awaitHeating('21');
      if (board === third) return;
      const [, undo] = /To undo this revert: (.*)\r/.exec(output) ?? assert.fail(output);
      await board.shAsUser(`${undo} --yes`);
      await awaitHeating(null);
    }
  });

  it('brings back a value that only a daily backup has', async () => {
    await second.shAsUser(`sudo mkdir /mnt/backup; sudo mount -t tmpfs stick /mnt/backup
      sudo mkdir ${STICK}; sudo picket backup ${STICK} --daily`);
    await setHeating('19');
    await site.runOnAll(BACK_UP, members);
    await setHeating('190');
    await passDays(2);
    await writePhotos();
    for (const [board, directory] of [
      [first, '/var/backups/picket'],
      [second, STICK],
    ] as const) {
      await setHeating('190');
      const output = await revert(board, '/house/config/heating --to 2d');
      assert.match(output, new RegExp(`from ${directory}/.*"190" -> "19"`, 's'));
      await awaitHeating('19');
    }
  });

  it('has let the client keep its lock', async () => {
    holder.write('\n');
    await holder.awaitSuccess();
  });

  it('sets the history of a leaving board aside', async () => {
    const find = 'find /var/lib/picket -name history';
    assert.equal(await third.sh(find), '/var/lib/picket/snapshots/history\n');
    await third.shAsUser('sudo picket leave --force');
    assert.equal(await third.sh(find), '/var/lib/picket/set-aside.1/snapshots/history\n');
  });
});

/** Installs the package, and makes its services and sudo take their date from a file. */
async function prepare(board: Board): Promise<void> {
  await site.installPackage(board);
  const env = { ...fakeDateEnv('/etc'), LD_PRELOAD: '$(ls /usr/lib/*/faketime/libfaketimeMT.*)' };
  const variables = Object.entries(env).map((it) => it.join('='));
  await board.sh(`apt-get install -y --no-install-recommends libfaketime
    echo +0d >/etc/date; echo 'app:${PASSWORD}' >/home/pi/app.login
    printf '%s\\n' ${variables.join(' ')} NO_FAKE_STAT=1 >/etc/date.env
    echo Defaults env_file=/etc/date.env >/etc/sudoers.d/date
    for unit in /etc/systemd/system/picket{,-host,-backup}.service.d; do
      mkdir -p $unit; printf '[Service]\\nEnvironmentFile=/etc/date.env\\n' >$unit/date.conf
    done
    systemctl daemon-reload`);
}

async function join(command: string, boards: readonly Board[]): Promise<void> {
  await withInvitation(first, command, async (join) => {
    for (const board of boards) await board.shAsUser(join);
  });
}

/** Each day has a snapshot. Only the last three backups are taken, since no others would remain. */
async function passDays(days: number): Promise<void> {
  for (const last = day + days; day < last; ) {
    day += 1;
    await site.runOnAll(`echo +${day}d >/etc/date.new; mv /etc/date.new /etc/date`);
    if (last - day < 3) await site.runOnAll(BACK_UP, members);
    await writePhotos();
  }
}

function writePhotos(): Promise<void> {
  return site.withClient(first, async (client) => {
    for (const photo of PHOTOS) await client.setData('/house/camera', photo);
  });
}

function cli(commands: string): Promise<string> {
  return first.shAsUser(`picket cli ${LOGIN} <<'END'\n${commands}\nEND`);
}

/** The values and ACLs. */
function readConfig(): Promise<string> {
  const paths = ['', '/door', '/heating'].map((it) => `/house/config${it}`);
  return cli(['sync /', ...paths.map((it) => `get ${it}\ngetAcl ${it}`)].join('\n'));
}

async function setHeating(value: string): Promise<void> {
  await cli(`set /house/config/heating ${value}`);
  await awaitHeating(value);
}

/** Waits until the broker retains this value, or none. */
async function awaitHeating(value: string | null): Promise<void> {
  const script = 'mosquitto_sub -t picket/state/house/config/heating -C 1 -W 1 2>&1 || true';
  await awaitOutput(first, script, value === null ? /^Timed out/ : new RegExp(`"data":"${value}"`));
}

/** Answers the question in a terminal, and resolves to the output. */
async function revert(board: Board, args: string): Promise<string> {
  const terminal = board.openTerminal(`sudo picket revert ${args}`);
  try {
    await terminal.waitFor(/Revert\? \[y\/N\]/, WAIT_MS);
    terminal.write('y\n');
    return await terminal.awaitSuccess();
  } finally {
    await terminal.stop();
  }
}
