/**
 * The Debian package and its units, without Ansible. Boards 1 to 3 form an ensemble by following
 * the manual, while board 4 goes from installation to purge on its own. Within each of the two
 * suites, every test continues from the state that the previous one left.
 */
import assert from 'node:assert/strict';
import path from 'node:path';
import { after, describe, it } from 'node:test';
import { packageVersion } from '../../../node/tools/management/package-files.ts';
import { blocksOf, readPage } from '../../helpers/repository/pages.ts';
import { readFile } from '../../helpers/repository/source-files.ts';
import { until } from '../../helpers/system/processes.ts';
import { runBlocks } from '../manual-installs.ts';
import type { Board } from '../rig/board.ts';
import { copyPackage } from '../rig/cached-package.ts';
import { Rig } from '../rig/rig.ts';
import { quoteForShell } from '../rig/ssh.ts';
import { readUnitProperty, waitForLog, waitForOutput, waitForStatus } from '../service.ts';

const CONFIG = '/etc/picket/zoo.cfg';
const DATA = '/var/lib/picket';
const SRVR = 'exec 3<>/dev/tcp/127.0.0.1/2181; printf srvr >&3; cat <&3';
/** Creates a pseudo-terminal with the owner and mode that udev gives a serial port. */
const SERIAL_LINE = `import os, shutil, signal
name = os.ttyname(os.openpty()[1])
shutil.chown(name, "root", "dialout")
os.chmod(name, 0o660)
os.symlink(name, "/dev/serial0")
signal.pause()`;

const rig = await Rig.start({ boards: 4, zookeeper: true });
const current = await copyPackage(rig.dir);
const older = await copyPackage(rig.dir, '0.8.1');

describe('the package', { concurrency: 2 }, () => {
  after(() => rig.stop());
  describe('in an ensemble', { concurrency: 1 }, () => defineEnsembleTests(rig.boards.slice(0, 3)));
  describe('on one board', { concurrency: 1 }, () => defineSingleBoardTests(rig.board(4)));
});

function defineEnsembleTests(boards: readonly Board[]): void {
  const first = rig.board(1);

  it('is set up by the commands in the manual', async () => {
    for (const board of boards) await board.put(current, `/home/pi/${path.basename(current)}`);
    const blocks = blocksOf(readFile('docs/start/install.md'));
    const installed = blocks.findIndex(({ note }) => note.includes('board3')) + 1;
    blocks.splice(installed, 0, ...blocksOf(readPage('docs/setups/reconfiguration.md#setup')));
    await runBlocks(rig, blocks);
  });

  it("writes to another directory with the manual's drop-in", async () => {
    await first.sh(`systemctl stop picket picket-host; mv ${DATA}/* /srv/picket
      sed -i 's|^dataDir=.*|dataDir=/srv/picket|' ${CONFIG}; systemctl start picket picket-host`);
    assert.match(await first.sh('picket cli get /hello'), /^world$/m);
  });

  it('transfers leadership on SIGUSR2, and reports its new leader', async () => {
    const leader = await awaitStableLeader();
    const pid = await readUnitProperty(leader, 'MainPID');
    await leader.sh('systemctl kill --kill-whom=main -s USR2 picket');
    await waitForStatus(leader, /^Following server (\d) \(board\1\.local\)$/);
    assert.equal(await readUnitProperty(leader, 'MainPID'), pid);
  });

  it('waits for its board to recover after SIGPWR, without failing the service', async () => {
    await awaitStableLeader();
    await first.sh('systemctl kill --signal=SIGPWR picket');
    await waitForStatus(first, /^Not voting; waiting for the board to recover: SIGPWR/);
    assert.doesNotMatch(await first.sh('journalctl -u picket'), /Failed with|cannot notify/);
    await first.sh('picket board --clear');
  });

  it('transfers leadership before the network stops at shutdown, and rejoins after boot', async () => {
    const leader = await awaitStableLeader();
    // The boards have no network manager, so this unit takes its place in the shutdown order.
    await leader.sh(
      'systemd-run -u cable -r -p Before=network.target -p Wants=network.target true',
    );
    // ssh may lose its connection before the command returns.
    await leader.sh('systemctl reboot').catch(() => undefined);
    const other = rig.board((leader.number % boards.length) + 1);
    await waitForStatus(other, new RegExp(`^(Leading|Following server [^${leader.number}])`));
    await awaitStableLeader();
    const log = await leader.sh('journalctl -b -1 -o cat -n 20 -u picket -u cable');
    assert.match(log, /this server is stopping[\s\S]*Stopped picket\.service[\s\S]*Stopped cable/);
  });

  it('starts without its address or a quorum, and reports what it is waiting for', async () => {
    await Promise.all(boards.map((board) => board.sh('systemctl stop picket')));
    await first.sh('systemctl mask --now avahi-daemon.{socket,service}; systemctl start picket');
    await waitForStatus(first, /^Waiting to open a port: the name board1.local is not known/);
    await first.sh(`echo ${rig.board(4).address} board1.local >>/etc/hosts`);
    // Restart more often than systemd's default start limit allows.
    await first.sh('for start in 1 2 3 4 5; do systemctl restart picket; done');
    await waitForStatus(first, /^Waiting to open a port: .*not an address of this machine/);
    await first.sh(`sed -i '$c ${first.address} board1.local' /etc/hosts`);
    await waitForStatus(first, /^Looking for a leader; 1 of 3 .*missing: server 2 .*, server 3 /);
    assert.match(await first.sh('systemctl show -p NRestarts picket'), /^NRestarts=0$/m);
  });
}

function defineSingleBoardTests(board: Board): void {
  async function assertStaysDown(exitCode: number, reason: string): Promise<void> {
    await board.sh('systemctl restart picket || true');
    await waitForOutput(board, 'systemctl is-failed picket', /^failed$/);
    await waitForStatus(board, new RegExp(`^Exited with code ${exitCode}: .*${reason}`));
  }

  it('installs alongside ZooKeeper despite stale locks, and starts nothing', async () => {
    await board.put(older, '/srv/older.deb');
    await board.put(current, '/srv/current.deb');
    const output = await board.sh(`groupadd gpio; touch /etc/{passwd,group,shadow,gshadow}.lock
      mkdir ${DATA}; mount -t tmpfs -o size=64M card ${DATA}; dpkg -i /srv/older.deb`);
    assert.match(output, /Picket was not started/);
    assert.match(await board.sh('id -Gn picket'), /^picket gpio$/m);
    for (const unit of ['picket', 'picket-host']) {
      assert.equal(await readUnitProperty(board, 'UnitFileState', unit), 'disabled');
      assert.equal(await readUnitProperty(board, 'ActiveState', unit), 'inactive');
      assert.equal(await board.sh(`systemd-analyze verify --man=no ${unit}.service`), '');
    }
    assert.equal(await board.sh('dpkg --verify zookeeper picket'), '');
    assert.match(await board.sh('picket --help'), /^Usage: picket /);
  });

  it('serves clients, including zkCli.sh, and sees the rest of the disk read-only', async () => {
    await board.sh('systemctl enable --now picket; /usr/lib/picket/bin/zkCli.sh create /kept yes');
    await waitForStatus(board, /^Serving standalone$/);
    assert.match(await board.sh('/usr/lib/picket/bin/zkServer.sh status'), /Mode: standalone/);
    const pid = await readUnitProperty(board, 'MainPID');
    await assert.rejects(board.sh(`touch /proc/${pid}/root/srv/file`), /Read-only file system/);
  });

  it('keeps the running server and its configuration during an upgrade', async () => {
    const output = await board.sh(`echo maxCnxns=7 >>${CONFIG}; dpkg -i /srv/current.deb`);
    assert.match(output, /Picket was not restarted.*sudo picket restart/s);
    assert.match(await board.sh(SRVR), /picket-0\.8\.1/);
    await board.sh(`grep maxCnxns=7 ${CONFIG}; picket restart --force`);
    await waitForOutput(board, SRVR, new RegExp(`picket-${packageVersion()}`));
  });

  it('lets the watchdog restart a hung server', async () => {
    assert.equal(await readUnitProperty(board, 'WatchdogUSec'), '30s');
    const dropIns = '/run/systemd/system/picket.service.d';
    await board.sh(`mkdir ${dropIns}; printf '[Service]\\nWatchdogSec=2\\n' >${dropIns}/short.conf
      systemctl daemon-reload; systemctl restart picket
      systemctl kill --kill-whom=main -s STOP picket`);
    await waitForLog(board, 'picket', /Watchdog timeout[\s\S]*picket is up/);
    await board.sh(`rm -r ${dropIns}; systemctl daemon-reload; systemctl restart picket`);
  });

  it('lets the host agent open a serial port and kill a hung server', async () => {
    await board.sh(`systemd-run python3 -c ${quoteForShell(SERIAL_LINE)}
      echo picket.supervisor.port=/dev/serial0 >>${CONFIG}; systemctl enable --now picket-host`);
    await waitForLog(board, 'picket-host', /serial port open/);
    await board.sh('systemctl kill --kill-whom=main -s STOP picket');
    await waitForLog(board, 'picket', /result 'signal'[\s\S]*picket is up/);
  });

  it('stops on removal and keeps the data for the next installation', async () => {
    await board.sh('systemctl enable --now picket-backup.timer');
    await board.sh('dpkg -r picket; test ! -e /usr/lib/picket; ! pgrep -u picket');
    await board.sh('dpkg -i /srv/current.deb; systemctl start picket');
    assert.match(await board.sh('picket cli get /kept'), /^yes$/m);
    assert.equal(await readUnitProperty(board, 'ActiveState', 'picket-backup.timer'), 'active');
  });

  it('spaces out the starts of a failing server, but not those that are asked for', async () => {
    const record = '/run/picket-restarts/picket.service';
    const awaitLongWait = async (): Promise<void> => {
      await board.sh(`systemctl restart picket || true; sed -i 's/^[0-9]*/99/' ${record}`);
      await waitForStatus(board, /^Exited with code 23: .* the next start is in 2\d\d s/);
    };
    const takePort = `systemctl stop picket
      systemd-run --collect -u other python3 -m http.server 2181
      until (: </dev/tcp/127.0.0.1/2181) 2>/dev/null; do sleep 0.1; done`;
    await board.sh(`${takePort}; systemctl start picket || true`);
    await waitForLog(board, 'picket', /3 failures in a row; the next start is in \d s/);
    await awaitLongWait();
    assert.match(await board.sh('picket doctor || true'), /exited\s+with\s+code\s+23/);
    await board.sh('systemctl stop other; timeout 30 picket restart');
    await board.sh(takePort);
    await awaitLongWait();
    // As the playbooks do.
    await board.sh(`systemctl stop other; systemctl reset-failed picket
      timeout 30 systemctl start picket`);
    await board.sh('journalctl --rotate --vacuum-time=1us; systemctl kill -s KILL picket');
    await waitForLog(board, 'picket', /result 'signal'(?![\s\S]*in a row)[\s\S]*picket is up/);
  });

  it('also spaces out the starts that fail before the server runs', async () => {
    const dropIns = '/run/systemd/system/picket.service.d';
    await board.sh(`mkdir ${dropIns}
      printf '[Service]\nReadWritePaths=/absent\n' >${dropIns}/a.conf
      systemctl daemon-reload; systemctl restart picket || true`);
    await waitForOutput(board, 'pgrep -ax sleep', /sleep 8$/m);
    assert.equal(await readUnitProperty(board, 'ExecMainStatus'), '226');
    await board.sh('systemctl stop picket; ! pgrep -x sleep');
    await board.sh(
      'systemctl start picket || true; systemctl restart picket || true; mkdir /absent',
    );
    await waitForStatus(board, /^Serving standalone$/);
    await board.sh(`rm -r ${dropIns}; systemctl daemon-reload`);
  });

  it('reports a data directory that the unit may not write to', async () => {
    await board.sh(`install -d -o picket /srv/other; echo dataDir=/srv/other >>${CONFIG}
      systemctl restart picket || true`);
    await waitForStatus(board, /^Exited with code 3: .*\/srv\/other/);
    await board.sh(`sed -i '$d' ${CONFIG}`);
  });

  it('is not restarted with an invalid configuration', async () => {
    await board.sh(`echo tickTime=soon >>${CONFIG}`);
    await assertStaysDown(2, 'tickTime=soon');
    await board.sh(`sed -i '$d' ${CONFIG}`);
  });

  it('is not restarted with a failed disk', async () => {
    const fault = { cause: 'card', reason: 'EIO', atSeconds: 0, times: 1, returnedAtSeconds: null };
    const record = `/run/picket/fault-$(printf ${DATA} | sha256sum | cut -c-16).json`;
    await board.sh(`echo '${JSON.stringify(fault)}' >${record}`);
    await assertStaysDown(28, 'the disk has failed');
    await board.sh('picket board --clear');
  });

  it('is not restarted with a damaged journal', async () => {
    await board.sh(`shred -n 1 ${DATA}/journal/*`);
    await assertStaysDown(20, 'journal');
  });

  it('is restarted after a full disk only once there is space', async () => {
    await board.sh(`rm -r ${DATA}/*; cat /dev/zero >${DATA}/ballast || true`);
    await assertStaysDown(21, 'not enough free space');
    await board.sh(`rm ${DATA}/ballast`);
    await waitForStatus(board, /^Serving standalone$/);
  });

  it('empties a mounted data directory on purge, and leaves no unit enabled', async () => {
    await board.sh('dpkg -P picket');
    assert.equal(await board.sh(`ls -A ${DATA}; find /etc /usr/lib -name 'picket*'`), '');
  });
}

/** Resolves to the leader once all three boards are serving. */
async function awaitStableLeader(): Promise<Board> {
  return await until('a leader with two followers', 60_000, async () => {
    const boards = rig.boards.slice(0, 3);
    // A rebooting board does not respond.
    const queries = boards.map((board) => readUnitProperty(board, 'StatusText').catch(() => ''));
    const statuses = await Promise.all(queries);
    const followers = statuses.filter((status) => status.startsWith('Following'));
    return followers.length === 2 && boards[statuses.indexOf('Leading')];
  });
}
